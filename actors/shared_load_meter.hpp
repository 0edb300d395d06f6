// The load of the http port: its thread counts, and the gateway's thread reports.
#pragma once

#include <chrono>
#include <mutex>

#include "core/access/load_meter.hpp"

namespace kahuna::actors {

class shared_load_meter {
 public:
  // Calls `use(meter, now)` under the lock.
  template <class Use>
  auto with(Use use) {
    const std::lock_guard guard(mutex_);
    return use(meter_, now());
  }

 private:
  static instant now() {
    return instant(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch()));
  }

  std::mutex mutex_;
  access::load_meter meter_{now()};
};

}  // namespace kahuna::actors
