// Which node a request is sent on to by a node that can't answer it itself.
#pragma once

#include <set>
#include <vector>

#include "core/base/ids.hpp"

namespace kahuna::routing {

// A request is sent on twice at most: first by the node that a client or a transaction manager asked, to any other; then, by that one, to
// nobody but whom it takes for the leader.
enum class may_go : std::uint8_t { anywhere, to_leader, nowhere };

// What whoever gets a request may do with it.
constexpr may_go after(may_go sent) { return sent == may_go::anywhere ? may_go::to_leader : may_go::nowhere; }

// The rule by which a node can serve a partition that it does not lead. Routing, readiness and the closing of ports all follow it.
//
// Returns the leader if this node knows it and is connected to it. Otherwise it returns a relay: a voter of the partition that is `ready`.
// Such a node has recently reported that it reaches its own leaders directly, and the arrival of that report shows that its answers
// arrive too. no_node: no way is known.
inline node_id way_to_leader(node_id leader, const std::vector<node_id>& voters, const std::set<node_id>& connected,
                             const std::set<node_id>& ready) {
  if (connected.contains(leader)) return leader;
  for (const auto voter : voters)
    if (connected.contains(voter) && ready.contains(voter)) return voter;
  return no_node;
}

// no_node: it can't be sent anywhere. `leader` is whom this node takes for the leader of the request's partition, no_node where it knows of none
// (or is it itself, but hosts no replica); `connected` are the nodes that it reaches, and `is_linked(node)` says whether it could be asked to reach one.
//
// If way_to_leader() knows no way, any node is asked, since it may have learned more than it has reported
// (docs/internals/transactions.md). Where there is no such node, the link that is broken: it says so.
template <class IsLinked>
node_id next_hop(node_id leader, may_go way, const std::vector<node_id>& voters, const std::set<node_id>& connected,
                 const std::set<node_id>& ready, IsLinked is_linked) {
  if (way == may_go::nowhere) return no_node;
  const auto linked_leader = leader != no_node && is_linked(leader) ? leader : no_node;
  if (way == may_go::to_leader) return linked_leader;
  if (const auto next = way_to_leader(linked_leader, voters, connected, ready); next != no_node && is_linked(next)) return next;
  for (const auto peer : connected)
    if (peer != leader && is_linked(peer)) return peer;
  return linked_leader;
}

}  // namespace kahuna::routing
