// A client's estimate of the cluster's time: the time that nodes tell, continued by the client's own steady clock.
//
// A node whose machine stood still tells an earlier time for a second or two. A client that took it at once would let its next
// keys expire early (core/kv/coordination/paused_clock.hpp), so an earlier time counts only after a while.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/ids.hpp"
#include "core/base/time.hpp"

namespace kahuna {

// A partition refuses a request whose time is further ahead of its own. It would still look new after its client is forgotten.
inline constexpr std::uint64_t request_lead_ms_max = 120'000;

class time_estimate {
 public:
  // Smaller differences come from message delays and clock drift.
  static constexpr std::chrono::milliseconds tolerance{100};
  static constexpr std::chrono::seconds timeout{3};

  // `is_certain`: false if the node may not know the cluster's time yet. Such a time only counts while no other is known.
  void hear(timestamp told, instant now, bool is_certain = true) {
    if (told == timestamp{} || (is_known() && !is_certain)) return;
    const bool is_earlier = is_certain_ && unix_ms(told) + static_cast<std::uint64_t>(tolerance.count()) < unix_ms(at(now));
    if (is_earlier && !earlier_since_) earlier_since_ = now;
    if (is_earlier && now - *earlier_since_ < timeout) return;
    earlier_since_.reset();
    told_ = told;
    told_at_ = now;
    is_certain_ = is_certain;
  }

  bool is_known() const { return told_ != timestamp{}; }
  // Requires is_known().
  timestamp at(instant now) const {
    const auto passed = std::chrono::duration_cast<std::chrono::milliseconds>(now - told_at_).count();
    return std::max(told_, timestamp_at(unix_ms(told_) + static_cast<std::uint64_t>(std::max<std::int64_t>(0, passed))));
  }

 private:
  timestamp told_{};
  instant told_at_{};
  bool is_certain_ = false;
  std::optional<instant> earlier_since_;
};

}  // namespace kahuna
