#include "cli/transfer/formats/csv_rows.hpp"

#include <algorithm>

#include "cli/transfer/formats/found_keys.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::cli::formats {

std::size_t csv_row::filled_count() const {
  return static_cast<std::size_t>(
      std::count_if(fields.begin(), fields.end(), [](const csv_field& field) { return !stripped(field.text).empty(); }));
}

std::optional<csv_row> csv_rows::next() {
  while (at_ < text_.size()) {
    csv_row row{.line = line_};
    do {
      if (row.fields.size() == columns_max)
        throw file_mistake{row.line,
                           "the row has more than " + std::to_string(columns_max) + " fields; write each key in its own row"};
      row.fields.push_back(read_field());
    } while (at_ < text_.size() && text_[at_++] == separator_);
    ++line_;
    if (row.filled_count() != 0) return row;
  }
  return std::nullopt;
}

void csv_rows::skip_padding() {
  while (!is_at_field_end() && (text_[at_] == ' ' || text_[at_] == '\t' || text_[at_] == '\r')) ++at_;
}

csv_field csv_rows::read_field() {
  const auto begin = at_;
  skip_padding();
  if (is_at_field_end() || text_[at_] != '"') {
    while (!is_at_field_end()) ++at_;
    auto content = text_.substr(begin, at_ - begin);
    const bool is_last = at_ == text_.size() || text_[at_] == '\n';
    while (is_last && content.ends_with('\r')) content.remove_suffix(1);
    return {std::string(content), false};
  }
  const auto opening = at_++;
  csv_field field{.has_quotes = true};
  for (;; ++at_) {
    if (at_ == text_.size()) throw mistake_at(text_, opening, std::string(unclosed_quote));
    // Two quotes stand for one.
    if (text_[at_] == '"' && (++at_ == text_.size() || text_[at_] != '"')) break;
    if (text_[at_] == '\n') ++line_;
    field.text += text_[at_];
  }
  skip_padding();
  if (!is_at_field_end())
    throw mistake_at(
        text_, opening,
        "text follows the closing quote of this field; put the whole field in quotes, and write each quote in it twice");
  return field;
}

}  // namespace kahuna::cli::formats
