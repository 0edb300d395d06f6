// An ordered store in RocksDB.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "persistence/disk_calls.hpp"
#include "persistence/fatal_handler.hpp"
#include "persistence/ordered_store.hpp"
#include "persistence/rocksdb/compaction_room.hpp"

namespace rocksdb {
class Cache;
}

namespace kahuna::persistence {

// Where a write is durable before it is acknowledged.
enum class journal : std::uint8_t {
  own,   // in this store's own write-ahead log; only the family `main` is there
  none,  // elsewhere: after a crash the store is what it was at its last flush, all families as of the same write
};

// What the stores of a data directory may keep in memory.
struct store_memory {
  std::size_t block_cache_bytes = 128 << 20;  // of all, with the indexes and filters of their files
  std::size_t write_buffer_bytes = 32 << 20;  // of one memtable; a family has up to three
};

std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes);

struct rocksdb_settings {
  std::string path;
  journal kept = journal::own;
  bool may_create = false;  // where it is not there
  std::shared_ptr<rocksdb::Cache> block_cache = nullptr;  // of all families, and perhaps of other stores; nullptr: its own
  std::size_t write_buffer_bytes = 32 << 20;
  // Levels and compactions are sized as for write buffers of at least this size.
  std::size_t compaction_unit_bytes = 0;
  std::optional<nearby_writes> nearby = std::nullopt;  // of all families
  std::optional<key_groups> groups = std::nullopt;     // of a store without a journal
  std::shared_ptr<compaction_room> room = nullptr;
  disk_calls* calls = nullptr;  // told whenever somebody may wait for the disk; outlives the store
  damage_handler damaged = nullptr;  // none: the store takes no writes after such damage
  // Ends the process if the MANIFEST of the open store cannot be written. Before version 9.5, RocksDB would go on to delete
  // files that the store needs at its next start. Also ends it if an intact table can't be read (failed_reads.hpp).
  fatal_handler fatal = nullptr;
  bool preallocates = true;  // the space of files that will grow
};

// Opens the store, which nobody else may do at the time. It accepts a torn last batch of a journal, and a torn end of the MANIFEST
// that had not been synced. The writer has to notice if a synced batch is missing.
// Errors: data_corrupted (damaged, or not there and may not be created), unavailable (can't be read or written).
result<std::unique_ptr<ordered_store>> open_rocksdb(const rocksdb_settings& settings);

}  // namespace kahuna::persistence
