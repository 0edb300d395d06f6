#include "core/routing/membership/older_logs.hpp"

#include <algorithm>

namespace kahuna::routing {

namespace {

bool has_older_nodes(const partition_map& map) { return map.level < format_level_of_whole_logs; }

}  // namespace

// The field `sharing` can name only the last partitions, so its guests return in the order of their numbers.
std::optional<partition_id> guest_in_the_way_of_older_nodes(const partition_map& map, partition_id partition) {
  if (!has_older_nodes(map)) return std::nullopt;
  for (partition_id p{0}; p.value < map.partitions; ++p)
    if (may_share_log(map, p) && (map.sharing != 0 || partition == p || partition == host_of(map, p))) return p;
  return std::nullopt;
}

bool older_nodes_regroup_all(const partition_map& map, const partition_map& later) {
  return has_older_nodes(map) && (map.sharing != 0) != (later.sharing != 0);
}

// If the log outgrows its limit during a snapshot of all its partitions, the next snapshot follows, and the member may never
// catch up. Snapshots of single partitions are done sooner.
std::vector<partition_id> hosts_for_older_nodes(const partition_map& map, std::vector<partition_id> wanted,
                                                const std::function<bool(const placement&)>& lags) {
  if (!has_older_nodes(map)) return wanted;
  for (partition_id p{0}; p.value < wanted.size(); ++p)
    if (lags(map.placements[p.value])) wanted[p.value] = p;
  const bool is_one = std::ranges::count(wanted, partition_id{0}) == map.partitions;
  if (map.level < (is_one ? leader_setting::level_min : format_level_of_hosts)) wanted.clear();
  return wanted;
}

std::size_t splits_for_older_nodes(const partition_map& map) { return has_older_nodes(map) ? map.sharing : 0; }

}  // namespace kahuna::routing
