#include "core/redis/lua_concatenation.hpp"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

namespace kahuna::redis {

namespace {

bool is_among(std::string_view token, std::initializer_list<std::string_view> all) {
  return std::ranges::find(all, token) != all.end();
}

bool is_lua_digit(char c) { return c >= '0' && c <= '9'; }
bool is_of_lua_name(char c) { return is_lua_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_lua_number(std::string_view text) {
  return is_lua_digit(text[0]) || (text[0] == '.' && text.size() > 1 && is_lua_digit(text[1]));
}

// Returns the size of the [==[long string]==] at the start of the text, if there is one.
std::optional<std::size_t> long_string_size(std::string_view text) {
  const auto second = text.starts_with('[') ? text.find_first_not_of('=', 1) : std::string_view::npos;
  if (second == std::string_view::npos || text[second] != '[') return std::nullopt;
  const auto closing = ']' + std::string(second - 1, '=') + ']';
  const auto end = text.find(closing, second + 1);
  return end != std::string_view::npos ? end + closing.size() : text.size();
}

// Returns the size of the token, comment or blank at the start of the text. An operator such as // or <= counts as two tokens,
// and the sign of an exponent as an operator. That does not move the end of an operand.
std::size_t token_size(std::string_view text) {
  if (text.starts_with("--")) {
    const auto comment = text.substr(2);
    const auto size = long_string_size(comment);
    return 2 + (size ? *size : std::min(comment.find_first_of("\r\n"), comment.size()));
  }
  if (const auto size = long_string_size(text)) return *size;
  std::size_t size = 1;
  if (text[0] == '"' || text[0] == '\'') {
    while (size < text.size() && text[size] != text[0]) size += text[size] == '\\' ? 2 : 1;
    return std::min(size + 1, text.size());
  }
  if (const bool is_number = is_lua_number(text); is_number || is_of_lua_name(text[0])) {
    while (size < text.size() && (is_of_lua_name(text[size]) || (is_number && text[size] == '.'))) ++size;
    return size;
  }
  if (text.starts_with("...")) return 3;
  return text.starts_with("..") || text.starts_with("::") ? 2 : 1;
}

// Follows the tokens of a script, and tells where the operands of concatenations end.
class operand_finder {
 public:
  // Returns whether such an operand has ended before this token, and may be a number. An empty token ends the script.
  bool take(std::string_view token) {
    const bool is_string = token.starts_with('"') || token.starts_with('\'') || (token.starts_with('[') && token.size() > 1);
    const bool is_suffix = after_ == part::callable && (is_string || is_among(token, {".", ":", "(", "[", "{"}));
    const bool continues = after_ == part::none || is_suffix || is_among(token, {"+", "-", "*", "/", "%", "^"});
    auto& is_in_operand = brackets_.back().is_in_operand;
    const bool has_ended = (token == ".." || (is_in_operand && !continues)) && !is_after_plain_string_;
    // A function cannot be concatenated, so its end need not be found.
    is_in_operand = token == ".." || (is_in_operand && continues && token != "function");
    is_after_plain_string_ = is_string && is_among(previous_, {"..", "=", ",", "(", "[", "{", "return"});
    previous_ = token;
    if (is_string)
      after_ = is_suffix ? part::callable : part::value;
    else if (!token.empty())
      after_ = part_after(token, is_suffix);
    return has_ended;
  }

 private:
  // What the tokens so far end with. A value that is not callable can be followed by a statement that begins with "(".
  enum class part : std::uint8_t { none, value, callable };
  struct bracket {
    part closed;
    bool is_in_operand;
  };

  part part_after(std::string_view token, bool is_suffix) {
    if (is_among(token, {"(", "[", "{"}))
      brackets_.push_back({token == "{" && !is_suffix ? part::value : part::callable, false});
    if (is_among(token, {")", "]", "}"}) && brackets_.size() > 1) {
      const auto closed = brackets_.back().closed;
      brackets_.pop_back();
      return closed;
    }
    if (is_lua_number(token) || is_among(token, {"...", "nil", "true", "false"})) return part::value;
    return is_of_lua_name(token[0]) && token != "not" ? part::callable : part::none;
  }

  std::vector<bracket> brackets_{{part::none, false}};  // the open ones, after one for the script itself
  part after_ = part::none;
  std::string_view previous_;
  bool is_after_plain_string_ = false;  // the operand so far is one string
};

}  // namespace

std::string with_marked_operands(std::string_view script) {
  constexpr std::string_view addition = R"(+'\0..')";
  if (!script.contains("..")) return std::string(script);
  std::string marked;
  std::string blanks;  // and comments, since the last token
  operand_finder finder;
  while (!script.empty()) {
    const auto token = script.substr(0, token_size(script));
    script.remove_prefix(token.size());
    if (token.starts_with("--") || token.find_first_of(" \t\n\v\f\r") == 0) {
      blanks += token;
      continue;
    }
    if (finder.take(token)) marked += addition;
    marked.append(std::exchange(blanks, {})).append(token);
  }
  if (finder.take({})) marked += addition;
  return marked + blanks;
}

}  // namespace kahuna::redis
