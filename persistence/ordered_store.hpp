// A store of ordered bytes: what RocksDB gives us, and what memory gives the tests behind the same interface.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/key_range.hpp"
#include "core/base/store_pressure.hpp"

namespace kahuna::persistence {

// Each is a column family of its own. The log database has only `main`.
enum class family : std::uint8_t { main = 0, window = 1, meta = 2, transaction = 3, change = 4, session = 5, index = 6 };
inline constexpr std::size_t family_count = 7;

// Keys of these lengths are mostly written near the one that was written last of those with the same first `prefix_bytes`, and their place in
// the memtable is looked for from there. No range that is erased may begin with such a key: RocksDB 7.8 takes that place for one among erased ranges.
struct nearby_writes {
  std::size_t prefix_bytes = 0;
  std::size_t key_bytes_min = 0;
  std::size_t key_bytes_max = std::numeric_limits<std::size_t>::max();

  bool concern(std::size_t key_bytes) const { return key_bytes >= key_bytes_min && key_bytes <= key_bytes_max; }
};

// Keys of `main` form a group if they are equal up to the first NUL after `head_bytes`. A cursor whose range lies in one group reads only
// the files that have keys of this group.
struct key_groups {
  std::size_t head_bytes = 0;

  // Empty: the key is in no group.
  std::string_view of(std::string_view key) const { return key.substr(0, key.find('\0', head_bytes) + 1); }
};

// One atomic change of the store.
class store_batch {
 public:
  virtual ~store_batch() = default;
  // A hint of its size, before the first change.
  virtual void reserve(std::size_t /*bytes*/) {}
  virtual void put(family f, std::string_view key, std::string_view value) = 0;
  virtual void erase(family f, std::string_view key) = 0;
  // Erases [from, to).
  virtual void erase_range(family f, std::string_view from, std::string_view to) = 0;
};

class store_cursor {
 public:
  virtual ~store_cursor() = default;
  // To the first key >= `key`.
  virtual void seek(std::string_view key) = 0;
  // To the last key < `key`. next() may follow only if that is no gap. Requires that the range is not within one of the key_groups.
  virtual void seek_before(std::string_view key) = 0;
  virtual void next() = 0;
  virtual bool is_valid() const = 0;
  // Requires is_valid(); good until the cursor moves.
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  // Only with stepping::with_gaps: the step has ended early, among erased keys. key() is one of them, and there is no value.
  virtual bool is_at_gap() const { return false; }
  // Whether this cursor has moved for as long as one step of a partition may take.
  virtual bool is_spent() const { return false; }
  // What ended the walk, where is_valid() is false because of damage rather than the end.
  virtual std::optional<error> damage() const = 0;
  // Requires reading::at_length. Until its next move, the cursor keeps no file that a merge replaces. It stays where it is.
  virtual void release_files() {}
};

enum class sync : std::uint8_t { no, yes };

// Whether what is read is likely to be read again, or comes by once and must not push other things out of the cache.
// A cursor that reads `at_length` also reads once, and may stay open while the whole store is merged: see release_files().
// An `unflushed` one omits what file_bytes_of() counts.
enum class reading : std::uint8_t { often, once, at_length, unflushed };

// A step passes all erased keys on its way, and their values, until a compaction has dropped them. With gaps it passes only a few.
enum class stepping : std::uint8_t { whole, with_gaps };

// What is worth merging: parts of which a good share was erased; a small one, where there is little room; the same without waiting
// for the store to rest; or everything.
enum class merging : std::uint8_t { where_due, where_due_when_pressed, at_once, everything };

// A cursor and a get see every write that returned before them. Writes come from one thread at a time.
// Reads heed the thread's read_attempt (cold_reads.hpp).
class ordered_store {
 public:
  virtual ~ordered_store() = default;
  virtual std::unique_ptr<store_batch> make_batch() = 0;
  // Atomic; durable on return where `sync::yes`. An error means that nothing on this disk may be trusted further.
  virtual std::optional<error> write(store_batch& batch, sync s) = 0;
  virtual result<std::optional<std::string>> get(family f, std::string_view key) const = 0;
  // The cursor sees and reads only this range.
  virtual std::unique_ptr<store_cursor> cursor(family f, key_range range = {}, reading how = reading::often,
                                               stepping steps = stepping::whole) const = 0;
  // Makes everything written so far durable in files that need no log.
  virtual std::optional<error> flush() = 0;

  // --- the place on disk of what was erased; all thread safe
  // What files of a family hold of the ranges, about; of many not all are measured.
  virtual std::uint64_t file_bytes_of(const std::vector<key_range>& /*ranges*/, family /*of*/) const { return 0; }
  // What had about so much in the files is erased, and written: its place is to come back once that is worth it. A range of one partition's keys.
  virtual void note_erased(key_range /*range*/, std::uint64_t /*bytes*/) {}
  virtual bool is_compaction_due(merging /*what*/) const { return false; }
  // Merges files, so that the place of what was erased and flushed comes back. Takes long: for a thread of its own; writes go on meanwhile.
  // Error: unavailable, where it was not done to its end: there is no room to merge, or stop_compacting() was called.
  virtual std::optional<error> merge(merging /*what*/) { return std::nullopt; }
  // Where there is no room to merge the newest files whole, as many as fit are merged, and writes do not wait for the others. Also has the index's
  // erased rows dropped, once there are many. To be called about once a second by the thread that merges.
  virtual void compact_what_fits() {}
  // Whether files are being merged now, by merge() or by the store itself. The new files take space until the old ones are deleted.
  virtual bool is_merging() const { return false; }
  // For good.
  virtual void stop_compacting() {}
  // What the files take.
  virtual std::uint64_t file_bytes() const { return 0; }
  // The paths of the table files that hold the store now. They never change, but a merge may delete them at any time.
  virtual std::vector<std::string> table_files() const { return {}; }

  // Of a store without a journal. Thread safe.
  virtual store_pressure write_pressure() const { return store_pressure::none; }
};

}  // namespace kahuna::persistence
