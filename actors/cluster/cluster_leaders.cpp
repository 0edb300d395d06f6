// Hands over leaderships that belong elsewhere (core/replica/leaders/leader_spread.hpp), or all while this node is drained.
#include <algorithm>
#include <thread>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/post.hpp"
#include "core/replica/leaders/leader_colocation.hpp"
#include "core/replica/leaders/leader_spread.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/log_choice.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::actors {

namespace {

constexpr std::chrono::milliseconds spread_interval{1000};
constexpr std::chrono::milliseconds gather_interval{250};

bool is_time_for(const cluster_state& state, std::chrono::milliseconds interval) {
  return state.ticks %
             static_cast<std::uint64_t>(std::max<std::chrono::milliseconds::rep>(interval / state.settings.tick_interval, 1)) ==
         0;
}

// Below this level, some nodes may not report their requests.
bool are_requests_known(const cluster_state& state) {
  return state.settings.meter && state.members->map().level >= routing::leader_report::level_min;
}

replica::hot_partitions hot_of(const cluster_state& state) {
  return are_requests_known(state) ? state.settings.meter->hot() : replica::hot_partitions{};
}

std::uint64_t spanning_percent(const cluster_state& state) {
  if (!are_requests_known(state)) return 0;
  auto requests = state.settings.meter->report().requests;
  auto spanning = state.settings.meter->report().spanning;
  for (const auto& [node, condition] : state.peers.conditions()) {
    requests += condition.led.requests;
    spanning += condition.led.spanning;
  }
  return requests == 0 ? 0 : 100 * spanning / requests;
}

bool has_reported_ready(const cluster_state& state, node_id node) {
  const auto told = state.peers.conditions().find(node);
  return told != state.peers.conditions().end() && told->second.is_ready;
}

}  // namespace

cluster_leaders::cluster_leaders(cluster_pointer self) : self_(self), table_(self->state.settings.map.partitions) {}

// --- what is known ------------------------------------------------------------------------------------------------

leaders_changed cluster_leaders::take(const std::vector<routing::partition_leader>& news, take_function take_one) {
  leaders_changed changed;
  for (const auto& word : news) {
    const auto change = (table_.*take_one)(word);
    if (change.is_leader) self_->state.settings.metrics->leader_changed();
    if (change.is_any) changed.partitions.push_back(word);
  }
  return changed;
}

void cluster_leaders::on_own(const leaders_changed& news) {
  auto changed = take(news.partitions, &replica::leader_table::take_own);
  if (changed.partitions.empty()) return;
  leaders_changed led_here;
  for (const auto& entry : changed.partitions)
    if (entry.leader == self_->state.settings.self) led_here.partitions.push_back(entry);
  tell(led_here);
  // Until another node leads, requests go on to a damaged replica, whose error says what is wrong.
  if (self_->state.settings.damages->found())
    std::erase_if(changed.partitions, [](const auto& entry) { return entry.leader == no_node; });
  post(self_, self_->state.members->wiring().gateway, std::move(changed));
}

void cluster_leaders::on_heard(const leaders_heard& news) {
  auto changed = take(news.partitions, &replica::leader_table::take_heard);
  if (!changed.partitions.empty()) post(self_, self_->state.members->wiring().gateway, std::move(changed));
}

void cluster_leaders::forget_own(partition_id partition) { table_.forget_own(partition, self_->state.settings.self); }

void cluster_leaders::forget_silent() {
  leaders_changed changed{table_.forget_silent(self_->state.settings.self)};
  if (!changed.partitions.empty()) post(self_, self_->state.members->wiring().gateway, std::move(changed));
}

void cluster_leaders::tell(const leaders_changed& led_here) {
  if (!led_here.partitions.empty()) self_->state.members->send_to_all(led_here);
}

void cluster_leaders::tell() { tell({table_.led_by(self_->state.settings.self)}); }

// --- handing over -------------------------------------------------------------------------------------------------

void cluster_leaders::hand_over(const replica::chosen_handover& chosen, raft::handover_kind kind) {
  const auto& peers = self_->state.members->wiring().raft_peers;
  // Partitions that share a log have one leader.
  const bool is_sharing = replica::is_shared_epoch(replica::epoch_of(of(chosen.partition).term));
  const auto peer = peers.find(is_sharing ? routing::host_of(self_->state.members->map(), chosen.partition) : chosen.partition);
  if (peer != peers.end()) tell_raft(self_, peer->second, raft::transfer_leadership{chosen.to, kind});
}

