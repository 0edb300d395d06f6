// The rules for logs that hold only while a cluster has members of older releases. A new cluster never meets them. Pure.
//
// Below format_level_of_whole_logs, a log changes its voters only without guests, and its leader may drop the entries that must
// follow a snapshot.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "core/routing/shared_logs.hpp"

namespace kahuna::routing {

// Returns a guest that has to return before the voters of this partition change.
std::optional<partition_id> guest_in_the_way_of_older_nodes(const partition_map& map, partition_id partition);

// Whether all guests have to return on the way from the hosts of `map` to those of `later`.
bool older_nodes_regroup_all(const partition_map& map, const partition_map& later);

// Returns the part of the wanted hosts that the cluster's level permits. `lags` says whether a voter stays behind.
std::vector<partition_id> hosts_for_older_nodes(const partition_map& map, std::vector<partition_id> wanted,
                                                const std::function<bool(const placement&)>& lags);

// Returns the number of splits that precede any change of voters.
std::size_t splits_for_older_nodes(const partition_map& map);

}  // namespace kahuna::routing
