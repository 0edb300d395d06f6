// How a replica begins that has no data yet. Pure.
//
// A cluster is formed *as planned*: its guests begin in their hosts' logs, and the planned leaders campaign first. Founders
// with `--logs own` begin with a log for each partition. The two ways would give a partition two logs, so nodes that differ in
// it open no link, and a founder that has never voted changes its way.
#pragma once

#include <compare>
#include <optional>

#include "core/raft/raft_core.hpp"
#include "core/replica/leaders/layout.hpp"

namespace kahuna::replica {

// Returns the first map of a cluster that is formed as planned. `formed` comes from routing::form_cluster().
routing::partition_map formed_as_planned(routing::partition_map formed);

// How far a node has come in forming its cluster. A founder that has never voted follows a node that ranks higher.
struct formation_rank {
  bool has_had_leader = false;  // of partition 0, which has written the map
  bool takes_part = false;      // it does not wait for other founders
  bool has_own_logs = false;

  formation_rank(const routing::partition_map& map, bool is_waiting)
      : has_had_leader(routing::is_formed(map)), takes_part(!is_waiting), has_own_logs(!map.is_formed_as_planned) {}
  friend auto operator<=>(const formation_rank&, const formation_rank&) = default;
};

struct beginning {
  raft::configuration founders{};  // without voters if the replica learns them from its leader
  std::optional<partition_id> host{};
  node_id first_leader{};
  bool needs_snapshot = false;

  // Returns the place after which a store continues whose applied index is this; nullopt: the store stays as it is.
  std::optional<raft::log_start> start_of_store(log_index applied) const;
  raft::raft_options applied_to(raft::raft_options options) const;
};

// Whether a guest with this start of its store has been in no other log.
bool has_begun_as_guest(const raft::log_start& start);

// The replicas that the founders begin with.
class founding {
 public:
  founding(const routing::partition_map& formed, bool is_as_planned);

  // nullopt: the node is no founder of this partition.
  std::optional<beginning> of(node_id self, partition_id partition) const;

 private:
  routing::partition_map map_;
  layout plan_;
};

// For a replica that a node makes later. If the whole log comes to the node, its guests wait there for the first snapshot.
beginning beginning_of_added(const routing::partition_map& map, node_id self, partition_id partition);

}  // namespace kahuna::replica
