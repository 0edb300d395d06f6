// Replication: a leader's appends, and what a follower makes of them [Ongaro14 §3.5, §10.2.1].
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/raft/raft_core.hpp"

namespace kahuna::raft {

namespace {

// A link holds messages back from about this size on, so that small ones pass them (messages/held_messages.hpp).
constexpr std::size_t large_append_bytes_min = 60 << 10;

// Whether the entries continue prev, and no term is out of place: what a correct leader sends.
bool is_well_formed(const append_request& request) {
  auto index = request.prev_log_index;
  auto term = request.prev_log_term;
  if ((index == log_index{}) != (term == term_id{})) return false;
  for (const auto& entry : request.entries) {
    if (entry.index != index + 1 || entry.term < term || entry.term == term_id{}) return false;
    if (entry.kind == entry_kind::configuration && !decode_configuration(entry.payload.view())) return false;
    index = entry.index;
    term = entry.term;
  }
  return term <= request.term;
}

std::size_t bytes_of(const std::vector<log_entry>& entries) {
  std::size_t bytes = 0;
  for (const auto& entry : entries) bytes += entry.size_bytes();
  return bytes;
}

}  // namespace

// --- the follower's side ------------------------------------------------------------------------------------------

// A sign of life of the leader of this term, of which this may be the first. False: it is of none.
bool raft_core::take_leader(node_id peer, term_id term, duration timeout) {
  if (term < state_.term) return false;
  // Two leaders of one term can't be; a message that says so is not a leader's.
  if (term == state_.term && (role() == role_kind::leader || (leader() != no_node && leader() != peer))) return false;
  if (term > state_.term || leader() != peer) become_follower(term, peer);
  leader_heard_at_ = now_;
  if (!KAHUNA_PLANTED("raft.bound_by_its_own_timeout")) set_leader_timeout(timeout);
  restart_election_timer();
  return true;
}

void raft_core::take_append_request(node_id peer, const append_request& request, duration leader_timeout) {
  if (!is_well_formed(request)) return;
  // It tells an old leader of the newer term. That may lead again in that term, in which rounds are counted anew: answering a round of the old term
  // would extend its lease by one that nobody has heard. So this answers none (docs/internals/raft.md, "Leases and reads").
  if (request.term < state_.term)
    return send_when_durable(peer, append_response{state_.term, 0, false, {}, request.prev_log_index, {}, {}}, {});
  if (!take_leader(peer, request.term, leader_timeout)) return;
  auto& following = std::get<follower_state>(role_);
  following.round = std::max(following.round, request.round);
  heard_commit_index_ = std::max(heard_commit_index_, request.commit_index);

  const auto prev = request.prev_log_index;
  if (prev == log_index{} && awaits_first_snapshot() && !KAHUNA_PLANTED("logs.new_voter_replays_the_log"))
    return send_when_durable(peer, append_response{state_.term, request.round, false, {}, prev, {}, {}}, {});
  // Up to the start everything is committed, so the leader has it too: it may go on from there.
  if (const auto start = log_.start().index; prev < start)
    return send_when_durable(peer, append_response{state_.term, request.round, true, start, {}, {}, {}}, start);
  if (prev > log_.last_index() || (log_.term_at(prev) != request.prev_log_term && !KAHUNA_PLANTED("raft.log_match_not_tested"))) {
    // Where the logs may still agree: nothing of this log after it can, since its terms are above the leader's there
    // [Ongaro14 §3.5, end]. One round for a term instead of one for an entry.
    const auto hint = log_.last_index_with_term_at_most(request.prev_log_term, std::min(prev - 1, log_.last_index()));
    return send_when_durable(
        peer, append_response{state_.term, request.round, false, {}, prev, hint, log_.term_at(hint)}, {});
  }
  if (!append_all(request)) return;
  const auto match = prev + request.entries.size();
  commit_index_ = std::max(commit_index_, std::min(request.commit_index, match));
  send_when_durable(peer, append_response{state_.term, request.round, true, match, {}, {}, {}}, match);
}

// Logs that agree in one entry agree in all earlier ones.
void raft_core::take_known_committed(log_position at) {
  if (role() == role_kind::follower && at.index > commit_index_ && at.index <= log_.last_index() && log_.term_at(at.index) == at.term)
    commit_index_ = at.index;
}

// Entries that are there already stay: the message may be old, and what follows them newer [Ongaro14 §3.5, figure 3.1].
// False where a committed entry would go: no leader sends that, and a forged message must not take the replica down.
bool raft_core::append_all(const append_request& request) {
  for (const auto& entry : request.entries) {
    if (entry.index <= log_.last_index()) {
      if (log_.term_at(entry.index) == entry.term) continue;
      if (entry.index <= commit_index_) return false;
      KAHUNA_SOMETIMES("raft.conflicting_suffix_truncated");
      if (configurations_.latest().index >= entry.index) KAHUNA_SOMETIMES("raft.configuration_overwritten");
      log_.truncate(entry.index);
      if (!KAHUNA_PLANTED("raft.configuration_kept_when_overwritten")) configurations_.truncate(entry.index);
      // Writes under way no longer make durable what they carry from here on.
      if (!writes_.empty() && writes_.back().last_index > log_.last_index()) KAHUNA_SOMETIMES("raft.write_under_way_clipped");
      if (!KAHUNA_PLANTED("raft.write_under_way_not_clipped"))
        for (auto& write : writes_) write.last_index = std::min(write.last_index, log_.last_index());
    }
    log_.append(entry);
    note_configuration(entry);
  }
  return true;
}

// --- the leader's side --------------------------------------------------------------------------------------------

void raft_core::take_append_response(node_id peer, const append_response& response) {
  if (response.term > state_.term) return become_follower(response.term, no_node);
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr || response.term < state_.term || response.round > leading->round) return;
  const auto found = leading->followers.find(peer);
  if (found == leading->followers.end()) return;
  auto& follower = found->second;
  // Of an older term: for nothing here, and no sign of an earlier epoch either.
  if (response.round == 0) return;
  if (response.round <= follower.round_before && !KAHUNA_PLANTED("raft.earlier_life_counts")) {
    KAHUNA_SOMETIMES("raft.answer_of_an_earlier_life");
    return;
  }
  note_answer(follower);
  follower.acked_round = std::max(follower.acked_round, response.round);
  if (leading->paused_at && majority_heard_at() >= *leading->paused_at) {
    leading->paused_at.reset();
    if (now_ >= leading->next_heartbeat) open_round();
  }

