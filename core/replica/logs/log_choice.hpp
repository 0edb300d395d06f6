// Chooses the partition that changes its log next, by the partition map. Pure.
//
// One log carries all partitions while one node is to lead them all: then all writes of a moment are one entry
// (docs/internals/partitions.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/time.hpp"
#include "core/raft/configuration.hpp"
#include "core/replica/leaders/leader_spread.hpp"
#include "core/routing/partition_leader.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

struct log_move {
  partition_id partition;
  std::uint64_t version = 0;  // of the map
  // The voters of the partition's own log, if it returns there; empty if it goes to the shared log.
  raft::configuration members;
  term_id shared_term{};  // in which `self` leads the host's log; 0: it does not. For a partition that goes there
  partition_id host{};

  friend bool operator==(const log_move&, const log_move&) = default;
};

// The move that `self`, as the partition's leader, is to begin. `turn` chooses among several: one that can't be made now does
// not hold up the others.
std::optional<log_move> choose_log_move(const routing::partition_map& map, node_id self,
                                        const std::vector<routing::partition_leader>& leaders, std::uint64_t turn);

// Returns whether all partitions are to share one log: by the settings of all active members, so that it changes once while
// they are restarted with another one. nullopt: leave it as it is. A partition moves to other nodes, and it is not known yet
// where leaders are to be afterwards; or a member has not told its setting.
std::optional<bool> is_one_log_wanted(const routing::partition_map& map, const std::map<node_id, bool>& may_share_logs);

// Chooses the hosts of a cluster with more nodes than replicas: the partitions with the same voters and the same planned leader
// share a log (core/replica/leaders/leader_plan.hpp).
class host_choice {
 public:
  // A hot partition that would share a log with another hot one has its own log until it has been calm for this time.
  static constexpr duration apart_for = std::chrono::minutes(10);

  // Returns the value for partition_map::hosts. nullopt: leave it as it is, for the reasons of is_one_log_wanted().
  std::optional<std::vector<partition_id>> look(const routing::partition_map& map,
                                                const std::map<node_id, bool>& may_share_logs, const hot_partitions& hot,
                                                instant now);

 private:
  std::map<partition_id, instant> apart_until_;
};

// Limits how often a partition tries to join the shared log: it serves nothing while it waits for voters that lack entries of
// its own log.
class join_attempts {
 public:
  static constexpr duration interval = std::chrono::seconds(5);

  // Whether the partition may try now, which then counts as an attempt: `self` reaches all voters, and the last attempt was
  // long enough ago.
  bool begin(const routing::partition_map& map, partition_id partition, node_id self, const std::set<node_id>& connected,
             instant now);

 private:
  std::map<partition_id, instant> begun_;
};

}  // namespace kahuna::replica
