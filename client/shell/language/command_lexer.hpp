// Splits a line of the command language (command_language.hpp) into tokens, one at a time as the grammar needs them. So errors
// report the leftmost mistake, and many tokens take no more memory than one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kahuna::shell {

// A program's numbers are computed, so none of them is taken for a slip.
enum class line_author : std::uint8_t { person, program };

enum class token_kind : std::uint8_t { word, quoted, equals, end, bad };

struct token {
  token_kind kind = token_kind::end;
  std::string text;        // word: as typed; quoted: the unescaped text; bad: the error message
  std::size_t column = 1;  // of its first byte; bad: of the wrong byte
};

class lexer {
 public:
  // `line` must outlive this.
  explicit lexer(std::string_view line);

  // Requires that the last token was neither `end` nor `bad`.
  token next();

  // Returns everything up to the next blank as a word: "[::1]:4870". Requires that something is left.
  token raw_word();

 private:
  bool is_at_end() const { return at_ == line_.size(); }
  token comment() const;
  token unexpected() const;
  token word();
  token quoted();

  std::string_view line_;
  std::size_t at_ = 0;
};

constexpr bool is_blank(char c) { return c == ' ' || c == '\t'; }
constexpr bool is_quote(char c) { return c == '"' || c == '\'' || c == '`'; }

// Whether the line ends inside quotes, which the next line may continue.
bool has_open_quote(std::string_view line);

// Whether `text` needs no quotes.
bool is_bare_word(std::string_view text);

// Returns `text` in double quotes, escaped to be read back unchanged.
std::string quote(std::string_view text);

// Shortens a word for messages, and escapes a byte.
std::string shown(char c);
std::string shown(std::string_view word);

}  // namespace kahuna::shell
