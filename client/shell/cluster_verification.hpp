// `cluster verify`: compares the replicas of every partition while the cluster serves (core/api/mode_operation.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// What the replicas of a partition have reported about one verification. The lists have the names of nodes.
struct replica_comparison {
  std::vector<std::string> awaited{};  // they do not answer, or have not finished
  std::vector<std::string> missed{};   // they have no digest of this verification, and will not get one
  std::vector<std::string> damaged{};
  std::vector<std::string> agreeing{};   // more than half of those that have finished, or none
  std::vector<std::string> differing{};  // the others that have finished
  std::vector<std::string> wrongly_indexed{};
  std::vector<node_id> differing_numbers{};  // of both
  std::uint64_t records = 0;                 // in a replica that agrees
  // Of each awaited replica: whether it has begun, and its records so far or else its applied index.
  std::map<std::string, std::pair<bool, std::uint64_t>> progress{};
};

// Pure.
replica_comparison compare_replicas(const client::partition_overview& partition, timestamp verification);

// Waits for the result, and records it in the cluster. `notice` hears of the progress, and may be empty. Errors: data_corrupted
// (a replica differs or is damaged), unavailable (a replica could not be compared).
outcome verify_cluster(client::client& connection, const std::function<void(const std::string&)>& notice);

}  // namespace kahuna::shell
