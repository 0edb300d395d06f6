// Damages one byte of a file in place.
#pragma once

#include <cstdint>
#include <filesystem>
#include <fstream>

#include "core/base/check.hpp"

namespace kahuna::testing {

// Inverts the bits of `mask` in the byte at `offset`.
inline void flip_bits(const std::filesystem::path& path, std::uintmax_t offset, std::uint64_t mask = 1) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(static_cast<std::streamoff>(offset));
  const auto byte = static_cast<char>(static_cast<std::uint64_t>(file.get()) ^ mask);
  file.seekp(static_cast<std::streamoff>(offset)).put(byte).flush();
  KAHUNA_CHECK(file.good(), path.string(), offset);
}

}  // namespace kahuna::testing
