#include "actors/disk/disk_monitor.hpp"

#include <algorithm>
#include <limits>

namespace kahuna::actors {

namespace {

constexpr std::size_t bytes_between_looks = 2 << 20;
// The log waits for merges this often before the reserve is used up.
constexpr std::uint64_t pauses_in_reserve = 16;
// What is written takes space in the log and in the data.
constexpr std::uint64_t copies_of_a_write = 2;

}  // namespace

disk_monitor::disk_monitor(space_source ask, std::function<bool()> is_merging, std::uint64_t reserve_wanted)
    : ask_(std::move(ask)), is_merging_(std::move(is_merging)), reserve_wanted_(reserve_wanted) {
  constexpr auto plenty = std::numeric_limits<std::uint64_t>::max();
  last_ = {routing::disk_room::enough, {plenty, plenty}, routing::marks_of(plenty, reserve_wanted)};
}

void disk_monitor::tell(std::function<void(const disk_reading&)> changed) {
  const std::lock_guard guard(lock_);
  changed_ = std::move(changed);
}

// A merge writes new files before it deletes the old ones, and that alone must neither refuse writes nor cost history. So
// during a merge, only the node's own writes count against the space that was free before, until the disk is nearly out of
// space.
disk_reading disk_monitor::look() {
  auto space = ask_();
  bool is_merging = false;
  // Only then, since a store may be slow to answer.
  if (space && space->free_bytes < routing::marks_of(space->total_bytes, reserve_wanted_).tight) {
    is_merging = is_merging_();
    // A merge may just have ended.
    if (!is_merging) space = ask_();
  }
  const std::lock_guard guard(lock_);
  if (!space) return last_;
  const auto before = gauge_.room();
  last_.space = *space;
  last_.marks = routing::marks_of(space->total_bytes, reserve_wanted_);
  const auto taken = std::min(last_.lasting_free_bytes, copies_of_a_write * std::exchange(bytes_since_look_, 0));
  const auto expected = is_merging && space->free_bytes >= last_.marks.out ? last_.lasting_free_bytes - taken : 0;
  last_.lasting_free_bytes = std::max(space->free_bytes, expected);
  last_.room = gauge_.look(last_.lasting_free_bytes, last_.marks, is_merging);
  if (last_.marks.takes_snapshots(last_.lasting_free_bytes)) last_.takes_snapshots = has_had_snapshot_room_ = true;
  // Under the lock, to keep the order of changes.
  if (last_.room != before && changed_) changed_(last_);
  return last_;
}

disk_reading disk_monitor::last() const {
  const std::lock_guard guard(lock_);
  return last_;
}

// A snapshot erases the old state of one partition after another, and arrives faster than merges free that space. If it were
// given up as soon as the room is gone, each new attempt would end at the same place.
void disk_monitor::note_merged() {
  look();
  const std::lock_guard guard(lock_);
  last_.takes_snapshots = std::exchange(has_had_snapshot_room_, false) || last_.marks.takes_snapshots(last_.space.free_bytes);
}

bool disk_monitor::written(std::size_t bytes) {
  unseen_bytes_ += bytes;
  if (unseen_bytes_ < bytes_between_looks) return false;
  const auto seen_bytes = std::exchange(unseen_bytes_, 0);
  {
    const std::lock_guard guard(lock_);
    bytes_since_look_ += seen_bytes;
  }
  const auto now = look();
  const bool is_full = now.room >= routing::disk_room::full || now.space.free_bytes < now.marks.reserve;
  bytes_while_full_ = is_full ? bytes_while_full_ + seen_bytes : 0;
  if (bytes_while_full_ <= now.marks.reserve / pauses_in_reserve) return false;
  bytes_while_full_ = 0;
  return true;
}

}  // namespace kahuna::actors
