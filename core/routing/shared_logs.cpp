#include "core/routing/shared_logs.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::routing {

std::vector<partition_id> hosts_of(const partition_map& map) {
  std::vector<partition_id> hosts;
  hosts.reserve(map.partitions);
  for (partition_id p{0}; p.value < map.partitions; ++p) hosts.push_back(host_of(map, p));
  return hosts;
}

void set_hosts(partition_map& map, std::vector<partition_id> hosts) {
  std::uint32_t guests = 0;
  for (std::uint32_t p = 0; p < hosts.size(); ++p) guests += hosts[p].value != p ? 1 : 0;
  const bool are_the_last_in_one = std::all_of(hosts.end() - guests, hosts.end(), [](auto host) { return host.value == 0; });
  const bool is_sharing = are_the_last_in_one && (guests + 1 == map.partitions || map.sharing != 0);
  map.sharing = is_sharing ? guests : 0;
  map.hosts = is_sharing || guests == 0 ? std::vector<partition_id>() : std::move(hosts);
}

std::vector<partition_id> guests_of(const partition_map& map, partition_id host) {
  std::vector<partition_id> guests;
  for (auto p = host + 1; p.value < map.partitions; ++p)
    if (host_of(map, p) == host) guests.push_back(p);
  return guests;
}

bool is_returning(const partition_map& map, partition_id partition) {
  return !map.placements.at(partition.value).is_settled() && may_share_log(map, partition) &&
         map.placements.at(host_of(map, partition).value).is_settled();
}

}  // namespace kahuna::routing
