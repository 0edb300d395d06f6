#include "client/shell/language/access_language.hpp"

#include <algorithm>
#include <array>

#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/shell_language.hpp"
#include "core/base/text/ascii.hpp"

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

std::optional<error> why_nothing_revoked(const access_order& order, const access::access_record& before) {
  const auto nothing = [](const std::string& why, const std::string& command) {
    return std::optional(error{errc::invalid_argument, why + ", so nothing was changed; check it with: " + command});
  };
  const auto& name = order.name;
  const auto* user = access::find_user(before, name);
  const auto* role = access::find_role(before, name);
  const auto showing = (role != nullptr ? "role show " : "user show ") + name;
  const auto& what = order.what;
  if (const auto* taken = std::get_if<access::take_rights>(&what); taken != nullptr && (user != nullptr || role != nullptr)) {
    // The cluster explains a wider grant that would remain.
    const auto is_touched = [&](const access::grant& held) {
      return std::ranges::any_of(taken->grants,
                                 [&](const auto& one) { return access::covers(one, held) || access::covers(held, one); });
    };
    if (std::ranges::none_of(user != nullptr ? user->grants : role->grants, is_touched))
      return nothing(name + " has no such right of its own", showing);
  }
  if (const auto* taken = std::get_if<access::take_role>(&what);
      taken != nullptr && user != nullptr && !std::ranges::contains(user->roles, taken->role))
    return nothing(name + " does not have the role " + taken->role, showing);
  if (std::holds_alternative<access::revoke_secret>(what) && user != nullptr && !user->old_secret)
    return nothing(name + " has only one secret", showing);
  if (user != nullptr || role != nullptr) return std::nullopt;
  if (std::holds_alternative<access::remove_user>(what)) return nothing("there is no user " + name, "user list");
  if (std::holds_alternative<access::remove_role>(what)) return nothing("there is no role " + name, "role list");
  return std::nullopt;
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
