// Finds the parts of a store that are worth merging because much of their disk space was erased.
//
// A store that merges by the number and size of its newest files does nothing without writes, and would never free erased
// values. So erased bytes are counted here, by the first bytes of the keys (a partition's number). A part is due if a good
// share was erased, and the store is at rest or the part has waited long.
//
// Pure, and not thread safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.hpp"
#include "persistence/ordered_store.hpp"

namespace kahuna::persistence {

class tombstone_space {
 public:
  static constexpr std::size_t prefix_bytes = 4;
  static constexpr std::uint64_t bytes_min = 1 << 20;
  static constexpr duration rest = std::chrono::seconds(3);
  static constexpr duration timeout = std::chrono::seconds(60);

  // About this many bytes were erased in the range, whose keys share a prefix.
  void note(key_range range, std::uint64_t bytes, instant now);

  // A merge cannot free what an open view still sees. So what is erased later counts only once the view is closed.
  std::uint64_t open_view();
  void close_view(std::uint64_t number);

  // Whether take_due() would return anything. `bytes_of`: a range's size on disk.
  using measure = std::function<std::uint64_t(const key_range&)>;
  bool has_due(const measure& bytes_of, merging what, instant now) const;
  struct part {
    key_range range;
    std::uint64_t bytes = 0;  // erased in it, approximately
    instant first;            // times of the first and the last note
    instant last;
  };

  // If a part is due, this also returns those that are halfway there, because the newest files hold all parts and are
  // rewritten for each merge. The returned parts count as merged; if merging fails, note them again.
  std::vector<part> take_due(const measure& bytes_of, merging what, instant now);

  std::uint64_t bytes() const;

 private:
  using parts_by_prefix = std::map<std::string, part, std::less<>>;

  static void add(parts_by_prefix& parts, const part& erased);
  static bool is_due(const part& p, const measure& bytes_of, merging what, instant now);

  parts_by_prefix parts_;
  std::map<std::uint64_t, parts_by_prefix> views_;  // by number, with what was erased before the next one was opened
  std::uint64_t last_view_ = 0;
};

}  // namespace kahuna::persistence
