#include "core/replica/logs/log_choice.hpp"

#include <algorithm>

#include "core/replica/leaders/leader_colocation.hpp"
#include "core/replica/leaders/leader_plan.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::replica {

namespace {

bool is_settled(const routing::partition_map& map) {
  return std::all_of(map.placements.begin(), map.placements.end(), [](const auto& held) { return held.is_settled(); });
}

// nullopt: a member has not told its setting.
std::optional<bool> may_all_share(const routing::partition_map& map, const std::map<node_id, bool>& may_share_logs) {
  const auto active = routing::active_members(map);
  const auto may_not = [&](node_id node) {
    const auto told = may_share_logs.find(node);
    return told != may_share_logs.end() && !told->second;
  };
  if (std::any_of(active.begin(), active.end(), may_not)) return false;
  const auto has_told = [&](node_id node) { return may_share_logs.contains(node); };
  if (!std::all_of(active.begin(), active.end(), has_told)) return std::nullopt;
  return true;
}

}  // namespace

std::optional<log_move> choose_log_move(const routing::partition_map& map, node_id self,
                                        const std::vector<routing::partition_leader>& leaders, std::uint64_t turn) {
  const bool may_join = is_settled(map);
  std::vector<log_move> moves;
  for (const auto& known : leaders) {
    if (known.leader != self || known.partition == shared_log) continue;
    const auto& held = map.placements.at(known.partition.value);
    const bool may_share = routing::may_share_log(map, known.partition) && held.is_settled();
    const bool is_sharing = is_shared_epoch(epoch_of(known.term));
    if (is_sharing && !may_share) moves.push_back({known.partition, map.version, {held.voters, {}, {}, map.version}});
    if (is_sharing || !may_share || !may_join) continue;
    const auto host = routing::host_of(map, known.partition);
    const auto led = std::ranges::find(leaders, host, &routing::partition_leader::partition);
    const bool leads_host = led != leaders.end() && led->leader == self && !is_shared_epoch(epoch_of(led->term));
    moves.push_back({known.partition, map.version, {}, leads_host ? led->term : term_id{}, host});
  }
  if (moves.empty()) return std::nullopt;
  auto chosen = moves[turn % moves.size()];
  // Ephemeral keys would be lost if the host went to its planned leader while they are on their way.
  if (!map.hosts.empty() && chosen.shared_term != term_id{})
    if (const auto planned = plan_leaders(map); planned.empty() || planned[chosen.host.value] != self) chosen.shared_term = {};
  return chosen;
}

std::optional<bool> is_one_log_wanted(const routing::partition_map& map, const std::map<node_id, bool>& may_share_logs) {
  if (!is_settled(map)) return std::nullopt;
  if (!is_gathering(map)) return false;
  return may_all_share(map, may_share_logs);
}

std::optional<std::vector<partition_id>> host_choice::look(const routing::partition_map& map,
                                                           const std::map<node_id, bool>& may_share_logs,
                                                           const hot_partitions& hot, instant now) {
  std::vector<partition_id> hosts;
  const auto may_share = may_all_share(map, may_share_logs);
  if (may_share == false || routing::active_members(map).size() <= map.replication_factor) return hosts;
  const auto leaders = plan_leaders(map);
  if (!may_share || leaders.empty()) return std::nullopt;
  std::erase_if(apart_until_, [&](const auto& apart) { return apart.second <= now; });
  std::map<std::pair<node_id, std::vector<node_id>>, partition_id> first_with;
  std::set<partition_id> hot_logs;
  bool has_guests = false;
  for (partition_id p{0}; p.value < map.partitions; ++p) {
    const auto host = first_with.try_emplace({leaders[p.value], map.placements[p.value].voters}, p).first->second;
    if (hot.contains(p) && !hot_logs.insert(host).second) apart_until_[p] = now + apart_for;
    hosts.push_back(apart_until_.contains(p) ? p : host);
    has_guests |= hosts.back() != p;
  }
  if (!has_guests) hosts.clear();
  return hosts;
}

bool join_attempts::begin(const routing::partition_map& map, partition_id partition, node_id self,
                          const std::set<node_id>& connected, instant now) {
  const auto& voters = map.placements.at(partition.value).voters;
  const auto is_reached = [&](node_id node) { return node == self || connected.contains(node); };
  if (!std::all_of(voters.begin(), voters.end(), is_reached)) return false;
  const auto [last, is_first] = begun_.try_emplace(partition, now);
  if (!is_first && now - last->second < interval) return false;
  last->second = now;
  return true;
}

}  // namespace kahuna::replica
