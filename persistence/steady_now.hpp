// Reads the steady clock, for code that runs outside of actors and so cannot ask theirs.
#pragma once

#include <chrono>

#include "core/base/time.hpp"

namespace kahuna::persistence {

inline instant steady_now() {
  return instant(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

}  // namespace kahuna::persistence
