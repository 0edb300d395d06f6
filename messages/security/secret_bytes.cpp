#include "messages/security/secret_bytes.hpp"

#include <openssl/crypto.h>

#include <algorithm>
#include <utility>

namespace kahuna::security {

secret_bytes secret_bytes::copy_of(std::string_view original) {
  secret_bytes copy(original.size());
  std::copy(original.begin(), original.end(), copy.data());
  return copy;
}

secret_bytes& secret_bytes::operator=(secret_bytes&& other) noexcept {
  if (this == &other) return *this;
  wipe();
  bytes_ = std::exchange(other.bytes_, {});
  return *this;
}

void secret_bytes::wipe() {
  if (!bytes_.empty()) OPENSSL_cleanse(bytes_.data(), bytes_.size());
}

bool operator==(const secret_bytes& a, const secret_bytes& b) { return is_same(a.view(), b.view()); }

void wipe(std::string& text) {
  text.resize(text.capacity());
  OPENSSL_cleanse(text.data(), text.size());
  text.clear();
}

bool is_same(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace kahuna::security
