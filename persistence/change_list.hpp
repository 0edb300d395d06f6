// Lists a partition's changes in the order of their stamps, to answer watches (docs/internals/storage.md).
//
// Every write pays for it, so a change is a row of a few bytes, and a block of rows is one record:
//
//   change   partition:be32 'B' last_stamp:be64                → changes of rising stamps, up to this one
//            partition:be32 'R' stamp:be64 key 0x00 kind:u8    → revision: changes out of order, expiries, and extensions
//            partition:be32 'X' key 0x00 stamp:be64             → the expiry that the extension with this stamp has replaced
//            partition:be32 'S'                                → the stamp after which the list begins
//            partition:be32 'V'                                → the key, without the partition, up to which rows were checked
//            partition:be32 'E'                                → the scopes whose old rows are erased, if there are scopes
//            partition:be32 'O'                                → the user's key up to which older versions' expiries are
//                                                                listed; missing if all are
//
// Invariants:
//   1. a row is in a block if and only if its stamp is above everything applied before its entry. So blocks do not overlap,
//      and rows do not depend on when blocks are closed.
//   2. a block has rows of entries between two checkpoints. If its last stamp is above the checkpoint found at a start, it is
//      dropped: the log repeats its rows. Repeated rows outside of blocks get the same keys.
//   3. a block ends with an entry, so no stamp is in two blocks.
//   4. the row of an expiry is erased early only if it is stale, and never on disk before the versions that make it so. If a
//      version expires at that time again, its row is written again.
//   5. a former expiry is erased together with the row of its extension.
//
// Extending a key makes the row of its former expiry stale. If that expiry is remembered from a recent extension, its row is
// erased at once. To know all expiries, replicas would have to read versions with each entry. So other rows are checked after
// their time, from the first extension of any key on. Rows of replaced versions stay.
//
// Owned by its data_store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/mvcc/partition_store.hpp"
#include "persistence/fatal_handler.hpp"
#include "persistence/ordered_store.hpp"
#include "persistence/write_behind.hpp"

namespace kahuna::persistence {

class change_list {
 public:
  // All must outlive this. Calls `fatal` if a write fails.
  change_list(ordered_store& store, write_behind& unwritten, const fatal_handler& fatal)
      : store_(store), unwritten_(unwritten), fatal_(fatal) {}

  // Opens the list under this prefix as of a checkpoint with this applied stamp. Requires that no write is pending. Error:
  // data_corrupted.
  std::optional<error> open(std::string prefix, timestamp applied);

  // The list begins with the first entry, or with the migration of data that has none.
  bool has_begun() const { return begins_after_.has_value(); }
  // Requires that it has not begun. `after`: changes up to here may be missing; 0: none.
  void begin(timestamp after);

  // --- expiries of versions older than the list
  // The key up to which they are listed; nullopt: all are.
  const std::optional<std::string>& has_older_upto() const { return has_older_upto_; }
  void note_older_upto(std::optional<std::string> key);
  // Requires that the list has begun. Ignores versions that never expire, or expired before the list.
  void add_older(const kv::mutation& written);

  // Adds the writes of one entry. `before`: the highest stamp applied before it; `upto`: including it.
  void append(const std::vector<kv::mutation>& mutations, timestamp before, timestamp upto);
  // To be called before each checkpoint.
  void checkpoint();
  // No row before this Unix time is requested any more, and none before the `unlisted_below_ms` of its key's scope.
  void keep_from(std::uint64_t from_ms, const kv::history_scopes& scopes);
  // Erases a piece of those rows. A block keeps the rows that are still needed. Waits instead if it would have to pass
  // `needed_from_ms`.
  void erase_old(std::uint64_t needed_from_ms);

  // A row whose time has passed. `later`: stop here for now.
  enum class verdict : std::uint8_t { stays, is_void, later };
  using expiry_judge = std::function<verdict(const kv::change_row& row)>;
  // Checks the next expiries that are well below the applied stamp, and erases the stale ones.
  void erase_void(timestamp applied, const expiry_judge& judge);
  // Whether erase_void() is due before the next checkpoint, because many such rows were written.
  bool is_void_due() const { return to_look_at_ >= looked_at_min; }

