#include "cli/transfer/formats/csv_keys.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/transfer/formats/csv_heading.hpp"
#include "cli/transfer/formats/csv_rows.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::cli::formats {

namespace {

class csv_reader {
 public:
  csv_reader(std::string_view text, const reading_options& options, found_keys& found)
      : text_(text), options_(options), found_(found), heading_(require_heading(text, options)) {}

  void run() {
    choose_columns();
    csv_rows rows(text_, heading_.separator);
    while (auto row = rows.next()) {
      check_quotes(*row);
      if (row->line < heading_.line) read_title(*row);
      if (row->line > heading_.line) add_row(*row);
    }
  }

 private:
  // Spreadsheets write columns without a name or any contents.
  std::vector<bool> used_columns() const {
    std::vector<bool> is_used(heading_.names.size());
    csv_rows rows(text_, heading_.separator);
    while (const auto row = rows.next())
      for (std::size_t i = 0; row->line >= heading_.line && i < std::min(is_used.size(), row->fields.size()); ++i)
        if (!stripped(row->fields[i].text).empty()) is_used[i] = true;
    return is_used;
  }

  void choose_columns() {
    const auto& names = heading_.names;
    const auto is_used = used_columns();
    std::set<std::string_view> seen;
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (!is_used[i] || options_.left_out.contains(names[i])) continue;
      if (!seen.insert(names[i]).second)
        throw file_mistake{heading_.line, "two columns have the name " + cited(names[i]) + "; rename one of them"};
      width_ = i + 1;
      if (i != heading_.key_column) values_.push_back(i);
    }
    if (options_.left_out.contains(names[heading_.key_column]))
      throw file_mistake{heading_.line, "the column " + cited(names[heading_.key_column]) +
                                            " has the keys, but is left out; name another one with: key COLUMN"};
    if (!options_.value_column.empty()) values_ = {*heading_.value_column};
    if (values_.empty()) throw file_mistake{heading_.line, "no column is left for the values; name one with: value COLUMN"};
    width_ = std::max({width_, heading_.key_column + 1, values_.back() + 1});
    if (values_.size() == 1 || options_.has_key_per_field) return;
    throw file_mistake{
        heading_.line,
        "there are " + std::to_string(values_.size()) + " columns besides the keys in " + cited(names[heading_.key_column]) +
            "; to store each as a key KEY/COLUMN, add: fields; to import one and ignore the others, name it, as in: value " +
            as_argument(names[heading_.value_column.value_or(values_.front())])};
  }

  // A quote that is closed only in a later row encloses at least the separators of one row.
  void check_quotes(const csv_row& row) {
    const auto may_hold_rows = [&](const csv_field& field) {
      return field.text.contains('\n') &&
             std::cmp_greater_equal(std::ranges::count(field.text, heading_.separator) + 1, width_);
    };
    if (std::ranges::any_of(row.fields, may_hold_rows))
      found_.doubt(row.line,
                   "a field in quotes includes later lines that look like rows; if they are, close the quote in the line "
                   "where it begins");
  }

  void read_title(const csv_row& row) {
    // A heading that is known only by its usual names may be a row of data.
    const bool is_named = !options_.key_column.empty() || !options_.value_column.empty();
    if (!is_named && row.filled_count() > 1 && !row.fields.front().text.starts_with('#'))
      throw file_mistake{row.line, "this row has several fields, but stands above the heading in line " +
                                       std::to_string(heading_.line) +
                                       "; if it is a title, remove it or name the columns with key and value, and if the file "
                                       "has no heading, add: without heading"};
    found_.remark("title", row.line,
                  "the heading is in line " + std::to_string(heading_.line) + ", and the text above it is skipped");
  }

  void add_row(csv_row& row) {
    check_width(row);
    if (heading_.is_padded) remove_padding(row);
    if (is_heading_again(row)) throw file_mistake{row.line, "the heading is repeated here; remove the line"};
    const auto& key = row.fields[heading_.key_column];
    if (stripped(key.text).empty()) throw file_mistake{row.line, "the row has no key; add one, or remove the row"};
    if (is_padded(key))
      throw file_mistake{
          row.line, "the key " + cited(key.text) + " begins or ends with a space; remove the space, or put the key in quotes"};
    for (const auto column : values_) {
      const auto& value = row.fields[column];
      if (is_padded(value)) found_.remark("spaces", row.line, "the value begins or ends with a space, which is kept");
      found_.add(options_.has_key_per_field ? key.text + "/" + heading_.names[column] : key.text, value.text, row.line);
    }
  }

  void check_width(const csv_row& row) const {
    const auto columns = heading_.names.size();
    if (row.fields.size() < width_)
      throw file_mistake{row.line, "the row has only " + std::to_string(row.fields.size()) + " of " + std::to_string(width_) +
                                       " fields; add the missing ones, or remove the row if it is a title or a comment"};
    for (auto i = columns; i < row.fields.size(); ++i)
      if (!stripped(row.fields[i].text).empty())
        throw file_mistake{row.line, "the row has " + std::to_string(row.fields.size()) + " fields instead of " +
                                         std::to_string(columns) + "; if a value contains a " +
                                         std::string(word_for_separator(heading_.separator)) + ", put it in double quotes"};
  }

  static bool is_padded(const csv_field& field) {
    return !field.has_quotes && stripped(field.text).size() != field.text.size();
  }

  void remove_padding(csv_row& row) {
    for (auto& field : row.fields) {
      if (!is_padded(field)) continue;
      field.text = std::string(stripped(field.text));
      found_.remark("padding",
                    "the heading has spaces around its names, so those around the fields are removed too; to keep them, put a "
                    "field in quotes");
    }
  }

  bool is_heading_again(const csv_row& row) const {
    const auto is_name = [&](std::size_t column) { return row.fields[column].text == heading_.names[column]; };
    return heading_.line != 0 && is_name(heading_.key_column) && std::all_of(values_.begin(), values_.end(), is_name);
  }

  std::string_view text_;
  const reading_options& options_;
  found_keys& found_;
  csv_heading heading_;
  std::vector<std::size_t> values_;  // the columns that are stored, in ascending order
  std::size_t width_ = 0;            // the number of fields that each row needs
};

}  // namespace

void read_csv(std::string_view text, const reading_options& options, found_keys& found) {
  csv_reader(text, options, found).run();
}

}  // namespace kahuna::cli::formats
