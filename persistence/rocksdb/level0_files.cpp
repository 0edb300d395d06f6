#include "persistence/rocksdb/level0_files.hpp"

#include <chrono>
#include <string>

#include <rocksdb/metadata.h>
#include <rocksdb/options.h>

namespace kahuna::persistence {

namespace {

// Writers may refill level 0 as fast as it is merged, and the caller has to free the log's space too.
constexpr std::chrono::seconds turn_max{1};
constexpr std::uint64_t files_watched = 8;
static_assert(files_watched < level0_files::files_delaying);
constexpr const char* never = "1000000";

std::uint64_t count_of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  std::string count;
  return db.GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &count) ? std::stoull(count) : 0;
}

}  // namespace

void level0_files::relieve(const std::vector<rocksdb::ColumnFamilyHandle*>& families, std::uint64_t room) {
  const auto until = std::chrono::steady_clock::now() + turn_max;
  for (auto* family : families)
    while (relieve(family, room) && std::chrono::steady_clock::now() < until) {
    }
}

bool level0_files::is_holding_up_writes() const {
  for (const auto& property : {rocksdb::DB::Properties::kIsWriteStopped, rocksdb::DB::Properties::kActualDelayedWriteRate})
    if (std::uint64_t number = 0; db_.GetIntProperty(property, &number) && number != 0) return true;
  return false;
}

// Before RocksDB 9.11 a flush that began earlier reverts SetOptions(), and GetOptions() does not show it. So the options are
// set again if writes wait although they should not.
void level0_files::let_writes_wait(rocksdb::ColumnFamilyHandle* family, bool do_wait) {
  const bool are_waiting = !unbounded_.contains(family->GetID());
  if (do_wait == are_waiting && (do_wait || !is_holding_up_writes())) return;
  const auto slowdown = do_wait ? std::to_string(files_delaying) : never;
  const auto stop = do_wait ? std::to_string(files_blocking) : never;
  // SetOptions() waits for blocked writes. A failure is tried again a second later.
  const auto done = thread_.run([=, this] {
    return db_.SetOptions(family, {{"level0_slowdown_writes_trigger", slowdown}, {"level0_stop_writes_trigger", stop}});
  });
  if (!done || !done->ok()) return;
  if (do_wait)
    unbounded_.erase(family->GetID());
  else
    unbounded_.insert(family->GetID());
}

// Returns true if files were merged, and more may follow.
bool level0_files::relieve(rocksdb::ColumnFamilyHandle* family, std::uint64_t room) {
  const auto count = count_of(db_, family);
  const auto options = db_.GetOptions(family);
  if (count < static_cast<std::uint64_t>(options.level0_file_num_compaction_trigger)) {
    let_writes_wait(family, true);
    return false;
  }
  rocksdb::ColumnFamilyMetaData found;
  db_.GetColumnFamilyMetaData(family, &found);
  const auto& newest = found.levels.at(0);
  const bool fits_whole = newest.size + found.levels.at(1).size <= room;
  let_writes_wait(family, count < files_watched || fits_whole);
  if (fits_whole || newest.files.empty() || newest.files.back().being_compacted) return false;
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
