#include "persistence/rocksdb/family_options.hpp"

#include <algorithm>
#include <memory>

#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table.h>

namespace kahuna::persistence {

namespace {

// The index's levels and files are smaller by this factor, because it is merged more often.
constexpr std::size_t index_part = 4;

// A store's files, by its write buffer: what is merged at a time, and so the room that merging needs, is a small multiple of
// it.
constexpr std::size_t buffers_a_file = 2;
constexpr std::size_t buffers_of_first_level = 8;
constexpr std::size_t files_merged_max = 10;
// A shortened log frees its space only when this many new files are merged. RocksDB's 4 would take over 300 MiB for 90 MiB of
// entries.
constexpr std::size_t newest_log_files_merged = 3;
// The present does not search the versions or the list of changes. They are therefore merged later than the other families,
// and rewritten less often.
constexpr int newest_history_files_merged = 16;

// Levels of the data's files that are not packed; 256 MiB and the newest files are on them.
constexpr int young_levels = 2;

// Tables keep this name. With another one their filters would be ignored.
class group_prefix final : public rocksdb::SliceTransform {
 public:
  explicit group_prefix(const key_groups& groups) : groups_(groups) {}
  const char* Name() const override { return "kahuna.group_prefix"; }
  bool InDomain(const rocksdb::Slice& key) const override { return !groups_.of(key.ToStringView()).empty(); }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return groups_.of(key.ToStringView()); }

 private:
  key_groups groups_;
};

class nearby_prefix final : public rocksdb::SliceTransform {
 public:
  explicit nearby_prefix(const nearby_writes& nearby) : nearby_(nearby) {}
  const char* Name() const override { return "kahuna.nearby_prefix"; }
  bool InDomain(const rocksdb::Slice& key) const override { return nearby_.concern(key.size()); }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return {key.data(), nearby_.prefix_bytes}; }

 private:
  nearby_writes nearby_;
};

// Each large value has a block of its own, so that it is not read with its neighbours. The option block_size_deviation would do
// that too, but it also shrinks the blocks of filters and indexes to a hundredth, whose pinned lists then fill the block cache.
class separate_large_values final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "kahuna.separate_large_values"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions& table,
                                                 const rocksdb::BlockBuilder& block) const override {
    constexpr int empty_percent_max = 99;  // RocksDB takes 100 for 0
    return rocksdb::FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(table.block_size, empty_percent_max, block);
  }
};

// RocksDB would move a file down unchanged if it overlaps no other, and its erasures would then stay on the last level.
class rewrite_moved_files final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "kahuna.rewrite_moved_files"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(const rocksdb::SstPartitioner::Context&) const override {
    return std::make_unique<partitioner>();
  }

 private:
  struct partitioner final : rocksdb::SstPartitioner {
    const char* Name() const override { return "kahuna.rewrite_moved_files"; }
    rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest&) override { return rocksdb::kNotRequired; }
    bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return false; }
  };
};

}  // namespace

rocksdb::ColumnFamilyOptions family_options(const rocksdb_settings& settings, family f,
                                            const std::shared_ptr<erased_rows>& erased) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = settings.block_cache;
  // Indexes and filters grow with the data. So they are read in small blocks, and stay in memory only as long as the cache has
  // room.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.cache_index_and_filter_blocks = true;
  // The list of those blocks stays in the cache: with long keys it may be larger than a shard, and each seek would read it
  // again.
  table.pin_top_level_index_and_filter = true;
  table.metadata_block_size = 16 << 10;  // has several of the longest keys
  rocksdb::ColumnFamilyOptions options;
  // The defaults of RocksDB 7.8, which cannot read the tables that version 9 writes by default.
  table.format_version = 5;
  options.level_compaction_dynamic_level_bytes = false;
  // With fast_checksum.cpp, this is faster than the default. Each table names its own kind of checksum.
  table.checksum = rocksdb::kCRC32c;
  const auto unit_bytes = std::max(settings.compaction_unit_bytes, settings.write_buffer_bytes);
  if (settings.kept == journal::own) {
    // What is in the log is read by walking along it, and most of it is gone before it comes to be merged.
    options.compression = rocksdb::kNoCompression;
    options.level0_file_num_compaction_trigger =
        static_cast<int>(newest_log_files_merged * unit_bytes / settings.write_buffer_bytes);
    // Not the data's files: locks and collected history erase a part of each, and merging it soon rewrote the whole first
    // level. tombstone_space finds what is worth merging there.
    options.table_properties_collector_factories.push_back(compact_erasures_soon());
  } else {
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    // A filter has an entry for each version, which serves its get. It then also has one for each key, which serves seeks.
    if (settings.groups && f == family::main) options.prefix_extractor = std::make_shared<group_prefix>(*settings.groups);
    table.flush_block_policy_factory = std::make_shared<separate_large_values>();
    // A block of a filter ends at a quarter of metadata_block_size, so a lookup that misses the cache reads one page of it.
    table.block_size_deviation = 75;
    // With the exact last key of each block in the index, a seek does not read the value before its key.
    table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
    // A large value has an entry of its own there, which takes less than half the space if it shares its key's beginning.
    table.index_block_restart_interval = 16;
    // Packing the young levels, which are written soonest and merged most often, was two fifths of what it cost to write them
    // out.
    options.compression_per_level.assign(young_levels, rocksdb::kNoCompression);
    options.compression_per_level.push_back(rocksdb::kLZ4Compression);
  }
  options.write_buffer_size = settings.write_buffer_bytes;
  // The data is written by threads that must not block, and that heed write_pressure() instead.
  options.max_write_buffer_number = settings.kept == journal::own ? memtables_max : 2 * memtables_max;
  // Without room for a compaction, RocksDB would block writes for ever.
  options.level0_slowdown_writes_trigger = options.level0_stop_writes_trigger = 1'000'000;
  options.target_file_size_base = buffers_a_file * unit_bytes;
  options.max_bytes_for_level_base = buffers_of_first_level * unit_bytes;
  if (settings.kept == journal::none && (f == family::main || f == family::change))
    options.level0_file_num_compaction_trigger = newest_history_files_merged;
  if (f == family::index) {
    options.table_properties_collector_factories.push_back(erased);
    options.sst_partitioner_factory = std::make_shared<rewrite_moved_files>();
    options.target_file_size_base /= index_part;
    options.max_bytes_for_level_base /= index_part;
  }
  options.max_compaction_bytes = files_merged_max * options.target_file_size_base;
  if (settings.nearby) options.memtable_insert_with_hint_prefix_extractor = std::make_shared<nearby_prefix>(*settings.nearby);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace kahuna::persistence
