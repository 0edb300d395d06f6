#include "core/kv/mvcc/served_time.hpp"

#include <algorithm>

namespace kahuna::kv {

void served_time::note(std::uint64_t now_ms) {
  if (periods_.empty()) periods_.push_back({now_ms, now_ms});
  const auto last_ms = periods_.back().until_ms;
  if (now_ms <= last_ms) return;
  const auto step_ms = std::min(now_ms - last_ms, step_ms_max);
  if (last_ms + step_ms == now_ms)
    periods_.back().until_ms = now_ms;
  else
    periods_.push_back({now_ms - step_ms, now_ms});
  served_ms_ += step_ms;

  while (served_ms_ > span_ms_) {
    auto& oldest = periods_.front();
    const auto dropped_ms = std::min(served_ms_ - span_ms_, oldest.until_ms - oldest.from_ms);
    oldest.from_ms += dropped_ms;
    served_ms_ -= dropped_ms;
    if (oldest.from_ms == oldest.until_ms) periods_.pop_front();
  }
}

std::uint64_t served_time::unserved_ms(std::uint64_t now_ms) const {
  const auto began_ms = served_ms_ == span_ms_ ? periods_.front().from_ms : 0;
  return now_ms - std::min(now_ms, began_ms + span_ms_);
}

}  // namespace kahuna::kv
