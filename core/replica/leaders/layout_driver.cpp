#include "core/replica/leaders/layout_driver.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"
#include "core/routing/shared_logs.hpp"

namespace kahuna::replica {

namespace {

// A partition serves nothing while it tries to join a log, and waits for voters that lack entries of its own log.
constexpr duration join_interval = std::chrono::seconds(5);

bool is_drained(const routing::partition_map& map, node_id node) {
  return std::ranges::count(map.drained, node, &routing::drained_member::id) != 0;
}

bool is_outside_zone(const routing::partition_map& map, node_id node) {
  const auto* member = routing::find_member(map, node);
  return !map.leaders.zone.empty() && (member == nullptr || member->zone != map.leaders.zone);
}

bool are_connected(const layout_view& view, const auto& nodes) {
  return std::ranges::all_of(nodes, [&](node_id node) { return view.reports.contains(node); });
}

}  // namespace

layout_step layout_driver::next_step(const layout_view& view, instant now) {
  observe(view, now);
  layout_step step{.move = choose_move(view, now)};
  if (view.leaders.front().leader == self_) step.wish = choose_hosts(view);
  if (now < next_handover_at_ || !nodes_.contains(self_)) return step;
  next_handover_at_ = now + options_.handover_interval;
  // Raft itself leaves a disk that hangs.
  if (view.reports.at(self_).disk != disk_verdict::hanging) step.handovers = choose_handovers(view, now);
  return step;
}

// --- what is known ------------------------------------------------------------------------------------------------

void layout_driver::observe(const layout_view& view, instant now) {
  if (std::exchange(planned_version_, view.map.version) != view.map.version) {
    plan_ = plan_layout(view.map);
    planned_at_ = now;
    std::erase_if(nodes_, [&](const auto& known) { return routing::find_member(view.map, known.first) == nullptr; });
  }
  terms_.resize(view.leaders.size());
  for (const auto& known : view.leaders)
    if (auto& seen = terms_[known.partition.value]; seen.first != known.term) seen = {known.term, now};
  for (const auto& member : view.map.members) observe(member.id, view, now);
}

void layout_driver::observe(node_id node, const layout_view& view, instant now) {
  const auto told = view.reports.find(node);
  const auto state = told == view.reports.end() || told->second.disk == disk_verdict::hanging || is_drained(view.map, node)
                         ? fitness::unable
                     : told->second.is_disk_full               ? fitness::full
                     : told->second.disk == disk_verdict::slow ? fitness::slow
                                                               : fitness::fit;
  auto& record = nodes_.try_emplace(node, node_record{state, now}).first->second;
  if (record.state == fitness::fit && now - record.since > 2 * options_.wait_max) record.wait = {};
  if ((std::exchange(record.state, state) == fitness::fit) != (state == fitness::fit)) record.since = now;
  const bool leads = std::ranges::count(view.leaders, node, &routing::partition_leader::leader) != 0;
  const bool is_lost = state == fitness::unable ? !is_drained(view.map, node) : state != fitness::fit && !leads;
  if (record.has_led && is_lost) record.wait = std::min(std::max(3 * record.wait, options_.pause), options_.wait_max);
  record.has_led = (record.has_led || leads) && !is_lost && state != fitness::unable;
}

layout_driver::fitness layout_driver::fitness_of(node_id node, const layout_view& view, instant now) const {
  const auto& record = nodes_.at(node);
  if (node == self_ || record.state > fitness::waiting) return record.state;
  const auto& told = view.reports.at(node);
  const bool is_new = record.state == fitness::fit && now - record.since < std::max(record.wait, options_.pause);
  return is_new || !told.is_ready ? fitness::waiting : record.state;
}

// A guest that has not joined yet follows its host, because it can take its ephemeral keys along only there.
node_id layout_driver::planned_leader(partition_id partition, const routing::partition_map& map,
                                      const std::vector<node_id>& leaders) const {
  if (!plan_) return no_node;
  const auto host = plan_->is_gathered() ? shared_log : routing::host_of(map, partition);
  return host != partition || plan_->is_gathered() ? leaders[host.value] : plan_->leaders[partition.value];
}

bool layout_driver::is_calm(const layout_view& view, instant now) const {
  return plan_ && now - planned_at_ >= options_.pause && are_connected(view, routing::active_members(view.map)) &&
         std::ranges::count(view.leaders, no_node, &routing::partition_leader::leader) == 0;
}

// --- the steps ----------------------------------------------------------------------------------------------------

// A node that is not fit hands over everything at once. A fit node hands over one log at a time, and only in a calm cluster.
std::vector<chosen_handover> layout_driver::choose_handovers(const layout_view& view, instant now) {
  const auto& map = view.map;
  const auto own = nodes_.at(self_);
  const bool is_fit = own.state == fitness::fit;
  if (is_fit ? !is_calm(view, now) : own.state == fitness::slow && now - own.since < options_.pause) return {};
  const bool is_forced = own.state == fitness::unable || (!is_fit && now - own.since >= options_.ephemeral_patience);
  const auto active = routing::active_members(map);
  std::vector<node_id> leaders;
  std::map<node_id, int> led;
  for (const auto& known : view.leaders) ++led[leaders.emplace_back(known.leader)];
  std::vector<chosen_handover> chosen;
  for (const auto& [partition, term, leader] : view.leaders) {
    const auto& held = map.placements[partition.value];
    if (leader != self_ || is_shared_epoch(epoch_of(term)) || (!held.is_settled() && own.state != fitness::unable)) continue;
    const auto planned = planned_leader(partition, map, leaders);
    const auto rank = [&](node_id node) {
      return std::tuple(fitness_of(node, view, now), is_outside_zone(map, node), node != planned);
    };
    const auto burden = [&](node_id node) { return plan_ && plan_->is_gathered() ? -led[node] : led[node]; };
    auto to = no_node;
    for (const auto node : held.voters)
      if (node != self_ && active.contains(node) &&
          (to == no_node || std::pair(rank(node), burden(node)) < std::pair(rank(to), burden(to))))
        to = node;
    if (to == no_node) continue;
    const bool is_better = rank(to) < rank(self_) || KAHUNA_PLANTED("leaders.plan_not_kept");
    if (is_fit ? !is_better || now - terms_[partition.value].second < options_.pause : std::get<0>(rank(to)) >= own.state)
      continue;
    chosen.push_back({partition, {to, is_forced ? raft::handover_kind::planned : raft::handover_kind::optional}});
    if (!is_fit) ++led[leaders[partition.value] = to];
  }
  if (is_fit && !chosen.empty()) return {chosen[handover_turn_++ % chosen.size()]};
  return chosen;
}

std::optional<log_move> layout_driver::choose_move(const layout_view& view, instant now) {
  auto move = choose_log_move(view.map, self_, view.leaders, move_turn_++);
  if (!move || !move->members.voters.empty()) return move;
  auto& due = next_join_at_.try_emplace(move->partition, now).first->second;
  if (now < due || !are_connected(view, view.map.placements[move->partition.value].voters)) return std::nullopt;
  due = now + join_interval;
  // Ephemeral keys would be lost if the host went to its planned leader while they are on their way.
  if (plan_ && !plan_->is_gathered() && plan_->leaders[move->host.value] != self_) move->shared_term = {};
  return move;
}

// Sharing begins when all members have said that they permit it, and ends when one says that it does not. The logs therefore
// change once while the members are restarted with another setting.
routing::log_wish layout_driver::choose_hosts(const layout_view& view) const {
  const auto& map = view.map;
  const bool is_sharing = map.sharing != 0 || !map.hosts.empty();
  const bool may_share = std::ranges::all_of(routing::active_members(map), [&](node_id node) {
    return view.reports.contains(node) ? view.reports.at(node).may_share_logs.value_or(is_sharing) : is_sharing;
  });
  if (!may_share) return {{}, map.version, view.leaders};
  return {plan_ ? plan_->hosts : routing::hosts_of(map), map.version, view.leaders};
}

}  // namespace kahuna::replica
