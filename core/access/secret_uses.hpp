// When the users' secrets were last used, so that an operator can tell whether a program still needs one.
//
// Uses are no part of the record of users and rights, so they end no login, and no backup has them. Their times are rounded
// down to the minute, so a secret that is in constant use changes the list only once a minute.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/base/fields.hpp"

namespace kahuna::access {

struct secret_use {
  std::string user;
  std::uint64_t since_ms = 0;    // identifies the secret (user::has_login_of)
  std::uint64_t used_at_ms = 0;  // Unix time

  KAHUNA_FIELDS(secret_use, user, since_ms, used_at_ms)
};

struct secret_uses {
  std::uint64_t noted_since_ms = 0;  // Unix time; earlier uses may be missing; 0: unknown
  std::uint64_t record_version = 0;  // an older record of users may lack some of these secrets
  std::vector<secret_use> latest{};  // one for each secret that was used, sorted by user and secret

  KAHUNA_FIELDS(secret_uses, noted_since_ms, record_version, latest)
};

struct use_report {
  secret_uses uses{};
  std::uint64_t as_of_ms = 0;               // Unix time
  std::vector<std::string> silent_nodes{};  // their latest uses may be missing

  KAHUNA_FIELDS(use_report, uses, as_of_ms, silent_nodes)
};

// Returns nullptr if no use of the secret is known.
const secret_use* find_use(const secret_uses& uses, std::string_view user, std::uint64_t since_ms);

// Keeps the later use of each secret. The result is the same in any order, and after any repetition.
void merge(secret_uses& into, const secret_uses& other);

// Removes the uses of what is no secret in the record.
void keep_secrets_of(const access_record& record, secret_uses& uses);

bool has_secret(const user& of);

}  // namespace kahuna::access
