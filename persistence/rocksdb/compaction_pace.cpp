#include "persistence/rocksdb/compaction_pace.hpp"

#include <algorithm>

namespace kahuna::persistence {

void compaction_pace::tune(instant now) {
  if (tuned_at_ == instant{}) tuned_at_ = now;
  const auto passed = now - tuned_at_;
  if (passed < tuning_period) return;
  if (used_ < passed / 100)
    rate_ = rate_min;
  else if (used_ < passed / 2)
    rate_ = std::max(rate_ * 20 / 21, rate_min);
  else if (used_ > passed / 10 * 9)
    rate_ = std::min(rate_ * 21 / 20, rate_max);
  tuned_at_ = now;
  used_ = {};
}

duration compaction_pace::take(std::int64_t bytes, instant now) {
  tune(now);
  const duration cost(bytes * 1'000'000 / rate_);
  used_ += cost;
  paid_until_ = std::max(paid_until_, now - burst) + cost;
  return std::max(paid_until_ - now, duration{});
}

}  // namespace kahuna::persistence
