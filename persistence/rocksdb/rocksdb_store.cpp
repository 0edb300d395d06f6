#include "persistence/rocksdb/rocksdb_store.hpp"

#include <sys/resource.h>

#include <thread>
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <mutex>
#include <utility>
#include <vector>

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/write_batch.h>

#include "core/base/check.hpp"
#include "core/base/thread_role.hpp"
#include "persistence/steady_now.hpp"
#include "persistence/rocksdb/tombstone_space.hpp"
#include "persistence/rocksdb/journal_files.hpp"
#include "persistence/migration/lift.hpp"
#include "persistence/rocksdb/compaction_plan.hpp"
#include "persistence/rocksdb/compaction_thread.hpp"
#include "persistence/rocksdb/dropped_errors.hpp"
#include "persistence/rocksdb/family_options.hpp"
#include "persistence/rocksdb/level0_files.hpp"
#include "persistence/rocksdb/manifest_files.hpp"
#include "persistence/rocksdb/info_log.hpp"
#include "persistence/rocksdb/rocksdb_cursor.hpp"
#include "persistence/rocksdb/table_files.hpp"
#include "persistence/rocksdb/writeback.hpp"

namespace kahuna::persistence {

namespace {

// Erased keys give their place on disk back only when what holds them is written out and merged. Nothing else may come to
// bring that about where a store only forgets: so it is asked for after so many.
constexpr std::size_t erased_per_flush = 50'000;

// Written to the disk while a file grows, not when it is complete.
constexpr std::uint64_t synced_piece_bytes = 512 << 10;
// By default, RocksDB 7.8 makes a system call for each block that a compaction reads, and the compaction pauses after each.
constexpr std::size_t read_piece_bytes = 256 << 10;
// A file's buffer of this size stays in the processor's cache, and larger blocks are written without a copy.
constexpr std::size_t written_piece_bytes = 256 << 10;

// So many of the places of what was erased are measured at a time.
constexpr std::size_t ranges_measured = 16;

// While RocksDB itself merges some of the files that are to be merged, the others wait; for so long at a time, and not longer than a minute.
constexpr std::chrono::milliseconds compaction_pause{100};
constexpr int compaction_pauses_max = 600;

// Flushes and merges of all stores run on two threads each, so that neither the log nor the data waits for the other.
constexpr int threads_of_each_kind = 2;

// The data lags, or its writes wait, with so many files on level 0. A follower cannot slow its leader down, so it needs the leeway.
constexpr std::uint64_t files_lagging = 32, files_max = 64;

constexpr std::array<const char*, family_count> family_names{"default", "window", "meta", "transaction", "change", "session", "index"};

rocksdb::Slice slice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

error error_of(const rocksdb::Status& status, const std::string& path) {
  auto code = errc::unavailable;
  if (status.IsCorruption() || status.IsInvalidArgument()) code = errc::data_corrupted;
  if (status.IsNoSpace()) code = errc::read_only;
  // The limit of compaction_room, which is above what was free.
  if (status.subcode() == rocksdb::Status::kSpaceLimit)
    return {errc::read_only, path + ": No space left on device: a merge took all that was free; make room on this disk"};
  return {code, path + ": " + status.ToString()};
}

bool is_missing_file(const rocksdb::Status& status) { return status.IsIOError() && status.ToString().find("No such file") != std::string::npos; }

// RocksDB would take no more writes. A merge that fails has changed nothing, and is tried again.
class damage_listener final : public rocksdb::EventListener {
 public:
  damage_listener(std::string path, damage_handler damaged) : path_(std::move(path)), damaged_(std::move(damaged)) {}
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction || !status->IsCorruption()) return;
    damaged_(error_of(*status, path_));
    *status = rocksdb::Status::OK();
  }

 private:
  const std::string path_;
  const damage_handler damaged_;
};

// Tells whether a merge of RocksDB's own holds space. RocksDB also counts one as running for a second after it found no room for it.
class compaction_listener final : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    assume_role(thread_role::compaction);
    ++begun_;
  }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    ended_at_ = std::chrono::steady_clock::now();
    --begun_;
  }
  // The old files are deleted after the end.
  bool may_hold_space() const { return begun_ > 0 || std::chrono::steady_clock::now() < ended_at_.load() + deletion_time_max; }

 private:
  static constexpr std::chrono::milliseconds deletion_time_max{200};

  std::atomic<int> begun_{0};
  std::atomic<std::chrono::steady_clock::time_point> ended_at_{};
};

