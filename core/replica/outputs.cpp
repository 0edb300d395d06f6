#include "core/replica/outputs.hpp"

namespace kahuna::replica {

raft_outputs sort_out(partition_id partition, raft::ready ready) {
  raft_outputs sorted;
  sorted.write = std::move(ready.write);
  for (auto& message : ready.messages) sorted.messages[message.peer].push_back(std::move(message.body));
  if (ready.role) sorted.leader = routing::partition_leader{partition, ready.role->term, ready.role->leader};
  sorted.events = {ready.role, ready.lease, ready.handover, std::move(ready.committed), std::move(ready.reads), false};
  sorted.snapshots = {std::move(ready.snapshot_orders), std::move(ready.snapshot_pieces)};
  sorted.fetches = std::move(ready.fetches);
  return sorted;
}

}  // namespace kahuna::replica
