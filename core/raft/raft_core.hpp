// One replica of one Raft group, as a value that turns inputs into obligations.
//
// Owned by a raft_peer actor (or by a test, or a simulation), which drives it: step() any number of times, then
// take_ready() and honour it. Never blocks, throws, reads a clock or rolls a die that it was not handed.
//
// Invariants (checked in raft_invariants.cpp):
//   1. term and commit_index never go back; voted_for changes at most once a term.
//   2. start of the log <= flushed_index <= applied_index <= handed_index <= min(commit_index, stable_index) <= last_index.
//   3. at most one leader a term; a leader never overwrites or deletes entries of its own log.
//   4. only entries of the leader's own term commit by counting replicas [Ongaro14 §3.6.2].
//   5. a vote or an acknowledgement leaves only after what it promises is durable.
//   6. while a lease that this replica granted or held may be valid, it gives no vote to another.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/prng.hpp"
#include "core/raft/configuration_history.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/raft_input.hpp"
#include "core/raft/raft_log.hpp"

namespace kahuna::raft {

enum class read_mode : std::uint8_t { lease, read_index };

struct raft_options {
  duration heartbeat_interval = std::chrono::milliseconds(50);
  // Elections start at random between 1 and 2 times this.
  duration election_timeout = std::chrono::milliseconds(300);
  // A lease is this much shorter than the election timeout: what two steady clocks may drift apart within it.
  duration lease_drift_bound = std::chrono::milliseconds(30);
  read_mode reads = read_mode::read_index;
  std::size_t append_bytes_max = 1 << 20;            // entries of one append_request, unless one alone is larger
  std::size_t inflight_appends_max = 64;             // unacknowledged append_requests with entries, per follower
  std::size_t inflight_bytes_max = 8 << 20;          // bytes of entries in them, per follower
  // A leader asks whether entries under way have arrived when none of them was acknowledged for an election timeout and the time that
  // they take at this rate.
  std::size_t bytes_per_ms_min = 4 << 10;
  // Behind a slow link, heartbeats wait for the data before them. So a follower keeps its snapshot and its entries during this much
  // silence, or during `reconnection_max` if its connection has broken. Neither counts as less than an election timeout.
  duration silence_max{};
  duration reconnection_max{};
  // A tick that comes so long after the one before it shows that this replica was held up itself, and has not read yet what others have
  // sent: it concludes nothing from their silence before the next tick. 0: never.
  duration held_up_min{};
  // The longest time that a leader waits for its hanging disk after the others have stored the entry that tests them. They may
  // have been down for long, which says nothing about the disks.
  duration relief_grace_max = std::chrono::seconds(10);
  std::size_t inflight_pieces_max = 4;               // pieces of a snapshot read and not acknowledged, per follower
  std::size_t handed_bytes_max = 4 << 20;            // committed entries handed out and not yet reported applied
  std::size_t cached_log_bytes_max = 4 << 20;        // durable entries kept in memory
  std::size_t awaited_log_bytes_max = 32 << 20;      // besides those: durable entries that are not handed out yet
  // Applied and flushed entries stay in the log for followers: so many bytes for those that are away, so many for those that
  // answer. For each partition that the log carries.
  std::size_t log_bytes_kept = 4 << 20;
  std::size_t log_bytes_max = 16 << 20;
  node_id first_leader{};  // campaigns before the others in a group that has had no election
  // While its log is empty, this replica refuses entries. They do not hold the state that other partitions have brought to the log.
  bool begins_with_snapshot = false;

  // A leader pauses after this time without answers. Its followers remind it a little later, when they have missed a heartbeat.
  duration pause_after() const { return heartbeat_interval * 5 / 4; }
  duration remind_after() const { return heartbeat_interval * 3 / 2; }
};

class raft_core {
 public:
  // `founders`: the configuration before the first entry; empty where the group is to be heard of first. `log` must outlive the core.
  // Starts as a follower. Its dice are its own.
  raft_core(node_id self, configuration founders, raft_options options, const initial_state& found, const log_reader& log,
            prng dice, instant now);

  // Time may not go back from step to step.
  void step(raft_input input, instant now);

  // Returns all pending output. Appends and heartbeats are built here, so that everything that was stepped in
  // since the last call travels together.
  ready take_ready();
  bool has_ready() const;

