// Remembers how far a log was committed a few seconds ago. Pure.
//
// A number of entries does not say whether a replica keeps up, because a few entries may be many megabytes. Their age does.
#pragma once

#include <chrono>
#include <deque>

#include "core/base/ids.hpp"
#include "core/base/time.hpp"

namespace kahuna::routing {

class commit_history {
 public:
  // This is longer than the time between the answers of two nodes to one `status`.
  static constexpr std::chrono::seconds age{3};
  static constexpr std::chrono::milliseconds precision{250};

  void note(log_index committed, instant now) {
    if (!periods_.empty() && committed <= periods_.back().committed) return;
    if (periods_.empty() || now >= periods_.back().end) periods_.push_back({now + precision, {}});
    periods_.back().committed = committed;
    while (periods_.size() > 1 && periods_[1].end + age <= now) periods_.pop_front();
  }

  // Returns the last entry that is known to have been committed for `age` or longer.
  log_index long_committed(instant now) const {
    log_index found;
    for (const auto& period : periods_)
      if (period.end + age <= now) found = period.committed;
    return found;
  }

 private:
  struct period {
    instant end;
    log_index committed;  // by its end
  };

  std::deque<period> periods_;
};

}  // namespace kahuna::routing
