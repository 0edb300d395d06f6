// Sends and receives snapshots [Ongaro14 §5.2, §5.3], and removes the entries that nobody needs from the log [Ongaro14 §5.1].
//
// A follower needs a snapshot if the entries that it lacks are gone from the leader's log. To Raft, a snapshot is a sequence of
// opaque pieces. The leader's driver reads them from one consistent view, and only a window of them is in transit at a time.
//
// The follower's driver stores the pieces in their order, beside the present state, and each stored piece is acknowledged. A few
// pieces that come early wait for their turn. After the last piece, the driver replaces the state in one step, so a crash leaves
// the old state or the new one. The follower then moves the start of its log, and acknowledges as it does after an append.
//
// If the follower reports a missing piece, the leader sends that piece and the later ones again. If pieces are merely overdue, the
// leader asks the follower first. The transfer begins anew when the follower restarts or gets another leader.
#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/raft/epoch.hpp"
#include "core/raft/raft_core.hpp"

namespace kahuna::raft {

namespace {

// A transfer begins anew when the follower has answered so often that it lacks the same pieces.
constexpr std::uint32_t stalls_max = 3;

// In election timeouts: how long the first to campaign in a log that begins anew asks often. The others may be slow to come.
constexpr int asks_often_for = 30;
// Likewise: how long the last to campaign wait for it.
constexpr int timeout_with_first = 5;

}  // namespace

// --- the log's start ----------------------------------------------------------------------------------------------

// What is flushed may go, but for what a follower may still ask for: a bounded piece for whoever was away, a larger one for those
// that answer. During a snapshot the log grows by less than the snapshot's bytes, if the link is faster than the writes. So these bytes
// are kept too, and the follower never needs a second snapshot.
log_index raft_core::first_index_kept() const {
  auto needed = log_.last_index_before(carried_partitions_ * std::min(options_.log_bytes_kept, options_.log_bytes_max));
  if (const auto* leading = std::get_if<leader_state>(&role_))
    for (const auto& [node, follower] : leading->followers) {
      if (!is_reached(follower)) continue;
      const auto has = follower.snapshot ? std::max(follower.snapshot->start.at.index, follower.match_index) : follower.match_index;
      const auto bytes_max = carried_partitions_ * options_.log_bytes_max + (has_room_ ? follower.snapshot_bytes : 0);
      needed = std::min(needed, std::max(has, log_.last_index_before(bytes_max)));
    }
  return std::min(needed, flushed_index_) + 1;
}

void raft_core::shorten_log() {
  const auto last_gone = first_index_kept() - 1;
  if (last_gone <= log_.start().index) return;
  log_.start_at({last_gone, log_.term_at(last_gone)});
  configurations_.start_at(last_gone);
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr) return;
  for (auto& [node, follower] : leading->followers) {
    if (follower.snapshot && follower.snapshot->is_opened && follower.snapshot->start.at.index < last_gone)
      KAHUNA_SOMETIMES("raft.log_outgrew_a_snapshot");
    if (!follower.snapshot && follower.match_index >= flushed_index_) follower.snapshot_bytes = 0;
    if (follower.next_index > last_gone) continue;
    if (follower.sending == progress::mode::snapshot)
      follower.next_index = last_gone + 1;
    else
      probe(follower);
  }
}

// --- the leader's side --------------------------------------------------------------------------------------------

// Only for a follower that has just said that it lacks what the log no longer has.
void raft_core::begin_snapshot(node_id peer, progress& follower) {
  if (members().is_joint() || !is_change_committed()) KAHUNA_SOMETIMES("raft.snapshot_begun_during_a_change");
  probe(follower);
  follower.sending = progress::mode::snapshot;
  follower.snapshot.emplace();
  follower.snapshot_bytes = 0;
  follower.snapshot->transfer = ++last_transfer_;
  follower.snapshot->advanced_at = now_;
  out_.snapshot_orders.push_back({peer, follower.snapshot->transfer, snapshot_order::what::open, 0});
}

void raft_core::end_snapshot(node_id peer, progress& follower) {
  if (!follower.snapshot) return;
  out_.snapshot_orders.push_back({peer, follower.snapshot->transfer, snapshot_order::what::close, 0});
  follower.snapshot.reset();
}

