#include "core/routing/membership/replica_census.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "core/routing/log_state.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::routing {

namespace {

constexpr std::string_view unready_words = "not ready: ";

bool tells_of_damage(std::string_view trouble) {
  const auto has = [&](std::string_view words) { return trouble.contains(words); };
  return has("data is damaged") || has("replace its data") || has("replaces its data");
}

bool tells_of_lateness(std::string_view trouble) {
  return trouble.starts_with(unready_words) || trouble.starts_with("cut off from the leader");
}

}  // namespace

bool is_planned_wait(std::string_view reason) {
  return reason == "this node does not hold its share yet" || reason.starts_with("this node takes the place of ");
}

node_standing standing_of(bool is_ready, bool is_hanging, const std::vector<std::string>& troubles) {
  if (is_hanging || std::ranges::any_of(troubles, tells_of_damage)) return node_standing::failed;
  // A node that is behind only for a moment reports no trouble.
  return !is_ready && std::ranges::any_of(troubles, tells_of_lateness) ? node_standing::late : node_standing::sound;
}

std::uint64_t entries_between(log_index own, log_index leading) {
  // The high bits of an index count the partition's moves between logs, as those of a term do.
  const auto first = leading.value - leading.value % shared_term_bit;
  return leading.value - std::clamp(own.value, first, leading.value);
}

bool is_left_behind(const replica_reading& replica) {
  if (!replica.committed || !replica.leader_committed) return false;
  return entries_between(*replica.committed, *replica.leader_committed) >
         entries_between(replica.long_committed, *replica.leader_committed);
}

bool is_up_to_date(const replica_reading& voter) {
  if (voter.node == node_standing::failed || !voter.committed || is_left_behind(voter)) return false;
  if (!voter.leader_committed) return voter.node == node_standing::sound;
  // A few entries may be many megabytes, so a node that says that it is late gets no allowance.
  if (voter.node == node_standing::late) return voter.is_following && *voter.committed >= *voter.leader_committed;
  const auto missing = entries_between(*voter.committed, *voter.leader_committed);
  return missing <= (voter.is_empty() ? 0 : usual_lag_entries_max);
}

failure_tolerance tolerance_of(const partition_map& map, const std::vector<std::set<node_id>>& counting) {
  std::map<std::set<node_id>, std::vector<placement>> alike;
  for (std::size_t p = 0; p < map.placements.size(); ++p) alike[counting.at(p)].push_back(map.placements[p]);
  failure_tolerance found{map.members.size()};
  partition_map part;
  part.members = map.members;
  for (auto& [nodes, placements] : alike) {
    part.placements = std::move(placements);
    found.failures_survived = std::min(found.failures_survived, failures_survived(part, nodes));
    found.vital_zones.merge(vital_zones(part, nodes));
  }
  return found;
}

std::vector<std::vector<node_id>> final_voters(const partition_map& map) {
  auto later = map;
  for (auto& held : later.placements)
    if (!held.is_settled()) held.voters = std::exchange(held.target, {});
  const auto usable = active_members(later);
  for (auto left = std::size_t{map.partitions} * (replication_factor_max + 1); left > 0; --left) {
    auto step = next_step(later, usable);
    if (!step) break;
    later.placements[step->partition.value].voters = std::move(step->replicas);
  }
  std::vector<std::vector<node_id>> voters;
  voters.reserve(later.placements.size());
  for (auto& held : later.placements) voters.push_back(std::move(held.voters));
  return voters;
}

}  // namespace kahuna::routing
