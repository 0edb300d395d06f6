// The logs of a partition map. A log has voters and a set of partitions: its host, whose number it bears, and its guests.
#pragma once

#include <vector>

#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

// Returns the host of each partition.
std::vector<partition_id> hosts_of(const partition_map& map);
// `hosts` is by partition, or empty if each has its own log. One log for all is written as `sharing`.
void set_hosts(partition_map& map, std::vector<partition_id> hosts);

std::vector<partition_id> guests_of(const partition_map& map, partition_id host);

// Whether a guest is to get its own log back. A guest that has a target together with its host stays.
bool is_returning(const partition_map& map, partition_id partition);

}  // namespace kahuna::routing
