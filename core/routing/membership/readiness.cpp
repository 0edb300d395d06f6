#include "core/routing/membership/readiness.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/sorted_nodes.hpp"
#include "core/routing/membership/placement.hpp"
#include "core/routing/next_hop.hpp"

namespace kahuna::routing {

namespace {

std::string counted(std::size_t count) { return std::to_string(count) + (count == 1 ? " partition" : " partitions"); }

// Returns the unreachable nodes with replicas of these partitions.
std::set<node_id> missing_of(const readiness_view& view, node_id self, const std::set<partition_id>& partitions) {
  std::set<node_id> missing;
  for (const auto partition : partitions)
    for (const auto node : replicas_of(view.map, partition)) {
      const auto* m = find_member(view.map, node);
      if (node != self && !view.connected.contains(node) && m != nullptr && !is_superseded(view.map, *m)) missing.insert(node);
    }
  return missing;
}

}  // namespace

std::string describe_missing(const partition_map& map, const std::set<node_id>& missing,
                             const std::map<node_id, std::string>& unreached) {
  std::string text;
  for (const auto node : missing) {
    const auto* m = find_member(map, node);
    if (m == nullptr) continue;
    const auto why = unreached.find(node);
    text += (text.empty() ? "" : ", ") + m->name + " (" + (why != unreached.end() ? why->second : m->address) + ')';
  }
  return text;
}

bool is_outvoted(const partition_map& map, node_id self, const std::set<node_id>& refusing, bool is_about_self) {
  std::size_t all = 0;
  std::size_t against = 0;
  for (const auto& m : map.members) {
    if (m.state == member_state::joining || is_superseded(map, m)) continue;
    ++all;
    if (m.id != self && refusing.contains(m.id)) ++against;
  }
  return 2 * against > all || (is_about_self && against > 0 && against + 1 == all);
}

missing_leaders find_missing_leaders(const partition_map& map, node_id self, const std::vector<partition_leader>& leaders,
                                     const std::set<node_id>& connected, const std::set<node_id>& ready) {
  missing_leaders missing;
  for (const auto& known : leaders) {
    if (known.leader == self) continue;
    const auto next = way_to_leader(known.leader, map.placements.at(known.partition.value).voters, connected, ready);
    if (next == no_node)
      missing.leaderless.insert(known.partition);
    else if (next != known.leader)
      missing.relayed.insert(known.partition);
  }
  return missing;
}

bool strand_watch::look(const partition_map& map, const missing_leaders& missing, const std::set<node_id>& heard,
                        duration election_timeout, instant now) {
  if (missing.leaderless.empty()) {
    since_.reset();
    return false;
  }
  if (!since_) since_ = now;
  if (now - *since_ < std::max<duration>(wait_min, 3 * election_timeout)) return false;
  return 2 * (heard.size() + 1) < active_members(map).size();
}

readiness_verdict readiness::judge(const readiness_view& view) {
  const auto& map = view.map;
  const auto* own = find_member(map, self_);
  if (own == nullptr) return {false, "this node is no longer a member of its cluster"};

  std::set<partition_id> leaderless;
  std::set<partition_id> relayed;
  std::set<partition_id> late;
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    const partition_id id{p};
    if (!holds(map.placements[p].voters, self_)) {
      caught_up_.erase(id);
      continue;
    }
    const auto here =
        std::find_if(view.replicas.begin(), view.replicas.end(), [&](const own_replica& r) { return r.partition == id; });
    if (here != view.replicas.end() && here->is_voter && here->has_caught_up) caught_up_.insert(id);
    if (!caught_up_.contains(id)) late.insert(id);
    if (view.missing.leaderless.contains(id)) leaderless.insert(id);
    // No replica can catch up through a relay.
    if (view.missing.relayed.contains(id)) (late.contains(id) ? leaderless : relayed).insert(id);
  }
  if (!leaderless.empty()) {
    const auto missing = describe_missing(map, missing_of(view, self_, leaderless), view.unreached);
    const std::string why = "a partition hosted here has no leader";
    if (!missing.empty()) return {false, why + "; waits for " + missing};
    if (view.has_been_reached || map.members.size() == 1) return {false, why + ": an election is under way"};
    return {false, why + ": the other members look for this node at " + own->address +
                       " and have not reached it; if it is elsewhere, say so with --advertise"};
  }
  if (own->state == member_state::joining) {
    std::set<node_id> others;
    for (const auto node : active_members(map))
      if (node != self_ && !view.connected.contains(node)) others.insert(node);
    const auto missing = describe_missing(map, others, view.unreached);
    return {false, "the cluster has not admitted this node yet" + (missing.empty() ? "" : "; waits for " + missing)};
  }
  // This comes first, because waiting for further replicas is no trouble, and must not hide a voter that is behind.
  if (!late.empty())
    return {false, counted(late.size()) + " of this node " + (late.size() == 1 ? "has" : "have") + " not caught up yet"};
  if (auto unsettled = find_unsettled(view); !unsettled.empty()) return {false, std::move(unsettled)};
  is_settling_ = false;
  if (relayed.empty()) return {true, ""};
  const auto missing = describe_missing(map, missing_of(view, self_, relayed), view.unreached);
  return {true, "",
          "cut off from the leader of " + counted(relayed.size()) + ", whose requests go through other nodes" +
              (missing.empty() ? "" : "; waits for " + missing)};
}

// Empty: this node holds its share, or did once. is_planned_wait() recognizes the other results by their words.
std::string readiness::find_unsettled(const readiness_view& view) {
  const auto& map = view.map;
  const auto before = std::find_if(map.members.begin(), map.members.end(),
                                   [&](const member& m) { return m.state == member_state::leaving && m.waits_for == self_; });
  if (before != map.members.end()) {
    const auto left = std::count_if(map.placements.begin(), map.placements.end(), [&](const placement& held) {
      return holds(held.voters, before->id) || holds(held.target, before->id);
    });
    return "this node takes the place of " + before->name + " (number " + std::to_string(before->id.value) +
           "), which still counts in " + counted(static_cast<std::size_t>(left));
  }
  if (!is_settling_) return "";
  const bool is_moving = std::any_of(map.placements.begin(), map.placements.end(), [&](const placement& held) {
    return !held.is_settled() && (holds(held.voters, self_) || holds(held.target, self_));
  });
  return is_moving || gets_more(view) ? "this node does not hold its share yet" : "";
}

// Whether a later step gives this node a replica, if the unreachable nodes stay away.
bool readiness::gets_more(const readiness_view& view) {
  std::set<node_id> usable;
  for (const auto node : active_members(view.map))
    if (!view.unreached.contains(node) || view.connected.contains(node)) usable.insert(node);
  if (looked_at_ == view.map.version && looked_with_ == usable) return got_more_;
  looked_at_ = view.map.version;
  looked_with_ = usable;
  got_more_ = false;
  auto later = view.map;
  for (auto& held : later.placements)
    if (!held.is_settled()) held.voters = std::exchange(held.target, {});
  const std::size_t steps_max = std::size_t{later.partitions} * (replication_factor_max + 1);
  for (std::size_t steps = 0; steps < steps_max && !got_more_; ++steps) {
    auto step = next_step(later, usable);
    if (!step) break;
    auto& voters = later.placements[step->partition.value].voters;
    got_more_ = holds(step->replicas, self_) && !holds(voters, self_);
    voters = std::move(step->replicas);
  }
  return got_more_;
}

}  // namespace kahuna::routing
