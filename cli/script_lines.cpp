#include "cli/script_lines.hpp"

#include <sstream>
#include <variant>

#include "cli/shell_names.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/shell_language.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::cli {

namespace {

bool begins_with_eval(std::string_view line) {
  const auto first = lexer(line).next();
  return first.kind == token_kind::word && to_lower(first.text) == "eval";
}

}  // namespace

std::size_t continue_script(line_reader& lines, std::string& line) {
  if (!begins_with_eval(line)) return 0;
  const auto bytes_max = line.size() + 2 * kv::script_text_bytes_max;
  std::size_t count = 0;
  for (std::string more; line.size() <= bytes_max && has_open_quote(line) && lines.next(more) == line_state::complete; ++count)
    line += "\\n" + more;
  return count;
}

std::string with_scripts_joined(const std::string& text) {
  std::stringbuf source(text + '\n');
  line_reader lines(source, text.size() + 1);
  std::string joined;
  for (std::string line; lines.next(line) == line_state::complete;) {
    continue_script(lines, line);
    joined += line + '\n';
  }
  joined.pop_back();
  return joined;
}

bool is_broken_script(std::string_view line) {
  return begins_with_eval(line) && std::holds_alternative<kv::syntax_error>(parse_input(line));
}

}  // namespace kahuna::cli
