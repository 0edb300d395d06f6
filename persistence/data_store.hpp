// The key/value state of a partition in an ordered store (docs/internals/storage.md): kv::partition_store over RocksDB or memory.
//
// Not durable by itself: the log is, and is replayed from the applied index found here. It is written by checkpoints (see
// kv::partition_store), never before an effect that it stands for.
//
//   main    partition:be32 key 0x00 ~revision:be64 kind → version     kind: 0 tombstone, 1 value. Newest first, and a
//                                                                     tombstone before the revision that it deleted.
//                                                                     A key has no NUL, so no key is another's prefix.
//   window  partition:be32 client:be64                  → client_window
//   meta    partition:be32                              → applied_state
//   transaction   partition:be32 'P' id                 → prepared_transaction     id: began_at:be64 client:be64 number:be64
//                 partition:be32 'R' id                 → transaction_record
//   change  what changed when, and the former expiries of versions (change_list.hpp)
//   session partition:be32 number:be64 'S'              → session_part
//           partition:be32 number:be64 'K' key          → timestamp: what hangs on it (kv::session_hold)
//   index   the newest version of each key (index/present_index.hpp)
//
// Data of earlier releases may lack the list of changes and the index, which migration/ then builds.
//
// Everything that is replicated stands in `replicated_families` under the partition's number, to which a snapshot that was
// installed adds 2^31, or takes it away again: so a snapshot is written beside the state, and takes its place by one record, the
// applied_state, that says which of the two counts. What is in none of these families, or under other keys, is not replicated.
//
// What is applied, and checkpoints, are written to the store a while later (write_behind.hpp): until then they are in no danger that they would not be in
// afterwards.
//
// Owned by its partition's actor; several may share one store on disk, which takes writes from any thread.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "messages/codec/growth.hpp"
#include "messages/codec/shared_format_level.hpp"
#include "persistence/change_list.hpp"
#include "persistence/cold_reads.hpp"
#include "persistence/fatal_handler.hpp"
#include "persistence/index/present_index.hpp"
#include "persistence/key_lookup.hpp"
#include "persistence/ordered_store.hpp"
#include "persistence/record.hpp"
#include "persistence/version_keys.hpp"
#include "persistence/write_behind.hpp"

namespace kahuna::persistence {

inline constexpr std::array replicated_families{family::main, family::window, family::transaction, family::change, family::session, family::index};

// What a gap of a cursor counts as, where the bytes of a step are bounded.
inline constexpr std::size_t gap_bytes = 4 << 10;

// The versions of one key: the stored keys that are equal up to the NUL.
inline constexpr key_groups data_store_groups{partition_bytes};

// How it is written: in the order of the keys of a partition, many at a time. Erased ranges begin with a partition's number.
inline constexpr nearby_writes data_store_writes{4, 4 + 1};

// Of one of so many partitions of a node: the more there are, the nearer to each other are the keys of each.
constexpr write_behind_limits write_behind_of(std::size_t partitions) {
  write_behind_limits limits;
  limits.gathered_bytes_max = std::clamp<std::size_t>((2 << 20) / std::max<std::size_t>(partitions, 1), limits.gathered_bytes_max, 512 << 10);
  return limits;
}

struct applied_state {
  log_index index;
  timestamp stamp;
  std::uint64_t collected_below_ms = 0;
  bool is_in_second_place = false;  // which of the two places counts
  raft::log_start snapshot;
  kv::history_scopes scopes{};

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & index & stamp & collected_below_ms & is_in_second_place & snapshot;
    if (class_version >= 1) archive & scopes;
  }
};

class data_store final : public kv::partition_store {
 public:
  // `fatal` is called where a write fails. Error: data_corrupted, where what says how far it was applied is damaged.
  static result<std::unique_ptr<data_store>> open(std::shared_ptr<ordered_store> store, partition_id partition, fatal_handler fatal,
                                                  const write_behind_limits& limits = {});

  // Takes away whatever the store holds of a partition of which no data_store is open. Durable no sooner than flushed.
  static std::optional<error> clear(ordered_store& store, partition_id partition);

