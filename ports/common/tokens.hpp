// Tokens that callers get for a name and password, and send with later requests. Pure.
//
// Signed with a secret of the cluster's nodes (access_record::salt_key): so every node accepts them, even one that joined
// later, and none stores them. A token expires with its time, at a logout, or when the password changes: the check of a
// user's rights compares `since_ms`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/access_record.hpp"
#include "messages/codec/growth.hpp"

namespace kahuna::ports::common {

struct login_token {
  std::string user{};
  std::uint64_t since_ms = 0;  // Unix time of the password's setting (access::user::login_since_ms)
  std::uint64_t until_ms = 0;  // Unix time
  std::uint64_t login = 0;     // tells this login from the user's others; a renewed token keeps it

  friend bool operator==(const login_token&, const login_token&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & user & since_ms & until_ms;
    if (class_version >= 1)
      archive & login;
    else if constexpr (Archive::is_loading::value)
      login = until_ms;
  }
};

// `key`: not empty. `level`: the cluster's, so that all nodes can read the token.
std::string sign_token(const login_token& token, std::string_view key, format_level level = format_level_max);
// nullopt: the signature is wrong, or the token has expired.
std::optional<login_token> read_token(std::string_view text, std::string_view key, std::uint64_t now_ms);

bool is_logged_out(const login_token& token, const access::access_record& users);

}  // namespace kahuna::ports::common

BOOST_CLASS_VERSION(kahuna::ports::common::login_token, 1)

template <>
inline constexpr std::array<kahuna::messages::growth, 2> kahuna::messages::growths_of<kahuna::ports::common::login_token>{
    {{9, 0}, {10, 1}}};
