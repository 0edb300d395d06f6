// A hint for routing, not an authority. On the wire.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/ids.hpp"

namespace kahuna::routing {

struct partition_leader {
  partition_id partition;
  term_id term;
  node_id leader;  // no_node: unknown

  KAHUNA_FIELDS(partition_leader, partition, term, leader)
};

struct partition_load {
  partition_id partition;
  std::uint64_t cost = 0;  // of its leader's requests in a second, counted in reads
  bool is_hot = false;

  KAHUNA_FIELDS(partition_load, partition, cost, is_hot)
};

// Nodes send this empty, and ignore it. Only a new format level can remove it.
struct leader_report {
  std::uint64_t requests = 0;  // of clients, in a second
  std::uint64_t spanning = 0;  // those of them that take a transaction to another partition than its anchor
  std::vector<partition_load> partitions{};

  KAHUNA_FIELDS(leader_report, requests, spanning, partitions)
};

}  // namespace kahuna::routing