  if (response.is_accepted) {
    if (response.match_index > log_.last_index()) return;  // not an answer to anything that was sent
    if (response.match_index > follower.match_index) {
      follower.match_index = response.match_index;
      follower.advanced_at = now_;
    }
    follower.acknowledged(response.match_index);
    const bool has_agreed = follower.sending == progress::mode::probe ? response.match_index + 1 >= follower.next_index
                                                                      : follower.match_index >= log_.start().index;
    if (follower.sending != progress::mode::replicate && has_agreed) {
      end_snapshot(peer, follower);
      follower.become_replicate();
    } else if (follower.snapshot && follower.snapshot->is_opened && follower.match_index >= follower.snapshot->start.at.index) {
      // It has the state, and the log has gone on too far meanwhile.
      end_snapshot(peer, follower);
      begin_snapshot(peer, follower);
    }
    follower.next_index = std::max(follower.next_index, follower.match_index + 1);
    advance_commit();
    ask_to_campaign();
  } else if (response.rejected_index == log_index{}) {
    // It refuses even the first entry, since it begins with a snapshot.
    if (follower.sending != progress::mode::snapshot && follower.match_index == log_index{}) begin_snapshot(peer, follower);
  } else if (follower.sending != progress::mode::snapshot && response.rejected_index > follower.match_index && response.rejected_index < follower.next_index &&
             response.hint_index < response.rejected_index) {
    // An older rejection would move it back for nothing. Otherwise: to the last place where this log may agree.
    const auto agreed = log_.last_index_with_term_at_most(response.hint_term, response.hint_index);
    const auto next = std::max(agreed, follower.match_index) + 1;
    if (next <= log_.start().index)
      begin_snapshot(peer, follower);
    else
      follower.become_probe(next);
  }
  advance_round();
}

