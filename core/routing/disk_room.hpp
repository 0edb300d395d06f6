// Judges the free space of a node's disk. Pure.
//
// A node that waits until a write fails is lost, and its neighbours too, because their disks fill up alike. So some space is
// always kept:
//
//   enough │ tight: history is counted, and in the lower half given up │ full: no data is added │
//   out: the node ends while it still can
//
// The stores' sizes derive from the same figures, so that their last writes fit.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/ids.hpp"
#include "core/base/time.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

// On the wire: never change or reuse a number.
enum class disk_room : std::uint8_t { enough = 0, tight = 1, full = 2, out = 3 };

constexpr std::uint64_t enum_minimum(disk_room) { return 0; }
constexpr std::uint64_t enum_maximum(disk_room) { return static_cast<std::uint64_t>(disk_room::out); }

const char* to_string(disk_room room);

struct disk_marks {
  std::uint64_t tight = 0;    // below: tight
  std::uint64_t reserve = 0;  // below: full
  std::uint64_t resume = 0;   // a full disk accepts data again from here on
  std::uint64_t out = 0;      // below: out
  std::uint64_t spare = 0;    // size of a file to delete if a start finds no room
  bool is_temporary = false;  // see temporary_reserve

  // A tight disk has enough room again from here on.
  std::uint64_t enough_again() const { return tight + tight / 8; }

  // A merge begins only if so much stays free for the log and for flushes.
  std::uint64_t left_by_merges() const { return out / 2; }

  // A snapshot replaces the old data only once it is complete: half of the space that is kept free is for that.
  bool takes_snapshots(std::uint64_t free_bytes) const { return free_bytes >= (reserve + out) / 2; }

  friend bool operator==(const disk_marks&, const disk_marks&) = default;
};

inline constexpr std::uint64_t reserve_min = std::uint64_t{512} << 20;
// The reserve of a temporary node. Such a node claims no space ahead of its need, and has the usual buffers.
inline constexpr std::uint64_t temporary_reserve = std::uint64_t{64} << 20;

// `reserve_wanted` 0: 5 % of the disk, from reserve_min to 8 GiB. Never more than a quarter of the disk.
disk_marks marks_of(std::uint64_t total_bytes, std::uint64_t reserve_wanted = 0);

// Limits for buffers, kept log and merges, which together fit into the reserve. From 1 GiB of reserve on they are the stores'
// normal sizes.
struct disk_budget {
  std::size_t write_buffer_bytes = 0;  // of each store
  std::size_t log_bytes_to_flush = 0;
  std::size_t log_bytes_kept = 0;
  std::size_t log_bytes_max = 0;
  std::size_t pending_bytes_max = 0;  // waiting to be written, of all partitions
};
disk_budget budget_of(const disk_marks& marks);

class disk_gauge {
 public:
  // A state ends only well above the mark at which it began. A merge returns the space that it takes, so during one the disk
  // is out only below half of what merges leave.
  disk_room look(std::uint64_t free_bytes, const disk_marks& marks, bool is_merging = false);
  disk_room room() const { return room_; }

 private:
  disk_room room_ = disk_room::enough;
};

struct partition_room {
  bool takes_data = true;                  // a majority has room for more
  disk_room majority = disk_room::enough;  // no majority has more room than this
  // The rules whose history gives way (history_pressure.hpp), by prefix, with their horizons (history_horizon.hpp).
  std::map<std::string, std::uint64_t> pressed{};
  bool is_short_here = false;    // this replica's own disk
  bool misses_nodes = false;     // it would take data if no node were away
  std::string history_advice{};  // if it takes no data: the command that would release promised history

  friend bool operator==(const partition_room&, const partition_room&) = default;
};

// Tells which of the nodes that are away are *lost*. A refusal ends with its cause, but history that was given up never
// returns. So a node counts for refusing writes as soon as it is away, and for giving up history only once a restart would be
// over.
class absence_watch {
 public:
  static constexpr std::chrono::seconds lost_after{30};

  // Returns the lost nodes.
  std::set<node_id> look(const std::set<node_id>& away, instant now);

 private:
  std::map<node_id, instant> away_since_;
};

// Whether some of the voters have short disks, and those that are neither short nor absent are no majority. Both the refusal of
// writes and the giving up of history follow from this.
bool blocks_majority(const std::vector<node_id>& voters, const std::function<bool(node_id)>& is_short,
                     const std::set<node_id>& absent = {});

// The same for giving up history. Lost nodes count only while the others are a majority, since no space helps otherwise.
bool needs_space(const std::vector<node_id>& voters, const std::function<bool(node_id)>& is_short,
                 const std::set<node_id>& lost);

// A node missing in `rooms` counts as having room. Beside a full disk, nodes that are away do not: they commit nothing.
partition_room room_of(const placement& held, const std::map<node_id, disk_room>& rooms, const std::set<node_id>& away = {},
                       const std::set<node_id>& lost = {});

}  // namespace kahuna::routing
