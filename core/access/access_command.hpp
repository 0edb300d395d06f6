// Commands that change the record of users and rights (access_core.hpp). Repeating one is harmless.
//
// Alternatives and fields are on the wire: docs/internals/wire_format.md tells how to extend them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/base/fields.hpp"
#include "core/base/format_level.hpp"

namespace kahuna::access {

struct add_user {
  std::string name;
  std::optional<verifier> login{};  // missing: by certificate only

  KAHUNA_FIELDS(add_user, name, login)
};

struct remove_user {
  std::string name;

  KAHUNA_FIELDS(remove_user, name)
};

// Users may change an existing login of their own.
struct set_login {
  std::string name;
  std::optional<verifier> login{};  // missing: by certificate only from now on

  KAHUNA_FIELDS(set_login, name, login)
};

struct set_disabled {
  std::string name;
  bool is_disabled = true;

  KAHUNA_FIELDS(set_disabled, name, is_disabled)
};

// Refuses the certificates issued until now.
struct revoke_certificates {
  std::string name;

  KAHUNA_FIELDS(revoke_certificates, name)
};

struct add_role {
  std::string name;

  KAHUNA_FIELDS(add_role, name)
};

struct remove_role {
  std::string name;

  KAHUNA_FIELDS(remove_role, name)
};

struct give_role {
  std::string role;
  std::string to;  // a user

  KAHUNA_FIELDS(give_role, role, to)
};

struct take_role {
  std::string role;
  std::string from;

  KAHUNA_FIELDS(take_role, role, from)
};

struct give_rights {
  std::vector<grant> grants;
  std::string to;  // a user or a role

  KAHUNA_FIELDS(give_rights, grants, to)
};

struct take_rights {
  std::vector<grant> grants;
  std::string from;

  KAHUNA_FIELDS(take_rights, grants, from)
};

// Returns the record, as visible_to() shows it.
struct show_access {
  friend bool operator==(const show_access&, const show_access&) = default;
  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// Returns the record with verifiers, for a backup.
struct save_access {
  friend bool operator==(const save_access&, const save_access&) = default;
  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// Replaces all users and roles.
struct restore_access {
  access_record record;

  KAHUNA_FIELDS(restore_access, record)
};

// Replaces both limits of a user.
struct set_limits {
  std::string name;
  rate_limits limits{};

  KAHUNA_FIELDS(set_limits, name, limits)
};

// Gives a user a new secret, while the present one stays valid. Users may do this for themselves.
struct add_secret {
  std::string name;
  verifier login{};  // with the salt of the present secret

  KAHUNA_FIELDS(add_secret, name, login)
};

// Ends one of a user's two secrets, and its sessions. A single secret stays. Users may do this for themselves.
struct revoke_secret {
  std::string name;
  bool is_old = true;

  KAHUNA_FIELDS(revoke_secret, name, is_old)
};

// Ends the tokens of one login at the http port. Users may do this for themselves.
struct log_out {
  static constexpr format_level level_min = 10;

  std::string name;
  std::uint64_t login = 0;  // its number

  KAHUNA_FIELDS(log_out, name, login)
};

// The order is on the wire: append only.
using access_command = std::variant<add_user, remove_user, set_login, set_disabled, revoke_certificates, add_role, remove_role,
                                    give_role, take_role, give_rights, take_rights, show_access, save_access, restore_access,
                                    set_limits, add_secret, revoke_secret, log_out>;

inline bool only_reads(const access_command& command) {
  return std::holds_alternative<show_access>(command) || std::holds_alternative<save_access>(command);
}

}  // namespace kahuna::access
