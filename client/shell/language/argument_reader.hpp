// Reads a command's arguments from its line one by one: keywords, text, numbers, times, moments.
//
// Each step returns whether it succeeded. After the first failure no more steps may follow. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "client/shell/language/command_language.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "core/base/ids.hpp"

namespace kahuna::shell {

// `is_now`: the present; also for commands without a moment.
struct moment {
  timestamp stamp{};
  bool is_now = false;
};

// Whether undo and restore refuse the moment, since a time ago was probably meant: 5 is 5 ms after 1970.
bool is_before_2000(const moment& when);
inline constexpr std::string_view before_2000_words = "this moment is before 2000; for a time ago add its unit, such as 5m";

// Whether the text is a time such as 14d, rather than a bare number or a name.
bool is_time_with_unit(std::string_view text);

class argument_reader {
 public:
  // `line` must outlive this. `now_ms`: the Unix time to which "5m ago" refers.
  argument_reader(std::string_view line, std::uint64_t now_ms, line_author author = line_author::person);

  line_author author() const { return author_; }

  const token& here() const { return here_; }
  bool is_at_end() const { return here_.kind == token_kind::end; }
  // A word or quoted text; both can name a key.
  bool is_text() const { return here_.kind == token_kind::word || here_.kind == token_kind::quoted; }
  bool is_keyword(std::string_view keyword) const;

  // These require that the present token is valid.
  void advance();
  token next() const;

  bool skip(std::string_view keyword);
  bool take_equals();

  // `what` appears in messages: "a key".
  bool take_text(std::string_view what, std::string& text);
  // Takes everything up to the next blank.
  bool take_raw(std::string_view what, std::string& text);

  static constexpr std::int64_t lowest = std::numeric_limits<std::int64_t>::min();
  static constexpr std::int64_t highest = std::numeric_limits<std::int64_t>::max();
  bool take_number(std::string_view what, std::int64_t& number, std::int64_t low = lowest, std::int64_t high = highest);
  // Takes a time with units, or milliseconds unless a person may have meant seconds.
  bool take_time(std::string_view what, std::int64_t& ms, std::int64_t low = lowest, std::int64_t high = highest);
  bool take_moment(moment& when);

  // Returns the time that begins here, as it is written. "7 days" may be two words, or quoted. Empty if there is no text.
  std::string time_text() const;
  void skip_time();

  // These return false. `hint` is added if the word is unknown.
  bool fail(std::size_t column, std::string message);
  bool fail_expecting(std::string_view what, std::string_view hint = {});
  bool fail_expecting_time(std::string_view what);
  const kv::syntax_error& failure() const { return failure_; }

  // Keeps the line's text out of later messages, since it may be a password.
  void hide_text() { is_text_hidden_ = true; }
  bool is_text_hidden() const { return is_text_hidden_; }

 private:
  bool is_unit_next() const;

  std::uint64_t now_ms_;
  line_author author_;
  lexer lexer_;
  lexer before_;  // the state before here_ was read
  token here_;
  bool is_text_hidden_ = false;
  kv::syntax_error failure_;
};

// "a", "a or b", "a, b or c".
std::string one_of(const std::vector<std::string_view>& words);

}  // namespace kahuna::shell
