#include "client/shell/language/access_language.hpp"

#include <algorithm>
#include <array>

#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/shell_language.hpp"
#include "core/base/text/ascii.hpp"
#include "core/routing/internal_keys.hpp"

namespace kahuna::shell {

namespace {

using access::range_kind;

std::string lower_first_word(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  return to_lower(line.substr(0, line.find_first_of(" \t#;\r=,\"'`")).substr(0, 32));
}

// Returns the place of the closing quote; npos: there is none, so the quote at `at` quotes nothing.
std::size_t end_of_quote(std::string_view line, std::size_t at) {
  for (auto end = at + 1; end < line.size(); ++end) {
    if (line[end] == line[at]) return end;
    if (line[end] == '\\') ++end;
  }
  return std::string_view::npos;
}

// Returns where the next command begins, if there is one after `;` or `&&` as in other shells; this shell takes one per line.
// npos: none.
std::size_t next_command(std::string_view line, std::size_t first) {
  for (auto at = first; at < line.size(); ++at) {
    const char c = line[at];
    if (c == ';' || c == '&' || c == '|') return at + 1;
    if (c != '"' && c != '\'' && c != '`') continue;
    const bool is_begun = at == first || line[at - 1] == ' ' || line[at - 1] == '\t' || line[at - 1] == '=';
    if (const auto end = end_of_quote(line, at); is_begun && end != std::string_view::npos) at = end;
  }
  return std::string_view::npos;
}

// Checks the whole line, since a password may begin with a character that ends a command.
bool begins_with_password(std::string_view line) {
  // Words before passwords in other systems, and in this one if the line is not a valid command.
  static constexpr std::array<std::string_view, 9> foreign{"auth",  "acl",    "login",  "passwd",     "password",
                                                           "alter", "create", "config", "requirepass"};
  const auto word = lower_first_word(line);
  if (std::find(foreign.begin(), foreign.end(), word) != foreign.end()) return true;
  return word == "user" && std::holds_alternative<kv::syntax_error>(parse_input(line));
}

}  // namespace

std::string warning_of(const access_order& order) {
  const auto* given = std::get_if<access::give_rights>(&order.what);
  if (given == nullptr || given->grants.empty()) return {};
  const auto& range = given->grants.front();
  if (const auto channels = std::string(routing::channel_bucket) + '/'; range.name.starts_with(channels))
    return range.name.find('/', channels.size()) == std::string::npos
               ? ""
               : quote(range.name) + " covers no channel; write each / in a channel's name as %2F";
  if (range.kind != range_kind::prefix || range.name.ends_with('/') || range.name.ends_with(':')) return {};
  return "the prefix " + quote(range.name) + " covers " + quote(range.name + "0") + " too; for only the keys below it write " +
         quote(range.name + "/");
}

bool asks_for_password(std::string_view line) {
  if (lower_first_word(line) != "user") return false;
  const auto parsed = parse_input(line);
  const auto* asked = std::get_if<request>(&parsed);
  const auto* order = asked != nullptr ? std::get_if<access_order>(asked) : nullptr;
  return order != nullptr && order->login == new_login::password;
}

bool may_tell_password(std::string_view line) {
  // A JSON request (json_request.hpp).
  if (lower_first_word(line).starts_with('{')) return line.contains("\"password\"");
  for (std::size_t at = 0; at != std::string_view::npos; at = next_command(line, at))
    if (begins_with_password(line.substr(at))) return true;
  return false;
}

}  // namespace kahuna::shell
