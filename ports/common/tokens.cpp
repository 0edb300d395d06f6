#include "ports/common/tokens.hpp"

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <algorithm>

#include "messages/codec/portable_archive.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::ports::common {

namespace {

// Strangers can get HMACs made with the key itself, as salts for names of their choice. So tokens need a derived key.
std::string signature_of(std::string_view signed_text, std::string_view key) {
  const auto named = "kahuna http token " + std::string(key);
  std::string own_key(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(named.data()), named.size(), reinterpret_cast<unsigned char*>(own_key.data()));
  std::string signature(SHA256_DIGEST_LENGTH, '\0');
  HMAC(EVP_sha256(), own_key.data(), static_cast<int>(own_key.size()),
       reinterpret_cast<const unsigned char*>(signed_text.data()), signed_text.size(),
       reinterpret_cast<unsigned char*>(signature.data()), nullptr);
  return signature;
}

}  // namespace

std::string sign_token(const login_token& token, std::string_view key, format_level level) {
  const auto text = messages::encode(token, level);
  return json::to_base64url(signature_of(text, key) + text);
}

std::optional<login_token> read_token(std::string_view text, std::string_view key, std::uint64_t now_ms) {
  const auto bytes = json::from_base64url(text);
  if (key.empty() || !bytes || bytes->size() <= SHA256_DIGEST_LENGTH) return std::nullopt;
  const auto signed_text = std::string_view(*bytes).substr(SHA256_DIGEST_LENGTH);
  const auto signature = signature_of(signed_text, key);
  if (CRYPTO_memcmp(signature.data(), bytes->data(), signature.size()) != 0) return std::nullopt;
  auto token = messages::decode<login_token>(signed_text);
  if (!token || token->until_ms <= now_ms) return std::nullopt;
  return std::move(*token);
}

bool is_logged_out(const login_token& token, const access::access_record& users) {
  const auto* known = access::find_user(users, token.user);
  return known != nullptr && (token.until_ms <= known->tokens_ended_until_ms ||
                              std::ranges::contains(known->ended_logins, token.login, &access::ended_login::number));
}

}  // namespace kahuna::ports::common
