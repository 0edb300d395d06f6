// Reads commands and keys from files and pipes, in three steps: bytes, text, lines.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <streambuf>
#include <string>
#include <string_view>

namespace kahuna::cli {

// Reads a file or pipe, and regularly calls a function while it waits, since a pipe may be silent for long.
class polled_input : public std::streambuf {
 public:
  // `look` is called before each read, and about ten times a second while nothing comes; false ends the input. The descriptor
  // must stay open.
  polled_input(int descriptor, std::function<bool()> look) : descriptor_(descriptor), look_(std::move(look)) {}

  // The error that ended the input; 0: none.
  int error_number() const { return error_number_; }

 protected:
  int_type underflow() override;

 private:
  int descriptor_;
  std::function<bool()> look_;
  int error_number_ = 0;
  std::array<char, 65536> bytes_{};
};

// Reads saved text as UTF-8: skips a byte-order mark, and decodes UTF-16 that begins with one.
//
// Waits for no more bytes than the current line needs: the program at the other end of a pipe may wait for an answer before it
// writes the next command.
class text_buffer : public std::streambuf {
 public:
  // `source` must outlive this. The buffer reads ahead of its output.
  explicit text_buffer(std::streambuf& source) : source_(source) {}

  // Whether the text has ended early, at a line of UTF-16 with a lone surrogate or half a unit.
  bool is_broken() const { return is_broken_; }

 protected:
  int_type underflow() override;

 private:
  void read_mark();
  bool read_some();
  bool read_utf16_line();

  std::streambuf& source_;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_broken_ = false;
  std::string utf16_mark_;  // empty: not UTF-16
  std::string text_;
};

// Errors that follow the name of an input.
inline constexpr const char* broken_utf16 = " has half a character of UTF-16, so it is damaged or cut off; get a whole copy";
inline constexpr const char* has_nul_bytes =
    " has NUL bytes, so it is not UTF-8 text; save it as UTF-8, or as UTF-16 with a byte-order mark";

// Whether the text has several lines, and only carriage returns between them.
bool has_cr_line_ends(std::string_view text);

// The longest line of commands, or value from standard input: longer than any valid value.
inline constexpr std::size_t input_bytes_max = 64 << 20;

enum class line_state : std::uint8_t { complete, too_long, none };

// Reads lines of limited length. Refuses a line as soon as it is too long, even if it never ends. The next call skips the rest.
class line_reader {
 public:
  // `input` must outlive this. Reads nothing ahead.
  line_reader(std::streambuf& input, std::size_t bytes_max) : input_(input), bytes_max_(bytes_max) {}

  // Reads up to a newline, which is dropped, or the end. too_long: `line` has the first `bytes_max` bytes. none: the input had
  // already ended.
  line_state next(std::string& line);

  bool has_seen_newline() const { return has_seen_newline_; }

 private:
  void pass_over_rest();

  std::streambuf& input_;
  std::size_t bytes_max_;
  bool has_seen_newline_ = false;
  bool has_rest_ = false;  // of a line that is too long
};

}  // namespace kahuna::cli
