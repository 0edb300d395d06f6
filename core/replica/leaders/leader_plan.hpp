// Plans the leaders of a cluster with more nodes than replicas, so that few logs can carry all partitions. Pure.
//
// Partitions can share a log if they have the same voters and the same leader. The plan depends only on the placements and on
// the preferred zone. All nodes therefore make the same plan, and no partition changes its log when a node fails.
#pragma once

#include <vector>

#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

// Returns the leader of each partition. The nodes' numbers of leaderships differ by at most one, as far as the placements and
// the preferred zone allow. The result is empty while replicas have to move.
std::vector<node_id> plan_leaders(const routing::partition_map& map);

}  // namespace kahuna::replica
