#include "messages/security/client_number.hpp"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <string>

#include "core/base/byte_order.hpp"

namespace kahuna::security {

std::uint64_t client_number(std::string_view user, std::uint64_t number) {
  std::string said(user);
  said += '\0';
  append_number<8, little_endian>(said, number);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(said.data()), said.size(), digest.data());
  return std::max<std::uint64_t>(load_number<8, little_endian>(digest.data()), 1);
}

}  // namespace kahuna::security