progress* raft_core::receiver_of(node_id peer, std::uint64_t transfer) {
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr) return nullptr;
  const auto found = leading->followers.find(peer);
  if (found == leading->followers.end() || !found->second.snapshot || found->second.snapshot->transfer != transfer) return nullptr;
  return &found->second;
}

void raft_core::take_snapshot_opened(const snapshot_opened& input) {
  auto* follower = receiver_of(input.peer, input.transfer);
  if (follower == nullptr || follower->snapshot->is_opened) return;
  // The log went on while it was being opened: what follows the snapshot is not there any more.
  if (input.index < log_.start().index) {
    end_snapshot(input.peer, *follower);
    return begin_snapshot(input.peer, *follower);
  }
  KAHUNA_CHECK(input.index <= applied_index_, input.index, describe());
  // As of before this replica was told of the group at all: it has not applied enough yet. The follower refuses again.
  const auto& as_of = KAHUNA_PLANTED("raft.snapshot_of_the_newest_configuration") ? configurations_.latest() : configurations_.at(input.index);
  if (!as_of.members.is_valid()) {
    end_snapshot(input.peer, *follower);
    return probe(*follower);
  }
  if (as_of.members.is_joint()) KAHUNA_SOMETIMES("raft.snapshot_of_a_joint_configuration");
  follower->snapshot->is_opened = true;
  follower->snapshot->start = {{input.index, log_.term_at(input.index)}, as_of.members};
  follower->snapshot->advanced_at = now_;
  order_pieces(input.peer, *follower->snapshot);
}

void raft_core::order_pieces(node_id peer, snapshot_sending& sending) {
  for (; !sending.has_last && sending.next_to_order < sending.acknowledged + options_.inflight_pieces_max; ++sending.next_to_order)
    out_.snapshot_orders.push_back({peer, sending.transfer, snapshot_order::what::read, sending.next_to_order});
}

void raft_core::take_snapshot_read(snapshot_read& input) {
  auto* follower = receiver_of(input.peer, input.transfer);
  if (follower == nullptr || !follower->snapshot->is_opened) return;
  auto& sending = *follower->snapshot;
  // Orders that ran ahead of the last piece bring nothing.
  if (sending.has_last || input.number != sending.acknowledged + sending.pieces.size()) return;
  sending.has_last = input.is_last;
  sending.pieces.push_back(std::move(input.data));
  send_piece(input.peer, sending, input.number);
}

void raft_core::send_piece(node_id peer, const snapshot_sending& sending, std::uint64_t number) {
  const auto place = number - sending.acknowledged;
  const bool is_last = sending.has_last && place + 1 == sending.pieces.size();
  send(peer, install_snapshot_request{state_.term, sending.transfer, sending.start.at, number, is_last, sending.pieces[place],
                                      sending.start.members});
}

void raft_core::send_window_again(node_id peer, snapshot_sending& sending) {
  sending.sent_again = sending.acknowledged;
  if (!sending.pieces.empty()) KAHUNA_SOMETIMES("raft.snapshot_pieces_sent_again");
  for (std::uint64_t i = 0; i < sending.pieces.size(); ++i) send_piece(peer, sending, sending.acknowledged + i);
}

void raft_core::take_snapshot_response(node_id peer, const install_snapshot_response& response) {
  if (response.term > state_.term) return become_follower(response.term, no_node);
  if (response.term < state_.term) return;
  auto* follower = receiver_of(peer, response.transfer);
  if (follower == nullptr) return;
  note_answer(*follower);
  auto& sending = *follower->snapshot;
  if (response.next_number >= snapshot_question_bit) {
    KAHUNA_SOMETIMES("raft.overdue_pieces_have_arrived");
    sending.is_asked = false;
    return on_pieces_stored(peer, *follower, response.next_number - snapshot_question_bit);
  }
  // It began anew and lacks what it had acknowledged, which is not there any more to be sent again.
  if (response.next_number < sending.acknowledged && response.is_restarted) {
    end_snapshot(peer, *follower);
    return begin_snapshot(peer, *follower);
  }
  if (response.next_number > sending.acknowledged + sending.pieces.size()) return;  // not an answer to anything that was sent
  // Something has come, and not what comes next. Once for each place where that happens: all that come after it say the same.
  // The last piece is being installed while it is not acknowledged.
  const bool is_last_missing = sending.has_last && sending.pieces.size() == 1;
  const bool is_denied = std::exchange(sending.is_asked, false) && response.next_number <= sending.acknowledged;
  // What it lacks may not be what is sent: it has begun anew by itself, at a first piece that came twice.
  if (is_denied && ++sending.stalls > stalls_max) {
    end_snapshot(peer, *follower);
    return begin_snapshot(peer, *follower);
  }
  if (is_denied || (response.next_number == sending.acknowledged && sending.sent_again != sending.acknowledged && !is_last_missing))
    send_window_again(peer, sending);
  on_pieces_stored(peer, *follower, response.next_number);
}

