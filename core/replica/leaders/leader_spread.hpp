// Which leadership a node hands over so that leaders spread evenly over the nodes. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/disk_pace.hpp"
#include "core/routing/partition_leader.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

struct chosen_handover {
  partition_id partition;
  node_id to;

  friend bool operator==(const chosen_handover&, const chosen_handover&) = default;
};

// The cost of each hot partition (leader_meter.hpp).
using hot_partitions = std::map<partition_id, std::uint64_t>;

// One of the partitions that `self` leads, to a replica whose node leads less; nothing where leaders are even to within one, as far as
// the replicas' places allow, where the next handover is another node's, or where a partition has no leader: then something else is
// going on. `leaders` are by partition.
//
// Where nobody whom the busiest leader can hand over to leads at least two fewer, it takes several handovers in a row: the last of the
// shortest such row is done first, so that every one leaves a shorter row or a more even spread, and they come to an end. All nodes
// that know the same leaders choose the same handover. `turn` chooses among partitions that would do as well: one that declines does
// not stand in the way of the others.
//
// `disks`: of nodes whose disks are not well. One that hangs is made the leader of nothing, and a slow one leads about a third of what the
// others lead.
//
// Each partition is moved by only one of three rules, and no rule depends on a later one, so they do not undo each other:
//
// 1. A partition that a preferred leader holds moves to such a node, and then only among such nodes.
// 2. A `hot` partition moves if the receiver's hot partitions then cost a fifth less than the giver's did.
// 3. The other partitions even out the numbers of leaderships, as described above.
//
// If the map names hosts, a guest moves with its host, whose cost includes the guest's. Instead of rule 3, logs then go to their
// planned leaders (leader_plan.hpp), and leave nodes with slow disks.
std::optional<chosen_handover> choose_handover(const routing::partition_map& map, node_id self,
                                               const std::vector<routing::partition_leader>& leaders, std::uint64_t turn,
                                               const std::map<node_id, disk_verdict>& disks = {}, const hot_partitions& hot = {});

}  // namespace kahuna::replica
