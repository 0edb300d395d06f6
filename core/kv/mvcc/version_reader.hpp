// How versions of keys are read, wherever they are kept: persistent ones in a partition_store, ephemeral ones in memory.
//
// A record that fails its check is an error `data_corrupted` that names the key: never a wrong value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/base/key_range.hpp"
#include "core/kv/mvcc/write_batch.hpp"

namespace kahuna::kv {

// A key's newest version for a reader that wants its value only up to a size, or not at all.
struct bounded_version {
  std::optional<version> newest{};
  std::uint32_t omitted_bytes = 0;  // not 0: `newest` lacks its value, which has this size

  std::size_t held_bytes() const { return newest ? newest->value.size() : 0; }
  // The size of the value, whether it is held or omitted.
  std::size_t value_bytes() const { return held_bytes() + omitted_bytes; }
  // Whether it has all that a reader with this bound wants.
  bool serves(std::uint32_t value_bytes_max) const { return omitted_bytes == 0 || omitted_bytes > value_bytes_max; }

  void omit_above(std::uint32_t value_bytes_max) {
    if (!newest || newest->value.size() <= value_bytes_max) return;
    omitted_bytes = static_cast<std::uint32_t>(newest->value.size());
    newest->value = {};
  }
};

// Which keys a walk visits.
struct key_walk {
  key_range range{};
  timestamp visible{};  // later versions are not seen, nor later extensions of persistent keys
  bool is_reversed = false;
  // The walk may leave out keys that are absent for a read which judges expiry at this Unix time, or their values. Only such a
  // walk uses the index of present keys.
  std::optional<std::uint64_t> live_at_ms{};
  // The walk may end early, after it has passed much history. It then stores here the last key that it has passed.
  std::string* cut = nullptr;
  // With `live_at_ms`, the walk may leave out all values. Before each visit it then stores the size of the omitted one in
  // `omitted_bytes`, which the caller sets to 0 first. So a value's size is always `value.size() + *omitted_bytes`.
  bool omits_values = false;
  std::size_t* omitted_bytes = nullptr;
};

// The keys with the prefix that are greater than `after` and less than `before`; an empty one is no bound.
inline key_range keys_between(std::string_view prefix, std::string_view after, std::string_view before = {}) {
  auto range = range_of_prefix(std::string(prefix));
  if (!after.empty() && after >= range.from) range.from.assign(after).push_back('\0');
  if (!before.empty() && (range.to.empty() || before < range.to)) range.to = before;
  return range;
}

class version_reader {
 public:
  virtual ~version_reader() = default;

  // The newest version of a key, which may be a tombstone or expired; nothing where the key was never set.
  virtual result<std::optional<version>> latest(std::string_view key) const = 0;

  // The version of that revision (not its tombstone).
  virtual result<std::optional<version>> at_revision(std::string_view key, std::int64_t revision) const = 0;

  // Calls `visit` for the keys in order, each with its newest version whose `created` is not above `visible`, tombstones and
  // expired ones included; with nullptr where there is none, so that the visitor can bound the walk by what was looked at. After
  // `skip_to` it continues at the first key >= the target; in descending order, at the last key that is less.
  enum class walk : std::uint8_t { next, skip_to, stop };
  struct step {
    walk what = walk::next;
    std::string target;  // for skip_to
  };
  using visitor = std::function<step(std::string_view key, const version* newest)>;
  virtual std::optional<error> walk_range(const key_walk& asked, const visitor& visit) const = 0;

  std::optional<error> walk_keys(std::string_view prefix, std::string_view after, timestamp visible, const visitor& visit) const {
    return walk_range({keys_between(prefix, after), visible}, visit);
  }

  // The newest version of a key that was created by then, live or not.
  result<std::optional<version>> latest_by(std::string_view key, timestamp moment) const {
    std::optional<version> found;
    const auto damage = walk_range({range_of_key(std::string(key)), moment}, [&](std::string_view, const version* newest) {
      if (newest != nullptr) found = *newest;
      return step{walk::stop, {}};
    });
    if (damage) return *damage;
    return found;
  }
};

}  // namespace kahuna::kv
