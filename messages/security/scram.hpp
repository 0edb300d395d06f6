// Computes logins by password or secret. The exchange is that of SCRAM (RFC 5802, with SHA-256), bound to the TLS connection
// (RFC 9266), with scrypt instead of PBKDF2:
//
//   salted      := scrypt(password, salt), for a random secret HMAC(secret, salt)
//   client_key  := HMAC(salted, "Client Key")    stored_key := SHA-256(client_key)
//   server_key  := HMAC(salted, "Server Key")
//   proof       := client_key XOR HMAC(stored_key, terms)
//   signature   := HMAC(server_key, terms)
//
// A node has only the verifier: salt, cost, stored_key, server_key. With it a password can only be guessed, at one scrypt for
// each guess. The client computes scrypt, and never sends the password. Except for those that draw random numbers, all
// functions are pure, and take the same time for all values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/access_record.hpp"
#include "core/base/errc.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::security {

inline constexpr std::uint32_t password_cost = 15;  // N = 2^15, with r = 8 and p = 3: 32 MiB, and some 0.3 s
inline constexpr std::uint32_t password_cost_max = 18;
inline constexpr std::size_t password_characters_min = 12;
inline constexpr std::size_t digest_bytes = 32;

// --- verifiers

// Takes as long as scrypt. Errors: invalid_argument (password too short), internal (no memory).
result<access::verifier> make_verifier(std::string_view password);

// Draws 256 random bits, as recognizable text: kahuna_ and 64 digits.
secret_bytes make_secret();
bool is_secret(std::string_view text);
// Requires is_secret().
access::verifier verifier_of_secret(std::string_view secret);
// The same for access::add_secret. `holder` is the user as the cluster has shown it, or nullptr.
access::verifier verifier_of_second_secret(std::string_view secret, const access::user* holder);

// Checks a secret without an exchange, for https, where each request contains it. False for a password's verifier, whose check
// would take a scrypt.
bool check_secret(const access::verifier& known, std::string_view secret);
// Checks it against both secrets of a user, and returns the time of the one that matches (access::user::has_login_of).
std::optional<std::uint64_t> match_secret(const access::user& known, std::string_view secret);

// Returns a verifier for users without a login, so that clients cannot detect that they have none: constant for each name in a
// cluster. No proof matches it. `key`: access_record::salt_key, which must stay secret: it would reveal decoys.
access::verifier decoy_verifier(std::string_view key, std::string_view user);

// --- the exchange

struct login_keys {
  secret_bytes client_key;
  secret_bytes server_key;
};

// Takes as long as scrypt unless the cost is 0. Errors: unauthenticated (a cost that no node uses), internal (no memory).
result<login_keys> keys_of(std::string_view password, std::string_view salt, std::uint32_t cost);
login_keys keys_of_salted(std::string_view salted);
access::verifier verifier_of(const login_keys& keys, std::string salt, std::uint32_t cost);

std::string random_bytes(std::size_t count);

// The exchange and the connection, as signed by both sides.
struct login_terms {
  std::string_view user;
  std::string_view nonce;  // of both sides
  std::string_view salt;
  std::uint32_t cost = 0;
  std::string_view binding;  // tls_channel::binding()
};
std::string text_of(const login_terms& terms);

std::string proof_of(const login_keys& keys, std::string_view terms);
bool is_proof(const access::verifier& known, std::string_view terms, std::string_view proof);
std::string signature_of(std::string_view server_key, std::string_view terms);

}  // namespace kahuna::security
