// Values that do not compress.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>

#include "core/base/prng.hpp"

namespace kahuna::testing {

// Draws eight bytes at a time, because tests are not optimized and some need hundreds of MiB.
inline std::string random_bytes(prng& dice, std::size_t count) {
  std::string bytes(count + sizeof(std::uint64_t), '\0');
  char* const first = bytes.data();
  for (std::size_t at = 0; at < count; at += sizeof(std::uint64_t)) {
    const auto word = dice.next();
    std::memcpy(first + at, &word, sizeof word);
  }
  bytes.resize(count);
  return bytes;
}

}  // namespace kahuna::testing
