// The requests that wait for changes of a key, bucket, prefix or lock, and the changes that they have not been sent.
//
// Owned by the change feed. A written key costs one look-up for each watched kind of range, and for each length of watched
// prefixes.
//
// Invariant: applied changes that a range's waits have not been sent have stamps from `changed_from` on, except for expiries
// not noted yet.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/api/operation.hpp"
#include "core/base/time.hpp"
#include "core/kv/coordination/basic_watch_table.hpp"

namespace kahuna::kv {

// Ahead of the partition's clock.
inline constexpr std::uint64_t position_ahead_ms_max = 500;
// The answer leaves this long before the request's deadline.
inline constexpr duration reply_margin = std::chrono::milliseconds(250);

// Answers a request that a later one of its watch replaced. If the watch was to begin, the answer is an error: the client could
// take an empty answer for that of the later request.
result<changes_response> answer_of_replaced(const changes_request& asked);

struct changes_wait {
  std::uint64_t origin = 0;
  std::uint64_t client = 0;
  changes_request asked{};
  instant over{};       // then it is answered in any case
  timestamp awaited{};  // not 0: answered once everything up to here is sent, even if that is nothing
  bool is_over = false;

  range_name filed_under() const { return {asked.kind, asked.name}; }
};

struct range_notes {
  static constexpr timestamp never{std::numeric_limits<std::uint64_t>::max()};

  std::uint64_t number = 0;  // rising: the order of processing
  changes_request asked{};   // any wait's: all have the same kind and name
  timestamp changed_from = never;
  // No unsent change is later than both: it would have been noted.
  timestamp quiet_from = never;
  timestamp last_change{};
};

class watch_table : private basic_watch_table<changes_wait, range_notes> {
 public:
  using basic_watch_table::range, basic_watch_table::wait;
  static constexpr timestamp never = range_notes::never;

  using basic_watch_table::await, basic_watch_table::awaiting, basic_watch_table::find, basic_watch_table::is_empty,
      basic_watch_table::origins, basic_watch_table::size, basic_watch_table::waiting_for;

  // Requires that `w.origin` is not waiting. The range is valid until its last wait is taken.
  range& add(wait w);
  std::optional<wait> take(std::uint64_t origin);
  const range* find(const changes_request& asked) const;

  // The positions of the requests that have one, each with its origin.
  const std::set<std::pair<timestamp, std::uint64_t>>& positions() const { return positions_; }

  bool has_watcher(std::string_view key) const;
  // Whether any request asks for extensions. Most don't: extended keys need not make them due.
  bool wants_extensions() const { return extension_waits_ != 0; }
  // Makes the requests for this key due.
  void note_change(std::string_view key, timestamp stamp);
  // Changes of the range from this stamp on must not be reported yet: wake_unsettled() makes it due again.
  void note_unsettled(range& of, timestamp from);
  void wake_unsettled();
  bool has_due() const { return !due_.empty(); }
  // Oldest first; clears the list.
  std::vector<range*> take_due();

  // Returns the waits that are over by now. Unless taken, they are over again at `again`.
  struct end_of_wait {
    std::uint64_t origin = 0;
    bool is_again = false;
  };
  std::vector<end_of_wait> take_over(instant now, instant again);
  // Ends waits by this time, except those without a position.
  void end_by(instant latest);

  void check_invariants() const;

 private:
  // Stops when `visit` returns false.
  template <class Visit>
  void visit_concerned(std::string_view key, Visit visit) const;

  std::set<std::pair<timestamp, std::uint64_t>> positions_;
  std::map<std::uint64_t, range*> due_;
  std::map<std::uint64_t, range*> unsettled_;
  std::size_t extension_waits_ = 0;
  std::uint64_t next_number_ = 1;
};

}  // namespace kahuna::kv
