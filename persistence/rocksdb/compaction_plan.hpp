// Plans the merging of a store's files in steps of bounded size, to free the space of erased data.
//
// An entry hides older entries of its key, on higher-numbered levels or in older files of level 0. Merging both frees their
// space. So each step moves neighbouring files into the next level with files of their keys; without such a level they are
// rewritten in place, without deletion markers.
//
// RocksDB merges and writes at the same time, so each step is planned from the present files. Only files from the start are
// moved, and only downwards, so the steps end.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/metadata.h>

#include "persistence/ordered_store.hpp"

namespace kahuna::persistence {

struct compaction_limits {
  std::uint64_t step_bytes_max = 0;  // of the files merged at once, unless two are larger
  std::uint64_t file_bytes_max = 0;  // of a new file
};

struct compaction_step {
  std::vector<std::string> files;  // RocksDB adds files with the same keys down to `level`
  int level = 0;                   // level of the new files
  std::uint64_t file_bytes_max = 0;
};

// These return a step only if it stays within the limits: the oldest files of level 0 into level 1, or one file of level 1 into
// level 2.
std::optional<compaction_step> fitting_level0_step(const rocksdb::ColumnFamilyMetaData& now, const compaction_limits& limits);
std::optional<compaction_step> fitting_level1_step(const rocksdb::ColumnFamilyMetaData& now, const compaction_limits& limits);

class compaction_plan {
 public:
  // `found`: the files at the start. `range`: merges only files with possible keys of it; nullopt: all.
  compaction_plan(const rocksdb::ColumnFamilyMetaData& found, std::optional<key_range> range);

  // nullopt: all is done.
  std::optional<compaction_step> next(const rocksdb::ColumnFamilyMetaData& now, const compaction_limits& limits) const;

 private:
  bool is_wanted(const rocksdb::SstFileMetaData& file) const;
  bool is_due(const rocksdb::SstFileMetaData& file, bool has_older_below) const;
  std::optional<compaction_step> next_of_newest(const rocksdb::ColumnFamilyMetaData& now,
                                                const compaction_limits& limits) const;

  std::optional<key_range> range_;
  std::uint64_t last_file_ = 0;             // the newest file's number at the start
  rocksdb::SequenceNumber last_entry_ = 0;  // the newest entry in them
};

}  // namespace kahuna::persistence
