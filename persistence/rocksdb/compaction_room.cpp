#include "persistence/rocksdb/compaction_room.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include <rocksdb/env.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_manager.h>

#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

namespace {

// Merges are paced while compaction_room allows so much.
constexpr std::uint64_t paced_room_min = 1 << 30;
// Freeing the blocks of large files delays the syncs of the log, above all where the file system discards them. So files are
// deleted in pieces, at a multiple of the pace, as long as those that wait are not larger than the others, nor than the limit:
// they count as used space.
constexpr std::uint64_t deleted_piece_bytes = 4 << 20;
// Journals and the log's tables are deleted too, besides what the compactions of the data replace.
constexpr double deleted_factor = 3;
constexpr double undeleted_share_max = 0.5;
constexpr double undeleted_bytes_max = 512 << 20;

// RocksDB's own limiter loses wake-ups when two threads wait, before version 8.7.
class paced_limiter final : public rocksdb::RateLimiter {
 public:
  explicit paced_limiter(std::shared_ptr<compaction_room> room) : RateLimiter(Mode::kAllIo), room_(std::move(room)) {}

  using RateLimiter::Request;
  // Flushes are IO_HIGH. Most bytes of a compaction are both read and written.
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority, rocksdb::Statistics*) override {
    if (priority == rocksdb::Env::IO_LOW) std::this_thread::sleep_for(room_->take(static_cast<std::uint64_t>(bytes) / 2));
  }
  std::int64_t GetSingleBurstBytes() const override { return 256 << 10; }
  void SetBytesPerSecond(std::int64_t) override {}
  std::int64_t GetBytesPerSecond() const override { return static_cast<std::int64_t>(compaction_pace::limit_min); }
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }

 private:
  const std::shared_ptr<compaction_room> room_;
};

}  // namespace

compaction_room::compaction_room(std::uint64_t memtable_bytes)
    : pace_(memtable_bytes, steady_now()),
      files_(rocksdb::NewSstFileManager(rocksdb::Env::Default(), nullptr, "", 0, true, nullptr, undeleted_share_max,
                                        deleted_piece_bytes)) {}

std::shared_ptr<rocksdb::RateLimiter> compaction_room::limiter_of(std::shared_ptr<compaction_room> room) {
  return std::make_shared<paced_limiter>(std::move(room));
}

bool compaction_room::is_paced() const { return left_ >= paced_room_min && awaiting_ == 0 && !is_lagging_; }

duration compaction_room::take(std::uint64_t bytes) {
  if (!is_paced()) return {};
  const std::lock_guard guard(pacing_);
  return pace_.take(bytes, stored_, steady_now());
}

std::shared_ptr<void> compaction_room::await() {
  ++awaiting_;
  pace_deletions();
  return {this, [this](void*) {
            --awaiting_;
            pace_deletions();
          }};
}

void compaction_room::pace_deletions() {
  const std::lock_guard guard(pacing_);
  files_->SetMaxTrashDBRatio(
      std::min(undeleted_share_max, undeleted_bytes_max / static_cast<double>(files_->GetTotalSize() + 1)));
  files_->SetDeleteRateBytesPerSecond(
      is_paced() ? static_cast<std::int64_t>(deleted_factor * pace_.limit(stored_, steady_now())) : 0);
}

void compaction_room::forbid() {
  constexpr std::uint64_t beyond_any_disk = std::uint64_t{1} << 60;
  files_->SetCompactionBufferSize(beyond_any_disk);
  files_->SetMaxAllowedSpaceUsage(beyond_any_disk);
}

void compaction_room::allow(std::uint64_t free_bytes, std::uint64_t kept_bytes) {
  left_ = free_bytes - std::min(free_bytes, kept_bytes);
  // RocksDB begins a merge only if it fits between the two, and takes no more writes once its files reach the limit. Files that
  // are being written are missing from `free_bytes` and are added to its total later, so the limit would be reached with space
  // left.
  constexpr std::uint64_t unfinished_bytes_max = 1 << 30;
  files_->SetCompactionBufferSize(kept_bytes + unfinished_bytes_max);
  files_->SetMaxAllowedSpaceUsage(files_->GetTotalSize() + free_bytes + unfinished_bytes_max);
  pace_deletions();
}

}  // namespace kahuna::persistence
