// Checks the placement of leaders and logs after the faults have ended, by what the replicas themselves do.
#include <algorithm>
#include <utility>

#include "core/replica/leaders/layout.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t layout_timeout_us = 60'000'000;
// No node waits so long before a step that it is going to take.
constexpr std::int64_t layout_rest_us = 2 * simulated_layout.wait_max.count();

// By partition: the node that serves it, and its term.
std::vector<routing::partition_leader> serving_leaders(const switchboard& board, std::uint32_t partitions) {
  std::vector<routing::partition_leader> leaders(partitions);
  for (const auto& n : board.nodes)
    for (partition_id p{0}; p.value < partitions; ++p)
      if (const auto* r = n->find_replica(p); r != nullptr && r->partition().is_serving())
        leaders[p.value] = {p, r->led().term, n->id()};
  return leaders;
}

bool is_as_planned(const switchboard& board, const routing::partition_map& map,
                   const std::vector<routing::partition_leader>& leaders) {
  const auto plan = kahuna::replica::plan_layout(map);
  if (!plan || map.level != format_level_max) return false;
  const auto active = routing::active_members(map);
  const auto may_share = [&](node_id node) { return board.nodes[node.value - 1]->report().may_share_logs == true; };
  const auto is_in_zone = [&](node_id node) { return routing::find_member(map, node)->zone == map.leaders.zone; };
  const bool has_hosts = !plan->hosts.empty() && std::ranges::all_of(active, may_share);
  for (partition_id p{0}; p.value < map.partitions; ++p) {
    const auto& [partition, term, leader] = leaders[p.value];
    const auto host = has_hosts ? plan->hosts[p.value] : p;
    if (leader == no_node || leader != (plan->is_gathered() ? leaders.front().leader : plan->leaders[p.value])) return false;
    if (routing::host_of(map, p) != host || kahuna::replica::is_shared_epoch(raft::epoch_of(term)) != (host != p)) return false;
    if (!map.leaders.zone.empty() && !is_in_zone(leader) && std::ranges::any_of(map.placements[p.value].voters, is_in_zone))
      return false;
  }
  return true;
}

}  // namespace

// The command may be refused or lost.
void cluster_simulation::change_leader_setting() {
  auto& asked = victim();
  if (!asked.is_up() || asked.is_paused()) return;
  routing::membership_command command = routing::set_leaders{static_cast<routing::leader_choice>(world_.dice.below(3))};
  if (world_.dice.chance(1, 2)) command = routing::set_leader_zone{victim().zone()};
  asked.members().ask(std::move(command), [](const routing::command_answer&) {});
}

void cluster_simulation::audit_slow_disk() {
  auto& slow = victim();
  slow.report_slow_disk(true);
  run_until(world_.now() + layout_timeout_us, "leaders stay on a slow disk", [&] {
    const auto map = board_.newest_map();
    return std::ranges::all_of(serving_leaders(board_, map->partitions), [&](const auto& known) {
      return known.leader != no_node &&
             (known.leader != slow.id() || map->placements[known.partition.value].voters.size() == 1);
    });
  });
  slow.report_slow_disk(false);
}

void cluster_simulation::audit_layout() {
  world_.follows_plan = true;
  for (const auto& n : board_.nodes)
    if (n->is_up() && n->speaks() < format_level_max) n->upgrade();
  if (world_.dice.chance(1, 4)) audit_slow_disk();
  std::vector<routing::partition_leader> leaders;
  auto map = board_.newest_map();
  auto changed_at = world_.now();
  run_until(world_.now() + layout_timeout_us, "leaders and logs do not come to rest in the planned layout", [&] {
    const auto version_before = std::exchange(map, board_.newest_map())->version;
    const auto leaders_before = std::exchange(leaders, serving_leaders(board_, map->partitions));
    if (leaders != leaders_before || map->version != version_before) changed_at = world_.now();
    return world_.now() - changed_at >= layout_rest_us && is_as_planned(board_, *map, leaders);
  });
}

}  // namespace kahuna::testing
