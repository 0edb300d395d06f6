#include "core/replica/automatic_rejoin.hpp"

#include <algorithm>

#include "core/base/sorted_nodes.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::replica {

namespace {

// The cluster has agreed, and its answer was lost.
bool is_replaced_by_itself(const routing::partition_map& map, const routing::member& m) {
  const auto* successor = routing::find_member(map, m.waits_for);
  return successor != nullptr && successor->name == m.name;
}

}  // namespace

std::string find_need_for(const damaged_node& node) {
  const auto& map = node.map;
  const auto leaving = std::find_if(map.members.begin(), map.members.end(), [&](const routing::member& m) {
    return m.state == routing::member_state::leaving && !(m.id == node.self && is_replaced_by_itself(map, m));
  });
  if (leaving != map.members.end()) return leaving->name + " is being removed or replaced";
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    const auto& held = map.placements[p];
    const auto name = "partition " + std::to_string(p);
    if (!held.is_settled()) return name + " is being moved";
    if (!holds(held.voters, node.self)) continue;
    std::vector<node_id> late;
    for (const auto voter : held.voters)
      if (voter != node.self && !node.ready.contains(voter)) late.push_back(voter);
    const auto ready = held.voters.size() - 1 - late.size();
    if (2 * ready <= held.voters.size()) {
      const auto why = late.empty() ? std::string("it has too few replicas") : names_of(map, late) + " not ready";
      return "without this node, " + name + " would have no majority: " + why;
    }
    if (p >= node.leaders.size() || node.leaders[p].leader == no_node) return name + " has no leader";
  }
  return "";
}

std::string why_not_again(const earlier_attempts& earlier, std::uint64_t found_ms, std::uint64_t now_ms) {
  const auto is_soon = [](std::uint64_t later_ms, std::uint64_t earlier_ms, std::chrono::milliseconds after) {
    return earlier_ms != 0 && later_ms >= earlier_ms && later_ms - earlier_ms < static_cast<std::uint64_t>(after.count());
  };
  if (is_soon(found_ms, earlier.rejoined_ms, automatic_rejoin::between_rejoins))
    return "the data was replaced less than an hour before, so the disk may be failing; check or replace the disk, then "
           "start the node with an empty directory and --rejoin";
  if (is_soon(now_ms, earlier.refused_ms, automatic_rejoin::after_refusal))
    return "the cluster could not do without its data a short time ago; bring the other nodes back, and try again "
           "ten minutes later";
  return "";
}

std::optional<std::string> automatic_rejoin::look(const damaged_node& node, instant now) {
  if (auto need = find_need_for(node); !need.empty()) {
    dispensable_since_.reset();
    return need;
  }
  if (!dispensable_since_) dispensable_since_ = now;
  if (now - *dispensable_since_ < timeout) return std::nullopt;
  return "";
}

}  // namespace kahuna::replica
