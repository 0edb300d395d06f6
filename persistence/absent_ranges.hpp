// Remembers ranges of a partition's keys that are all deleted, expired or removed, so that lists need not walk over them again.
//
// History keeps such keys in their places. Without this cache, the head of a queue would cost a step for each item that the
// queue has ever had. A range also names the version that follows it. A list can read that from the one file that has it, while
// a seek would read the history around it from all files. Pure, and not thread safe.
//
// Invariant: each key of a range has no version, or its newest one is a tombstone or has expired by the range's `since`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/base/ids.hpp"
#include "core/base/key_range.hpp"

namespace kahuna::persistence {

class absent_ranges {
 public:
  // `keys_min`: a shorter run costs less than the seek that would jump over it.
  explicit absent_ranges(std::size_t bytes_max, std::uint64_t keys_min = 16) : bytes_max_(bytes_max), keys_min_(keys_min) {}

  struct value {
    std::int64_t revision = 0;
    std::uint64_t absent_from_ms = UINT64_MAX;  // Unix time
  };
  struct run {
    key_range range{};       // has an end, and no NUL in its bounds
    timestamp since{};       // the last deletion or expiry in it
    std::uint64_t keys = 0;  // about how many steps a jump saves
    // The newest version of the key `range.to`, if that is known to be a value. It may have been removed since.
    std::optional<value> next{};
  };
  // Joins the run with the ranges that it overlaps or touches. When the memory is full, the ranges that save least are
  // forgotten.
  void add(run found);

  // Returns the range around the key, if it has no key for a read that sees up to `visible` and judges expiry at `now_ms`.
  // The result is good until the next call.
  const run* find(std::string_view key, timestamp visible, std::uint64_t now_ms);

  // To be called for each version that is written. A tombstone is no value.
  void note_written(std::string_view key, std::optional<value> written);
  // What has expired by this stamp stays absent. Ranges grow over such keys without a read.
  void note_applied(timestamp stamp) { applied_ms_ = unix_ms(stamp); }
  void clear();

  std::size_t bytes() const { return bytes_; }

 private:
  struct by_end {
    using is_transparent = void;
    static std::string_view end_of(const run& one) { return one.range.to; }
    static std::string_view end_of(std::string_view key) { return key; }
    bool operator()(const auto& a, const auto& b) const { return end_of(a) < end_of(b); }
  };
  using ranges = std::set<run, by_end>;

  void insert(run one);
  run take(ranges::iterator place);
  ranges::iterator grow(ranges::iterator place, std::uint64_t upto_ms);
  void shrink();

  std::size_t bytes_max_;
  std::uint64_t keys_min_;
  std::size_t bytes_ = 0;
  std::uint64_t applied_ms_ = 0;
  ranges ranges_;
};

}  // namespace kahuna::persistence
