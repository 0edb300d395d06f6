// What a partition needs of the place where its keys are kept; handed to the partition core.
//
// Implemented over an ordered store in persistence/ (RocksDB in the product, memory in tests and simulation).
// A record that fails its check is an error `data_corrupted` that names the key: never a wrong value.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/mode_operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/read_attempt.hpp"
#include "core/base/time.hpp"
#include "core/kv/mvcc/replicated_transactions.hpp"
#include "core/kv/mvcc/session_table.hpp"
#include "core/kv/mvcc/version_reader.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "core/raft/raft_types.hpp"

namespace kahuna::kv {

// What has changed in a request window since the store was last told.
struct window_changes {
  std::vector<client_window> replaced;
  std::vector<std::uint64_t> forgotten;
};

// What applying one entry changes.
struct applied_effects {
  log_index index;
  timestamp stamp;  // the highest commit timestamp applied so far
  const std::vector<mutation>* mutations = nullptr;
  const std::vector<removal>* removals = nullptr;  // taken away before the mutations are written; nullptr: none
  std::uint64_t collected_below_ms = 0;            // never falls; see write_batch
  const transaction_changes* transactions = nullptr;  // nullptr: none
  const session_changes* sessions = nullptr;          // nullptr: none
  bool are_versions_stored = false;                   // the removals and mutations, by store_versions()
  const history_scopes* scopes = nullptr;             // nullptr: they stay
};

// One row of the list of changes, which has them in the order of their stamps. What a row says may be void by now: that is for its
// reader to look up among the versions.
struct change_row {
  enum class kind : std::uint8_t {
    set = 0,
    deleted = 1,
    expires = 2,  // at the stamp of the expiry that the version had when it was written: void where it was extended, or replaced before
    extended = 3,
  };
  timestamp stamp;
  kind what = kind::set;
  std::string_view key;
  std::int64_t revision = no_revision;
};

// One stored version's place: walks over whole histories go from one to the next.
struct version_position {
  std::string key;
  std::int64_t revision = no_revision;
  bool is_tombstone = false;

  friend bool operator==(const version_position&, const version_position&) = default;
};

// Everything that is replicated of a partition, as it was at one moment, in pieces. Opening this or a digest_view reads nothing,
// and any one thread at a time may read them.
class snapshot_view {
 public:
  virtual ~snapshot_view() = default;

  struct piece {
    std::string bytes;
    bool is_last = false;
  };
  // The next one: of about `bytes_max`, unless one record alone is larger. Error: data_corrupted.
  virtual result<piece> next(std::size_t bytes_max) = 0;
};

// The keys with their histories, the sessions and the open transactions of a partition, as they were at one moment. Replicas that have
// applied the same entries come to the same hash.
class digest_view {
 public:
  virtual ~digest_view() = default;

  // Adds the next records, until one of the two limits is reached, and sets `is_done` after the last one. Error: data_corrupted.
  virtual std::optional<error> add_to(replica_digest& digest, std::size_t records_max, std::size_t bytes_max) = 0;
};

// A lookup of a key's newest version that has not waited for the disk. With neither member, the key is damaged.
struct attempted_version {
  std::optional<bounded_version> found{};
  // Goes on where the lookup has missed, on any thread. Its result is right unless the key has been changed since the lookup.
  // nullopt: the key has to be read again.
  std::function<std::optional<bounded_version>()> rest{};
};

class partition_store : public version_reader, public attemptable {
 public:
  // Like latest(), but omits a value above the bound if that saves reading it.
  virtual result<bounded_version> latest_within(std::string_view key, std::uint32_t value_bytes_max) const = 0;
  // The same within a read_attempt of its own.
  virtual attempted_version attempt_latest(std::string_view key, std::uint32_t value_bytes_max) const = 0;

  // Calls `visit` for every stored version after `from` (of all keys where nothing is given), in key order and within a
  // key from the newest to the oldest, a tombstone before the version that it deleted; as long as visit returns true.
  // With `cut`, the walk may end early among removed versions. It then stores there the place up to which it has come.
  using version_visitor = std::function<bool(std::string_view key, const version& v)>;
  virtual std::optional<error> walk_versions(const std::optional<version_position>& from, const version_visitor& visit,
                                             std::optional<version_position>* cut = nullptr) const = 0;
  // The same for the versions that are not in the files yet, of keys below `to`. An empty `to` is no bound.
  virtual std::optional<error> walk_unflushed(const version_position& from, const std::string& to, const version_visitor& visit,
                                              std::optional<version_position>& cut) const = 0;
  // The same for the versions of one key.
  virtual std::optional<error> walk_history(const version_position& from, const version_visitor& visit) const = 0;