// The column families of a store, in the order of `family`.
class family_handles {
 public:
  family_handles(rocksdb::DB& db, std::vector<rocksdb::ColumnFamilyHandle*> handles) : db_(db), handles_(std::move(handles)) {}

  rocksdb::ColumnFamilyHandle* find(family f) const { return handles_.at(static_cast<std::size_t>(f)); }
  const std::vector<rocksdb::ColumnFamilyHandle*>& all() const { return handles_; }
  rocksdb::Status flush(const rocksdb::FlushOptions& options) const { return db_.Flush(options, handles_); }

 private:
  rocksdb::DB& db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> handles_;
};

class rocksdb_batch final : public store_batch {
 public:
  rocksdb_batch(const family_handles& families, const rocksdb_settings& settings) : families_(families), settings_(settings) {}

  void reserve(std::size_t bytes) override {
    if (batch_.Count() == 0) batch_ = rocksdb::WriteBatch(bytes);
  }
  void put(family f, std::string_view key, std::string_view value) override { batch_.Put(families_.find(f), slice(key), slice(value)); }
  void erase(family f, std::string_view key) override {
    batch_.Delete(families_.find(f), slice(key));
    ++(f == family::index ? erased_rows_ : erased_);
  }
  void erase_range(family f, std::string_view from, std::string_view to) override {
    KAHUNA_CHECK(!settings_.nearby || !settings_.nearby->concern(from.size()), from.size());
    batch_.DeleteRange(families_.find(f), slice(from), slice(to));
  }

  rocksdb::WriteBatch& batch() { return batch_; }
  std::size_t erased() const { return erased_; }
  // Of the index; they are not among the others.
  std::size_t erased_rows() const { return erased_rows_; }

 private:
  const family_handles& families_;
  const rocksdb_settings& settings_;
  rocksdb::WriteBatch batch_;
  std::size_t erased_ = 0;
  std::size_t erased_rows_ = 0;
};

class rocksdb_store final : public ordered_store {
 public:
  rocksdb_store(std::unique_ptr<rocksdb::Env> environment, std::unique_ptr<rocksdb::DB> db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                rocksdb_settings settings, std::shared_ptr<const compaction_listener> own_compactions, std::shared_ptr<erased_rows> erased)
      : environment_(std::move(environment)), db_(std::move(db)), settings_(std::move(settings)), families_(*db_, families),
        own_compactions_(std::move(own_compactions)), erased_rows_(std::move(erased)) {}

  ~rocksdb_store() override {
    compacting_.stop();
    // Ends a merge that stop_compacting() has left.
    rocksdb::CancelAllBackgroundWork(db_.get(), false);
    compacting_.join();
    for (auto* handle : families_.all()) db_->DestroyColumnFamilyHandle(handle);
    db_->Close();
  }

  std::unique_ptr<store_batch> make_batch() override { return std::make_unique<rocksdb_batch>(families_, settings_); }

