// Empties the buffer of a connection. The memory budget does not count idle connections, and a node may have thousands.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace kahuna {

inline constexpr std::size_t idle_buffer_bytes_max = 8 << 10;

// Frees the memory too, unless it is small. Neither clear() nor assigning an empty string does that.
template <class Buffer>
void empty_buffer(Buffer& bytes) {
  bytes.capacity() > idle_buffer_bytes_max ? Buffer().swap(bytes) : bytes.clear();
}

// Removes the first `count` bytes, and frees the memory if little of it is still in use.
inline void drop_front(std::string& bytes, std::size_t count) {
  if (count == 0) return;
  bytes.erase(0, count);
  if (bytes.capacity() > std::max(idle_buffer_bytes_max, 4 * bytes.size())) bytes.shrink_to_fit();
}

}  // namespace kahuna
