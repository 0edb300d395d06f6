// Spreads the writes of compactions over time, so that they do not delay the syncs of the log. Pure.
//
// The rate follows the need: it rises while compactions use nearly all of it, and falls while they use less than half.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/base/time.hpp"

namespace kahuna::persistence {

class compaction_pace {
 public:
  static constexpr std::int64_t rate_max = 1 << 30;  // bytes a second
  static constexpr std::int64_t rate_min = rate_max / 20;
  static constexpr std::chrono::milliseconds burst{5};            // the bytes of this time are written without a pause
  static constexpr std::chrono::milliseconds tuning_period{500};  // the rate changes by a twentieth in each

  // Returns how long to wait before these bytes are written.
  duration take(std::int64_t bytes, instant now);

  std::int64_t rate() const { return rate_; }
  std::int64_t burst_bytes() const { return rate_ * burst.count() / 1000; }

 private:
  void tune(instant now);

  std::int64_t rate_ = rate_max / 2;
  instant paid_until_{};  // by the bytes so far
  instant tuned_at_{};
  duration used_{};  // the time that the bytes since `tuned_at_` stand for
};

}  // namespace kahuna::persistence
