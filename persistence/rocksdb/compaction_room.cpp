#include "persistence/rocksdb/compaction_room.hpp"

#include <algorithm>

#include <rocksdb/env.h>
#include <rocksdb/sst_file_manager.h>

#include "persistence/rocksdb/compaction_pace.hpp"

namespace kahuna::persistence {

namespace {

// Merges are paced while compaction_room allows so much.
constexpr std::uint64_t paced_room_min = 1 << 30;
// Freeing the blocks of large files delays the syncs of the log, above all where the file system discards them. So files are
// deleted in pieces, at least at this rate, as long as those that wait are not larger than the others, nor than the limit: they
// count as used space.
constexpr double deleted_bytes_a_second = 16 << 20;
constexpr double deleted_factor = 12;  // times the writers' rate
constexpr std::uint64_t deleted_piece_bytes = 4 << 20;
constexpr double undeleted_share_max = 0.5;
constexpr double undeleted_bytes_max = 512 << 20;

}  // namespace

compaction_room::compaction_room()
    : files_(rocksdb::NewSstFileManager(rocksdb::Env::Default(), nullptr, "", 0, true, nullptr, undeleted_share_max,
                                        deleted_piece_bytes)) {}

bool compaction_room::is_paced() const { return left_ >= paced_room_min; }

bool compaction_room::may_yield(std::size_t memtable_bytes) const {
  // The bytes since the last measurement show a burst before the rate does.
  return is_paced() && !is_awaited() &&
         std::max<double>(writers_rate_, static_cast<double>(stored_)) < static_cast<double>(memtable_bytes);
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
  const auto now = std::chrono::steady_clock::now();
  if (const std::chrono::duration<double> passed = now - measured_at_; passed >= compaction_pace::tuning_period) {
    writers_rate_ = static_cast<double>(stored_.exchange(0)) / passed.count();
    measured_at_ = now;
  }
  const auto rate = std::max(deleted_bytes_a_second, deleted_factor * writers_rate_);
  files_->SetDeleteRateBytesPerSecond(is_paced() && !is_awaited() ? static_cast<std::int64_t>(rate) : 0);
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