  // Aborts where an invariant is broken. Cheap; for after every step.
  void check_invariants() const;
  // One line for people: transcripts, crash dumps, operators.
  std::string describe() const;

  role_kind role() const;
  term_id term() const { return state_.term; }
  node_id leader() const;
  log_index first_index() const { return log_.start().index + 1; }
  log_index last_index() const { return log_.last_index(); }
  log_index commit_index() const { return commit_index_; }
  log_index applied_index() const { return applied_index_; }
  // Whether it has, but for a moment's entries, what its leader has committed: also of a leader itself, which finds that out first.
  bool has_caught_up() const;
  // How much has arrived of the snapshot that it is receiving.
  std::uint64_t received_snapshot_bytes() const { return incoming_ ? incoming_->taken_bytes : 0; }
  // In force here; without voters where nothing is known of the group yet.
  const configuration& members() const;
  // When this replica campaigns, should it hear of no leader.
  instant election_deadline() const { return election_deadline_; }
  // What each follower is known to hold; empty where this replica does not lead.
  std::map<node_id, log_index> match_indexes() const;
  // Of a leader: whether the whole log is committed, and every voter answers and has it on disk, this one too.
  bool is_log_everywhere() const;
  // Whether it was told `epoch_ended`, and has not begun anew since.
  bool has_epoch_ended() const { return epoch_ended_at_ > log_.start().index; }

 private:
  struct follower_state {
    node_id leader;
    std::uint64_t round = 0;  // the last of the leader's rounds that was heard of
  };
  struct candidate_state {
    bool is_pre_vote = true;
    std::set<node_id> granted;
  };
  struct waiting_read {
    std::uint64_t read_id = 0;
    log_index read_index;
    std::uint64_t round = 0;  // answered once a majority has acknowledged this round; 0: it is not opened yet
  };
  struct sent_round {
    std::uint64_t round = 0;
    instant sent_at;
  };
  struct leadership_transfer {
    std::uint64_t number = 0;
    node_id to;
    instant began;
    bool is_prepared = false;
    bool is_asked = false;
  };
  // Of a leader whose disk is late or hangs: an entry by which it sees whether the others' do better.
  struct relief_sought {
    log_index index;
    instant asked_at;
    std::optional<duration> answered_after;  // by a majority without this replica
    bool is_early = false;                   // appended before the disk was taken for hanging
  };
  struct leader_state {
    log_index no_op_index;
    std::map<node_id, progress> followers;
    std::uint64_t round = 0;
    std::deque<sent_round> rounds;  // not yet acknowledged by a majority, but for the first
    std::uint64_t confirmed_round = 0;
    instant next_heartbeat;
    bool is_broadcast_due = false;
    std::optional<instant> paused_at;  // nothing is sent until a majority has been heard since then
    std::deque<waiting_read> reads;
    instant lease_until;  // as published
    std::optional<leadership_transfer> handing_over;
    std::optional<relief_sought> relief;
    bool has_sought_relief = false;  // and the handover came to nothing
    // Somebody was asked to campaign, whom nobody's promise to this leader holds back: no lease any more in this term.
    bool is_lease_forfeited = false;
    std::optional<configuration> goal;
    log_index committed_at_goal{};
    bool has_tried_to_leave = false;  // by a handover that the driver has not declined
    instant tries_to_leave_at;
    std::pair<std::uint64_t, log_index> followers_as_of;  // version of the configurations, index of the last that is committed
  };
  // A snapshot on its way to this replica.
  struct snapshot_receiving {
    node_id leader;
    term_id term;
    std::uint64_t transfer = 0;
    log_start start;
    std::uint64_t taken = 0;   // pieces before this one were handed out
    std::uint64_t stored = 0;  // pieces before this one were reported stored
    std::optional<std::uint64_t> last_number;
    // Came before one that they follow; at most inflight_pieces_max.
    struct early_piece {
      bool is_last = false;
      shared_bytes data;
    };
    std::map<std::uint64_t, early_piece> early;
    std::uint64_t taken_bytes = 0;
  };

  // A write on its way to the disk.
  struct write_under_way {
    std::uint64_t number = 0;
    log_index last_index;  // what of the log it makes durable; falls where a later truncation takes some of it back
    bool has_state = false;
  };
  // A message that promises what a write makes durable. One to `self` is this replica's vote for itself.
  struct promise {
    std::uint64_t write_number = 0;
    term_id term;
    peer_message message;
  };

