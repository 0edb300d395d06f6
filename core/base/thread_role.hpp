// The priorities of a node's threads. Where processors are short, those of the network and the log come first, since heartbeats
// and commits wait for them. Cores do not call this.
#pragma once

#include <sys/resource.h>

#include <cstdint>

namespace kahuna {

enum class thread_role : std::uint8_t { compaction, reading, http, http_worker };

constexpr int niceness_of(thread_role role) {
  switch (role) {
    case thread_role::compaction:
    case thread_role::reading:
    case thread_role::http:
      return 5;
    case thread_role::http_worker:
      return 10;
  }
  return 0;
}

// Lowers the priority of the calling thread, the first time that it calls. On Linux, each thread has a nice value of its own.
inline void assume_role(thread_role role) {
  [[maybe_unused]] thread_local const int status =
      ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + niceness_of(role));
}

}  // namespace kahuna
