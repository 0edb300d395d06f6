// Limits the share of a thread's time that expensive requests and background work take. Pure, and not thread safe.
#pragma once

#include <algorithm>
#include <chrono>

#include "core/base/time.hpp"

namespace kahuna::kv {

// Three quarters of a thread's time, in bursts of 10 ms. The logs that share a thread share one for their requests.
class time_budget {
 public:
  void spend(instant began, instant ended) {
    constexpr duration debt_max = std::chrono::microseconds(2'500);
    const auto idle = std::clamp<duration>(began - spent_at_, {}, std::chrono::hours(1));
    debt_ = std::max(debt_ - idle * 3 / 4, duration{}) + (ended - began) / 4;
    spent_at_ = ended;
    if (debt_ > debt_max) paused_until_ = ended + debt_ * 4 / 3;
  }
  // How long the next work has to wait; 0: not at all.
  duration pause_at(instant now) const { return std::max(paused_until_ - now, duration{}); }

 private:
  duration debt_{};  // the time that the work took, less three quarters of the time that passed
  instant spent_at_{};
  instant paused_until_{};
};

// Paces the rounds in which each partition of a log does a step of its background work. With a backlog, a round takes longer
// than the interval of the ticks. If each tick began one, a request would wait for a step of ever more rounds.
class sweep_rounds {
 public:
  // Returns whether this tick begins a round.
  bool begin(instant now) {
    if (is_under_way_ || time_.pause_at(now) != duration{}) return false;
    return is_under_way_ = true;
  }
  // Returns how long the next step has to wait.
  duration note_step(instant began, instant ended) {
    // A longer step has waited for the disk, or the process was suspended. Sessions must not expire much later because of that.
    constexpr std::chrono::milliseconds step_max{600};
    time_.spend(std::max(began, ended - step_max), ended);
    return time_.pause_at(ended);
  }
  void end() { is_under_way_ = false; }

 private:
  time_budget time_;
  bool is_under_way_ = false;
};

}  // namespace kahuna::kv
