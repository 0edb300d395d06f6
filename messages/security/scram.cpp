#include "messages/security/scram.hpp"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <utility>

#include "core/base/byte_order.hpp"
#include "core/base/check.hpp"
#include "core/base/text/hex.hpp"

namespace kahuna::security {

namespace {

constexpr std::size_t salt_bytes = 16;
constexpr std::uint64_t scrypt_r = 8;
constexpr std::uint64_t scrypt_p = 3;
constexpr std::string_view secret_start = "kahuna_";
constexpr std::size_t secret_digits = 64;

const unsigned char* bytes_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

void hmac(std::string_view key, std::string_view text, char* digest) {
  KAHUNA_CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes_of(text), text.size(),
                    reinterpret_cast<unsigned char*>(digest), nullptr) != nullptr);
}

secret_bytes secret_hmac(std::string_view key, std::string_view text) {
  secret_bytes digest(digest_bytes);
  hmac(key, text, digest.data());
  return digest;
}

std::string open_hmac(std::string_view key, std::string_view text) {
  std::string digest(digest_bytes, '\0');
  hmac(key, text, digest.data());
  return digest;
}

std::string sha256(std::string_view text) {
  std::string digest(digest_bytes, '\0');
  SHA256(bytes_of(text), text.size(), reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

std::size_t characters_of(std::string_view utf8) {
  return static_cast<std::size_t>(
      std::count_if(utf8.begin(), utf8.end(), [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; }));
}

}  // namespace

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  KAHUNA_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

login_keys keys_of_salted(std::string_view salted) {
  return {secret_hmac(salted, "Client Key"), secret_hmac(salted, "Server Key")};
}

result<login_keys> keys_of(std::string_view password, std::string_view salt, std::uint32_t cost) {
  if (cost == 0) return keys_of_salted(secret_hmac(password, salt).view());
  if (cost < password_cost || cost > password_cost_max)
    return error{errc::unauthenticated, "the node uses an unknown kind of password hash; use a client of the node's release"};
  const auto n = std::uint64_t{1} << cost;
  const auto memory_max = 128 * scrypt_r * (n + scrypt_p + 2) + (1 << 20);
  secret_bytes salted(digest_bytes);
  if (EVP_PBE_scrypt(password.data(), password.size(), bytes_of(salt), salt.size(), n, scrypt_r, scrypt_p, memory_max,
                     reinterpret_cast<unsigned char*>(salted.data()), salted.size()) != 1) {
    ERR_clear_error();
    return error{errc::internal, "out of memory while computing a login, which takes 32 MiB"};
  }
  return keys_of_salted(salted.view());
}

access::verifier verifier_of(const login_keys& keys, std::string salt, std::uint32_t cost) {
  return {std::move(salt), cost, sha256(keys.client_key.view()), std::string(keys.server_key.view())};
}

result<access::verifier> make_verifier(std::string_view password) {
  if (characters_of(password) < password_characters_min)
    return error{errc::invalid_argument, "a password must have at least " + std::to_string(password_characters_min) +
                                             " characters; choose several words, or use a secret, which is generated for you"};
  auto salt = random_bytes(salt_bytes);
  // A secret that is set as a password is equally strong, and gets a secret's verifier.
  const auto cost = is_secret(password) ? 0 : password_cost;
  const auto keys = keys_of(password, salt, cost);
  if (!keys) return keys.error();
  return verifier_of(*keys, std::move(salt), cost);
}

secret_bytes make_secret() {
  secret_bytes drawn(secret_digits / 2);
  KAHUNA_CHECK(RAND_priv_bytes(reinterpret_cast<unsigned char*>(drawn.data()), static_cast<int>(drawn.size())) == 1);
  secret_bytes secret(secret_start.size() + secret_digits);
  write_hex(drawn.view(), std::copy(secret_start.begin(), secret_start.end(), secret.data()));
  return secret;
}

bool is_secret(std::string_view text) {
  return text.size() == secret_start.size() + secret_digits && text.starts_with(secret_start) &&
         std::all_of(text.begin() + secret_start.size(), text.end(),
                     [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

access::verifier verifier_of_secret(std::string_view secret) { return verifier_of_second_secret(secret, nullptr); }

access::verifier verifier_of_second_secret(std::string_view secret, const access::user* holder) {
  KAHUNA_CHECK(is_secret(secret));
  const bool has_salt = holder != nullptr && holder->login && !holder->login->salt.empty();
  auto salt = has_salt ? holder->login->salt : random_bytes(salt_bytes);
  const auto keys = keys_of(secret, salt, 0);
  return verifier_of(*keys, std::move(salt), 0);
}

bool check_secret(const access::verifier& known, std::string_view secret) {
  if (known.cost != 0 || !is_secret(secret)) return false;
  const auto keys = keys_of(secret, known.salt, 0);
  return is_same(sha256(keys->client_key.view()), known.stored_key);
}

std::optional<std::uint64_t> match_secret(const access::user& known, std::string_view secret) {
  if (known.login && check_secret(*known.login, secret)) return known.login_since_ms;
  if (known.old_secret && check_secret(*known.old_secret, secret)) return known.old_secret_since_ms;
  return std::nullopt;
}

access::verifier decoy_verifier(std::string_view key, std::string_view user) {
  const auto drawn = open_hmac(key, user);
  // Some real users have a secret and some a password, so decoys do too. Their other values may differ each time.
  const bool is_of_secret = (static_cast<unsigned char>(drawn.back()) & 1) != 0;
  return {drawn.substr(0, salt_bytes), is_of_secret ? 0 : password_cost, random_bytes(digest_bytes),
          random_bytes(digest_bytes)};
}

std::string text_of(const login_terms& terms) {
  std::string text = "kahuna login";
  for (const auto part : {terms.user, terms.nonce, terms.salt, terms.binding}) {
    append_number<8, little_endian>(text, part.size());
    text += part;
  }
  append_number<8, little_endian>(text, terms.cost);
  return text;
}

std::string proof_of(const login_keys& keys, std::string_view terms) {
  auto proof = open_hmac(sha256(keys.client_key.view()), terms);
  for (std::size_t i = 0; i < digest_bytes; ++i) proof[i] = static_cast<char>(proof[i] ^ keys.client_key.data()[i]);
  return proof;
}

bool is_proof(const access::verifier& known, std::string_view terms, std::string_view proof) {
  if (proof.size() != digest_bytes || known.stored_key.size() != digest_bytes) return false;
  const auto signature = open_hmac(known.stored_key, terms);
  secret_bytes client_key(digest_bytes);
  for (std::size_t i = 0; i < digest_bytes; ++i) client_key.data()[i] = static_cast<char>(proof[i] ^ signature[i]);
  return is_same(sha256(client_key.view()), known.stored_key);
}

std::string signature_of(std::string_view server_key, std::string_view terms) { return open_hmac(server_key, terms); }

}  // namespace kahuna::security
