// Determines which member of which cluster a starting node is: from its data directory, by joining, or by forming the cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/node_options.hpp"
#include "core/base/ids.hpp"
#include "core/routing/partition_map.hpp"
#include "node/node.hpp"
#include "node/startup/credentials_choice.hpp"
#include "node/startup/join_request.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

// A starting node's identity and knowledge of its cluster.
struct membership {
  routing::partition_map formed;  // see persistence::identity
  routing::partition_map newest;
  node_id self;
  std::uint64_t incarnation = 0;
  bool is_founder = true;
  bool is_new = false;                         // the data directory does not exist yet
  std::vector<routing::acquaintance> known{};  // for a joining node: what the admitting member knows about the others
};

// Returns the address at which this node claims to be reachable; empty: the map's is right or newer. The listening address may
// be hidden behind another one, so it counts only if it is also given as the node's address, or if the node is alone.
std::string said_address(const config::node_options& options, const routing::partition_map& formed,
                         const routing::partition_map& map, const routing::member& self);

// The data directory takes precedence; the options must not contradict it.
result<membership, start_failure> membership_of(const config::node_options& options, const persistence::identity& found);

membership found_cluster(const config::node_options& options);

// Of a node that was admitted.
membership membership_of(const admission& answer);

result<membership, start_failure> join_cluster(const config::node_options& options, const credentials_choice& choice);

}  // namespace kahuna::node
