// The index of a partition's newest versions, by which reads of the present pass no history (docs/internals/storage.md).
//
//   index   partition:be32 'A' key 0x00   → index_row of a deleted or expired key; void while the key has the other row
//           partition:be32 'K' key 0x00   → index_row of a present key; lists follow these
//           partition:be32 'S'            → index_progress; missing until the index has begun
//
// Invariants, once all that was ever applied is applied again:
//   1. a key's 'K' row, or else its 'A' row, describes its newest version. A 'K' row is no tombstone.
//   2. a key up to `built_upto` that has no 'K' row is absent as of the applied stamp.
//   3. a key without a 'K' row that a view after `forgotten_upto_` may still see is in `departed_`.
//   4. a key up to `filled_upto` that has neither row has no version.
//
// A write replaces its key's rows without reading them, so a repeated entry does no harm. The rows of expired keys become 'A'
// rows in the order of the list of changes. Each replica does this and the building at its own pace, and a snapshot carries
// the sender's progress along with the rows.
//
// Owned by its data_store.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "messages/codec/growth.hpp"
#include "persistence/change_list.hpp"
#include "persistence/index/erased_runs.hpp"
#include "persistence/index/index_row.hpp"
#include "persistence/write_behind.hpp"

namespace kahuna::persistence {

struct index_limits {
  std::size_t slice_keys = 2'048;              // that one step adds while the index is built, or checks for expiry
  std::size_t departed_bytes_max = 512 << 10;  // for the names of the keys that have left the index last
  // A larger value is stored only among the versions, since a second copy would cost more than the lookup that it saves.
  std::size_t value_bytes_max = 1 << 10;
};

// For one of so many partitions of a node.
constexpr index_limits index_limits_of(std::size_t partitions) {
  const auto shares = std::max<std::size_t>(partitions, 1);
  return {std::clamp<std::size_t>((32 << 10) / shares, 256, index_limits{}.slice_keys), (8 << 20) / shares};
}

struct index_progress {
  std::optional<std::string> built_upto{};  // nullopt: all keys
  // The place in the list of changes before which expiries were checked.
  timestamp expiry_stamp{};
  std::string expiry_key{};
  timestamp applied{};                       // when this was stored
  bool is_full = false;                      // stored as false only at format level 8 (migration/lift.hpp)
  std::optional<std::string> filled_upto{};  // nullopt: all keys

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & built_upto & expiry_stamp & expiry_key & applied;
    if (class_version >= 1) archive & is_full & filled_upto;
  }
};

// Which rows a key may have, and what it means if it has none.
enum class index_reach : std::uint8_t {
  none,     // the index has not begun
  present,  // only the row of a present key is wanted
  some,     // an absent key may have one too
  all,      // a key without a row has no version
};

// What a write_behind marks the changes of a user's key with.
inline std::size_t mark_of(std::string_view key) { return std::hash<std::string_view>()(key); }

// Decodes what a get of a row has returned. Error: data_corrupted.
result<std::optional<index_row>> row_in(std::string_view stored_key, const result<std::optional<std::string>>& record,
                                        std::size_t value_bytes_max);

// Returns the row of a key's newest version. `source` is a write_behind or an ordered_store. Error: data_corrupted.
template <class Source>
result<std::optional<index_row>> find_row(const Source& source, std::string_view prefix, std::string_view key,
                                          index_reach reach, std::size_t value_bytes_max) {
  const auto find = [&](presence kind) {
    const auto stored = row_key(prefix, kind, key);
    return row_in(stored, source.get(family::index, stored), value_bytes_max);
  };
  if (reach == index_reach::none) return std::optional<index_row>();
  auto present = find(presence::present);
  return !present || *present || reach == index_reach::present ? present : find(presence::absent);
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
  index_reach reach_of(std::string_view key) const;

  // --- building
  bool has_begun() const { return progress_.has_value(); }
  const std::optional<index_progress>& progress() const { return progress_; }
  // Requires that the list of changes has begun, and the index has not. `is_empty`: the partition has no versions.
  void begin(timestamp applied, bool is_empty);
  // The key after which the build goes on; nullptr: it has not begun, or is done.
  const std::string* building_after() const;
  // Adds the newest versions of the next keys. Requires that the list of changes has their expiries.
  void add_built(const std::vector<std::pair<std::string, index_row>>& newest, std::optional<std::string> upto,
                 timestamp applied);

  // --- applying; these do nothing before the index has begun
  // `has_writes`: the entry also writes versions.
  void note_removed(std::span<const kv::removal> removals, bool has_writes);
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

  struct departure {
    std::string key;
    timestamp absent_from;
  };

  // Both leave out the value.
  result<std::optional<index_row>> find(std::string_view key, index_reach reach) const;
  result<std::optional<index_row>> find_present(std::string_view key) const { return find(key, index_reach::present); }
  void put_present(std::string_view key, index_row row);
  void put_absent(std::string_view key, index_row row);
  // `last`: the key's newest version.
  void depart(std::string_view key, const index_row& last);
  std::optional<error> erase_expired(timestamp applied, std::size_t rows_max);
  void store_progress(timestamp applied);

  write_behind& unwritten_;
  const change_list& changes_;
  index_limits limits_;
  std::string prefix_;
  std::string rows_prefix_;  // of the present keys
  std::string progress_key_;
  std::optional<index_progress> progress_;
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
  std::optional<error> move(const key_range& left);
  std::optional<error> take_row();

  const present_index& index_;
  const bool is_reversed_;
  const std::size_t value_bytes_max_;
  const std::unique_ptr<store_cursor> cursor_;
  place stored_;  // where the cursor stands; without a key before the first move
  bool is_at_end_ = false;
  std::vector<std::string_view> departed_;  // the next one is last
  place departure_;
};

}  // namespace kahuna::persistence

BOOST_CLASS_VERSION(kahuna::persistence::index_progress, 1)
