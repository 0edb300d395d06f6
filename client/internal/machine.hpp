// The machine's clocks and random numbers, which the library passes to its cores.
#pragma once

#include <time.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <random>

#include "core/base/time.hpp"

namespace kahuna::client {

// Stops while the machine sleeps, as timers do.
inline instant steady_now() {
  return instant(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// Runs while the machine sleeps: for time limits on other machines.
inline instant boot_time_now() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return instant(
      std::chrono::duration_cast<duration>(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec)));
}

// Never 0. Identifies sessions, watches and clients, so no program may guess it.
inline std::uint64_t random_number() {
  std::random_device device;
  return std::max<std::uint64_t>(1, (static_cast<std::uint64_t>(device()) << 32) | device());
}

}  // namespace kahuna::client
