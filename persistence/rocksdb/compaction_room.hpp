// Limits the disk space that compactions may take, since they write new files before they delete the old ones. Thread safe.
//
// All stores on a disk share one. A compaction that does not fit is not begun, and is tried again later. There is no limit
// until allow() is called.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <mutex>

namespace rocksdb {
class SstFileManager;
}

namespace kahuna::persistence {

class compaction_room {
 public:
  compaction_room();
  // So much is free, of which merging leaves so much.
  void allow(std::uint64_t free_bytes, std::uint64_t kept_bytes);
  // What merging may take of that.
  std::uint64_t left() const { return left_; }
  const std::shared_ptr<rocksdb::SstFileManager>& files() const { return files_; }

  // Compactions and the deletion of files are paced, unless space is short.
  bool is_paced() const;
  // For as long as the result is kept, compactions do not yield to writers, and files are deleted at once.
  [[nodiscard]] std::shared_ptr<void> await();
  bool is_awaited() const { return awaiting_ != 0; }
  // Whether flushes and compactions can wait: nobody waits for them, and less than a memtable is written in a second.
  bool may_yield(std::size_t memtable_bytes) const;
  // Files are deleted the faster, the more is written.
  void note_stored(std::size_t bytes) { stored_.fetch_add(bytes, std::memory_order_relaxed); }
  // Counts the bytes of flushes and of the log's compactions, for which the data's compactions make way.
  void note_urgent(std::int64_t bytes) { urgent_.fetch_add(bytes, std::memory_order_relaxed); }
  std::int64_t take_urgent() { return urgent_.exchange(0, std::memory_order_relaxed); }

 private:
  void pace_deletions();

  std::mutex pacing_;
  std::atomic<std::uint64_t> stored_{0};  // since `measured_at_`
  std::chrono::steady_clock::time_point measured_at_ = std::chrono::steady_clock::now();
  std::atomic<double> writers_rate_{0};  // bytes a second
  std::atomic<std::int64_t> urgent_{0};
  std::atomic<int> awaiting_{0};
  std::shared_ptr<rocksdb::SstFileManager> files_;
  std::atomic<std::uint64_t> left_{std::numeric_limits<std::uint64_t>::max()};
};

}  // namespace kahuna::persistence
