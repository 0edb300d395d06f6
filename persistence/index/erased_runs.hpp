// A few ranges of the index of present keys in which readers have found only erased rows.
//
// RocksDB steps over an erased row until a compaction drops it. The head of a busy queue would therefore cost a step for each
// item that was taken since the last flush. Pure, and not thread safe.
//
// Invariant: no range has a row. The ranges do not touch each other, and each has an end.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "core/base/key_range.hpp"

namespace kahuna::persistence {

class erased_runs {
 public:
  // With more, all are forgotten. Finding a range again costs no more than the rows that await a compaction.
  static constexpr std::size_t ranges_max = 128;

  // Joins the range with those that it overlaps or touches.
  void add(key_range found);
  // To be called for each row that is written. `stored` ends with a NUL, which no bound has in that place.
  void note_written(std::string_view stored);
  void clear() { ends_.clear(); }

  // Takes the known range off the beginning of `keys`, or off its end. Returns whether there was one.
  bool narrow(key_range& keys, bool is_at_end) const;

 private:
  std::map<std::string, std::string, std::less<>> ends_;  // of the ranges, by their beginnings
};

}  // namespace kahuna::persistence
