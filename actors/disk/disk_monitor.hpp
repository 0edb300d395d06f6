// Free space on the data directory's disk, for all threads of a node.
//
// Checked every second, and after every few MiB of log: a small disk can fill up within a second.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>

#include "core/routing/disk_room.hpp"
#include "persistence/disk_space.hpp"

namespace kahuna::actors {

struct disk_reading {
  routing::disk_room room = routing::disk_room::enough;
  persistence::disk_space space;
  routing::disk_marks marks;
  std::uint64_t lasting_free_bytes = 0;  // what is expected to be free once the running merge has returned its space
  bool takes_snapshots = true;           // false: there is no room for one, and merging has made none
};

class disk_monitor {
 public:
  using space_source = std::function<std::optional<persistence::disk_space>()>;

  // `reserve_wanted`: see routing::marks_of(). There is room enough until `ask` returns a value.
  disk_monitor(space_source ask, std::function<bool()> is_merging, std::uint64_t reserve_wanted);

  // Calls `changed` with each change of the room, on the thread that finds it; it may only send messages. The previous function
  // is not called after this returns.
  void tell(std::function<void(const disk_reading&)> changed);

  disk_reading look();
  disk_reading last() const;
  // Called by the log's writing thread alone. Returns true if the disk is full, and so much was written that merges should
  // free space first.
  bool written(std::size_t bytes);
  // Called each time that the merges which were due have ended or failed.
  void note_merged();

 private:
  space_source ask_;
  std::function<bool()> is_merging_;
  std::uint64_t reserve_wanted_;
  std::size_t unseen_bytes_ = 0;
  std::uint64_t bytes_while_full_ = 0;  // since written() last returned true

  mutable std::mutex lock_;
  std::function<void(const disk_reading&)> changed_;
  routing::disk_gauge gauge_;
  disk_reading last_;
  std::uint64_t bytes_since_look_ = 0;
  bool has_had_snapshot_room_ = false;  // since the last note_merged()
};

}  // namespace kahuna::actors
