// Chooses where a request is answered: by this node's replica, or by another node.
#pragma once

#include <set>
#include <vector>

#include "core/api/operation.hpp"
#include "core/api/operation_routing.hpp"
#include "core/base/errc.hpp"
#include "core/routing/next_hop.hpp"
#include "core/routing/partition_leader.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

// All of it may be outdated.
struct routing_knowledge {
  node_id self;
  const routing::partition_map& map;
  const std::vector<routing::partition_leader>& leaders;  // by partition
  const std::set<node_id>& connected;                     // nodes that this one reaches
  const std::set<node_id>& ready;                         // see routing::way_to_leader()
};

struct request_route {
  partition_id partition;
  node_id next;  // the node itself: its own replica
};

// Returns the moment that an operation reads, or up to which a watch must be complete; timestamp{}: the present. The partition
// answers once its clock is past it.
timestamp moment_read(const operation& op);

// `leader`: as known here, or no_node.
error no_way_to(partition_id partition, node_id leader);

// `is_linked(node)`: whether there is a link, connected or not. Errors: invalid_argument, not_leader.
template <class HasReplica, class IsLinked>
result<request_route> find_route(const operation& op, routing::may_go way, const routing_knowledge& known,
                                 HasReplica has_replica, IsLinked is_linked) {
  const auto partition = partition_of(known.map, op);
  if (!partition) return error{errc::invalid_argument, "there is no such partition"};
  const auto leader = known.leaders[partition->value].leader;
  // Asks this node's replica even if its leadership is only suspected: it knows best.
  if (leader == known.self && has_replica(*partition)) return request_route{*partition, known.self};
  const auto& voters = known.map.placements[partition->value].voters;
  const auto next =
      routing::next_hop(leader == known.self ? no_node : leader, way, voters, known.connected, known.ready, is_linked);
  if (next == no_node) return no_way_to(*partition, leader);
  return request_route{*partition, next};
}

}  // namespace kahuna::kv