void raft_core::on_pieces_stored(node_id peer, progress& follower, std::uint64_t count) {
  auto& sending = *follower.snapshot;
  for (; sending.acknowledged < count && !sending.pieces.empty(); ++sending.acknowledged) {
    follower.snapshot_bytes += sending.pieces.front().size();
    sending.pieces.pop_front();
    sending.advanced_at = now_;
    sending.stalls = 0;
  }
  order_pieces(peer, sending);
}

void raft_core::on_snapshot_tick(node_id peer, progress& follower) {
  auto& sending = *follower.snapshot;
  if (now_ - follower.heard_at > 2 * options_.election_timeout && !is_reached(follower)) {
    end_snapshot(peer, follower);
    return probe(follower);
  }
  std::size_t bytes = 0;
  for (const auto& piece : sending.pieces) bytes += piece.size();
  if (now_ - sending.advanced_at <= patience_for(bytes)) return;
  sending.advanced_at = now_;
  // The driver may have had no room for another one.
  if (!sending.is_opened) return out_.snapshot_orders.push_back({peer, sending.transfer, snapshot_order::what::open, 0});
  if (sending.pieces.empty()) return;
  sending.is_asked = true;
  const auto question = snapshot_question_bit | (sending.acknowledged + sending.pieces.size());
  send(peer, install_snapshot_request{state_.term, sending.transfer, sending.start.at, question, false, {}, sending.start.members});
}

// --- the follower's side ------------------------------------------------------------------------------------------

void raft_core::take_snapshot_request(node_id peer, const install_snapshot_request& request, duration leader_timeout) {
  if (request.at.index == log_index{} || request.at.term == term_id{} || request.at.term > request.term || !request.members.is_valid()) return;
  if (!take_leader(peer, request.term, leader_timeout)) return;
  const auto at = request.at;
  heard_commit_index_ = std::max(heard_commit_index_, at.index);
  // All of it is here already.
  if (at.index <= commit_index_ || (at.index <= log_.last_index() && log_.term_at(at.index) == at.term)) {
    incoming_.reset();
    commit_index_ = std::max(commit_index_, at.index);
    return acknowledge_state(peer, at.index);
  }
  const auto answer = [&](bool is_restarted) {
    const auto next = incoming_ ? incoming_->stored : 0;
    send_when_durable(peer, install_snapshot_response{state_.term, request.transfer, next, is_restarted}, {});
  };
  // Of a transfer that was given up.
  if (incoming_ && incoming_->term == request.term && request.transfer < incoming_->transfer) return;
  const bool is_known = incoming_ && incoming_->term == request.term && incoming_->transfer == request.transfer;
  if (!is_known) {
    incoming_.reset();
    if (request.number != 0) return answer(true);
    incoming_ = snapshot_receiving{peer, request.term, request.transfer, {at, request.members}, 0, 0, std::nullopt, {}};
  }
  auto& receiving = *incoming_;
  // The pieces may still wait for the disk, or their acknowledgements were lost.
  if (request.number >= snapshot_question_bit && request.number - snapshot_question_bit <= receiving.taken)
    return send_when_durable(peer, install_snapshot_response{state_.term, request.transfer, snapshot_question_bit | receiving.stored, false}, {});
  const bool is_next = request.number == receiving.taken && !receiving.last_number;
  const bool is_ahead = request.number > receiving.taken && request.number - receiving.taken < options_.inflight_pieces_max;
  if (is_ahead) receiving.early[request.number] = {request.is_last, request.data};
  // The one that is missing may be lost.
  if (!is_next) return answer(false);
  receiving.early[request.number] = {request.is_last, request.data};
  for (auto piece = receiving.early.find(receiving.taken); piece != receiving.early.end(); piece = receiving.early.find(receiving.taken)) {
    if (piece->second.is_last) receiving.last_number = receiving.taken;
    receiving.taken_bytes += piece->second.data.size();
    out_.snapshot_pieces.push_back({request.term, request.transfer, at, receiving.taken++, piece->second.is_last, std::move(piece->second.data),
                                    receiving.start.members});
    receiving.early.erase(piece);
  }
}