  std::optional<error> write(store_batch& batch, sync s) override {
    KAHUNA_CHECK(s == sync::no || settings_.kept == journal::own, settings_.path);
    rocksdb::WriteOptions options;
    options.sync = s == sync::yes;
    options.disableWAL = settings_.kept == journal::none;
    auto& changes = static_cast<rocksdb_batch&>(batch);
    const disk_calls::call waiting(settings_.calls, options.disableWAL ? disk_calls::kind::buffered : disk_calls::kind::brief);
    const auto began = s == sync::yes ? std::chrono::steady_clock::now() : std::chrono::steady_clock::time_point();
    const auto status = db_->Write(options, &changes.batch());
    if (s == sync::yes && settings_.calls != nullptr)
      settings_.calls->synced(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now() - began));
    if (!status.ok()) return error_of(status, settings_.path);
    if (settings_.room) settings_.room->note_stored(changes.batch().GetDataSize());
    measure_pressure();
    if (changes.erased() != 0 && (erased_ += changes.erased()) >= erased_per_flush) {
      erased_ = 0;
      begin_flush();
    }
    if (changes.erased_rows() != 0) erased_rows_->note(changes.erased_rows());
    return std::nullopt;
  }

  result<std::optional<std::string>> get(family f, std::string_view key) const override {
    auto* const place = families_.find(f);
    std::string value;
    const disk_calls::call waiting(settings_.calls, disk_calls::kind::brief);
    const table_call call;
    const auto status = db_->Get(rocksdb::ReadOptions(), place, slice(key), &value);
    if (call.has_missed()) {
      note_missed_get(*this, f, key);
      return error{errc::data_corrupted, std::string(not_in_memory)};
    }
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return error{errc::data_corrupted, settings_.path + ": " + status.ToString()};
    return std::optional(std::move(value));
  }

  std::unique_ptr<store_cursor> cursor(family f, key_range range, reading how, stepping steps) const override {
    return open_cursor(*db_, families_.find(f), settings_, std::move(range), how, steps, {*this, f, steps},
                       how == reading::at_length ? open_view() : nullptr);
  }

  std::optional<error> flush() override {
    const disk_calls::call waiting(settings_.calls, disk_calls::kind::thorough);
    const auto status = families_.flush(rocksdb::FlushOptions());
    if (status.ok()) return std::nullopt;
    return error_of(status, settings_.path);
  }

  // Looking a place up costs as much as reading a key.
  std::uint64_t file_bytes_of(const std::vector<key_range>& ranges, family of) const override {
    const auto step = ranges.size() / ranges_measured + 1;
    std::uint64_t sum = 0;
    const table_call call;
    for (std::size_t i = 0; i < ranges.size(); i += step) sum += bytes_of(ranges[i], of) * step;
    if (call.has_missed()) current_attempt()->missed.emplace_back([this, ranges, of] { file_bytes_of(ranges, of); });
    return sum;
  }

  void note_erased(key_range range, std::uint64_t bytes) override {
    const std::lock_guard guard(erased_lock_);
    tombstone_space_.note(std::move(range), bytes, steady_now());
  }

  bool is_compaction_due(merging what) const override {
    const std::lock_guard guard(erased_lock_);
    return tombstone_space_.has_due([&](const key_range& range) { return bytes_of(range); }, what, steady_now());
  }

  std::optional<error> merge(merging what) override {
    std::vector<tombstone_space::part> due;
    if (what != merging::everything) {
      const std::lock_guard guard(erased_lock_);
      due = tombstone_space_.take_due([&](const key_range& range) { return bytes_of(range); }, what, steady_now());
      if (due.empty()) return std::nullopt;
    }
    const auto awaited = settings_.room ? settings_.room->await() : nullptr;
    // What was erased since the last flush hides nothing in the files yet.
    auto failure = compaction_failure(compacting_.run([this] { return families_.flush(rocksdb::FlushOptions()); }));
    if (what == merging::everything)
      for (auto* family : families_.all())
        if (!failure) failure = merge(family, compaction_plan(files_of(family), std::nullopt));
    // One list of files serves all parts. Otherwise each part would merge level 1 again, with the writes that have come meanwhile.
    auto* const main = families_.find(family::main);
    auto* const index = settings_.kept == journal::none ? families_.find(family::index) : nullptr;
    const auto found = files_of(main);
    const auto rows = index != nullptr ? files_of(index) : rocksdb::ColumnFamilyMetaData();
    for (auto& part : due) {
      if (!failure) failure = merge(main, compaction_plan(found, part.range));
      // The index has had copies of the erased values.
      const auto partition = range_of_prefix(part.range.from.substr(0, tombstone_space::prefix_bytes));
      if (!failure && index != nullptr) failure = merge(index, compaction_plan(rows, partition));
      if (failure) note_erased(std::move(part.range), part.bytes);
    }
    return failure;
  }

  void compact_what_fits() override {
    if (settings_.room && !compacting_.is_stopped()) newest_.relieve(families_.all(), settings_.room->left());
    if (erased_rows_->take_due()) begin_flush();
    measure_pressure();
  }

  bool is_merging() const override {
    return compacting_.is_busy() || (own_compactions_->may_hold_space() && is_set(rocksdb::DB::Properties::kNumRunningCompactions));
  }

  void stop_compacting() override { compacting_.stop(); }

  std::uint64_t file_bytes() const override {
    std::uint64_t sum = 0;
    for (auto* family : families_.all()) {
      std::uint64_t bytes = 0;
      if (db_->GetIntProperty(family, rocksdb::DB::Properties::kTotalSstFilesSize, &bytes)) sum += bytes;
    }
    return sum;
  }

  std::vector<std::string> table_files() const override {
    std::vector<rocksdb::LiveFileMetaData> files;
    db_->GetLiveFilesMetaData(&files);
    std::vector<std::string> paths;
    paths.reserve(files.size());
    for (const auto& file : files) paths.push_back(file.directory + '/' + file.relative_filename);
    return paths;
  }

  // Takes RocksDB's lock only if the last look has found some.
  store_pressure write_pressure() const override { return pressure_ == store_pressure::none ? store_pressure::none : measure_pressure(); }

 private:
  // An iterator would keep all files of the store, so each merge would add to the used space. Merges keep for a view only the
  // records that it sees.
  std::shared_ptr<const rocksdb::Snapshot> open_view() const {
    const std::lock_guard guard(erased_lock_);
    return {db_->GetSnapshot(), [this, number = tombstone_space_.open_view()](const rocksdb::Snapshot* view) {
              db_->ReleaseSnapshot(view);
              const std::lock_guard closing(erased_lock_);
              tombstone_space_.close_view(number);
            }};
  }

  void begin_flush() {
    rocksdb::FlushOptions later;
    later.wait = false;
    later.allow_write_stall = true;  // rather than waiting here until there is no danger of one
    families_.flush(later).PermitUncheckedError();  // the next one will do as well
  }

  store_pressure measure_pressure() const {
    if (settings_.kept == journal::own) return store_pressure::none;
    std::uint64_t memtables = 0, files = 0;
    // While the index is being built, it may be the only family that is written.
    for (const auto f : {family::main, family::index}) {
      auto* const place = families_.find(f);
      std::uint64_t full = 0;
      db_->GetIntProperty(place, rocksdb::DB::Properties::kNumImmutableMemTable, &full);
      memtables = std::max(memtables, full);
      // Waiting does not help files that there is no room to merge.
      if (!newest_.lack_room()) files = std::max(files, newest_.count(place));
    }
    auto found = store_pressure::none;
    if (memtables + 1 >= memtables_max || files >= files_lagging) found = store_pressure::lagging;
    if (memtables >= memtables_max || files >= files_max) found = store_pressure::full;
    if (settings_.room) settings_.room->note_lagging(found != store_pressure::none);
    if (settings_.calls != nullptr) settings_.calls->note_full(found == store_pressure::full);
    return pressure_ = found;
  }

  bool is_set(const std::string& property) const {
    std::uint64_t number = 0;
    return db_->GetIntProperty(property, &number) && number != 0;
  }

  rocksdb::ColumnFamilyMetaData files_of(rocksdb::ColumnFamilyHandle* family) const {
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(family, &files);
    return files;
  }

  // Of files of `main`, about.
  std::uint64_t bytes_of(const key_range& range, family of = family::main) const {
    const rocksdb::Range place(slice(range.from), slice(range.to));
    rocksdb::SizeApproximationOptions options;
    options.include_files = true;
    std::uint64_t bytes = 0;
    if (auto* found = families_.find(of)) db_->GetApproximateSizes(options, found, &place, 1, &bytes).PermitUncheckedError();
    return bytes;
  }

  // Nothing where it went well.
  std::optional<error> compaction_failure(const std::optional<rocksdb::Status>& done) const {
    if (!done) return error{errc::unavailable, settings_.path + ": merging was stopped"};
    if (done->ok()) return std::nullopt;
    return error{errc::unavailable, settings_.path + ": " + done->ToString()};
  }

  // After a snapshot, one small file may erase the old state of all partitions. It can only be merged with all of that at once,
  // for which a short disk has no room. Files of the last level hide nothing, so those without a present key are simply deleted.
  // Returns whether there was one.
  bool delete_erased_files(rocksdb::ColumnFamilyHandle* family, const rocksdb::ColumnFamilyMetaData& files) {
    auto last = files.levels.size() - 1;
    while (last > 0 && files.levels[last].files.empty()) --last;
    if (last == 0) return false;
    rocksdb::ReadOptions options;
    options.total_order_seek = true;
    options.fill_cache = false;
    std::vector<std::string> erased;
    for (const auto& file : files.levels[last].files) {
      const auto end = file.largestkey + '\0';
      const rocksdb::Slice bound(end);
      options.iterate_upper_bound = &bound;
      const std::unique_ptr<rocksdb::Iterator> present(db_->NewIterator(options, family));
      const dropped_errors dropped;
      present->Seek(file.smallestkey);
      if (!present->Valid() && present->status().ok() && !dropped.has_any() && !file.being_compacted) erased.push_back(file.name);
    }
    // An older view may still read these files, and so may a start after a crash unless the erasure is on disk.
    if (erased.empty() || is_set(rocksdb::DB::Properties::kNumSnapshots)) return false;
    if (compaction_failure(compacting_.run([this] { return families_.flush(rocksdb::FlushOptions()); }))) return false;
    return std::ranges::count_if(erased, [this](const std::string& name) { return db_->DeleteFile(name).ok(); }) != 0;
  }

  // By CompactFiles(), which flushes nothing. CompactRange() flushes before it merges, and before RocksDB 8.1 leaves out families
  // that were empty a moment earlier: a crash would then find what was applied, and not all that it led to.
  std::optional<error> merge(rocksdb::ColumnFamilyHandle* family, const compaction_plan& steps) {
    const auto family_options = db_->GetOptions(family);
    for (int pauses = 0;;) {
      compact_what_fits();
      const auto room = settings_.room ? settings_.room->left() : std::numeric_limits<std::uint64_t>::max();
      const auto files = files_of(family);
      const auto step = steps.next(files, {std::min(family_options.max_compaction_bytes, room), family_options.target_file_size_base});
      if (!step) return std::nullopt;
      const auto done = compacting_.compact(*db_, family, *step);
      if (done && done->IsCompactionTooLarge() && delete_erased_files(family, files)) continue;
      // Others merge some of these files, or have done so since they were looked up.
      const bool is_in_use = done && (done->IsAborted() || done->IsInvalidArgument());
      if (!is_in_use) {
        if (auto failure = compaction_failure(done)) return failure;
        pauses = 0;
      } else if (++pauses > compaction_pauses_max || !compacting_.pause(compaction_pause)) {
        return compaction_failure(done);
      }
    }
  }

  std::unique_ptr<rocksdb::Env> environment_;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb_settings settings_;
  const family_handles families_;
  std::shared_ptr<const compaction_listener> own_compactions_;
  compaction_thread compacting_;
  level0_files newest_{*db_, compacting_};
  std::atomic<std::size_t> erased_{0};  // since a flush was asked for last
  mutable std::atomic<store_pressure> pressure_{store_pressure::lagging};  // as last measured
  mutable std::mutex erased_lock_;
  mutable tombstone_space tombstone_space_;
  std::shared_ptr<erased_rows> erased_rows_;
};

