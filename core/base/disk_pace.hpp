// Judges whether a node's disk keeps up. Pure.
//
// A disk hangs while a call takes longer than its kind should. The limits are generous: a healthy busy disk may take hundreds
// of milliseconds for a sync, and each verdict may cost an election.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/base/time.hpp"

namespace kahuna {

// One place in the code that calls the disk, one call at a time: the number of its calls, and the flags of the last one.
namespace disk_place {
inline constexpr std::uint64_t is_under_way = 1;
inline constexpr std::uint64_t is_thorough = 2;  // writes much or reads everything: may take long
inline constexpr std::uint64_t is_buffered = 4;  // writes to memory, and waits only if flushes or compactions lag
inline constexpr std::uint64_t next_call = 8;    // added for each call
}  // namespace disk_place
using disk_places = std::array<std::uint64_t, 64>;

// Totals since the process began.
struct sync_totals {
  std::uint64_t count = 0;
  duration time{};
};

// slow: takes several times as long as other nodes' disks. The numbers are on the wire.
enum class disk_verdict : std::uint8_t { well = 0, slow = 1, hanging = 2 };
constexpr std::uint64_t enum_minimum(disk_verdict) { return 0; }
constexpr std::uint64_t enum_maximum(disk_verdict) { return static_cast<std::uint64_t>(disk_verdict::hanging); }

struct disk_pace_options {
  duration brief_max = std::chrono::seconds(1);
  duration thorough_max = std::chrono::seconds(30);
  // A longer pause between looks means that the watcher did not run, which says nothing about the disk.
  duration pause_max = std::chrono::milliseconds(250);
  // A buffered call may take this much longer than a brief one. All replicas get the same writes, so their flushes usually lag
  // together, and another leader would be no faster.
  duration buffered_extra = std::chrono::seconds(4);
};

struct pace_reading {
  bool is_hanging = false;
  duration waited{};     // longest wait of a call, but of a thorough one only if it is overdue; 0: none
  duration sync_time{};  // recent average; 0: no sync yet
  bool is_late = false;  // `waited` has reached a fifth of `brief_max`

  bool has_state_of(const pace_reading& other) const { return is_hanging == other.is_hanging && is_late == other.is_late; }
  friend bool operator==(const pace_reading&, const pace_reading&) = default;
};

class disk_pace {
 public:
  explicit disk_pace(disk_pace_options options) : options_(options) {}

  // `passed` since the last look.
  void look(const disk_places& seen, const sync_totals& syncs, duration passed);

  const pace_reading& reading() const { return reading_; }

 private:
  void on_syncs(const sync_totals& all, duration passed);

  struct place {
    std::uint64_t seen = 0;
    duration age{};  // of the call seen there
  };

  disk_pace_options options_;
  std::array<place, std::tuple_size_v<disk_places>> places_{};
  sync_totals seen_syncs_;
  sync_totals fair_syncs_;  // without those while the process was stopped
  sync_totals averaged_;    // the part of them in `reading_`
  int unfair_looks_ = 0;    // still to ignore
  pace_reading reading_;
};

// Compares recent sync times; 0 is ignored. `before`, the previous verdict, adds hysteresis, so that leaderships do not move to
// and fro.
disk_verdict compare_disks(const pace_reading& own, std::vector<duration> others, disk_verdict before);

}  // namespace kahuna
