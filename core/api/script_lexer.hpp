// Cuts the text of a script into tokens (docs/reference/scripts.md). Pure, and allocates nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/key_operation.hpp"

namespace kahuna::kv {

// The numbers are those of core/script/grammar.y, which declares its tokens in this order.
// clang-format off
enum class script_token_kind : std::uint8_t {
  end_of_text = 0,
  wrong = 2,  // script_lexer::complaint() says why
  // Operands.
  name, string, parameter, integer, floating, true_word, false_word, null_word,
  // The words that begin a statement.
  let, get, exists, scan, set, delete_word, extend, if_word, for_word, switch_word, return_word, throw_word, commit, rollback,
  add, require,
  // Other words.
  begin, end, then, else_word, in, do_word, case_word, nx, xx, norev, ex, cmp, cmprev, at, as, of, by, bucket, prefix, found,
  deleted, extended, sleep, strict, keepttl, after, before, reverse, limit, not_word,
  // Punctuation.
  open_parenthesis, close_parenthesis, close_bracket, comma,
  // What may follow an operand within an expression.
  open_bracket, range, logical_or, logical_and, assign, equal, unequal, less, less_or_equal, greater, greater_or_equal, plus, minus,
  times, remainder, divide,
};
// clang-format on

// Trivial, so that the parser's stack needs no initialization.
struct script_token {
  script_token_kind kind;
  durability space;  // ephemeral for ESET, EGET and so on
  std::uint32_t offset;
  std::uint32_t size;
};

// Appends what the escape at the beginning of `text` stands for, and returns its size; 0 if it is malformed.
std::size_t append_script_escape(std::string& to, std::string_view text);

class script_lexer {
 public:
  // Requires at most script_text_bytes_max.
  explicit script_lexer(std::string_view text);

  // Does not advance beyond the end of the text or a wrong token.
  script_token next();
  // What is wrong with the last token, if its kind is `wrong`.
  std::string_view complaint() const { return complaint_; }

  std::string_view spelling_of(script_token token) const { return text_.substr(token.offset, token.size); }
  // The token without its quotes or its @. The view points into the text, or into `unescaped` if a string has escapes.
  std::string_view content_of(script_token token, std::string& unescaped) const;
  // The value of an integer, in milliseconds if it has a unit; nullopt if it has more than 64 bits.
  std::optional<std::uint64_t> magnitude_of(script_token token) const;

 private:
  char at(std::size_t offset) const { return offset < text_.size() ? text_[offset] : '\0'; }
  script_token read();
  script_token take(script_token_kind kind, std::size_t end, durability space = durability::persistent);
  script_token refuse(std::size_t offset, std::string_view complaint);
  void skip_blanks_and_comments();
  std::size_t end_of_name(std::size_t offset) const;
  script_token take_word();
  script_token take_number();
  script_token take_quoted();
  script_token take_operator();

  std::string_view text_;
  std::size_t offset_ = 0;
  std::string_view complaint_;
  script_token_kind last_ = script_token_kind::end_of_text;
  bool is_name_due_ = false;   // a key, a variable or an operand comes next
  bool is_value_due_ = false;  // an operand follows the key that comes next
};

}  // namespace kahuna::kv
