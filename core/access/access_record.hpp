// The users of a cluster, their roles, grants and logins: one record in partition 0, changed by access_core.hpp. Every node
// applies its newest version (rights.hpp). Holds verifiers, never passwords.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.hpp"

namespace kahuna::access {

// On disk and on the wire: never change or reuse a number.
enum class right : std::uint8_t {
  read = 1,     // on keys
  write = 2,    // on keys
  observe = 3,  // the cluster and its metrics
  operate = 4,  // change members and leaders
  admin = 5,    // change users, roles and grants
};

constexpr std::uint64_t enum_minimum(right) { return static_cast<std::uint64_t>(right::read); }
constexpr std::uint64_t enum_maximum(right) { return static_cast<std::uint64_t>(right::admin); }

// On disk and on the wire: never change or reuse a number.
enum class range_kind : std::uint8_t {
  everything = 0,  // all keys; the only kind for observe, operate and admin
  key = 1,
  bucket = 2,  // its keys, without those of nested buckets; named as in kv::get_by_bucket_request
  prefix = 3,
};

constexpr std::uint64_t enum_minimum(range_kind) { return static_cast<std::uint64_t>(range_kind::everything); }
constexpr std::uint64_t enum_maximum(range_kind) { return static_cast<std::uint64_t>(range_kind::prefix); }

struct grant {
  right what = right::read;
  range_kind kind = range_kind::everything;
  std::string name{};  // of the key, bucket or prefix; empty for everything

  friend auto operator<=>(const grant&, const grant&) = default;

  KAHUNA_FIELDS(grant, what, kind, name)
};

// Verifies a login without knowing the password (RFC 5802; messages/security/scram.hpp).
struct verifier {
  std::string salt;
  std::uint32_t cost = 0;  // log2 of scrypt's N; 0: for a random secret, which needs no stretching
  std::string stored_key;
  std::string server_key;

  KAHUNA_FIELDS(verifier, salt, cost, stored_key, server_key)
};

// What a user may ask of each node (rate_limiter.hpp); 0: no limit.
struct rate_limits {
  std::uint64_t requests_per_second = 0;
  std::uint64_t bytes_per_second = 0;  // of keys and values, in requests and answers

  bool is_none() const { return requests_per_second == 0 && bytes_per_second == 0; }

  KAHUNA_FIELDS(rate_limits, requests_per_second, bytes_per_second)
};

// A login at the http port whose tokens are refused.
struct ended_login {
  std::uint64_t number = 0;
  std::uint64_t until_ms = 0;  // Unix time by which all its tokens have expired

  KAHUNA_FIELDS(ended_login, number, until_ms)
};

struct user {
  std::string name;
  std::vector<std::string> roles{};  // sorted
  std::vector<grant> grants{};       // sorted
  std::optional<verifier> login{};   // missing: certificates only
  bool is_disabled = false;
  std::uint64_t certificates_since_ms = 0;  // Unix time; earlier certificates are refused
  std::uint64_t login_since_ms = 0;         // Unix time; sessions of earlier logins end
  std::uint64_t lost_at_ms = 0;             // Unix time of the last loss of a right; 0: never
  rate_limits limits{};
  // The secret that is still valid besides `login`. Both have the same salt, because a challenge names only one.
  std::optional<verifier> old_secret{};
  std::uint64_t old_secret_since_ms = 0;    // its former `login_since_ms`
  std::vector<ended_login> ended_logins{};  // oldest first
  // Tokens that expire by this Unix time are refused too. It stands for the logins that no longer fit into the list.
  std::uint64_t tokens_ended_until_ms = 0;

  // Whether a session goes on that has logged in with the password or secret of this time.
  bool has_login_of(std::uint64_t since_ms) const {
    return since_ms == login_since_ms || (old_secret && since_ms == old_secret_since_ms);
  }

  friend bool operator==(const user&, const user&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & name & roles & grants & login & is_disabled & certificates_since_ms & login_since_ms & lost_at_ms;
    if (class_version >= 1) archive & limits;
    if (class_version >= 2) archive & old_secret & old_secret_since_ms;
    if (class_version >= 3) archive & ended_logins & tokens_ended_until_ms;
  }
};

struct role {
  std::string name;  // not the name of a user
  std::vector<grant> grants{};

  KAHUNA_FIELDS(role, name, grants)
};

// A removed user: its certificates stay refused if a new user gets the name.
struct former_user {
  std::string name;
  std::uint64_t removed_at_ms = 0;  // Unix time

  KAHUNA_FIELDS(former_user, name, removed_at_ms)
};

inline constexpr std::string_view administrator = "admin";  // always exists, with all rights, by certificate only
inline constexpr std::size_t record_bytes_max = 1 << 20;
inline constexpr std::size_t former_users_max = 4096;
inline constexpr std::size_t ended_logins_max = 64;  // of one user
inline constexpr std::uint64_t token_time_ms = std::uint64_t{12} * 3'600'000;

// The administrator needs no entry in `users`; an entry for "admin" holds only `certificates_since_ms`.
struct access_record {
  std::uint64_t version = 0;
  std::vector<user> users{};          // sorted by name
  std::vector<role> roles{};          // sorted by name
  std::vector<former_user> former{};  // by time of removal
  // Unix time of the latest removal that is no longer in `former`; 0: none.
  std::uint64_t forgotten_until_ms = 0;
  // Random, drawn with the first change, known only to nodes. Gives unknown user names a salt, so that strangers cannot tell
  // which users exist.
  std::string salt_key{};

  KAHUNA_FIELDS(access_record, version, users, roles, former, forgotten_until_ms, salt_key)
};

const user* find_user(const access_record& record, std::string_view name);
const role* find_role(const access_record& record, std::string_view name);

// Whether names are sorted and unique. A duplicate could hide that a user is disabled.
bool is_well_formed(const access_record& record);

// 1 to 64 lower-case letters, digits, '-', '_' or '.'.
bool is_access_name(std::string_view name);

bool covers(const grant& wide, const grant& narrow);

std::size_t encoded_bytes_bound(const access_record& record);

// As in commands: "read", "read on prefix services/". Names that are not bare words are quoted: '…'.
std::string_view text_of(right what);
std::string text_of(const grant& given);
std::string word_of(std::string_view name);
// As in commands: "500/s 5MiB/s", or "off".
std::string text_of(const rate_limits& limits);

}  // namespace kahuna::access
