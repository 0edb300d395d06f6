// The machine's wall clock, which no file of core/ reads.
#pragma once

#include <chrono>
#include <cstdint>

namespace kahuna {

inline std::uint64_t unix_now_ms() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(since).count());
}

}  // namespace kahuna
