#include "cli/transfer/formats/env_lines.hpp"

#include <algorithm>
#include <optional>

#include "core/base/text/utf8.hpp"

namespace kahuna::cli::formats {

namespace {

constexpr std::string_view first_of_name = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_";

bool has_only_letters_and(std::string_view others, std::string_view text) {
  return std::ranges::all_of(text,
                             [&](char c) { return (c >= '0' && c <= '9') || first_of_name.contains(c) || others.contains(c); });
}

std::optional<std::string> written_for_all(std::string_view value) {
  const auto has = [&](std::string_view part) { return value.contains(part); };
  const auto has_one_of = [&](std::string_view bytes) { return value.find_first_of(bytes) != std::string_view::npos; };
  if (has_only_letters_and("./:@,+-", value)) return std::string(value);
  // python-dotenv expands ${NAME} and reads \\ and \' even in single quotes, and all readers take CR for a line end.
  if (!has_one_of("'\r") && !has("${") && !has("\\\\") && !value.ends_with('\\')) return "'" + std::string(value) + "'";
  // The readers share only the escapes \n and \r.
  if (!has_one_of("\"\\$")) {
    std::string quoted = "\"";
    for (const char c : value) quoted += c == '\n' ? "\\n" : c == '\r' ? "\\r" : std::string(1, c);
    return quoted + '"';
  }
  // What has both kinds of quotes, as JSON may, can stand without any.
  const auto is_plain_end = [](char c) { return has_only_letters_and("{}[].!?)", {&c, 1}); };
  if (!has_one_of("#$\\\n\r\t") && !has(" ;") && is_plain_end(value.front()) &&
      (is_plain_end(value.back()) || value.back() == '"'))
    return std::string(value);
  return std::nullopt;
}

}  // namespace

result<std::string> env_line(std::string_view name, std::string_view value) {
  const auto refusal = [](const char* why) { return error{errc::invalid_argument, why}; };
  if (name.find_first_of(first_of_name) != 0 || !has_only_letters_and(".-", name))
    return refusal("a variable's name begins with a letter or _, and has only letters, digits and _ . -");
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' ' && c != '\n' && c != '\r' && c != '\t'; };
  if (!is_utf8(value) || std::ranges::any_of(value, is_control)) return refusal("its value is not text");
  const auto written = written_for_all(value);
  if (!written) return refusal("the usual readers disagree on every way to write the quotes, backslashes or $ of its value");
  return std::string(name) + '=' + *written + '\n';
}

// env_line() writes $ only in single quotes, and a backslash outside of them only before n or r.
bool runs_in_shell(std::string_view line) {
  constexpr std::string_view ends_word = " \t;&|<>()";
  char open_quote = 0;
  for (const char c : line) {
    if (c == '`' && open_quote != '\'') return true;
    if (open_quote == 0 && ends_word.contains(c)) return true;
    if (c == open_quote)
      open_quote = 0;
    else if (open_quote == 0 && (c == '\'' || c == '"'))
      open_quote = c;
  }
  return open_quote != 0;
}

}  // namespace kahuna::cli::formats
