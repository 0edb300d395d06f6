#include "core/routing/partition_map.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/text/formatted.hpp"
#include "core/routing/membership/formation.hpp"

namespace kahuna::routing {

bool is_well_formed(const partition_map& map) {
  if (map.partitions == 0 || map.partitions > partitions_max || map.placements.size() != map.partitions) return false;
  if (map.replication_factor == 0 || map.members.empty() || map.sharing >= map.partitions) return false;
  if (!map.hosts.empty() && (map.hosts.size() != map.partitions || map.sharing != 0)) return false;
  for (std::size_t p = 0; p < map.hosts.size(); ++p)
    if (map.hosts[p].value > p || may_share_log(map, map.hosts[p])) return false;
  if (map.level < format_level_first || map.level > map.noted_level) return false;
  node_id last = no_node;
  const bool has_order = std::all_of(map.members.begin(), map.members.end(), [&](const member& m) { return std::exchange(last, m.id) < m.id; });
  if (!has_order || last >= map.next_node) return false;
  const auto are_members = [&](const std::vector<node_id>& nodes) {
    node_id before = no_node;
    return std::all_of(nodes.begin(), nodes.end(), [&](node_id node) { return std::exchange(before, node) < node && find_member(map, node) != nullptr; });
  };
  return std::all_of(map.placements.begin(), map.placements.end(),
                     [&](const placement& p) { return !p.voters.empty() && are_members(p.voters) && are_members(p.target); });
}

std::vector<node_id> replicas_of(const partition_map& map, partition_id partition) {
  const auto& held = map.placements.at(partition.value);
  std::vector<node_id> replicas;
  std::set_union(held.voters.begin(), held.voters.end(), held.target.begin(), held.target.end(), std::back_inserter(replicas));
  return replicas;
}

partition_map form_cluster(std::vector<std::pair<std::string, std::string>> members, std::uint32_t partitions,
                           std::uint32_t replication_factor) {
  std::sort(members.begin(), members.end());
  partition_map map;
  map.partitions = partitions;
  map.replication_factor = replication_factor;
  const auto count = static_cast<std::uint32_t>(members.size());
  const auto factor = std::min(replication_factor, count);
  std::string identity = std::to_string(partitions) + ' ' + std::to_string(factor);
  for (const auto& [name, address] : members) {
    map.members.push_back({node_id{static_cast<std::uint32_t>(map.members.size() + 1)}, name, address});
    identity += ' ' + name + '=' + address;
  }
  map.cluster_id = stable_hash(identity);
  // The founders may run different releases.
  map.level = map.noted_level = format_level_min;
  complete_formed(map);
  return map;
}

void complete_formed(partition_map& map) {
  const auto count = static_cast<std::uint32_t>(map.members.size());
  map.next_node = node_id{count + 1};
  map.placements.clear();
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    placement held;
    for (std::uint32_t i = 0; i < std::min(map.replication_factor, count); ++i) held.voters.push_back(map.members[(p + i) % count].id);
    std::sort(held.voters.begin(), held.voters.end());
    map.placements.push_back(std::move(held));
  }
}

const member* find_member(const partition_map& map, node_id id) {
  for (const auto& m : map.members)
    if (m.id == id) return &m;
  return nullptr;
}

const member* find_member(const partition_map& map, std::string_view name) {
  const member* found = nullptr;
  for (const auto& m : map.members)
    if (m.name == name && (found == nullptr || found->state == member_state::leaving)) found = &m;
  return found;
}

// The lowest bits of the time are left out, since changes of the map count into them.
std::string identity_of(const partition_map& map) {
  const auto formed = formed_at_ms(map.version) >> 6;
  return formed == 0 ? formatted("{:016x}", map.cluster_id) : formatted("{:016x}-{:010x}", map.cluster_id, formed);
}

bool is_former(const partition_map& map, node_id id) {
  return id != no_node && id < map.next_node && find_member(map, id) == nullptr;
}

bool is_drained_since(const partition_map& map, node_id id, std::uint64_t start) {
  return std::any_of(map.drained.begin(), map.drained.end(), [&](const drained_member& m) { return m.id == id && m.start == start; });
}

bool is_superseded(const partition_map& map, const member& m) {
  return m.state == member_state::leaving &&
         std::any_of(map.members.begin(), map.members.end(), [&](const member& other) { return other.id > m.id && other.address == m.address; });
}

bool is_giving_up(const partition_map& map, const member& m) {
  if (m.state != member_state::leaving) return false;
  const auto* successor = find_member(map, m.waits_for);
  return successor == nullptr || successor->state != member_state::joining;
}

}  // namespace kahuna::routing
