#include "core/replica/leaders/leader_colocation.hpp"

#include <algorithm>
#include <string>
#include <tuple>

#include "core/replica/logs/epoch.hpp"
#include "core/routing/addressing.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::replica {

namespace {

bool is_drained(const routing::partition_map& map, node_id node) {
  return std::any_of(map.drained.begin(), map.drained.end(), [&](const auto& drained) { return drained.id == node; });
}

bool is_well(const std::map<node_id, disk_verdict>& disks, node_id node) {
  const auto found = disks.find(node);
  return found == disks.end() || found->second == disk_verdict::well;
}

// Members on one host share its cores, so spreading relieves none of them.
bool is_one_machine(const routing::partition_map& map, const std::set<node_id>& nodes) {
  std::set<std::string> hosts;
  for (const auto node : nodes) {
    const auto address = routing::parse_endpoint(routing::find_member(map, node)->address);
    if (!address) return false;
    hosts.insert(address->host);
  }
  return hosts.size() == 1;
}

std::set<node_id> members_of_leader_zone(const routing::partition_map& map) {
  if (map.leaders.zone.empty()) return {};
  auto nodes = routing::active_members(map);
  std::erase_if(nodes, [&](node_id node) { return routing::find_member(map, node)->zone != map.leaders.zone; });
  return nodes;
}

enum class leader_aim : std::uint8_t { spread, gather, by_load };

leader_aim aim_of(const routing::partition_map& map) {
  using routing::leader_choice;
  if (map.level < routing::leader_setting::level_min || map.leaders.choice == leader_choice::spread) return leader_aim::spread;
  const auto active = routing::active_members(map);
  const bool is_held_by_all = std::all_of(map.placements.begin(), map.placements.end(), [&](const routing::placement& held) {
    return held.is_settled() && std::equal(held.voters.begin(), held.voters.end(), active.begin(), active.end());
  });
  if (active.size() < 2 || !is_held_by_all) return leader_aim::spread;
  const bool has_one_machine = is_one_machine(map, active) || is_one_machine(map, members_of_leader_zone(map));
  return map.leaders.choice == leader_choice::gather || has_one_machine ? leader_aim::gather : leader_aim::by_load;
}

std::map<node_id, int> count_led(const std::set<node_id>& nodes, const std::vector<routing::partition_leader>& leaders) {
  std::map<node_id, int> led;
  for (const auto node : nodes) led[node] = 0;
  for (const auto& entry : leaders)
    if (const auto found = led.find(entry.leader); found != led.end()) ++found->second;
  return led;
}

}  // namespace

bool depends_on_load(const routing::partition_map& map) { return aim_of(map) == leader_aim::by_load; }

bool is_gathering(const routing::partition_map& map) {
  const auto aim = aim_of(map);
  return aim == leader_aim::gather || (aim == leader_aim::by_load && !map.leaders.is_one_too_busy);
}

std::set<node_id> preferred_leaders(const routing::partition_map& map, const std::map<node_id, disk_verdict>& disks) {
  auto nodes = members_of_leader_zone(map);
  std::erase_if(nodes, [&](node_id node) { return is_drained(map, node) || !is_well(disks, node); });
  return nodes;
}

node_id find_gathering_node(const routing::partition_map& map, const std::vector<routing::partition_leader>& leaders,
                            const std::map<node_id, disk_verdict>& disks) {
  const auto preferred = preferred_leaders(map, disks);
  const auto active = preferred.empty() ? routing::active_members(map) : preferred;
  if (std::any_of(leaders.begin(), leaders.end(), [](const auto& entry) { return entry.leader == no_node; })) return no_node;
  const auto is_able = [&](node_id node) { return active.contains(node) && !is_drained(map, node) && is_well(disks, node); };
  if (!leaders.empty() && is_able(leaders.front().leader)) return leaders.front().leader;
  node_id best = no_node;
  int most = -1;
  for (const auto& [node, count] : count_led(active, leaders)) {
    if (!is_able(node) || count <= most) continue;
    best = node;
    most = count;
  }
  return best;
}

std::optional<chosen_handover> choose_gathering(const routing::partition_map& map, node_id self,
                                                const std::vector<routing::partition_leader>& leaders, std::uint64_t turn,
                                                const std::map<node_id, disk_verdict>& disks) {
  const auto to = find_gathering_node(map, leaders, disks);
  if (to == no_node || to == self) return std::nullopt;
  std::vector<partition_id> led;
  for (const auto& entry : leaders)
    if (entry.leader == self) led.push_back(entry.partition);
  if (led.empty()) return std::nullopt;
  return chosen_handover{led[turn % led.size()], to};
}

std::vector<chosen_handover> choose_successors(const routing::partition_map& map, node_id self,
                                               const std::vector<routing::partition_leader>& leaders,
                                               const std::set<node_id>& connected,
                                               const std::map<node_id, disk_verdict>& disks) {
  const auto active = routing::active_members(map);
  const auto gathering = is_gathering(map) ? find_gathering_node(map, leaders, disks) : no_node;
  auto led = count_led(active, leaders);
  const auto preferred = preferred_leaders(map, disks);
  const auto rank = [&](node_id node) { return std::tuple(node != gathering, !preferred.contains(node), led[node]); };
  const auto is_able = [&](node_id node) {
    const auto disk = disks.find(node);
    return node != self && active.contains(node) && connected.contains(node) && !is_drained(map, node) &&
           (disk == disks.end() || disk->second != disk_verdict::hanging);
  };
  std::vector<chosen_handover> chosen;
  for (const auto& entry : leaders) {
    // A guest goes with its host.
    if (entry.leader != self || (!map.hosts.empty() && is_shared_epoch(epoch_of(entry.term)))) continue;
    node_id best = no_node;
    for (const auto node : map.placements.at(entry.partition.value).voters) {
      if (!is_able(node)) continue;
      if (best == no_node || rank(node) < rank(best)) best = node;
    }
    if (best == no_node) continue;
    ++led[best];
    chosen.push_back({entry.partition, best});
  }
  return chosen;
}

}  // namespace kahuna::replica
