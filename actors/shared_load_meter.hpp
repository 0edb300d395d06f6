// The load of the http port: its thread counts, and the gateway's thread reports.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "core/access/load_meter.hpp"
#include "persistence/steady_now.hpp"

namespace kahuna::actors {

class shared_load_meter {
 public:
  // Calls `use(meter, now)` under the lock.
  template <class Use>
  auto with(Use use) {
    const std::lock_guard guard(mutex_);
    return use(meter_, persistence::steady_now());
  }

  // The ports count the errors that their callers get, for the cluster's activity.
  void count_error() { ++errors_; }
  std::uint64_t take_errors() { return errors_.exchange(0); }

 private:
  std::atomic<std::uint64_t> errors_{0};
  std::mutex mutex_;
  access::load_meter meter_{persistence::steady_now()};
};

}  // namespace kahuna::actors
