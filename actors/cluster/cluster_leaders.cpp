// Keeps the leaders that are known, and carries out the steps of core/replica/leaders/layout_driver.hpp.
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

replica::node_report layout_report_of(const messages::node_condition& told) {
  return {told.disk, told.disk_room >= routing::disk_room::full, told.is_ready, told.may_share_logs};
}

}  // namespace

cluster_leaders::cluster_leaders(cluster_pointer self)
    : self_(self),
      table_(self->state.settings.map.partitions),
      layout_(self->state.settings.self, self->state.settings.layout) {}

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

void cluster_leaders::hand_over_all() {
  is_leaving_ = true;
  for (const auto& [partition, peer] : self_->state.members->wiring().raft_peers)
    tell_raft(self_, peer, raft::transfer_leadership{no_node, raft::handover_kind::planned});
}

void cluster_leaders::place() {
  const auto& state = self_->state;
  std::map<node_id, replica::node_report> reports{{state.settings.self, layout_report_of(state.condition->own())}};
  for (const auto node : state.peers.connected()) {
    const auto told = state.peers.conditions().find(node);
    reports[node] = told == state.peers.conditions().end() ? replica::node_report{} : layout_report_of(told->second);
  }
  auto step = layout_.next_step({state.members->map(), all(), reports}, now_of(*self_));
  const auto& wiring = state.members->wiring();
  for (const auto& [partition, order] : step.handovers)
    if (!is_leaving_ && wiring.raft_peers.contains(partition)) tell_raft(self_, wiring.raft_peers.at(partition), order);
  if (step.move && wiring.partitions.contains(step.move->partition))
    post(self_, wiring.partitions.at(step.move->partition), log_move_ordered{*step.move});
  if (step.wish) state.members->step(std::move(*step.wish));
}

bool cluster_leaders::is_drained() const {
  const auto& state = self_->state;
  return routing::is_drained_since(state.members->map(), state.settings.self, state.settings.start_number);
}

}  // namespace kahuna::actors
