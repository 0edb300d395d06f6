#include "persistence/rocksdb/level0_files.hpp"

#include <chrono>
#include <string>

#include <rocksdb/metadata.h>
#include <rocksdb/options.h>

namespace kahuna::persistence {

namespace {

// Writers may refill level 0 as fast as it is merged, and the caller has to free the log's space too.
constexpr std::chrono::seconds turn_max{1};

}  // namespace

std::uint64_t level0_files::count(rocksdb::ColumnFamilyHandle* family) const {
  std::string count;
  return db_.GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &count) ? std::stoull(count) : 0;
}

void level0_files::relieve(const std::vector<rocksdb::ColumnFamilyHandle*>& families, std::uint64_t room) {
  const auto until = std::chrono::steady_clock::now() + turn_max;
  for (auto* family : families)
    while (relieve(family, room) && std::chrono::steady_clock::now() < until) {
    }
}

// Returns true if files were merged, and more may follow.
bool level0_files::relieve(rocksdb::ColumnFamilyHandle* family, std::uint64_t room) {
  const auto options = db_.GetOptions(family);
  rocksdb::ColumnFamilyMetaData found;
  const bool has_many = count(family) >= static_cast<std::uint64_t>(options.level0_file_num_compaction_trigger);
  std::uint64_t pending = 0;
  db_.GetIntProperty(family, rocksdb::DB::Properties::kCompactionPending, &pending);
  if (has_many || pending != 0) db_.GetColumnFamilyMetaData(family, &found);
  // RocksDB may merge the files of level 0 into a few large ones, which are then due because of their size.
  const bool is_due = has_many || (pending != 0 && found.levels.at(0).size >= options.max_bytes_for_level_base);
  const bool fits = !is_due || found.levels.at(0).size + found.levels.at(1).size <= room;
  if (family->GetID() == db_.DefaultColumnFamily()->GetID()) lack_room_ = !fits;
  if (fits || found.levels.at(0).files.empty() || found.levels.at(0).files.back().being_compacted) return false;
  const compaction_limits limits{room, options.target_file_size_base};
  if (shrink_level1(family, options.max_bytes_for_level_base, limits)) return true;
  const auto step = fitting_level0_step(found, limits);
  if (!step) return shrink_level1(family, 0, limits);
  if (!merge(family, step)) return false;
  while (shrink_level1(family, options.max_bytes_for_level_base, limits)) {
  }
  return true;
}

// Merges one file into level 2, unless level 1 has at most `bytes_kept`. Returns true if it has done so.
bool level0_files::shrink_level1(rocksdb::ColumnFamilyHandle* family, std::uint64_t bytes_kept,
                                 const compaction_limits& limits) {
  rocksdb::ColumnFamilyMetaData found;
  db_.GetColumnFamilyMetaData(family, &found);
  return found.levels.at(1).size > bytes_kept && merge(family, fitting_level1_step(found, limits));
}

bool level0_files::merge(rocksdb::ColumnFamilyHandle* family, const std::optional<compaction_step>& step) {
  if (!step) return false;
  const auto done = thread_.compact(db_, family, *step);
  return done && done->ok();
}

}  // namespace kahuna::persistence