// RocksDB keeps each of its tables open. Where a process may open few files an eighth of them has to do for a store; it opens the others as it
// needs them.
int open_tables_max() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= 65'536) return -1;
  return static_cast<int>(limit.rlim_cur / 8);
}

rocksdb::DBOptions database_options(const rocksdb_settings& settings) {
  rocksdb::DBOptions options;
  options.create_if_missing = settings.may_create;
  options.create_missing_column_families = settings.may_create;
  options.paranoid_checks = true;
  options.allow_fallocate = settings.preallocates;
  // RocksDB's default (point in time) drops everything after a damaged record, which here would be forgotten votes.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // What end_of_journal() reads; both are the defaults.
  options.wal_compression = rocksdb::kNoCompression;
  options.recycle_log_file_num = 0;
  // One flush for all families, so that the applied index never runs ahead of the effects that it stands for.
  options.atomic_flush = settings.kept == journal::none;
  options.avoid_flush_during_shutdown = true;
  // Otherwise a read that outlasts a compaction deletes the compacted files, which can block its thread for a second.
  options.avoid_unnecessary_blocking_io = true;
  options.max_background_jobs = 2;
  options.max_open_files = open_tables_max();
  options.info_log = std::make_shared<info_log_file>(settings.path);
  // Without it RocksDB composes lines that are then dropped.
  options.info_log_level = options.info_log->GetInfoLogLevel();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.bytes_per_sync = synced_piece_bytes;
  // Each piece waits for the one before it. Otherwise whole files queue up at a busy disk, and the log's syncs wait behind them.
  options.strict_bytes_per_sync = can_wait_for_writeback(settings.path);
  options.compaction_readahead_size = read_piece_bytes;
  options.writable_file_max_buffer_size = written_piece_bytes;
  if (settings.room) options.sst_file_manager = settings.room->files();
  // The log's compactions drop most of what they read, and the log would grow while they wait.
  if (settings.room && settings.kept == journal::none) options.rate_limiter = compaction_room::limiter_of(settings.room);
  // By default RocksDB would take the rate limiter's.
  options.delayed_write_rate = 512 << 20;
  if (settings.damaged) options.listeners.push_back(std::make_shared<damage_listener>(settings.path, settings.damaged));
  return options;
}

}  // namespace

