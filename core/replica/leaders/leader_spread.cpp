#include "core/replica/leaders/leader_spread.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "core/replica/leaders/leader_colocation.hpp"
#include "core/replica/leaders/leader_plan.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::replica {

namespace {

// Who leads how many, and for each which partitions could be led by whom instead.
struct spread {
  std::map<node_id, int> led;
  std::map<node_id, disk_verdict> disks;
  std::map<node_id, std::map<node_id, std::vector<partition_id>>> ways;  // from, to
  std::map<node_id, std::uint64_t> heat;                                 // the cost of the hot partitions that it leads
  std::map<partition_id, std::vector<node_id>> outside_zone, hot_ways;   // who could lead those that are not in `ways`

  disk_verdict disk_of(node_id node) const {
    const auto found = disks.find(node);
    return found == disks.end() ? disk_verdict::well : found->second;
  }
  // What n leaderships cost a node is the square of n, on a slow disk three times that. So every handover that relieves one node of more
  // than it burdens the other with makes the sum smaller, and they come to an end.
  int relieved(node_id from) const { return weight_of(from) * (2 * led.at(from) - 1); }
  int burdened(node_id to) const { return weight_of(to) * (2 * led.at(to) + 1); }
  std::uint64_t heat_with(node_id node, std::uint64_t more) const { return weight_of(node) * (heat.at(node) + more); }

