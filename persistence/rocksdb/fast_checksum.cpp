// Lets RocksDB compute its CRC-32C with ISA-L. Debian builds RocksDB without the processor's instructions for that checksum.
//
// The linker sends RocksDB's calls here (cmake/dependencies.cmake). The sums are the same, so a RocksDB whose function has
// another name is only slower.
#include <cstddef>
#include <cstdint>

#include "persistence/record.hpp"

namespace kahuna::persistence {

std::uint32_t crc32c_for_rocksdb(std::uint32_t sum, const char* bytes,
                                 std::size_t count) asm("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");

std::uint32_t crc32c_for_rocksdb(std::uint32_t sum, const char* bytes, std::size_t count) {
  return extend_crc32c(sum, {bytes, count});
}

}  // namespace kahuna::persistence
