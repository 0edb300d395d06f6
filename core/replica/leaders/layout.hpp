// Plans which node leads each partition, and which partitions share a log (docs/internals/partitions.md). Pure.
//
// The plan depends only on the partition map. All nodes therefore make the same plan, and no partition changes its log when a
// node fails. Nodes of the previous release plan too, so the plan changes only with a format level.
#pragma once

#include <optional>
#include <vector>

#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

struct layout {
  // By partition. Empty if the leaders are gathered: the leader of partition 0 is then to lead all partitions.
  std::vector<node_id> leaders{};
  // By partition: the lowest partition with the same voters and the same leader. Empty if each is to have its own log.
  std::vector<partition_id> hosts{};

  bool is_gathered() const { return leaders.empty(); }
};

// Gathers the leaders if every member holds every partition, unless the map's setting spreads them. Otherwise the nodes'
// numbers of leaderships differ by at most one, as far as the placements and the preferred zone allow. There is no plan while
// replicas have to move.
std::optional<layout> plan_layout(const routing::partition_map& map);

}  // namespace kahuna::replica
