// The one limit on the bytes that a node's compactions move and delete, so that they do not delay the syncs of the log. Pure.
//
// The limit is a multiple of the writers' rate. It doubles with every few memtables that they fill before the compactions have
// ended, so that those catch up before the store lags.
#pragma once

#include <cstdint>

#include "core/base/time.hpp"

namespace kahuna::persistence {

class compaction_pace {
 public:
  static constexpr double factor = 4;            // times what is written to the log and the data together
  static constexpr double limit_min = 16 << 20;  // bytes a second
  static constexpr double memtables_a_doubling = 6;

  compaction_pace(std::uint64_t memtable_bytes, instant now) : memtable_bytes_(memtable_bytes), measured_at_(now) {}

  // In bytes a second. `stored`: all bytes that writers have given to the stores.
  double limit(std::uint64_t stored, instant now);
  // Returns how long a compaction has to wait before it moves these bytes.
  duration take(std::uint64_t bytes, std::uint64_t stored, instant now);

 private:
  const std::uint64_t memtable_bytes_;
  double writers_rate_ = 0;
  instant measured_at_;
  std::uint64_t stored_when_measured_ = 0;
  std::uint64_t stored_when_begun_ = 0;  // when compactions began after a pause
  instant paid_until_{};                 // by the bytes so far
};

}  // namespace kahuna::persistence