void raft_core::take_snapshot_stored(const snapshot_stored& input) {
  if (!incoming_ || incoming_->term != input.term || incoming_->transfer != input.transfer) return;
  incoming_->stored = std::max(incoming_->stored, input.number + 1);
  // The last is acknowledged by what it leads to.
  if (incoming_->last_number && incoming_->stored > *incoming_->last_number) incoming_->stored = *incoming_->last_number;
  if (state_.term == input.term)
    send_when_durable(incoming_->leader, install_snapshot_response{state_.term, input.transfer, incoming_->stored, false}, {});
}

void raft_core::on_snapshot_dropped(const snapshot_dropped& input) {
  if (incoming_ && incoming_->term == input.term && incoming_->transfer == input.transfer) incoming_.reset();
}

// The data has all that the entries up to there did, and is durable. The log follows; a crash before it has is mended at the start.
void raft_core::take_snapshot_installed(const snapshot_installed& input) {
  incoming_.reset();
  const auto at = input.start.at;
  if (at.index <= applied_index_) return;
  // It may have heard of that term from a voter that was faster.
  const bool is_new_epoch = is_first_of_epoch(at.term) && epoch_of(log_.last_term()) < epoch_of(at.term);
  if (at.term > state_.term || (at.term == state_.term && is_new_epoch)) {
    // The partition was carried by another log, and comes back to this one (core/replica/logs/epoch.hpp). The voters come one by one,
    // and this one has heard of no leader of the later term, so nothing binds it.
    become_follower(at.term, no_node);
    leader_heard_at_ = now_ - follower_timeout();
    vote_blackout_until_ = now_;
    begin_anew(input.turn, input.start.members.voters);
  }
  KAHUNA_CHECK(at.index > commit_index_ || log_.term_at(at.index) == at.term, at.index, at.term, describe());
  // Nothing of a log that does not have this entry stays.
  const bool is_log_continued = at.index <= log_.last_index() && log_.term_at(at.index) == at.term;
  KAHUNA_SOMETIMES("raft.snapshot_installed");
  log_.start_at(at);
  if (is_log_continued)
    configurations_.start_at(at.index);
  else
    configurations_.restart_at(at.index, input.start.members);
  for (auto& write : writes_) write.last_index = std::min(write.last_index, log_.last_index());
  commit_index_ = std::max(commit_index_, at.index);
  handed_index_ = std::max(handed_index_, at.index);
  flushed_index_ = at.index;
  take_applied(at.index);
  if (leader() != no_node && leader() != self_)
    acknowledge_state(leader(), at.index);
}

// The replica that has led the partition until then asks at once, and again until enough voters have come: only it has the
// ephemeral keys, and only in the first term (core/replica/logs/handover_keys.hpp). The others campaign in turn if it is gone.
void raft_core::begin_anew(campaign_turn own_turn, const std::vector<node_id>& voters) {
  const auto moment = options_.election_timeout / 10;
  if (own_turn == campaign_turn::first) {
    asks_often_until_ = now_ + asks_often_for * options_.election_timeout;
    election_deadline_ = now_;
    return;
  }
  const auto place = std::find(voters.begin(), voters.end(), self_) - voters.begin();
  const bool is_last = own_turn == campaign_turn::last && !KAHUNA_PLANTED("raft.first_candidate_not_awaited");
  const int timeouts = is_last ? timeout_with_first : 1;
  election_deadline_ = now_ + timeouts * options_.election_timeout + (place + 1) * moment;
}

// It answers no append. But its sender follows the leader after the last round that it has heard of, so it counts as an answer to that;
// where it has heard of none since its start, the next heartbeat brings the leader to the same.
void raft_core::acknowledge_state(node_id leader, log_index upto) {
  send_when_durable(leader, append_response{state_.term, std::get<follower_state>(role_).round, true, upto, {}, {}, {}}, upto);
}

}  // namespace kahuna::raft
