// Measures what each leadership costs, and how many requests span partitions. Pure.
//
// The gateway counts requests, and the cluster actor does the rest; both run on the network thread. Requests are counted
// instead of CPU time, because a partition's actor also works as a follower, and shares its thread with others.
//
// Only a partition's leader decides whether the partition is hot. The other nodes copy its figures, so all nodes choose the
// same handovers, and the next leader continues from those figures.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/api/operation.hpp"
#include "core/base/prng.hpp"
#include "core/base/time.hpp"
#include "core/replica/leaders/leader_spread.hpp"

namespace kahuna::replica {

class leader_meter {
 public:
  static constexpr std::uint64_t write_cost = 3;  // in reads; also of a request between partitions
  // A partition becomes hot when it reaches both bounds, and stays hot down to `stays_hot_percent` of them.
  static constexpr std::uint64_t hot_cost = 1000;
  static constexpr std::uint64_t hot_percent = 150;  // of the average partition's cost
  static constexpr std::uint64_t stays_hot_percent = 80;

  explicit leader_meter(std::uint32_t partitions);

  // Counts a request that this node serves as the leader of `partition`.
  void count(const routing::partition_map& map, partition_id partition, const kv::operation& op);
  // Ignores the partitions that `from` does not lead. `leaders` are by partition.
  void take(node_id from, const routing::leader_report& heard, const std::vector<routing::partition_leader>& leaders);
  // Adds the counts to the moving averages of report(). To be called about once a second.
  void look(node_id self, const std::vector<routing::partition_leader>& leaders, instant now);

  const routing::leader_report& report() const { return report_; }
  hot_partitions hot() const;

 private:
  std::vector<routing::partition_load> loads_;  // by partition
  routing::leader_report report_;
  prng dice_{1};
  std::optional<instant> looked_at_;
  // Since the last look.
  std::vector<std::uint64_t> costs_;
  std::uint64_t requests_ = 0;
  std::uint64_t spanning_ = 0;
};

}  // namespace kahuna::replica