// The highest index that a majority has on disk, if it is of this term [Ongaro14 §3.6.2]: an entry of an older term that
// a majority has may still be overwritten.
void raft_core::advance_commit() {
  const auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr) return;
  const auto agreed = agreed_by_majority(log_.stable_index(), [](const progress& follower) { return follower.match_index; });
  if (agreed <= commit_index_) return;
  if (log_.term_at(agreed) != state_.term) {
    KAHUNA_SOMETIMES("raft.older_term_at_a_majority");
    if (!KAHUNA_PLANTED("raft.older_term_committed_by_counting")) return;
  }
  commit_index_ = agreed;
  answer_reads();
  extend_lease();
}

void raft_core::on_leader_tick(bool was_held_up) {
  auto& leading = std::get<leader_state>(role_);
  if (!was_held_up) {
    // Check-quorum: a leader that no majority answers can't commit; it must not keep others from electing one
    // [Ongaro14 §6.2].
    if (now_ - majority_heard_at() > options_.election_timeout) {
      KAHUNA_SOMETIMES("raft.leader_without_a_majority_steps_down");
      name_successor();
      return become_follower(state_.term, no_node, "no majority answered within an election timeout");
    }
    for (auto& [node, follower] : leading.followers) give_up_silent(node, follower);
    pause_if_unanswered();
  }
  on_transfer_tick();
  if (now_ >= leading.next_heartbeat && !leading.paused_at) open_round();
  seek_relief();
}

instant raft_core::majority_heard_at() const {
  return agreed_by_majority(now_, [](const progress& follower) { return follower.heard_at; });
}

// A leader that cannot receive would delay the election of its successor with every message. So it sends one last heartbeat, and
// waits for the answers. That heartbeat has no entries, so the answers do not wait for a disk. There is no pause while a follower
// is not in step, since it may not know this leader, and would not remind it.
void raft_core::pause_if_unanswered() {
  auto& leading = std::get<leader_state>(role_);
  const auto is_in_step = [](const auto& entry) { return entry.second.sending == progress::mode::replicate; };
  const bool is_unanswered = leading.confirmed_round < leading.round && now_ - majority_heard_at() > options_.pause_after();
  if (!is_unanswered || !std::ranges::all_of(leading.followers, is_in_step)) {
    leading.paused_at.reset();
  } else if (!leading.paused_at) {
    KAHUNA_SOMETIMES("raft.unanswered_leader_pauses");
    leading.paused_at = now_;
    open_round();
  }
}

// Overdue entries may be lost, or only behind a slow link, which copies of them would slow down further. So the follower is asked
// whether it has the last one, and rejects that question if one is missing. The pipeline starts over only if no answer is to be expected.
void raft_core::give_up_silent(node_id node, progress& follower) {
  if (follower.sending == progress::mode::snapshot) on_snapshot_tick(node, follower);
  if (follower.window.empty()) follower.advanced_at = now_;
  if (follower.sending != progress::mode::replicate || now_ - follower.advanced_at <= patience_for(follower.window_bytes)) return;
  if (is_reached(follower) && !has_epoch_ended())
    follower.is_question_due = true;
  else
    probe(follower);
  follower.advanced_at = now_;
}

// The connection to the follower broke, and what was under way over it is lost. The next heartbeat asks where the follower stands.
void raft_core::take_lost_follower(node_id peer) {
  auto& followers = std::get<leader_state>(role_).followers;
  const auto found = followers.find(peer);
  if (found == followers.end()) return;
  found->second.silence_max = std::min(found->second.silence_max, options_.reconnection_max);
  if (found->second.sending != progress::mode::replicate) return;
  probe(found->second);
  found->second.is_probe_under_way = true;
}

// For a follower in mode `replicate`.
bool raft_core::has_entries_for(const progress& follower) const {
  return follower.next_index <= log_.last_index() && follower.window.size() < options_.inflight_appends_max &&
         follower.window_bytes < options_.inflight_bytes_max && !std::get<leader_state>(role_).paused_at && follower.awaited_fetch == 0;
}

// Returns those that are in memory, and has the following ones fetched. The fetch hands them over, since no cache may keep them.
// They stay right, because a leader never changes its entries.
std::vector<log_entry> raft_core::next_entries(ready& out, progress& follower) {
  if (follower.awaited_fetch != 0) return {};
  if (const auto fetched = std::exchange(follower.fetched_entries, nullptr);
      fetched != nullptr && !fetched->empty() && fetched->front().index == follower.next_index)
    return std::move(*fetched);
  missed_entries missed;
  auto entries = log_.entries_from(follower.next_index, log_.last_index(), options_.append_bytes_max, &missed);
  if (missed.read == nullptr) return entries;
  KAHUNA_SOMETIMES("raft.entries_fetched");
  follower.awaited_fetch = ++last_fetch_;
  follower.fetched_entries = std::move(missed.entries);
  out.fetches.push_back({last_fetch_, {std::move(missed.read)}, fetch_order::purpose::log});
  return entries;
}

