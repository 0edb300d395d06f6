// Limits the disk space that compactions may take, since they write new files before they delete the old ones, and applies
// their pace. Thread safe.
//
// All stores on a disk share one. A compaction that does not fit is not begun, and is tried again later. There is no limit on
// the space until allow() or forbid() is called.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <mutex>

#include "persistence/rocksdb/compaction_pace.hpp"

namespace rocksdb {
class RateLimiter;     // NOLINT(readability-identifier-naming)
class SstFileManager;  // NOLINT(readability-identifier-naming)
}  // namespace rocksdb

namespace kahuna::persistence {

class compaction_room {
 public:
  explicit compaction_room(std::uint64_t memtable_bytes = 32 << 20);
  // So much is free, of which merging leaves so much.
  void allow(std::uint64_t free_bytes, std::uint64_t kept_bytes);
  // No compaction begins until allow() is called. RocksDB starts some while it opens a store, before it has counted its files.
  void forbid();
  // What merging may take of that.
  std::uint64_t left() const { return left_; }
  const std::shared_ptr<rocksdb::SstFileManager>& files() const { return files_; }

  // The pace is lifted while space is short, while the data lags, and for as long as the result of await() is kept.
  [[nodiscard]] std::shared_ptr<void> await();
  void note_lagging(bool is_lagging) { is_lagging_.store(is_lagging, std::memory_order_relaxed); }
  void note_stored(std::size_t bytes) { stored_.fetch_add(bytes, std::memory_order_relaxed); }
  // Returns how long a compaction has to wait before it moves these bytes.
  duration take(std::uint64_t bytes);
  // Makes the compactions of a store wait so.
  static std::shared_ptr<rocksdb::RateLimiter> limiter_of(std::shared_ptr<compaction_room> room);

 private:
  bool is_paced() const;
  void pace_deletions();

  std::mutex pacing_;
  compaction_pace pace_;
  std::atomic<std::uint64_t> stored_{0};
  std::atomic<bool> is_lagging_{false};
  std::atomic<int> awaiting_{0};
  std::shared_ptr<rocksdb::SstFileManager> files_;
  std::atomic<std::uint64_t> left_{std::numeric_limits<std::uint64_t>::max()};
};

}  // namespace kahuna::persistence
