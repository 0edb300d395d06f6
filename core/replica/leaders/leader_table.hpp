// The leaders of all partitions as this node knows them: hints for routing and balancing, since only Raft decides.
#pragma once

#include <cstdint>
#include <vector>

#include "core/routing/partition_leader.hpp"

namespace kahuna::replica {

class leader_table {
 public:
  explicit leader_table(std::uint32_t partitions);

  struct change {
    bool is_any = false;
    bool is_leader = false;  // a new leader was named, and not only the last one again in its term
  };
  // Ignores reports of older terms. Requires a partition of the table.
  change take_own(const routing::partition_leader& word);
  // Takes another node's report that it leads, if its term is newer or no leader is known. Then the term may be older: a
  // replica removed from its group may have begun a term that the group never reaches.
  change take_heard(const routing::partition_leader& word);
  // To be called as often as leaders repeat their reports. Forgets the other nodes that have missed several rounds, since one
  // that stops leading may have no successor to say so. Returns what has changed.
  std::vector<routing::partition_leader> forget_silent(node_id self);
  // A replica of `self` was dropped, and can no longer say that it does not lead.
  void forget_own(partition_id partition, node_id self);

  const routing::partition_leader& of(partition_id partition) const { return leaders_.at(partition.value); }
  const std::vector<routing::partition_leader>& all() const { return leaders_; }  // by partition
  std::vector<routing::partition_leader> led_by(node_id node) const;

 private:
  change replace(routing::partition_leader& known, const routing::partition_leader& word);

  std::vector<routing::partition_leader> leaders_;
  std::vector<routing::partition_leader> last_named_;  // also while no leader is known
  std::vector<int> silent_rounds_;                     // since the known leader was last named
};

}  // namespace kahuna::replica
