// Decides which history a partition gives up for short disks. Pure.
//
// A limit that an operator has set is a promise, unless it says that it may give way. Other history goes only if nearly full
// disks would refuse writes once they are full (disk_room.hpp), and only if it is enough to help. The rule that keeps the least
// gives way first. A rule stays if giving up shorter ones would leave only a minority of the disks short.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "core/routing/disk_room.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::routing {

// What a node tells of a short disk.
struct disk_shortage {
  // As `helpful_bytes`: the figures are from before the shortage, so nothing may be concluded from them.
  static constexpr std::uint64_t still_counting = ~std::uint64_t{0};

  std::uint64_t helpful_bytes = 0;
  bool is_nearly_full = false;
  std::vector<history_usage> history{};
};

// Freed space helps if it ends the shortage, or doubles the room that is left before the disk is full. Requires a short disk.
disk_shortage shortage_of(std::uint64_t free_bytes, const disk_marks& marks, disk_room room);

// Adds one replica's figures to those of its node. Both are by rising prefix.
void add_usage(std::vector<history_usage>& sum, const std::vector<history_usage>& replica);

// Returns the setting with its missing limits taken from the nodes' options. Any node may lead, so the strictest option counts.
history_setting limits_in_force(history_setting said, const std::vector<history_setting>& options);

// Adds the pressed rules, without their horizons, and the advice to what room_of() has returned. `shortages` has the nodes
// whose disks are short, and `setting` the limits in force.
void press_history(partition_room& room, const placement& held, const std::map<node_id, disk_shortage>& shortages,
                   const history_setting& setting, const std::set<node_id>& lost = {});

}  // namespace kahuna::routing
