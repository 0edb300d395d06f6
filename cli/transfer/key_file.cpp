#include "cli/transfer/key_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "cli/transfer/formats/format_guess.hpp"
#include "cli/transfer/transfer_arguments.hpp"
#include "core/api/validation.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::cli {

key_file::key_file(const std::string& path)
    : descriptor_(path.empty() ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat found{};
  if (descriptor_ < 0 || ::fstat(descriptor_, &found) != 0)
    error_number_ = errno;
  else if (S_ISDIR(found.st_mode))
    error_number_ = EISDIR;
  is_regular_ = error_number_ == 0 && S_ISREG(found.st_mode);
  if (is_regular_) bytes_ = static_cast<std::uint64_t>(found.st_size);
}

bool key_file::begin_again() const { return ::lseek(descriptor_, 0, SEEK_SET) == 0; }

std::string why_unreadable(const std::string& path, int error_number) {
  return (path.empty() ? "standard input" : path) + " can't be read: " + std::strerror(error_number) +
         (is_import_option(path) ? "; name the file before " + path + ", or write - for standard input" : "");
}

key_line_reader::key_line_reader(const key_file& file, std::function<bool()> look, const import_command& order)
    : look_(std::move(look)),
      order_(order),
      input_(file.descriptor(), look_),
      text_(input_),
      lines_(text_, key_line_bytes_max),
      is_streamed_(order.reading.format ? order.reading.format == file_format::jsonl
                                        : order.from_line != 1 && order.reading.suits_json_lines()) {}

std::optional<std::expected<key_line, line_mistake>> key_line_reader::next() {
  if (whole_) return next_of_whole_file();
  for (;;) {
    ++number_;
    const auto state = lines_.next(line_);
    // If `look` ended the pass, the line may be cut off.
    if (!look_()) {
      if (!is_streamed_) number_ = order_.from_line;
      return std::nullopt;
    }
    if (auto why = why_cut_off()) return std::unexpected(line_mistake{0, std::move(*why)});
    if (state == line_state::none) {
      judge_end();
      return std::nullopt;
    }
    if (!stripped(line_).empty()) ++filled_lines_;
    bytes_read_ += line_.size() + 1;
    if (!is_streamed_) {
      if (state == line_state::complete && stripped(line_).empty()) {
        if (blanks_.size() <= key_line_bytes_max) blanks_ += line_ + '\n';
        continue;
      }
      is_streamed_ = !order_.reading.format && order_.reading.suits_json_lines() && formats::begins_json_lines(line_);
      if (!is_streamed_) return begin_whole_file(state);
    }
    if (number_ < order_.from_line) continue;
    if (state == line_state::too_long)
      return std::unexpected(line_mistake{
          0, "the line is longer than " + std::to_string(key_line_bytes_max >> 20) + " MiB; each key must be on its own line"});
    auto parsed = read_key_line(line_, order_.reading.left_out);
    if (!parsed) return std::unexpected(std::move(parsed.error()));
    if (*parsed) {
      if (const auto& mark = (*parsed)->mark) judge_mark(*mark);
      last_key_line_.swap(line_);
      return std::move(**parsed);
    }
  }
}

std::optional<std::string> key_line_reader::why_cut_off() const {
  if (input_.error_number() != 0) return "cannot read the input: " + std::string(std::strerror(input_.error_number()));
  return text_.is_broken() ? std::optional(std::string("the file") + broken_utf16) : std::nullopt;
}

// Lines before `from_line` are not parsed, and may belong to another export.
void key_line_reader::judge_mark(const export_mark& mark) {
  const auto lines = filled_lines_ - std::exchange(marked_lines_, filled_lines_);
  if (order_.is_anyway || lines == mark.keys || (lines > mark.keys && order_.from_line != 1)) return;
  why_incomplete_ = "the export had " + std::to_string(mark.keys) + " keys, and the input has " + std::to_string(lines) +
                    " lines for them; if that is meant, add: anyway";
}

void key_line_reader::judge_end() {
  if (order_.is_anyway) return;
  if (filled_lines_ == 1 && !order_.reading.format && !why_incomplete_)
    why_incomplete_ = formats::doubt_about_only_line(last_key_line_, order_.reading);
  if (filled_lines_ == 0)
    why_incomplete_ = "the input is empty; if it is meant to be, add: anyway";
  else if (order_.from_line > number_)
    why_incomplete_ = "the input ends before line " + std::to_string(order_.from_line) + "; give a lower number after from";
  else if (formats::is_unfinished_export(last_key_line_, order_.reading))
    why_incomplete_ =
        "the closing mark of the export is missing, so the input may be cut off; if it is meant to have only "
        "some keys, add: anyway";
}