void raft_core::take_fetched(const fetched& done) {
  if (auto* leading = std::get_if<leader_state>(&role_))
    for (auto& [node, follower] : leading->followers)
      if (follower.awaited_fetch == done.number) follower.awaited_fetch = 0;
}

void raft_core::build_appends(ready& out) {
  auto* leading = std::get_if<leader_state>(&role_);
  if (leading == nullptr) return;
  for (auto& [node, follower] : leading->followers) build_append(out, node, follower);
  leading->is_broadcast_due = false;
}

// From where it is known to agree; where the log no longer reaches back so far, from its start: should the follower not have that,
// it says so.
void raft_core::probe(progress& follower) const {
  follower.become_probe(std::max(follower.match_index, log_.start().index) + 1);
}

// What this follower can be sent now: a probe, the next of the pipeline, or, when a round is due and nothing else goes, a
// heartbeat.
void raft_core::build_append(ready& out, node_id peer, progress& follower) {
  const auto& leading = std::get<leader_state>(role_);
  const auto request_after = [&](log_index prev, std::vector<log_entry> entries) {
    return append_request{state_.term, prev, log_.term_at(prev), commit_index_, leading.round, std::move(entries)};
  };
  // Where the log no longer reaches back so far, what stands before all logs.
  const auto known_to_match = follower.match_index >= log_.start().index ? follower.match_index : log_index{};
  if (follower.sending == progress::mode::snapshot) {
    if (leading.is_broadcast_due) out.messages.push_back({peer, request_after(known_to_match, {})});
    return;
  }
  if (follower.sending == progress::mode::probe) {
    const bool is_repeated = follower.is_probe_under_way;
    if (is_repeated && !leading.is_broadcast_due) return;
    follower.is_probe_under_way = true;
    // Whoever has not answered the last one is asked where it stands, and spared the entries: it may be down, or wait for its
    // disk, and an answer to a repetition with entries would wait for that too.
    std::vector<log_entry> entries;
    const bool is_silent = now_ - follower.heard_at > options_.election_timeout;
    // Only its answers may be lost, and the entry that ended the log is all that it needs. So that is sent from where no answer is needed.
    const bool is_told_the_end = is_silent && has_epoch_ended() && follower.match_index < epoch_ended_at_;
    if (is_told_the_end) follower.next_index = epoch_ended_at_;
    if (is_told_the_end)
      entries = log_.entries_from(follower.next_index, log_.last_index(), options_.append_bytes_max);
    else if (!is_repeated && !is_silent)
      entries = next_entries(out, follower);
    const auto prev = follower.next_index - 1;
    // A heartbeat may pass a large append. That counts as under way, so that it is not sent again when the heartbeat is answered.
    if (const auto bytes = bytes_of(entries); bytes >= large_append_bytes_min || bytes > options_.append_bytes_max) follower.sent(entries.back().index, bytes);
    out.messages.push_back({peer, request_after(prev, std::move(entries))});
    return;
  }
  bool is_sent = false;
  while (has_entries_for(follower)) {
    auto entries = next_entries(out, follower);
    if (entries.empty()) break;
    const auto prev = follower.next_index - 1;
    follower.next_index = entries.back().index + 1;
    follower.sent(entries.back().index, bytes_of(entries));
    out.messages.push_back({peer, request_after(prev, std::move(entries))});
    is_sent = true;
  }
  if (std::exchange(follower.is_question_due, false)) {
    KAHUNA_SOMETIMES("raft.overdue_entries_asked_for");
    out.messages.push_back({peer, request_after(follower.next_index - 1, {})});
  }
  // A heartbeat stands on what is known to match, so that it is accepted, and answered without waiting for a disk,
  // whatever is still in flight.
  if (leading.is_broadcast_due && !is_sent) out.messages.push_back({peer, request_after(known_to_match, {})});
}

}  // namespace kahuna::raft