 private:
  int weight_of(node_id node) const { return disk_of(node) == disk_verdict::well ? 1 : 3; }
};

std::optional<spread> look_at(const routing::partition_map& map, const std::vector<routing::partition_leader>& leaders,
                              const std::map<node_id, disk_verdict>& disks, const hot_partitions& hot) {
  spread now;
  now.disks = disks;
  auto active = routing::active_members(map);
  for (const auto node : active) now.led[node] = 0;
  for (const auto node : active) now.heat[node] = 0;
  const auto preferred = preferred_leaders(map, disks);
  const auto is_preferred = [&](node_id node) { return preferred.contains(node); };
  for (const auto& drained : map.drained) active.erase(drained.id);
  for (const auto& entry : leaders) {
    if (entry.leader == no_node) return std::nullopt;
    ++now.led[entry.leader];
    const bool is_hot = hot.contains(entry.partition);
    if (is_hot) now.heat[entry.leader] += hot.at(entry.partition);
    const auto& held = map.placements.at(entry.partition.value);
    // Whoever is to hold it no more is not made its leader; while that is changing, nobody is.
    if (!held.is_settled() || routing::may_share_log(map, entry.partition)) continue;
    const bool is_held_in_zone = std::ranges::any_of(held.voters, is_preferred);
    for (const auto replica : held.voters) {
      if (replica == entry.leader || !active.contains(replica) || now.disk_of(replica) == disk_verdict::hanging) continue;
      if (is_held_in_zone && !is_preferred(replica)) continue;
      if (is_held_in_zone && !is_preferred(entry.leader))
        now.outside_zone[entry.partition].push_back(replica);
      else if (is_hot)
        now.hot_ways[entry.partition].push_back(replica);
      else
        now.ways[entry.leader][replica].push_back(entry.partition);
    }
  }
  return now;
}

// The last two of the shortest way from one who leads much to one whom one more burdens less, by handing over from each to the next. Where both
// disks are alike that is one who leads at least two fewer.
std::optional<std::pair<node_id, node_id>> last_of_way(const spread& now, node_id from) {
  std::map<node_id, node_id> reached_from{{from, no_node}};
  std::vector<node_id> frontier{from};
  for (std::size_t i = 0; i < frontier.size(); ++i) {
    const auto here = frontier[i];
    const auto ways = now.ways.find(here);
    if (ways == now.ways.end()) continue;
    for (const auto& [to, partitions] : ways->second) {
      if (!reached_from.emplace(to, here).second) continue;
      if (now.burdened(to) < now.relieved(from)) return std::pair(here, to);
      frontier.push_back(to);
    }
  }
  return std::nullopt;
}

void add_moves_into_zone(const spread& now, std::vector<chosen_handover>& moves) {
  for (const auto& [partition, nodes] : now.outside_zone)
    moves.push_back({partition, std::ranges::min(nodes, {}, [&](node_id node) { return now.led.at(node); })});
}

// Only the hottest node that has such moves makes one, so that two nodes do not choose the same receiver at once.
void add_moves_by_load(const spread& now, const std::vector<routing::partition_leader>& leaders, const hot_partitions& hot,
                       std::vector<chosen_handover>& moves) {
  std::map<std::pair<std::uint64_t, node_id>, std::vector<chosen_handover>> by_giver;
  for (const auto& [partition, nodes] : now.hot_ways) {
    const auto from = leaders.at(partition.value).leader;
    const auto before = now.heat_with(from, 0);
    const auto after = [&, cost = hot.at(partition)](node_id node) { return now.heat_with(node, cost); };
    const auto to = std::ranges::min(nodes, {}, after);
    if (5 * after(to) < 4 * before) by_giver[{before, from}].push_back({partition, to});
  }
  if (by_giver.empty()) return;
  for (const auto& move : by_giver.rbegin()->second) moves.push_back(move);
}

void add_moves_by_count(const spread& now, std::vector<chosen_handover>& moves) {
  std::vector<std::pair<int, node_id>> by_burden;
  for (const auto& [node, count] : now.led) by_burden.emplace_back(-now.relieved(node), node);
  std::sort(by_burden.begin(), by_burden.end());
  for (const auto& [burden, node] : by_burden) {
    const auto last = last_of_way(now, node);
    if (!last) continue;
    for (const auto partition : now.ways.at(last->first).at(last->second)) moves.push_back({partition, last->second});
    return;
  }
}

void add_moves_by_plan(const spread& now, const routing::partition_map& map, const std::vector<routing::partition_leader>& leaders,
                       std::vector<chosen_handover>& moves) {
  const auto planned = plan_leaders(map);
  if (planned.empty()) return;
  const auto is_well = [&](node_id node) { return now.disk_of(node) == disk_verdict::well; };
  for (const auto& [from, ways] : now.ways)
    for (const auto& [to, partitions] : ways)
      for (const auto partition : partitions)
        if (is_well(to) && (to == planned[partition.value] || !is_well(from))) moves.push_back({partition, to});
  // No move by load undoes this one, since the log is then the only hot one of its node.
  for (const auto& [partition, nodes] : now.hot_ways)
    if (const auto to = planned[partition.value]; std::ranges::count(nodes, to) != 0 && is_well(to) && now.heat.at(to) == 0)
      moves.push_back({partition, to});
  // A partition with ephemeral keys can join only at the leader of its host.
  for (const auto& entry : leaders)
    if (const auto to = leaders.at(routing::host_of(map, entry.partition).value).leader; to != entry.leader && !is_shared_epoch(epoch_of(entry.term)))
      moves.push_back({entry.partition, to});
}

}  // namespace

std::optional<chosen_handover> choose_handover(const routing::partition_map& map, node_id self,
                                               const std::vector<routing::partition_leader>& leaders, std::uint64_t turn,
                                               const std::map<node_id, disk_verdict>& disks, const hot_partitions& hot) {
  if (is_gathering(map)) return choose_gathering(map, self, leaders, turn, disks);
  // Partitions that share a log get their own first: until then each would take all others along.
  if (map.sharing != 0) return std::nullopt;
  hot_partitions hot_logs;
  for (const auto& [partition, cost] : hot) hot_logs[routing::host_of(map, partition)] += cost;
  const auto now = look_at(map, leaders, disks, hot_logs);
  if (!now) return std::nullopt;
  std::vector<chosen_handover> moves;
  add_moves_into_zone(*now, moves);
  add_moves_by_load(*now, leaders, hot_logs, moves);
  map.hosts.empty() ? add_moves_by_count(*now, moves) : add_moves_by_plan(*now, map, leaders, moves);
  std::erase_if(moves, [&](const chosen_handover& move) { return leaders.at(move.partition.value).leader != self; });
  if (moves.empty()) return std::nullopt;
  return moves[turn % moves.size()];
}

}  // namespace kahuna::replica
