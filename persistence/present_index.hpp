// The index of a partition's present keys, by which lists pass no history (docs/internals/storage.md).
//
//   index   partition:be32 'K' key 0x00   → index_row
//           partition:be32 'S'            → progress; missing until the index has begun
//
// Invariants, once all that was ever applied is applied again:
//   1. a row describes the newest version of its key, which is no tombstone.
//   2. a key up to `built_upto` that has no row is absent as of the applied stamp.
//   3. a key without a row that a view after `forgotten_upto_` may still see is in `departed_`.
//
// A write replaces or erases its key's row without reading it, so a repeated entry does no harm. Rows of expired keys are
// erased in the order of the list of changes. Each replica does this and the building at its own pace, and a snapshot carries
// the sender's progress along with the rows.
//
// Owned by its data_store.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/format_level.hpp"
#include "persistence/change_list.hpp"
#include "persistence/erased_runs.hpp"
#include "persistence/index_row.hpp"
#include "persistence/write_behind.hpp"

namespace kahuna::persistence {

inline constexpr format_level format_level_of_index = 8;

struct index_limits {
  std::size_t slice_keys = 2'048;              // that one step adds while the index is built, or checks for expiry
  std::size_t departed_bytes_max = 512 << 10;  // for the names of the keys that have left the index last
};

// For one of so many partitions of a node.
constexpr index_limits index_limits_of(std::size_t partitions) {
  const auto shares = std::max<std::size_t>(partitions, 1);
  return {std::clamp<std::size_t>((32 << 10) / shares, 256, index_limits{}.slice_keys), (8 << 20) / shares};
}

class present_index {
 public:
  class reader;

  // Both must outlive this.
  present_index(write_behind& unwritten, const change_list& changes) : unwritten_(unwritten), changes_(changes) {}

  void limit(const index_limits& limits) { limits_ = limits; }
  const index_limits& limits() const { return limits_; }

  // Opens the index under this prefix as of a checkpoint with this applied stamp. Error: data_corrupted.
  std::optional<error> open(const std::string& prefix, timestamp applied);
  // What the stored keys of all rows begin with.
  const std::string& rows_prefix() const { return rows_prefix_; }

  std::string stored_key(std::string_view key) const;
  // Both return the key's row. The second reads only what the store has been given, and may run on any thread. Error:
  // data_corrupted.
  result<std::optional<index_row>> find(std::string_view key) const;
  static result<std::optional<index_row>> find_in(const ordered_store& store, const std::string& stored_key);

  // --- building
  bool has_begun() const { return progress_.has_value(); }
  // Requires that the list of changes has begun, and the index has not. `is_empty`: the partition has no versions.
  void begin(timestamp applied, bool is_empty);
  // The key up to which older versions were indexed; nullopt: all are. Requires has_begun().
  const std::optional<std::string>& built_upto() const { return progress_->built_upto; }
  // Adds the newest versions of the next keys. Requires that the list of changes has their expiries.
  void add_built(const std::vector<std::pair<std::string, index_row>>& newest, std::optional<std::string> upto,
                 timestamp applied);

  // --- applying; these do nothing before the index has begun
  void note_removed(std::span<const kv::removal> removals);
  void note_written(std::span<const kv::mutation> mutations);
  // Erases expired rows as fast as entries write such rows, and before the list of changes is collected over them. Requires
  // that the list has the entry's rows.
  void keep_pace(timestamp applied, std::uint64_t unlisted_below_ms);
  // Stores how far the expiries are checked, so that a restart reads little of the list of changes again.
  void checkpoint(timestamp applied);
  // Erases a slice of the expired rows. Error: data_corrupted.
  std::optional<error> erase_expired(timestamp applied) { return erase_expired(applied, limits_.slice_keys); }

  // Returns whether a row was erased since the last call.
  bool take_has_erased() { return std::exchange(has_erased_, false); }

  // The list of changes has to keep its expiries from this Unix time on.
  std::uint64_t needs_expiries_from_ms() const {
    return has_begun() ? unix_ms(std::max(progress_->expiry_stamp, next_expiry_)) : UINT64_MAX;
  }
  // No row expires before this stamp.
  timestamp next_expiry() const { return has_begun() ? next_expiry_ : never; }

  // Whether a reader finds all keys of a view that sees up to `visible`, and judges expiry at `live_at_ms`.
  bool covers(timestamp visible, std::uint64_t live_at_ms) const;

 private:
  static constexpr timestamp never{UINT64_MAX};

  struct progress {
    std::optional<std::string> built_upto{};
    // The place in the list of changes before which expiries were checked.
    timestamp expiry_stamp{};
    std::string expiry_key{};
    timestamp applied{};  // when this was stored

    KAHUNA_FIELDS(progress, built_upto, expiry_stamp, expiry_key, applied)
  };
  struct departure {
    std::string key;
    timestamp absent_from;
  };

  void put(std::string_view key, const index_row& row);
  // `last`: the key's newest version.
  void erase(std::string_view key, const kv::version& last);
  std::optional<error> erase_expired(timestamp applied, std::size_t rows_max);
  void store_progress(timestamp applied);

  write_behind& unwritten_;
  const change_list& changes_;
  index_limits limits_;
  std::string rows_prefix_;
  std::string progress_key_;
  std::optional<progress> progress_;
  timestamp next_expiry_;
  std::size_t expiries_due_ = 0;    // rows of the list to check, for the rows with an expiry that were written
  std::deque<departure> departed_;  // in the order in which they have left
  std::size_t departed_bytes_ = 0;
  timestamp departed_upto_;  // the latest `absent_from` so far
  timestamp forgotten_upto_;
  bool has_erased_ = false;
  mutable erased_runs erased_;
};

// Reads the keys that a view may see, in order. Good until something is written.
class present_index::reader {
 public:
  // Requires that the index covers the view, and that the bounds have no NUL.
  reader(const present_index& index, const key_range& keys, const kv::key_walk& asked);

  struct place {
    std::string key{};
    std::optional<index_row> row{};
    bool is_departed = false;  // it has no row, but the view may see it. With neither, the place is a gap
  };
  // Returns the first place in what is left of the keys, or nullptr. It is good until the next call. Error: data_corrupted.
  result<const place*> next(const key_range& left);
  bool is_spent() const { return cursor_->is_spent(); }

 private:
  key_range stored_range(const key_range& keys) const;
  std::optional<error> move(const key_range& left);
  std::optional<error> take_row();

  const present_index& index_;
  const bool is_reversed_;
  const std::unique_ptr<store_cursor> cursor_;
  place stored_;  // where the cursor stands; without a key before the first move
  bool is_at_end_ = false;
  std::vector<std::string_view> departed_;  // the next one is last
  place departure_;
};

}  // namespace kahuna::persistence
