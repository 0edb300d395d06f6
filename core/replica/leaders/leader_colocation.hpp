// Chooses the node that leads every partition while all nodes hold all, and the successors of a drained node. Pure.
//
// With one leading node a write costs less CPU time, and a transaction needs no other node to coordinate it
// (docs/internals/partitions.md).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/disk_pace.hpp"
#include "core/replica/leaders/leader_spread.hpp"

namespace kahuna::replica {

// Whether one node is to lead everything, by the map alone, so that all nodes agree. Never while a partition is being moved, or
// a member lacks one.
bool is_gathering(const routing::partition_map& map);

// Whether that depends on the nodes' load (leader_load.hpp).
bool depends_on_load(const routing::partition_map& map);

// Returns the active members of the preferred zone, without those that are drained or whose disks are not well.
std::set<node_id> preferred_leaders(const routing::partition_map& map, const std::map<node_id, disk_verdict>& disks);

// Returns the leader of partition 0, or, if that is drained, its disk is not well or others are preferred, the other node that
// leads most. no_node: there is none, or a leader is missing.
node_id find_gathering_node(const routing::partition_map& map, const std::vector<routing::partition_leader>& leaders,
                            const std::map<node_id, disk_verdict>& disks);

// Like choose_handover(), but to the node that leads everything.
std::optional<chosen_handover> choose_gathering(const routing::partition_map& map, node_id self,
                                                const std::vector<routing::partition_leader>& leaders, std::uint64_t turn,
                                                const std::map<node_id, disk_verdict>& disks);

// Returns a successor for each partition that `self` leads: the node that leads everything, else the one that leads least.
// Preferred leaders come first. Leaves out partitions that no `connected` node could lead.
std::vector<chosen_handover> choose_successors(const routing::partition_map& map, node_id self,
                                               const std::vector<routing::partition_leader>& leaders,
                                               const std::set<node_id>& connected,
                                               const std::map<node_id, disk_verdict>& disks);

}  // namespace kahuna::replica
