#include "persistence/rocksdb/compaction_pace.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

namespace kahuna::persistence {

namespace {

// Writes reach the stores in bursts, so their rate is averaged over about this time. Compactions that follow each other more
// closely belong to one backlog.
constexpr std::chrono::duration<double> period{2};
// No disk is faster.
constexpr double limit_max = 1e12;

}  // namespace

double compaction_pace::limit(std::uint64_t stored, instant now) {
  const std::chrono::duration<double> passed = now - std::exchange(measured_at_, now);
  const auto added = static_cast<double>(stored - std::exchange(stored_when_measured_, stored));
  writers_rate_ = (writers_rate_ * period.count() + added) / (period + passed).count();
  if (now - paid_until_ > period) stored_when_begun_ = stored;
  const auto doublings =
      static_cast<double>(stored - stored_when_begun_) / (memtables_a_doubling * static_cast<double>(memtable_bytes_));
  return std::min(std::max(limit_min, factor * writers_rate_) * std::exp2(doublings), limit_max);
}

// The time that the compaction has worked since its last pause counts, up to that of these bytes.
duration compaction_pace::take(std::uint64_t bytes, std::uint64_t stored, instant now) {
  const auto time =
      std::chrono::duration_cast<duration>(std::chrono::duration<double>(static_cast<double>(bytes) / limit(stored, now)));
  paid_until_ = std::max(paid_until_ + time, now);
  return paid_until_ - now;
}

}  // namespace kahuna::persistence
