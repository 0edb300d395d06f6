// Handing the leadership over [Ongaro14 §3.10].
//
// As a history: the driver is told (ready::handover): it forgets the lease and proposes nothing more, and says so; when the follower
// has all of the log, it is asked to campaign at once; it asks for votes as one to whom nobody's promise to the leader stands in the
// way. So the lease ends before anybody else can be elected. An election that comes to nothing leaves the leader where it was; but the
// follower may have been asked, and do it later: there is no lease any more in this term, reads are confirmed by rounds.
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/raft/raft_core.hpp"

namespace kahuna::raft {

void raft_core::take_transfer(const transfer_leadership& input) {
  if (input.to == no_node) is_leaving_ = true;
  begin_transfer(input);
}

// Returns the able voter with the longest log, or no_node if no voter is able. Requires that this replica leads.
template <class IsAble>
node_id raft_core::furthest_voter(const IsAble& is_able) const {
  std::optional<std::pair<node_id, log_index>> furthest;
  for (const auto& [node, follower] : std::get<leader_state>(role_).followers)
    if (std::ranges::binary_search(members().voters, node) && is_able(node, follower) && (!furthest || follower.match_index > furthest->second))
      furthest.emplace(node, follower.match_index);
  return furthest ? furthest->first : no_node;
}

// To one who votes from now on and whom this leader hears; nothing happens where there is none.
void raft_core::begin_transfer(const transfer_leadership& order) {
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr || leading->handing_over) return;
  const auto to = furthest_voter([&](node_id node, const progress& follower) {
    return (order.to == no_node || node == order.to) && follower.sending == progress::mode::replicate &&
           now_ - follower.heard_at <= options_.election_timeout;
  });
  if (to == no_node) return;
  // The driver of a planned handover first waits for its writes, which takes two syncs of a disk that may be slow. The timeout
  // begins when it is done, but no later than this.
  const auto began = order.kind != handover_kind::forced ? now_ + 2 * options_.election_timeout : now_;
  leading->handing_over = leadership_transfer{++last_handover_, to, began, false, false};
  // A leader that a change leaves out holds up the changes of all other partitions.
  const bool is_urgent = is_leaving_ || !std::ranges::binary_search(members().voters, self_);
  out_.handover = handover{state_.term, last_handover_, true, order.kind, is_urgent};
}

void raft_core::take_handover_prepared(const handover_prepared& input) {
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr || input.term != state_.term || !leading->handing_over) return;
  // Of an earlier handover that failed: after that the driver may have taken a lease again.
  if (input.number != leading->handing_over->number) return;
  if (input.is_declined) {
    leading->has_tried_to_leave = false;
    leading->tries_to_leave_at = now_ + options_.heartbeat_interval;
    return end_transfer();
  }
  leading->handing_over->is_prepared = true;
  leading->handing_over->began = std::min(leading->handing_over->began, now_);
  leading->lease_until = std::min(leading->lease_until, now_);
  ask_to_campaign();
}

void raft_core::ask_to_campaign() {
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr || !leading->handing_over) return;
  auto& transfer = *leading->handing_over;
  if (!transfer.is_prepared || transfer.is_asked || !leading->followers.contains(transfer.to) ||
      leading->followers.at(transfer.to).match_index < log_.last_index())
    return;
  transfer.is_asked = true;
  leading->is_lease_forfeited = true;
  KAHUNA_SOMETIMES("raft.leadership_handed_over");
  send(transfer.to, timeout_now{state_.term});
}

void raft_core::end_transfer() {
  auto& leading = std::get<leader_state>(role_);
  KAHUNA_SOMETIMES("raft.handover_comes_to_nothing");
  out_.handover = handover{state_.term, leading.handing_over->number, false};
  leading.handing_over.reset();
}

// For a leader that steps down because it hears no majority. If only the answers are lost, its followers have just heard from it,
// and would wait for another election timeout.
void raft_core::name_successor() {
  const auto& leading = std::get<leader_state>(role_);
  if (now_ < leading.lease_until || has_epoch_ended()) return;
  const auto to = furthest_voter([&](node_id, const progress& follower) { return follower.match_index >= leading.no_op_index; });
  if (to == no_node) return;
  KAHUNA_SOMETIMES("raft.successor_named");
  send(to, timeout_now{state_.term});
}

void raft_core::on_transfer_tick() {
  const auto& leading = std::get<leader_state>(role_);
  if (leading.handing_over && now_ - leading.handing_over->began > options_.election_timeout) end_transfer();
}

void raft_core::take_timeout_now(node_id peer, const timeout_now& request) {
  if (request.term != state_.term || leader() != peer || is_leaving_ || is_storage_hanging_ || !may_campaign()) return;
  campaign_reason_ = "the former leader handed over";
  campaign(campaign_kind::transfer);
}

void raft_core::take_over_leadership() {
  if (has_epoch_ended() && role() == role_kind::follower && leader() != no_node) take_timeout_now(leader(), {state_.term});
}

}  // namespace kahuna::raft
