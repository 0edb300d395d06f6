#include "core/replica/hosting.hpp"

#include <algorithm>
#include <utility>

#include "core/base/sorted_nodes.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::replica {

hosting::hosting(node_id self, routing::partition_map map, std::set<partition_id> hosted)
    : self_(self), map_(std::move(map)), hosted_(std::move(hosted)) {}

bool hosting::take_map(const routing::partition_map& map) {
  if (map.version <= map_.version) return false;
  map_ = map;
  return true;
}

hosting::steps hosting::compare() {
  steps found;
  for (std::uint32_t p = 0; p < map_.partitions; ++p) {
    const partition_id partition{p};
    if (under_way_.contains(partition)) continue;
    const auto& held = map_.placements[p];
    // The old voters count until the map says that the group has replaced them.
    const bool is_early = KAHUNA_PLANTED("members.dropped_before_the_group_agrees");
    const bool is_wanted = holds(held.assigned(), self_) || (holds(held.voters, self_) && !is_early);
    if (is_wanted == hosted_.contains(partition)) continue;
    if (!is_wanted && !held.is_settled() && !is_early) continue;
    under_way_.insert(partition);
    found.begin.push_back({partition, is_wanted});
  }
  std::stable_partition(found.begin.begin(), found.begin.end(),
                        [&](const step& one) { return routing::may_share_log(map_, one.partition); });
  if (under_way_.empty() && map_.version > settled_version_) found.settled = settled_version_ = map_.version;
  return found;
}

void hosting::on_recorded(partition_id partition, bool is_hosted) {
  under_way_.erase(partition);
  if (is_hosted)
    hosted_.insert(partition);
  else
    hosted_.erase(partition);
}

}  // namespace kahuna::replica