std::optional<std::expected<key_line, line_mistake>> key_line_reader::begin_whole_file(line_state state) {
  std::optional<formats::file_mistake> wrong;
  // A compressed file is named as such, however long it is.
  if (auto no_text = why_no_text(line_, number_ == 1); state == line_state::complete && !no_text.message.empty())
    wrong = {number_, std::move(no_text.message), no_text.column};
  auto text = std::exchange(blanks_, {}) + std::exchange(line_, {});
  if (state == line_state::too_long) text += ' ';  // the byte that did not fit
  if (!wrong) wrong = read_rest(text);
  number_ = order_.from_line;
  // If `look` ended the pass, the text may be cut off.
  if (!look_()) return std::nullopt;
  if (!wrong) {
    bytes_read_ = text.size();
    auto read = formats::read_whole_file(std::move(text), order_.path, order_.reading);
    if (!read) {
      wrong = std::move(read.error());
    } else {
      whole_ = std::move(*read);
      wrong = whole_->doubt && !order_.is_anyway ? whole_->doubt : check_names();
    }
  }
  if (wrong) {
    refused_line_ = wrong->line;
    return std::unexpected(line_mistake{wrong->column, std::move(wrong->message)});
  }
  --number_;
  return next_of_whole_file();
}

// Appends the lines after the first one.
std::optional<formats::file_mistake> key_line_reader::read_rest(std::string& text) {
  std::array<char, 65536> chunk{};
  for (bool is_first = true; text.size() <= key_line_bytes_max; is_first = false) {
    const auto count = text_.sgetn(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    if (auto why = why_cut_off()) return formats::file_mistake{0, std::move(*why)};
    if (is_first && lines_.has_seen_newline()) text += '\n';
    if (count <= 0) return std::nullopt;
    text.append(chunk.data(), static_cast<std::size_t>(count));
  }
  return formats::file_mistake{0, "the file has more than " + std::to_string(key_line_bytes_max >> 20) +
                                      " MiB, which only JSON lines may have; split it, or export one prefix at a time"};
}

std::optional<formats::file_mistake> key_line_reader::check_names() const {
  const auto& keys = whole_->keys;
  if (order_.from_line - 1 > keys.size())
    return formats::file_mistake{
        0, "from counts keys in this format, and the file has only " + std::to_string(keys.size()) + "; give a lower number"};
  for (auto i = order_.from_line - 1; i < keys.size(); ++i) {
    if (!keys[i].key.starts_with(order_.prefix)) continue;
    if (const auto wrong = kv::validate_name(order_.under + keys[i].key, "key"))
      return formats::file_mistake{0, place(i + 1) + ": " + wrong->message};
  }
  return std::nullopt;
}

std::optional<std::expected<key_line, line_mistake>> key_line_reader::next_of_whole_file() {
  if (++number_ > whole_->keys.size() || !look_()) return std::nullopt;
  // The name stays, for place().
  auto& kept = whole_->keys[number_ - 1];
  auto found = std::exchange(kept, key_line{});
  kept.key = found.key;
  return found;
}

std::uint64_t key_line_reader::bytes_read() const {
  return whole_ ? bytes_read_ * std::min<std::uint64_t>(number_, whole_->keys.size()) /
                      std::max<std::size_t>(whole_->keys.size(), 1)
                : bytes_read_;
}

std::string key_line_reader::place(std::uint64_t number) const {
  if (!whole_) return "line " + std::to_string(number);
  return "key " + std::to_string(number) +
         (number <= whole_->keys.size() ? " (" + formats::cited(whole_->keys[number - 1].key) + ")" : "");
}

std::string key_line_reader::describe(const line_mistake& wrong) const {
  if (refused_line_ == 0u) return wrong.message;
  return (refused_line_ ? "line " + std::to_string(*refused_line_) : place(number_)) +
         (wrong.column == 0 ? "" : ", column " + std::to_string(wrong.column)) + ": " + wrong.message;
}

}  // namespace kahuna::cli