void cluster_leaders::hand_over_all() {
  is_leaving_ = true;
  for (const auto& [partition, peer] : self_->state.members->wiring().raft_peers)
    tell_raft(self_, peer, raft::transfer_leadership{no_node, raft::handover_kind::planned});
}

void cluster_leaders::postpone_placing() { restless_at_ = now_of(*self_); }

// Moves one leadership at a time, once all members have been connected for a while. If two nodes act on different news at once,
// a leadership may move once too often.
void cluster_leaders::place_leaders() {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  if (!is_time_for(state, gather_interval)) return;
  const auto quiet = state.settings.quiet_before_placing;
  if (!is_time_for(state, std::min(spread_interval, quiet)) && !replica::is_gathering(map)) return;
  const auto is_reached = [&](node_id node) { return node == state.settings.self || state.peers.connected().contains(node); };
  const auto active = routing::active_members(map);
  if (is_leaving_ || !std::all_of(active.begin(), active.end(), is_reached)) return;
  if (now_of(*self_) - restless_at_ < quiet || state.disk->is_any_full()) return;
  const auto chosen =
      replica::choose_handover(map, state.settings.self, all(), spread_turn_++, state.pace->in_trouble(), hot_of(state));
  // A node that returns to the preferred zone may get every leadership at once, so it catches up first.
  if (chosen && (map.leaders.zone.empty() || has_reported_ready(state, chosen->to)))
    hand_over(*chosen, raft::handover_kind::optional);
}

void cluster_leaders::place_logs() {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  const auto chosen = replica::choose_log_move(map, state.settings.self, all(), state.ticks);
  if (!chosen) return;
  const bool joins = chosen->members.voters.empty();
  if (joins && !joins_.begin(map, chosen->partition, state.settings.self, state.peers.connected(), now_of(*self_))) return;
  const auto& partitions = state.members->wiring().partitions;
  const auto to = partitions.find(chosen->partition);
  if (to != partitions.end()) post(self_, to->second, log_move_ordered{*chosen});
}

bool cluster_leaders::is_drained() const {
  const auto& state = self_->state;
  return routing::is_drained_since(state.members->map(), state.settings.self, state.settings.start_number);
}

// A node that is elected again because others fail hands over again.
void cluster_leaders::hand_over_if_drained() {
  const auto& state = self_->state;
  if (!is_drained() || is_leaving_) return;
  for (const auto& chosen : replica::choose_successors(state.members->map(), state.settings.self, all(),
                                                       state.peers.connected(), state.pace->in_trouble()))
    hand_over(chosen, raft::handover_kind::planned);
}

void cluster_leaders::watch_load() {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  // The spare thread would measure its own thread.
  if (state.settings.threads && std::this_thread::get_id() == self_->home_system().middleman().backend().thread_id())
    busy_percent_ = state.settings.threads->busiest_percent();
  const auto& leaders = all();
  if (state.settings.meter) state.settings.meter->look(state.settings.self, leaders, now_of(*self_));
  std::map<node_id, bool> may_share_logs{{state.settings.self, state.settings.may_share_logs}};
  for (const auto& [node, condition] : state.peers.conditions()) may_share_logs[node] = condition.may_share_logs;
  if (const auto wanted = replica::is_one_log_wanted(map, may_share_logs))
    state.members->step(routing::log_wish{
        *wanted, hosts_.look(map, may_share_logs, hot_of(state), now_of(*self_)).value_or(map.hosts), map.version});
  if (leaders.empty() || leaders.front().leader != state.settings.self || !replica::depends_on_load(map)) return;
  std::map<node_id, std::uint32_t> busy{{state.settings.self, busy_percent_}};
  for (const auto& [node, condition] : state.peers.conditions()) busy[node] = condition.busy_percent;
  const auto is_one_too_busy = load_.look(busy, map.leaders.is_one_too_busy, now_of(*self_), spanning_percent(state));
  if (!is_one_too_busy) return;
  state.settings.events->write(severity::info,
                               *is_one_too_busy ? "leaders spread: one node is too busy" : "leaders gather on one node", {});
  state.members->step(routing::leader_load{*is_one_too_busy});
}

}  // namespace kahuna::actors
