// RocksDB's files must have the same checksums with ISA-L as with RocksDB's own code.
#define CAF_SUITE fast_checksum
#include <cstdint>
#include <string>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"

// The linker gives RocksDB's own function the first name. This test does not link if RocksDB has renamed it.
std::uint32_t checksum_by_rocksdb(std::uint32_t, const char*, std::size_t) asm("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");
std::uint32_t checksum_in_use(std::uint32_t, const char*, std::size_t) asm("_ZN7rocksdb6crc32c6ExtendEjPKcm");

CAF_TEST(both checksums agree for all lengths and alignments) {
  kahuna::prng dice(1);
  std::string bytes(70'000, '\0');
  for (auto& byte : bytes) byte = static_cast<char>(dice.below(256));
  std::uint32_t sum = 0;
  for (std::size_t length = 0; length < 66'000; length += 1 + length / 600) {
    const auto* first = bytes.data() + dice.below(64);
    const auto expected = checksum_by_rocksdb(sum, first, length);
    CAF_REQUIRE_EQUAL(checksum_in_use(sum, first, length), expected);
    sum = expected;
  }
}
