#include "core/replica/leaders/layout.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "core/routing/membership/placement.hpp"

namespace kahuna::replica {

namespace {

// Partitions with the same voters.
struct bundle {
  std::vector<std::uint32_t> partitions;
  std::vector<node_id> candidates;
};

std::vector<bundle> bundles_of(const routing::partition_map& map) {
  std::map<std::vector<node_id>, std::vector<std::uint32_t>> by_voters;
  for (std::uint32_t p = 0; p < map.partitions; ++p) by_voters[map.placements[p].voters].push_back(p);
  std::vector<bundle> all;
  for (const auto& [voters, partitions] : by_voters) {
    auto preferred = voters;
    std::erase_if(preferred, [&](node_id node) { return routing::find_member(map, node)->zone != map.leaders.zone; });
    all.push_back({partitions, map.leaders.zone.empty() || preferred.empty() ? voters : preferred});
  }
  std::ranges::stable_sort(all, std::greater(), [](const bundle& one) { return one.partitions.size(); });
  return all;
}

class planner {
 public:
  explicit planner(const routing::partition_map& map) : bundles_(bundles_of(map)), partitions_(map.partitions) {}

  // Each node gets one of the largest bundles, and the others go to the nodes that lead least. Single partitions then even that
  // out.
  std::vector<node_id> plan() {
    std::vector<std::size_t> unmatched;
    for (std::size_t one = 0; one < bundles_.size(); ++one)
      if (std::set<node_id> tried; !match(one, tried)) unmatched.push_back(one);
    for (const auto& [node, one] : matched_) give(node, one, bundles_[one].partitions.size());
    for (const auto one : unmatched)
      give(std::ranges::min(bundles_[one].candidates, {}, [&](node_id node) { return led_[node]; }), one,
           bundles_[one].partitions.size());
    while (std::ranges::any_of(shares_, [&](const auto& of) { return relieve(of.first); })) continue;

    std::vector<node_id> leaders(partitions_);
    std::vector<std::size_t> given(bundles_.size());
    for (const auto& [node, shares] : shares_)
      for (const auto& [one, count] : shares)
        for (std::size_t i = 0; i < count; ++i) leaders[bundles_[one].partitions[given[one]++]] = node;
    return leaders;
  }

 private:
  // Extends the bipartite matching by an augmenting path.
  bool match(std::size_t one, std::set<node_id>& tried) {
    for (const auto node : bundles_[one].candidates)
      if (tried.insert(node).second && (!matched_.contains(node) || match(matched_.at(node), tried))) {
        matched_[node] = one;
        return true;
      }
    return false;
  }

  void give(node_id node, std::size_t one, std::size_t count) {
    shares_[node][one] += count;
    led_[node] += count;
  }

  // Passes one leadership along the shortest path to a node that leads at least two fewer. Returns false if there is no such
  // path.
  bool relieve(node_id from) {
    std::map<node_id, std::pair<node_id, std::size_t>> reached{{from, {}}};  // from which node, and by which bundle
    std::vector<node_id> frontier{from};
    for (std::size_t i = 0; i < frontier.size(); ++i) {
      if (auto to = frontier[i]; led_[to] + 2 <= led_[from]) {
        for (; to != from; to = reached.at(to).first) {
          const auto [giver, one] = reached.at(to);
          give(to, one, 1);
          --led_[giver];
          if (--shares_[giver][one] == 0) shares_[giver].erase(one);
        }
        return true;
      }
      for (const auto& [one, count] : shares_[frontier[i]])
        for (const auto node : bundles_[one].candidates)
          if (reached.try_emplace(node, frontier[i], one).second) frontier.push_back(node);
    }
    return false;
  }

  const std::vector<bundle> bundles_;
  const std::uint32_t partitions_;
  std::map<node_id, std::size_t> matched_;
  std::map<node_id, std::map<std::size_t, std::size_t>> shares_;  // the number of partitions that a node leads of each bundle
  std::map<node_id, std::size_t> led_;
};

bool is_to_gather(const routing::partition_map& map, std::size_t members) {
  return members <= map.replication_factor && map.leaders.choice != routing::leader_choice::spread;
}

}  // namespace

std::optional<layout> plan_layout(const routing::partition_map& map) {
  const auto active = routing::active_members(map);
  if (!std::ranges::all_of(map.placements, &routing::placement::is_settled) || routing::next_step(map, active))
    return std::nullopt;
  layout plan;
  if (!is_to_gather(map, active.size())) plan.leaders = planner(map).plan();
  std::map<std::pair<node_id, std::vector<node_id>>, partition_id> first_with;
  for (partition_id p{0}; p.value < map.partitions; ++p) {
    const auto leader = plan.is_gathered() ? no_node : plan.leaders[p.value];
    plan.hosts.push_back(first_with.try_emplace({leader, map.placements[p.value].voters}, p).first->second);
  }
  if (first_with.size() == map.partitions) plan.hosts.clear();
  return plan;
}

}  // namespace kahuna::replica
