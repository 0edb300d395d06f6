// The owner of a certificate, named in a URI among its alternative names: kahuna:node:n1 or kahuna:user:ann. The common name
// counts only for etcd's kind of certificate, which has no such URI: with two places, one would sooner or later go unchecked.
// URIs of other schemes, such as spiffe:, are ignored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

struct x509_st;  // OpenSSL's X509

namespace kahuna::security {

enum class owner_kind : std::uint8_t { node, user };

struct identity {
  owner_kind kind = owner_kind::user;
  std::string name;

  friend bool operator==(const identity&, const identity&) = default;
};

// The name of the user that has all rights and always exists.
inline constexpr std::string_view administrator_name = "admin";

std::string uri_of(const identity& owner);
// "node n1", for messages.
std::string text_of(const identity& owner);

// Error: unauthenticated.
result<identity> parse_identity(std::string_view uri);

// Error: unauthenticated: no URI, several, or one without a node or user.
result<identity> identity_of(const x509_st& certificate);

// Whether its alternative names are missing, or valid and without a URI of Kahuna's.
bool has_no_own_uri(const x509_st& certificate);
// Error: unauthenticated: no common name, several, an invalid one, or that of the administrator.
result<identity> user_of_common_name(const x509_st& certificate);

}  // namespace kahuna::security
