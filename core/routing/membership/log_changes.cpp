#include "core/routing/membership/log_changes.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/log_state.hpp"

namespace kahuna::routing {

namespace {

partition_map with_target(partition_map map, partition_id partition, const std::vector<node_id>& target) {
  set_target(map, partition, target);
  return map;
}

// Only the number of replicas on each member matters, so any partition with the same voters will do. One that has a log to
// itself needs no split.
partition_map with_evening_step(const partition_map& map, const placement_step& step) {
  const auto is_alone = [&](partition_id p) { return !may_share_log(map, p) && guests_of(map, p).empty(); };
  if (is_alone(step.partition)) return with_target(map, step.partition, step.replicas);
  for (partition_id p{0}; p.value < map.partitions; ++p)
    if (map.placements[p.value].voters == map.placements[step.partition.value].voters && is_alone(p))
      return with_target(map, p, step.replicas);
  return with_return_of(map, guests_of(map, host_of(map, step.partition)).back());
}

}  // namespace

std::optional<partition_id> changing_partition(const partition_map& map) {
  for (partition_id p{0}; p.value < map.partitions; ++p)
    if (!map.placements[p.value].is_settled()) return p;
  return std::nullopt;
}

void set_target(partition_map& map, partition_id partition, const std::vector<node_id>& target) {
  map.placements[partition.value].target = target;
  for (const auto guest : guests_of(map, partition)) map.placements[guest.value].target = target;
}

partition_map with_settled(partition_map map, partition_id partition) {
  auto settled = guests_of(map, partition);
  settled.push_back(partition);
  for (const auto p : settled) map.placements[p.value].voters = std::exchange(map.placements[p.value].target, {});
  // A guest has its own log now, and no earlier order lets it share one again.
  auto hosts = hosts_of(map);
  if (std::exchange(hosts[partition.value], partition) != partition) set_hosts(map, std::move(hosts));
  return map;
}

partition_map with_return_of(partition_map map, partition_id guest) {
  map.placements[guest.value].target = map.placements[guest.value].voters;
  return map;
}

std::optional<partition_id> find_unjoined(const partition_map& map, partition_id host, const log_wish& wish) {
  if (wish.leaders.size() != map.partitions) return std::nullopt;
  for (const auto guest : guests_of(map, host))
    if (const auto& known = wish.leaders[guest.value]; known.leader != no_node && !is_in_shared_log(known)) return guest;
  return std::nullopt;
}

std::optional<partition_map> with_step(const partition_map& map, const placement_step& step, const log_wish& wish) {
  if (step.is_evening) return with_evening_step(map, step);
  const auto host = host_of(map, step.partition);
  if (const auto guest = find_unjoined(map, host, wish)) return with_return_of(map, *guest);
  const auto guests = guests_of(map, host);
  const auto has_joined = [&](partition_id p) {
    return p.value < wish.leaders.size() && is_in_shared_log(wish.leaders[p.value]);
  };
  if (!std::ranges::all_of(guests, has_joined)) return std::nullopt;
  if (!guests.empty()) KAHUNA_SOMETIMES("logs.voters_change_in_place");
  return with_target(map, host, step.replicas);
}

std::optional<partition_map> with_hosts(const partition_map& map, std::vector<partition_id> wanted,
                                        const std::function<bool(const placement&)>& may_split) {
  auto later = map;
  later.sharing = 0;
  set_hosts(later, std::move(wanted));
  bool is_complete = true;
  for (partition_id p{0}; p.value < map.partitions; ++p) {
    if (!may_share_log(map, p) || host_of(later, p) == host_of(map, p)) continue;
    if (may_split(map.placements[p.value])) return with_return_of(map, p);
    is_complete = false;
  }
  if (!is_complete || hosts_of(later) == hosts_of(map)) return std::nullopt;
  return later;
}

}  // namespace kahuna::routing