  // --- raft_core.cpp
  void take_tick();
  void take_message(const receive& received);
  void take_proposals(propose& input);
  void take_persisted(std::uint64_t write_number);
  void take_applied(log_index upto);
  void take_flushed(const flushed& safe);
  void send(node_id peer, message_body body);
  void send_when_durable(node_id peer, message_body body, log_index upto);
  void hand_out_committed(ready& out);
  void evict_log() { log_.evict(options_.cached_log_bytes_max, handed_index_, options_.awaited_log_bytes_max); }
  bool has_pending_write() const { return is_state_unwritten_ || log_.has_unwritten(); }
  bool is_alone() const { return members().is_alone(self_); }
  // The highest value that a majority has reached; `of` takes it from a follower's progress. Requires that this replica leads.
  template <class T, class Of>
  T agreed_by_majority(T own, Of of) const {
    const auto& followers = std::get<leader_state>(role_).followers;
    const auto value_of = [&](node_id node) { return node == self_ ? own : of(followers.at(node)); };
    if (KAHUNA_PLANTED("raft.joint_quorum_of_new_only")) return configuration{members().voters, {}, {}}.agreed(value_of);
    if (KAHUNA_PLANTED("raft.learner_counts")) return configuration{members().members(), members().outgoing, {}}.agreed(value_of);
    return members().agreed(value_of);
  }

  // --- raft_membership.cpp
  bool is_change_committed() const;
  bool may_campaign() const;
  bool has_regained() const;
  void find_configurations(const log_reader& log, log_index last_index);
  void note_configuration(const log_entry& entry);
  void publish_configuration(ready& out);
  void take_change(change_configuration& input);
  bool is_heard(const progress& follower) const;
  bool is_reached(const progress& follower) const { return is_heard(follower) || now_ - follower.heard_at <= follower.silence_max; }
  void note_answer(progress& follower) const;
  void keep_followers();
  bool has_caught_up(progress& follower);
  void append_configuration(configuration members);
  void advance_change();

  // --- raft_election.cpp
  // `reason`: why a leader steps down.
  void become_follower(term_id term, node_id leader, std::string_view reason = "another node has a later term");
  void become_leader();
  enum class campaign_kind : std::uint8_t { pre_vote, vote, transfer };
  void campaign(campaign_kind kind);
  void count_vote(node_id voter);
  void take_vote_request(node_id peer, const vote_request& request);
  void take_vote_response(node_id peer, const vote_response& response);
  bool is_bound_to_leader() const;
  // A leader times its lease by its own election timeout, so a follower waits for the longer of the two.
  duration follower_timeout() const { return std::max(options_.election_timeout, leader_timeout_); }
  void set_leader_timeout(duration timeout);
  bool is_released_by(const vote_request& request);
  struct turn {
    std::uint64_t number = 0;
    std::uint64_t count = 1;
  };
  turn turn_of(node_id follower) const;
  void take_turn_of(node_id refused);
  void restart_election_timer();
  void on_election_tick();
  void remind_silent_leader();
  void take_connection_lost(node_id peer);

  // --- raft_transfer.cpp
  void take_transfer(const transfer_leadership& input);
  void begin_transfer(const transfer_leadership& order);
  void take_handover_prepared(const handover_prepared& input);
  template <class IsAble>
  node_id furthest_voter(const IsAble& is_able) const;
  void ask_to_campaign();
  void end_transfer();
  void name_successor();
  void on_transfer_tick();
  void take_timeout_now(node_id peer, const timeout_now& request);
  void take_over_leadership();

  // --- raft_storage.cpp
  void take_storage_state(const storage_state& input);
  void seek_relief();

  // --- raft_replication.cpp
  void take_append_request(node_id peer, const append_request& request, duration leader_timeout);
  void take_append_response(node_id peer, const append_response& response);
  bool take_leader(node_id peer, term_id term, duration timeout);
  void take_known_committed(log_position at);
  bool append_all(const append_request& request);
  void advance_commit();
  void on_leader_tick(bool was_held_up);
  instant majority_heard_at() const;
  void pause_if_unanswered();
  void give_up_silent(node_id node, progress& follower);
  void take_lost_follower(node_id peer);
  // The time after which so many bytes under way to a follower are overdue.
  duration patience_for(std::size_t bytes) const {
    return options_.election_timeout + std::chrono::milliseconds(bytes / options_.bytes_per_ms_min);
  }
  std::vector<log_entry> next_entries(ready& out, progress& follower);
  void take_fetched(const fetched& done);
  bool has_entries_for(const progress& follower) const;
  void build_appends(ready& out);
  void build_append(ready& out, node_id peer, progress& follower);
  void probe(progress& follower) const;