  // See kv::partition_store.
  std::optional<error> walk(timestamp after, timestamp upto, const kv::partition_store::change_visitor& visit,
                            std::string_view after_key) const;
  // Visits the rows outside of blocks, among which are all expiries, from this stamp and key on. A long run of erased rows
  // is interrupted by made-up extensions, so that the visitor can stop.
  std::optional<error> walk_rows(timestamp from, const std::string& key,
                                 const kv::partition_store::change_visitor& visit) const;
  // Returns the expiry that the key's first extension with after < stamp <= upto has replaced. Error: data_corrupted.
  result<std::optional<kv::former_expiry>> former_expiry_after(std::string_view key, timestamp after, timestamp upto) const;
  // See kv::partition_store.
  std::optional<error> walk_extensions(std::string_view key, timestamp after,
                                       const std::function<bool(timestamp)>& visit) const;
  // Returns the stored keys of the former expiries of these keys.
  key_range former_expiries_of(const key_range& keys) const;
  // Requires that the list has begun. Later changes are complete, except collected ones.
  timestamp begins_after() const { return *begins_after_; }

 private:
  class block_reader;
  class row_reader;

  static constexpr std::size_t looked_at_min = 64;

  // The expiry of an extended key.
  struct known_expiry {
    std::size_t key = 0;  // hash of the key
    timestamp stamp;      // 0: never
  };

  // One walk over the rows of a span of time.
  struct erasing {
    std::uint64_t from_ms = 0;
    std::uint64_t to_ms = 0;
    kv::history_scopes goal{};  // `kept_` at its beginning
    key_range blocks{};         // the stored keys that are left
    key_range rows{};
  };

  void close_block();
  std::string key_of(char kind, timestamp stamp) const;
  std::string key_of_row(kv::change_row::kind what, timestamp stamp, const std::string& key) const;
  std::string key_of_former_expiry(std::string_view key, timestamp extended) const;
  void put_row(kv::change_row::kind what, timestamp stamp, const std::string& key, std::int64_t revision);
  void put_expiry(timestamp stamp, const std::string& key, std::int64_t revision);
  // Erases the row of the key's former expiry, if remembered.
  void note_extended(const kv::mutation& extended);

  // --- change_list_erasing.cpp
  bool is_kept(timestamp stamp, std::string_view key) const;
  std::uint64_t erased_below_ms(const kv::history_scopes& scopes, std::size_t place) const;
  void begin_erasing();
  // These go on from their keys in `erasing_`, and return false if there is more to do.
  bool erase_old_blocks();
  bool erase_old_rows();
  void end_erasing();

  ordered_store& store_;
  write_behind& unwritten_;
  const fatal_handler& fatal_;
  std::string prefix_;
  std::optional<timestamp> begins_after_;
  std::string block_;                         // rows in no record yet
  timestamp last_;                            // stamp of the last one
  std::vector<const kv::mutation*> ordered_;  // used only by append()
  // Of these scopes only the prefixes and `unlisted_below_ms` count. Neither list is empty.
  kv::history_scopes kept_ = kv::history_scopes(1);
  kv::history_scopes erased_ = kv::history_scopes(1);  // how far the rows of each are erased
  bool is_erased_noted_ = true;
  bool is_erasing_due_ = false;
  std::optional<erasing> erasing_;
  // Key without the prefix: stale rows before it are erased. Empty: no key was extended yet.
  std::string looked_upto_;
  std::string noted_looked_upto_;       // the stored value
  std::size_t to_look_at_ = 0;          // rows to check for those written since
  std::vector<known_expiry> extended_;  // by hash; empty until a key is extended
  std::optional<std::string> has_older_upto_;
};

}  // namespace kahuna::persistence
