// Keeps requests that take long to evaluate from occupying a thread, which also sends heartbeats and serves other requests.
// Pure.
#pragma once

#include <chrono>

#include "core/api/operation.hpp"
#include "core/base/time.hpp"

namespace kahuna::kv {

// Whether a request of this kind may look at many keys.
bool may_take_long(const operation& op);
// Whether this one names only a few single keys after all. It reads the whole request.
bool is_surely_short(const operation& op);

// Such requests may have three quarters of a thread's time, in bursts of 10 ms.
class work_share {
 public:
  void note(instant began, instant ended);
  // How long the next such request has to wait; 0: not at all.
  duration pause_at(instant now) const;

 private:
  static constexpr duration debt_max = std::chrono::microseconds(2'500);

  duration debt_{};  // the time that the work took, less three quarters of the time that passed
  instant noted_at_{};
  instant paused_until_{};
};

}  // namespace kahuna::kv
