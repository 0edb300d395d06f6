// Keeps RocksDB accepting writes when there is no room to merge its newest files.
//
// RocksDB merges all files of level 0 with those of level 1 that they overlap, and blocks writes while there are too many.
// Without room to merge, it would block them forever. So this stops the blocking, and merges only the oldest files that fit.
// RocksDB also keeps choosing the merge that does not fit over those of level 1, which is not compressed. So this moves files
// of level 1 down as well.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include <rocksdb/db.h>

#include "persistence/rocksdb/compaction_plan.hpp"
#include "persistence/rocksdb/compaction_thread.hpp"

namespace kahuna::persistence {

class level0_files {
 public:
  // RocksDB delays writes from the first number of files on, and blocks them from the second. A follower cannot slow its leader
  // down, so it needs more leeway than RocksDB's default of 36 gives.
  static constexpr int files_delaying = 20, files_blocking = 64;

  level0_files(rocksdb::DB& db, compaction_thread& thread) : db_(db), thread_(thread) {}

  // `room`: bytes that merging may take temporarily. Blocks while it merges; one thread at a time.
  void relieve(const std::vector<rocksdb::ColumnFamilyHandle*>& families, std::uint64_t room);
  // Whether RocksDB delays or blocks writes now. Thread safe.
  bool is_holding_up_writes() const;

 private:
  bool relieve(rocksdb::ColumnFamilyHandle* family, std::uint64_t room);
  bool shrink_level1(rocksdb::ColumnFamilyHandle* family, std::uint64_t bytes_kept, const compaction_limits& limits);
  bool merge(rocksdb::ColumnFamilyHandle* family, const std::optional<compaction_step>& step);
  void let_writes_wait(rocksdb::ColumnFamilyHandle* family, bool do_wait);

  rocksdb::DB& db_;
  compaction_thread& thread_;
  std::set<std::uint32_t> unbounded_;  // families whose writes are not blocked
};

}  // namespace kahuna::persistence
