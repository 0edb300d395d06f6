#include "persistence/rocksdb/compaction_rate.hpp"

#include <utility>

#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

compaction_rate::compaction_rate(const rocksdb_settings& settings, sleeper sleep)
    : RateLimiter(Mode::kAllIo),
      room_(settings.room),
      memtable_bytes_(settings.write_buffer_bytes),
      is_log_(settings.kept == journal::own),
      sleep_(std::move(sleep)),
      pace_(static_cast<std::int64_t>(memtable_bytes_), is_log_, steady_now()) {}

void compaction_rate::note_stored(std::size_t bytes) {
  stored_.fetch_add(static_cast<std::int64_t>(bytes), std::memory_order_relaxed);
  room_->note_stored(bytes);
}

void compaction_rate::stalls::OnStallConditionsChanged(const rocksdb::WriteStallInfo& change) {
  const std::lock_guard guard(mutex);
  if (change.condition.cur == rocksdb::WriteStallCondition::kNormal)
    families.erase(change.cf_name);
  else
    families.insert(change.cf_name);
  is_any = !families.empty();
}

// Flushes are IO_HIGH. A compaction that has begun before a stall stays IO_LOW.
void compaction_rate::Request(std::int64_t bytes, rocksdb::Env::IOPriority priority, rocksdb::Statistics*) {
  // Most bytes of a compaction are both read and written. Those of a flush cost half as much.
  bytes /= 2;
  const bool is_urgent = is_log_ || priority != rocksdb::Env::IO_LOW;
  if (is_urgent) room_->note_urgent(bytes);
  if (priority != rocksdb::Env::IO_LOW || !room_->is_paced() || stalls_->is_any) return;
  std::unique_lock guard(mutex_);
  const auto now = steady_now();
  if (const auto urgent = is_urgent ? 0 : room_->take_urgent(); urgent != 0 && may_yield()) pace_.make_way(urgent, now);
  const auto pause = pace_.take(bytes, stored_, room_->is_awaited(), now);
  guard.unlock();
  sleep_(pause);
}

std::int64_t compaction_rate::GetSingleBurstBytes() const {
  const std::lock_guard guard(mutex_);
  return pace_.burst_bytes();
}

std::int64_t compaction_rate::GetBytesPerSecond() const {
  const std::lock_guard guard(mutex_);
  return pace_.rate();
}

}  // namespace kahuna::persistence
