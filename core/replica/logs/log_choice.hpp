// Chooses the partition that changes its log next, by the partition map. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/raft/configuration.hpp"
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

}  // namespace kahuna::replica
