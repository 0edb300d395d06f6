// An ordered store in RocksDB.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>

#include "persistence/disk_calls.hpp"
#include "persistence/fatal_handler.hpp"
#include "persistence/ordered_store.hpp"

namespace rocksdb {
class Cache;
class SstFileManager;
}

namespace kahuna::persistence {

// How much of the disk may be taken for a while where files are merged, since the new ones are written before the old ones go. One for all
// stores on a disk; what does not fit is not begun, and tried again. Without a word of allow() nothing is held back. Thread safe.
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
  // Files are deleted the faster, the more is written.
  void note_stored(std::size_t bytes) { stored_.fetch_add(bytes, std::memory_order_relaxed); }

 private:
  void pace_deletions();

  std::mutex pacing_;
  std::atomic<std::uint64_t> stored_{0};  // since `measured_at_`
  std::chrono::steady_clock::time_point measured_at_ = std::chrono::steady_clock::now();
  double writers_rate_ = 0;  // bytes a second
  std::atomic<int> awaiting_{0};
  std::shared_ptr<rocksdb::SstFileManager> files_;
  std::atomic<std::uint64_t> left_{std::numeric_limits<std::uint64_t>::max()};
};

// Where a write is durable before it is acknowledged.
enum class journal : std::uint8_t {
  own,   // in this store's own write-ahead log; only the family `main` is there
  none,  // elsewhere: after a crash the store is what it was at its last flush, all families as of the same write
};

// What the stores of a data directory may keep in memory.
struct store_memory {
  std::size_t block_cache_bytes = 128 << 20;  // of all
  std::size_t write_buffer_bytes = 32 << 20;  // of one memtable; a family has up to three
};

std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes);

struct rocksdb_settings {
  std::string path;
  journal kept = journal::own;
  bool may_create = false;  // where it is not there
  std::shared_ptr<rocksdb::Cache> block_cache = nullptr;  // of all families, and perhaps of other stores; nullptr: its own
  std::size_t write_buffer_bytes = 32 << 20;
  std::optional<nearby_writes> nearby = std::nullopt;  // of all families
  std::shared_ptr<compaction_room> room = nullptr;
  disk_calls* calls = nullptr;  // told whenever somebody may wait for the disk; outlives the store
  damage_handler damaged = nullptr;  // none: the store takes no writes after such damage
};

// Opens the store, which nobody else may do at the time. Forgiven is only that the last batch of a journal is not whole, as a crash leaves it that comes before its
// sync; that one which was synced is missing has to be noticed by whoever wrote it.
// Errors: data_corrupted (damaged, or not there and may not be created), unavailable (can't be read or written).
result<std::unique_ptr<ordered_store>> open_rocksdb(const rocksdb_settings& settings);

}  // namespace kahuna::persistence
