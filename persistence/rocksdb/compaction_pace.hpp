// Spreads the writes of compactions over time, so that they do not delay the syncs of the log. Pure.
//
// The rate follows the need: it rises while compactions use nearly all of it, and falls while they use less than half.
//
// While the store is being written, a lower limit applies, so that compactions do not take the processor from the writers: a
// multiple of the writers' own rate. That limit doubles with every few memtables that they fill before the compactions have
// ended.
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

  static constexpr std::int64_t writers_rate_min = 128 << 10;  // below it, there is no limit for their sake
  // A log's files are largest at the end of a compaction, and all that is written until then adds to them.
  static constexpr std::int64_t data_factor = 4, log_factor = 8;
  static constexpr std::int64_t limit_min = 4 << 20;
  static constexpr std::int64_t memtables_a_doubling = 3;

  // A log's compactions have no limit but that for the sake of writers.
  compaction_pace(std::int64_t memtable_bytes, bool is_log, instant now)
      : memtable_bytes_(memtable_bytes), is_log_(is_log), tuned_at_(now) {}

  // Returns how long to wait before these bytes are written. `stored`: all bytes that writers have given to the store.
  // `is_awaited`: somebody waits for the compactions, so the writers set no limit.
  duration take(std::int64_t bytes, std::int64_t stored, bool is_awaited, instant now);
  // Counts other background work against the limit for the sake of writers, so that a running compaction pauses for it.
  void make_way(std::int64_t bytes, instant now);

  std::int64_t rate() const { return rate_; }
  std::int64_t burst_bytes() const { return rate_ * burst.count() / 1000; }

 private:
  void tune(std::int64_t stored, instant now);

  const std::int64_t memtable_bytes_;
  const bool is_log_;
  std::int64_t rate_ = rate_min;
  std::int64_t limit_ = limit_min;  // for the sake of writers
  double writers_rate_ = 1 << 20;   // assumed until it is measured
  std::int64_t stored_when_tuned_ = 0;
  std::int64_t stored_when_begun_ = 0;  // when compactions began after a pause
  instant paid_until_{};                // by the bytes so far
  instant tuned_at_;
  duration used_{};  // the time that the bytes since `tuned_at_` stand for
};

}  // namespace kahuna::persistence
