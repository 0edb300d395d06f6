// Compacts RocksDB's newest files in steps, where there is no room to compact them at once.
//
// RocksDB merges all files of level 0 with those of level 1 that they overlap. If that does not fit, this merges only the
// oldest files that do. RocksDB also keeps choosing the merge that does not fit over those of level 1, which is not compressed.
// So this moves files of level 1 down as well.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include <rocksdb/db.h>

#include "persistence/rocksdb/compaction_plan.hpp"
#include "persistence/rocksdb/compaction_thread.hpp"

namespace kahuna::persistence {

class level0_files {
 public:
  level0_files(rocksdb::DB& db, compaction_thread& thread) : db_(db), thread_(thread) {}

  // `room`: bytes that merging may take temporarily. Blocks while it merges; one thread at a time.
  void relieve(const std::vector<rocksdb::ColumnFamilyHandle*>& families, std::uint64_t room);
  // Whether the last call has found too little room for the files of `main`. This and count() are thread safe.
  bool lack_room() const { return lack_room_; }
  std::uint64_t count(rocksdb::ColumnFamilyHandle* family) const;

 private:
  bool relieve(rocksdb::ColumnFamilyHandle* family, std::uint64_t room);
  bool shrink_level1(rocksdb::ColumnFamilyHandle* family, std::uint64_t bytes_kept, const compaction_limits& limits);
  bool merge(rocksdb::ColumnFamilyHandle* family, const std::optional<compaction_step>& step);

  rocksdb::DB& db_;
  compaction_thread& thread_;
  std::atomic<bool> lack_room_{false};
};

}  // namespace kahuna::persistence
