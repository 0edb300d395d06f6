// Writes to a blocking descriptor.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <string_view>

namespace kahuna::shell {

// Returns how many bytes the descriptor accepted. If it did not accept all of them, errno has the reason.
inline std::size_t write_all(int descriptor, std::string_view bytes) {
  std::size_t written = 0;
  while (written < bytes.size()) {
    const auto count = ::write(descriptor, bytes.data() + written, bytes.size() - written);
    if (count < 0 && errno != EINTR) break;
    if (count > 0) written += static_cast<std::size_t>(count);
  }
  return written;
}

}  // namespace kahuna::shell