  // --- raft_snapshot.cpp
  log_index first_index_kept() const;
  void shorten_log();
  void begin_snapshot(node_id peer, progress& follower);
  void end_snapshot(node_id peer, progress& follower);
  progress* receiver_of(node_id peer, std::uint64_t transfer);
  void take_snapshot_opened(const snapshot_opened& input);
  void order_pieces(node_id peer, snapshot_sending& sending);
  void take_snapshot_read(snapshot_read& input);
  void send_piece(node_id peer, const snapshot_sending& sending, std::uint64_t number);
  void send_window_again(node_id peer, snapshot_sending& sending);
  void take_snapshot_response(node_id peer, const install_snapshot_response& response);
  void on_pieces_stored(node_id peer, progress& follower, std::uint64_t count);
  void on_snapshot_tick(node_id peer, progress& follower);
  void take_snapshot_request(node_id peer, const install_snapshot_request& request, duration leader_timeout);
  void take_snapshot_stored(const snapshot_stored& input);
  void on_snapshot_dropped(const snapshot_dropped& input);
  bool awaits_first_snapshot() const { return options_.begins_with_snapshot && log_.last_index() == log_index{}; }
  void take_snapshot_installed(const snapshot_installed& input);
  void begin_anew(campaign_turn own_turn, const std::vector<node_id>& voters);
  void acknowledge_state(node_id leader, log_index upto);

  // --- raft_read.cpp
  void take_read(const read& input);
  void open_round();
  void advance_round();
  void answer_reads();
  void extend_lease();
  bool has_lease() const;
  void refuse_reads();

  const node_id self_;
  const raft_options options_;
  prng dice_;
  instant now_;

  hard_state state_;
  duration leader_timeout_;  // as in initial_state
  raft_log log_;
  configuration_history configurations_;
  const log_position dropped_;  // by a replica that this node had before
  std::pair<std::uint64_t, bool> published_configuration_;  // its version, and whether it was committed
  log_index commit_index_;
  log_index heard_commit_index_;  // the highest that a leader has told of, whether its entries are here or not
  log_index handed_index_;
  log_index applied_index_;
  log_index flushed_index_;
  log_index epoch_ended_at_;
  std::size_t carried_partitions_ = 1;  // at the last flush
  bool has_room_ = true;                // likewise
  std::deque<std::pair<log_index, std::size_t>> handed_;  // handed out and not applied: index, bytes
  std::size_t handed_bytes_ = 0;
  std::uint64_t last_fetch_ = 0;  // the number of its order

  std::optional<snapshot_receiving> incoming_;
  // Of snapshots that are sent, and of handovers. They rise through all leaderships: what the driver says of one names no term.
  std::uint64_t last_transfer_ = 0;
  std::uint64_t last_handover_ = 0;

  std::variant<follower_state, candidate_state, leader_state> role_;
  instant leader_heard_at_;        // the last sign of life of a leader; a restart counts as one
  instant vote_blackout_until_;    // the end of the last lease that this replica held
  instant election_deadline_;
  instant asks_often_until_{};     // a pre-vote that fails is repeated soon
  std::optional<std::pair<std::uint64_t, instant>> outlived_;  // an epoch of this replica, and when it first heard of a later one
  instant ticked_at_;
  bool has_ticked_ = false;
  bool was_held_up_ = false;       // as of the last tick
  bool is_leaving_ = false;        // it does not campaign any more
  bool is_storage_hanging_ = false;
  bool is_storage_late_ = false;

  bool is_state_unwritten_ = false;
  std::uint64_t last_write_number_ = 0;
  std::deque<write_under_way> writes_;
  std::deque<promise> promises_;

  role_change published_role_;
  std::string_view campaign_reason_ = "the log had no leader";  // for ready::leadership_reason
  bool is_role_dirty_ = false;
  ready out_;
};

}  // namespace kahuna::raft