  // The next entry follows `start`, as if a snapshot had ended there: the partition goes on in another log. Requires a checkpoint
  // that was written out, of an earlier index. Atomic, and durable no sooner than flushed.
  void continue_after(const raft::log_start& start);

  // At the level that the cluster writes at; until then at the newest.
  void write_at(const shared_format_level& level) { level_ = &level; }
  void limit_index(const index_limits& limits) { index_.limit(limits); }
  // Holds up the pieces of a snapshot while this returns true. It is asked before each piece.
  void hold_up_while(std::function<bool()> lacks_room) { lacks_room_ = std::move(lacks_room); }
  // The build of the index leaves out the values while this returns true. It is asked before each slice.
  void spare_disk_while(std::function<bool()> is_tight) { is_tight_ = std::move(is_tight); }
  // All reads then search the versions.
  void read_without_index() { reads_index_ = false; }

  read_attempt* attempt_reads(read_attempt* attempt) const override { return exchange_attempt(attempt); }
  result<std::optional<kv::version>> latest(std::string_view key) const override;
  result<kv::bounded_version> latest_within(std::string_view key, std::uint32_t value_bytes_max) const override;
  kv::attempted_version attempt_latest(std::string_view key, std::uint32_t value_bytes_max) const override;
  result<std::optional<kv::version>> at_revision(std::string_view key, std::int64_t revision) const override;
  std::optional<error> walk_range(const kv::key_walk& asked, const visitor& visit) const override;
  std::optional<error> walk_versions(const std::optional<kv::version_position>& from, const version_visitor& visit,
                                     std::optional<kv::version_position>* cut = nullptr) const override;
  std::optional<error> walk_unflushed(const kv::version_position& from, const std::string& to, const version_visitor& visit,
                                      std::optional<kv::version_position>& cut) const override;
  std::optional<error> walk_history(const kv::version_position& from, const version_visitor& visit) const override;
  std::optional<error> walk_changes(timestamp after, timestamp upto, const change_visitor& visit, std::string_view after_key = {}) const override {
    return changes_.walk(after, upto, visit, after_key);
  }
  timestamp changes_since() const override;
  timestamp cluster_since() const override { return timestamp_at(level_->formed_at_ms()); }
  std::optional<error> list_older_expiries() override;
  bool has_all_expiries() override;
  bool lists_all_expiries() const override { return changes_.has_begun() && !changes_.has_older_upto(); }
  void erase_old_changes() override;
  bool keeps_former_expiries() const override { return level_->get() >= kv::former_expiry::level_min; }
  result<kv::former_expiry> expiry_at(std::string_view key, const kv::version& stored, timestamp moment) const override;
  std::optional<error> walk_extensions(std::string_view key, timestamp after, const std::function<bool(timestamp)>& visit) const override {
    return changes_.walk_extensions(key, after, visit);
  }
  std::uint64_t file_bytes_of_extensions(const key_range& keys) const override;
  std::optional<error> tend_index() override;
  std::optional<std::uint8_t> index_built_percent() const override {
    return index_.building_after() != nullptr ? std::optional(built_percent_) : std::nullopt;
  }
  timestamp next_indexed_expiry() const override { return index_.next_expiry(); }
  void apply(const kv::applied_effects& effects) override;
  void store_versions(std::span<const kv::removal> removals, std::span<const kv::mutation> mutations) override;
  void checkpoint(const kv::window_changes& windows) override;
  void write_out() override { unwritten_.write_all(); }
  std::unique_ptr<kv::digest_view> open_digest() const override;
  std::unique_ptr<kv::snapshot_view> open_snapshot() const override;
  std::optional<error> stage(bool is_first, std::string_view piece) override;
  void drop_staged() override;
  bool is_held_up() const override { return store_->write_pressure() != store_pressure::none || (lacks_room_ && lacks_room_()); }
  std::optional<error> install_staged(const raft::log_start& start) override;
  raft::log_start snapshot() const override { return applied_.snapshot; }
  log_index applied_index() const override { return applied_.index; }
  timestamp applied_stamp() const override { return applied_.stamp; }
  std::uint64_t collected_below_ms() const override { return applied_.collected_below_ms; }
  const kv::history_scopes& scopes() const override { return applied_.scopes; }
  std::uint64_t file_bytes_of(const key_range& keys) const override;
  std::optional<error> walk_windows(const std::function<void(kv::client_window)>& visit) const override;
  result<std::optional<kv::client_window>> load_window(std::uint64_t client) const override;
  result<kv::stored_transactions> load_transactions() const override;
  result<kv::stored_sessions> load_sessions() const override;