std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes) {
  // Few shards, since each has to hold blocks with the largest values.
  // By RocksDB's default, half of the cache is for blocks that were read again, so large values cannot push out the index.
  // New blocks share the other half with the pinned ones, which must therefore stay few (separate_large_values).
  return rocksdb::NewLRUCache(bytes, 2);
}

result<std::unique_ptr<ordered_store>> open_rocksdb(const rocksdb_settings& wanted) {
  auto settings = wanted;
  if (settings.block_cache == nullptr) settings.block_cache = make_block_cache(store_memory{}.block_cache_bytes);
  for (const auto kind : {rocksdb::Env::Priority::LOW, rocksdb::Env::Priority::HIGH})
    rocksdb::Env::Default()->SetBackgroundThreads(threads_of_each_kind, kind);
  auto options = database_options(settings);
  const auto own_compactions = std::make_shared<compaction_listener>();
  options.listeners.push_back(own_compactions);
  if (auto failure = cut_manifest(settings.path)) return *failure;
  if (settings.kept == journal::own)
    if (auto failure = cut_journals(settings.path)) return *failure;
  const auto is_open = std::make_shared<std::atomic<bool>>(false);
  const auto manifest_failed = [is_open, fatal = settings.fatal, path = settings.path](const error& why) {
    if (*is_open && fatal) fatal({why.code, path + ": the list of its files can't be written: " + why.message});
  };
  // Callers would take the failed read for damage. While the store is being opened, RocksDB's status tells the two apart.
  const auto unreadable = [is_open, fatal = settings.fatal](const std::string& why) {
    if (*is_open && fatal) fatal({errc::unavailable, why + "; the data may be intact, so remove that cause and start the node again"});
  };
  const auto files = settings.kept == journal::own ? journal_file_system() : rocksdb::FileSystem::Default();
  auto environment = rocksdb::NewCompositeEnv(manifest_file_system(table_file_system(files, unreadable), manifest_failed));
  options.env = environment.get();
  const std::size_t families = settings.kept == journal::none ? family_count : 1;
  if (families > 1) {
    // If the list is missing or damaged, opening says so. If it was only not read, opening would find unknown families, which is damage.
    std::vector<std::string> there;
    const auto listed = rocksdb::DB::ListColumnFamilies(options, settings.path, &there);
    if (listed.IsIOError() && !is_missing_file(listed)) return error_of(listed, settings.path);
    options.create_missing_column_families |= there.size() >= families_of_first_release;
  }
  const auto erased = std::make_shared<erased_rows>();
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (std::size_t i = 0; i < families; ++i) descriptors.emplace_back(family_names[i], family_options(settings, static_cast<family>(i), erased));
  std::vector<rocksdb::ColumnFamilyHandle*> opened;
  rocksdb::DB* db = nullptr;
  const auto status = rocksdb::DB::Open(options, settings.path, descriptors, &opened, &db);
  // Also an I/O error is damage where files are missing that the store's own records name.
  if (!status.ok()) {
    if (is_missing_file(status)) return error{errc::data_corrupted, settings.path + ": " + status.ToString()};
    return error_of(status, settings.path);
  }
  *is_open = true;
  return std::unique_ptr<ordered_store>(
      std::make_unique<rocksdb_store>(std::move(environment), std::unique_ptr<rocksdb::DB>(db), opened, settings, own_compactions, erased));
}

}  // namespace kahuna::persistence
