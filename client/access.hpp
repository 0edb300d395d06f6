// Manages users, roles and rights of a secured cluster, as the shell's commands do. core/access/access_record.hpp describes
// what may be granted.
//
//   client::add_user(kahuna, "ann", password);
//   client::grant(kahuna, {{access::right::read, access::range_kind::prefix, "services/"}}, "ann");
//
// Each call returns once all reachable nodes apply the change, and lists the nodes that were not reached. Calls can be
// repeated. Nodes get only verifiers of passwords and secrets.
//
// Errors besides the usual ones: permission_denied (the caller is not an administrator), invalid_argument (no such user or
// role, or the name is taken), unavailable (partition 0 has no leader), timeout (the change may
// have been made: repeat the call).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.hpp"
#include "core/access/access_command.hpp"
#include "core/access/access_record.hpp"
#include "core/access/secret_uses.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

struct access_report {
  access::access_record record;              // as it is now, without verifiers
  std::vector<std::string> not_reached{};    // nodes that apply the change once they are reached
  std::optional<access::use_report> uses{};  // when the secrets were last used; only from show_access(), and if known
};

// Shows non-administrators only themselves and their roles.
result<access_report> show_access(client& kahuna);

// Adds a user that logs in with a certificate of that name.
result<access_report> add_user(client& kahuna, const std::string& name);
// Adds a user with a password of at least 12 characters. Takes about 0.3 s in this thread.
result<access_report> add_user(client& kahuna, const std::string& name, std::string_view password);
result<access_report> remove_user(client& kahuna, const std::string& name);

// Users may change their own password; an administrator sets the first one. Ends sessions that logged in with the old one.
result<access_report> set_password(client& kahuna, const std::string& name, std::string_view password);

// A password for programs: 256 random bits as text. It cannot be shown again.
struct secret_report {
  std::string secret;
  std::vector<std::string> not_reached{};
};
result<secret_report> add_user_with_secret(client& kahuna, const std::string& name);
result<secret_report> set_secret(client& kahuna, const std::string& name);

// Draws a new secret for a user that has one, which stays valid until one of the two is revoked.
result<secret_report> add_secret(client& kahuna, const std::string& name);
result<access_report> revoke_old_secret(client& kahuna, const std::string& name);
result<access_report> revoke_new_secret(client& kahuna, const std::string& name);

// Lets the user log in by certificate only.
result<access_report> drop_password(client& kahuna, const std::string& name);

// Ends the user's sessions.
result<access_report> disable_user(client& kahuna, const std::string& name);
result<access_report> enable_user(client& kahuna, const std::string& name);

// Replaces the user's rate limits, which each node enforces for itself. Requests beyond them get `overloaded`.
result<access_report> limit_user(client& kahuna, const std::string& name, const access::rate_limits& limits);

// Makes all certificates issued to the user until now invalid. A password or secret stays valid (`login` in the report).
result<access_report> revoke_certificates(client& kahuna, const std::string& name);

// Fails if a user has that name.
result<access_report> add_role(client& kahuna, const std::string& name);
result<access_report> remove_role(client& kahuna, const std::string& name);
result<access_report> grant_role(client& kahuna, const std::string& role, const std::string& user);
result<access_report> revoke_role(client& kahuna, const std::string& role, const std::string& user);

// `who`: a user or a role.
result<access_report> grant(client& kahuna, std::vector<access::grant> rights, const std::string& who);
result<access_report> revoke(client& kahuna, std::vector<access::grant> rights, const std::string& who);

}  // namespace kahuna::client