 private:
  class view;
  class walker;

  data_store(std::shared_ptr<ordered_store> store, partition_id partition, fatal_handler fatal, const write_behind_limits& limits)
      : store_(std::move(store)), partition_(partition), fatal_(std::move(fatal)), unwritten_(store_, limits, fatal_), changes_(*store_, unwritten_, fatal_),
        older_bytes_max_(std::min<std::size_t>(2 * limits.gathered_bytes_max, 64 << 10)) {}

  template <class T>
  std::string sealed(std::string_view key, const T& x) const {
    return encode_record(key, x, level_->get());
  }

  std::string meta_key() const;
  std::string meta_record() const { return sealed(meta_key(), applied_); }
  std::string prefix() const { return prefix_of(applied_.is_in_second_place); }
  std::string prefix_of(bool is_in_second_place) const;
  void erase_place(bool is_second);
  bool is_empty_place(bool is_second) const;
  std::string window_key(std::uint64_t client) const;
  result<kv::client_window> decode_window(std::string_view key, std::string_view record) const;
  std::string transaction_key(char kind, const txn::transaction_id& id) const;
  void remove(std::span<const kv::removal> removals, bool has_writes);
  void put(std::span<const kv::mutation> mutations);
  void put(const kv::transaction_changes& changes);
  std::string session_key(std::uint64_t number) const;
  void put(const kv::session_changes& changes);
  void erase_void_expiries();
  void begin_list();
  void begin_index();
  error damaged(std::string_view key, const std::string& what) const { return damaged_key(partition_, key, what); }

  // --- migration/missing_rows.cpp
  void begin_list_at_rest();
  std::optional<error> build_index();

  // --- data_versions.cpp
  key_lookup lookup_of(std::string_view key) const { return {partition_, prefix(), key, reads_index_ ? index_.reach_of(key) : index_reach::none}; }
  // Calls `read` with the write_behind, or with the store itself if nothing of the key waits to be written.
  template <class Read>
  auto read_key(std::string_view key, const Read& read) const {
    return unwritten_.may_hold(mark_of(key)) ? read(unwritten_) : read(*store_);
  }
  std::unique_ptr<store_cursor> cursor_for(std::string_view key, reading how = reading::often) const;
  result<std::optional<kv::bounded_version>> newest_if_visible(std::string_view key, timestamp visible) const;
  std::optional<error> walk_after(const std::optional<kv::version_position>& from, store_cursor& cursor, const version_visitor& visit,
                                  std::optional<kv::version_position>* cut) const;
  struct seen_version {
    std::optional<kv::version> version{};
    bool has_newer = false;  // which was created later
  };
  // From the beginning of a key's versions, where the cursor stands: the newest one that was created by then, if any.
  result<seen_version> newest_created_by(timestamp visible, store_cursor& cursor, std::string_view key) const;

  std::shared_ptr<ordered_store> store_;
  partition_id partition_;
  fatal_handler fatal_;
  const shared_format_level* level_ = &newest_format_level;
  std::function<bool()> lacks_room_;
  std::function<bool()> is_tight_;
  bool reads_index_ = true;
  applied_state applied_;
  std::optional<applied_state> staged_;  // of the snapshot that is being staged, once it came
  write_behind unwritten_;
  change_list changes_;
  present_index index_{unwritten_, changes_};
  log_index tended_at_;          // the applied index at the last tend_index()
  std::uint8_t built_percent_ = 0;  // of the index, as of the last slice
  std::size_t older_bytes_max_;  // read in a piece while older expiries are listed
  key_range erased_;                // that the store does not know of yet
  std::uint64_t erased_bytes_ = 0;  // in its files, about
  std::uint64_t replacements_ = 0;  // entries that removed only versions of keys without history
};

}  // namespace kahuna::persistence

BOOST_CLASS_VERSION(kahuna::persistence::applied_state, 1)
