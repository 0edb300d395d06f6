#include "persistence/rocksdb/compaction_pace.hpp"

#include <algorithm>
#include <cmath>

namespace kahuna::persistence {

namespace {

// Compactions that follow each other more closely belong to one backlog.
constexpr std::chrono::seconds pause_min{2};
// A stopping store waits for its compaction's pause.
constexpr std::chrono::milliseconds way_max{500};
// Writes reach the store in bursts, so their rate is averaged over about this time.
constexpr double averaged_seconds = 2;

}  // namespace

void compaction_pace::tune(std::int64_t stored, instant now) {
  const auto passed = now - tuned_at_;
  if (passed < tuning_period) return;
  if (used_ < passed / 100)
    rate_ = rate_min;
  else if (used_ < passed / 2)
    rate_ = std::max(rate_ * 20 / 21, rate_min);
  else if (used_ > passed / 10 * 9)
    rate_ = std::min(rate_ * 21 / 20, rate_max);

  if (now - paid_until_ > pause_min) stored_when_begun_ = stored;
  const auto seconds = std::chrono::duration<double>(passed).count();
  const auto measured = static_cast<double>(stored - stored_when_tuned_) / seconds;
  writers_rate_ = std::lerp(writers_rate_, measured, std::min(1.0, seconds / averaged_seconds));
  const auto doublings =
      static_cast<double>(stored - stored_when_begun_) / static_cast<double>(memtables_a_doubling * memtable_bytes_);
  const auto limit = std::max<double>(limit_min, (is_log_ ? log_factor : data_factor) * writers_rate_) * std::exp2(doublings);
  limit_ = writers_rate_ < writers_rate_min ? rate_max : static_cast<std::int64_t>(std::min<double>(limit, rate_max));

  stored_when_tuned_ = stored;
  tuned_at_ = now;
  used_ = {};
}

void compaction_pace::make_way(std::int64_t bytes, instant now) {
  if (now - paid_until_ > pause_min) return;
  const auto until = std::max(paid_until_, now - burst) + duration(bytes * 1'000'000 / limit_);
  paid_until_ = std::max(paid_until_, std::min(until, now + way_max));
}

duration compaction_pace::take(std::int64_t bytes, std::int64_t stored, bool is_awaited, instant now) {
  tune(stored, now);
  const auto time_at = [bytes](std::int64_t rate) { return duration(bytes * 1'000'000 / rate); };
  used_ += time_at(rate_);
  paid_until_ =
      std::max(paid_until_, now - burst) + time_at(std::min(is_log_ ? rate_max : rate_, is_awaited ? rate_max : limit_));
  return std::max(paid_until_ - now, duration{});
}

}  // namespace kahuna::persistence
