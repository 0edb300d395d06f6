// Decides which replicas a node creates and drops, to match the partition map.
//
// A replica is created if the map names the node as a present or future voter. It starts empty and without founders: the leader
// sends its state and group. It is dropped once the partition is settled without the node: then no quorum needs it
// (core/routing/membership/membership_core.hpp).
//
//   making:    cleared and flushed ──▶ recorded (synced) ──▶ opened
//   dropping:  stopped, its writes done ──▶ recorded (synced), its log gone ──▶ data cleared
//   - a crash before the record: nothing has changed; the next start clears data that has no replica.
//   - a crash after it: the next start finds a replica, empty or not, or none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

class hosting {
 public:
  // `hosted`: the replicas at the start.
  hosting(node_id self, routing::partition_map map, std::set<partition_id> hosted);

  // Ignores a map that is not newer, and returns false.
  bool take_map(const routing::partition_map& map);
  const routing::partition_map& map() const { return map_; }

  // Ends with on_recorded().
  struct step {
    partition_id partition;
    bool is_made = false;
  };
  struct steps {
    std::vector<step> begin;
    // Set once for each version of the map, when this node has done all that it asks. Tell the other nodes.
    std::optional<std::uint64_t> settled;
  };
  // Returns the steps to begin now, one for each differing partition. To be called after a change of the map and after
  // on_recorded(). The steps must end in their order: a host would skip the state of a guest that is not there yet.
  steps compare();

  void on_recorded(partition_id partition, bool is_hosted);

 private:
  const node_id self_;
  routing::partition_map map_;
  std::set<partition_id> hosted_;
  std::set<partition_id> under_way_;
  std::uint64_t settled_version_ = 0;
};

}  // namespace kahuna::replica
