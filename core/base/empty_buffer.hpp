// Empties the buffer of a connection. The memory budget does not count idle connections, and a node may have thousands.
#pragma once

#include <cstddef>

namespace kahuna {

inline constexpr std::size_t idle_buffer_bytes_max = 8 << 10;

// Frees the memory too, unless it is small. Neither clear() nor assigning an empty string does that.
template <class Buffer>
void empty_buffer(Buffer& bytes) {
  bytes.capacity() > idle_buffer_bytes_max ? Buffer().swap(bytes) : bytes.clear();
}

}  // namespace kahuna
