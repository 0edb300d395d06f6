// Parses commands about users, roles and rights, a part of the shell's language (shell_language.hpp). Pure.
//
//   command = "user" ( "add" name [ "with" ( "password" | "secret" ) ] | "password" name [ "off" ] | "secret" name
//                    | "disable" name | "enable" name | "remove" name | "revoke-certificates" name | "show" name | "list"
//                    | "add-secret" name | "revoke-secret" name ( "old" | "new" )
//                    | "limit" name ( "off" | [ number "/s" ] [ size "/s" ] ) )
//           | "role" ( "add" name | "remove" name | "show" name | "list" )
//           | "grant" what "to" name | "revoke" what "from" name | "whoami"
//   what    = "role" name | ( "observe" | "operate" | "admin" ) { "," … }
//           | ( "read" | "write" ) { "," … } "on" ( ( "key" | "bucket" | "prefix" ) key | "all" "keys" )
//
// Passwords are asked for, and are never part of a command: shells keep a history of commands, and all users of a machine can
// see programs' arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "client/shell/language/command_language.hpp"
#include "core/access/access_command.hpp"
#include "core/base/errc.hpp"

namespace kahuna::shell {

// A password is asked for, and a secret drawn, before the command is sent.
enum class new_login : std::uint8_t { none, password, secret };

enum class access_view : std::uint8_t { change, user, users, role, roles, self };

struct access_order {
  std::string op_name;  // as in kv::statement: "user add"
  access::access_command what = access::show_access{};
  access_view view = access_view::change;
  new_login login = new_login::none;
  std::string name{};  // the user or role; for grant and revoke, the holder of the rights
};

// The cluster accepts a revocation or removal that finds nothing, because a request may be repeated. From a person, it is
// probably mistyped, and the access that was meant would remain.
std::optional<error> why_nothing_revoked(const access_order& order, const access::access_record& before);

// Whether the command asks for a password, which the next line may hold.
bool asks_for_password(std::string_view line);

// Whether the user may have typed a password into the line. Such a line must not be stored or shown again.
bool may_tell_password(std::string_view line);

}  // namespace kahuna::shell
