// Tokens that callers get for a name and password, and send with later requests. Pure.
//
// Signed with a secret of the cluster's nodes (access_record::salt_key): so every node accepts them, even one that joined
// later, and none stores them. A token expires with its time, or when the password changes: the check of a user's rights
// compares `since_ms`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.hpp"

namespace kahuna::ports::common {

struct login_token {
  std::string user{};
  std::uint64_t since_ms = 0;  // Unix time of the password's setting (access::user::login_since_ms)
  std::uint64_t until_ms = 0;  // Unix time

  KAHUNA_FIELDS(login_token, user, since_ms, until_ms)
};

// `key`: not empty.
std::string sign_token(const login_token& token, std::string_view key);
// nullopt: the signature is wrong, or the token has expired.
std::optional<login_token> read_token(std::string_view text, std::string_view key, std::uint64_t now_ms);

}  // namespace kahuna::ports::common
