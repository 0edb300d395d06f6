// A file of keys, or standard input, key by key.
//
// JSON lines (key_lines.hpp) are read as a stream, and each key has the number of its line. Any other format is read and
// checked as a whole before the first key is returned (formats/whole_file.hpp). Its keys are numbered from 1, since a line may
// have many.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/text_input.hpp"
#include "cli/transfer/formats/whole_file.hpp"
#include "cli/transfer/key_lines.hpp"
#include "cli/transfer/transfer_keys.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

class key_file {
 public:
  // An empty path: standard input.
  explicit key_file(const std::string& path);

  int descriptor() const { return descriptor_; }
  int error_number() const { return error_number_; }  // 0 if it can be read
  bool is_regular() const { return is_regular_; }     // can be read several times
  std::uint64_t bytes() const { return bytes_; }      // 0: unknown
  bool begin_again() const;

 private:
  owned_descriptor descriptor_;
  int error_number_ = 0;
  bool is_regular_ = false;
  std::uint64_t bytes_ = 0;
};

// Returns the message for a file that cannot be opened.
std::string why_unreadable(const std::string& path, int error_number);

// One pass over the keys.
class key_line_reader {
 public:
  // `look` is called several times a second, even while a pipe is silent; false ends the pass. `order` must outlive this. Skips
  // what comes before its `from_line`. Unless the order names a format, such a file is taken for JSON lines.
  key_line_reader(const key_file& file, std::function<bool()> look, const import_command& order);

  // Returns the next key; nullopt at the end, or if the pass was ended. Must not be called again after a mistake.
  std::optional<std::expected<key_line, line_mistake>> next();

  // The number of the last returned key; at the end, of the one that would follow.
  std::uint64_t number() const { return number_; }
  std::uint64_t bytes_read() const;

  // These are known after the first call of next().
  file_format format() const { return whole_ ? whole_->format : order_.reading.format.value_or(file_format::jsonl); }
  bool is_whole_file() const { return whole_.has_value(); }
  bool is_refused() const { return refused_line_.has_value(); }  // the mistake concerns the whole file, and no key was returned

  std::vector<std::string> take_remarks() { return whole_ ? std::exchange(whole_->remarks, {}) : std::vector<std::string>(); }

  // Says why the input may be incomplete, once next() has come to its end. The order may accept that.
  const std::optional<std::string>& why_incomplete() const { return why_incomplete_; }

  // "line 7", or the number and the name of a key in a file that is read as a whole.
  std::string place(std::uint64_t number) const;
  // "line 7, column 3: CAUSE", for a mistake at the last returned key.
  std::string describe(const line_mistake& wrong) const;

 private:
  std::optional<std::string> why_cut_off() const;
  void judge_mark(const export_mark& mark);
  void judge_end();
  std::optional<std::expected<key_line, line_mistake>> begin_whole_file(line_state state);
  std::optional<formats::file_mistake> read_rest(std::string& text);
  std::optional<formats::file_mistake> check_names() const;
  std::optional<std::expected<key_line, line_mistake>> next_of_whole_file();

  std::function<bool()> look_;
  const import_command& order_;
  polled_input input_;
  text_buffer text_;
  line_reader lines_;
  std::string line_;
  std::string last_key_line_;
  std::uint64_t filled_lines_ = 0;
  std::uint64_t marked_lines_ = 0;  // those up to the last closing mark
  std::optional<std::string> why_incomplete_;
  std::uint64_t number_ = 0;
  std::uint64_t bytes_read_ = 0;
  bool is_streamed_;    // the file is known to have JSON lines
  std::string blanks_;  // the lines before the first one that tells the format
  std::optional<formats::whole_file> whole_;
  std::optional<std::uint64_t> refused_line_;  // 0: no single line
};

}  // namespace kahuna::cli