  // --- the list of changes, of persistent keys
  // Calls `visit` for every row with after < stamp <= upto, by rising stamps, as long as it returns true. Those of one stamp are in the
  // order of their keys. The key is good until visit returns. Of the stamp `after` + 1, only keys above `after_key` count.
  using change_visitor = std::function<bool(const change_row& row)>;
  virtual std::optional<error> walk_changes(timestamp after, timestamp upto, const change_visitor& visit,
                                            std::string_view after_key = {}) const = 0;
  // The list has every change with a stamp above this one, except those that a scope has let go.
  virtual timestamp changes_since() const = 0;
  // What is older is of a former cluster; 0: not known.
  virtual timestamp cluster_since() const = 0;
  // Data of the first releases has no such list. This adds when older versions expire, a piece at each call, at every replica, since
  // any may come to lead. Error: data_corrupted.
  virtual std::optional<error> list_older_expiries() = 0;
  // Whether the list has all expiries that come after changes_since().
  virtual bool has_all_expiries() = 0;
  // The same, but a list that has not begun stays so.
  virtual bool lists_all_expiries() const = 0;
  // Erases a piece of the rows that are no longer needed. Each applied entry does so too.
  virtual void erase_old_changes() = 0;

  // --- former expiries, which go with the rows of their extensions. walk_range() shows each version with the expiry of its moment.
  // Whether the cluster's format level has them.
  virtual bool keeps_former_expiries() const = 0;
  // Returns the expiry that this version of the key had at a moment since its creation. Error: data_corrupted.
  virtual result<former_expiry> expiry_at(std::string_view key, const version& stored, timestamp moment) const = 0;
  // Calls `visit` with the stamps after `after` at which the key was extended, in rising order, as long as it returns true.
  virtual std::optional<error> walk_extensions(std::string_view key, timestamp after, const std::function<bool(timestamp)>& visit) const = 0;
  // Like file_bytes_of(), for what the extensions of these keys take.
  virtual std::uint64_t file_bytes_of_extensions(const key_range& keys) const = 0;

  // --- the index of the newest versions
  // Builds a slice of it, and takes out a slice of the keys that have expired by the applied stamp. Every replica does this for
  // itself, between entries. Error: data_corrupted.
  virtual std::optional<error> tend_index() = 0;
  // Returns about how far the index has come, while it still lacks keys or values from before its beginning.
  virtual std::optional<std::uint8_t> index_built_percent() const = 0;
  // No key in the index expires before this stamp.
  virtual timestamp next_indexed_expiry() const = 0;

  // Not yet durable when it returns: the log is. A restart finds the last checkpoint that was written out, maybe with
  // effects of later entries or parts of them, and applies the log again from there: applying an entry twice does what applying it once does,
  // and nothing is read before all that was ever applied is applied again.
  virtual void apply(const applied_effects& effects) = 0;
  // Stores a slice of the next entry's versions ahead of apply(), all removals before the first mutation. Nothing is read until then.
  virtual void store_versions(std::span<const removal> removals, std::span<const mutation> mutations) = 0;
  // Records how far was applied, and what the request window became by it. Atomic, and durable no sooner than the effects.
  virtual void checkpoint(const window_changes& windows) = 0;
  // When it returns, all of that is where a flush finds it.
  virtual void write_out() = 0;
  // Requires that nothing was applied since write_out(). The view may outlive the store.
  virtual std::unique_ptr<digest_view> open_digest() const = 0;

  // --- snapshots
  // Requires that nothing was applied since the last checkpoint(), and that this was written out. Good as long as the store; holds back nobody.
  virtual std::unique_ptr<snapshot_view> open_snapshot() const = 0;
  // Stores a piece of another replica's view beside the state; the first drops what was stored before. Error: data_corrupted, of
  // the piece.
  virtual std::optional<error> stage(bool is_first, std::string_view piece) = 0;
  // What was staged is of no use any more.
  virtual void drop_staged() {}
  // Whether the pieces of a snapshot have to wait, because the disk does not keep pace or has no room for them.
  virtual bool is_held_up() const { return false; }
  // Puts what was staged in the place of the state: atomic, and durable no sooner than flushed. Error: data_corrupted, where it is
  // not the whole state as of `start.at`; then the state is as it was.
  virtual std::optional<error> install_staged(const raft::log_start& start) = 0;
  // Of the snapshot that the state began with; {} where it began empty.
  virtual raft::log_start snapshot() const = 0;

  // As of the last apply(); when opened, as of the checkpoint that was found.
  virtual log_index applied_index() const = 0;
  virtual timestamp applied_stamp() const = 0;
  virtual std::uint64_t collected_below_ms() const = 0;  // of all keys; a scope may have lost more
  virtual const history_scopes& scopes() const = 0;
  // Returns about how much the versions of these keys take in the files, including removed ones that await a compaction. The
  // result is void if a read_attempt has missed something by this call.
  virtual std::uint64_t file_bytes_of(const key_range& keys) const = 0;
  // The request window as of the last checkpoint(): all clients, and one. nullopt: the client is not known.
  virtual std::optional<error> walk_windows(const std::function<void(client_window)>& visit) const = 0;
  virtual result<std::optional<client_window>> load_window(std::uint64_t client) const = 0;
  virtual result<stored_transactions> load_transactions() const = 0;
  virtual result<stored_sessions> load_sessions() const = 0;
};

}  // namespace kahuna::kv
