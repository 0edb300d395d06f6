// The defects that the simulation of whole clusters is tested with (core/base/test_hooks/planted_bug.hpp).
#pragma once

#include <cstdint>

#include "tests/sim/cluster/options.hpp"

namespace kahuna::testing {

// Runs in which a defect can show, or does so far more often than in others.
inline bool any_run(const cluster_options&) { return true; }
inline bool struck_again_and_again(const cluster_options& o) { return o.strike_percent >= 60 && o.has_small_bounds; }
inline bool reads_by_lease(const cluster_options& o) { return o.reads == raft::read_mode::lease; }
inline bool reads_by_rounds(const cluster_options& o) { return o.reads == raft::read_mode::read_index; }
inline bool stops_machines(const cluster_options& o) { return o.machine_pause_interval_ms != 0; }
inline bool stops_leaders(const cluster_options& o) { return reads_by_lease(o) && o.pause_interval_ms != 0; }
inline bool stops_leaders_of_ephemeral_keys(const cluster_options& o) { return stops_leaders(o) && o.ephemeral_percent >= 20; }
inline bool uses_ephemeral_keys(const cluster_options& o) { return o.ephemeral_percent != 0; }
inline bool fails_to_sync(const cluster_options& o) { return o.sync_error_per_10k != 0; }
inline bool members_change(const cluster_options& o) { return o.has_members(); }
// Replicas are dropped and made again while acknowledgements are on their way.
inline bool moves_replicas_with_late_messages(const cluster_options& o) {
  return o.late_percent != 0 && o.zone_interval_ms != 0 && o.zone_interval_ms <= 150;
}
inline bool changes_logs(const cluster_options& o) { return o.log_interval_ms != 0; }
inline bool keeps_keys_with_logs(const cluster_options& o) { return changes_logs(o) && uses_ephemeral_keys(o); }
inline bool crashes_with_logs(const cluster_options& o) { return changes_logs(o) && o.crash_interval_ms != 0 && o.flush_interval_ms != 0; }
inline bool loses_power_after_moves(const cluster_options& o) { return changes_logs(o) && o.move_strike_percent != 0; }
inline bool has_lagging_disks(const cluster_options& o) { return loses_power_after_moves(o) && o.lag_interval_ms != 0; }
inline bool makes_replicas_of_logs(const cluster_options& o) { return loses_power_after_moves(o) && o.has_members() && o.flush_interval_ms == 0; }
inline bool checks_rescues(const cluster_options& o) { return o.checks_rescue(); }
inline bool forms_anew(const cluster_options& o) { return o.is_formed_anew; }
inline bool replaces_a_founder(const cluster_options& o) { return o.replaces_founder; }
inline bool loses_joining_nodes(const cluster_options& o) { return o.loses_joining; }
inline bool has_watchers(const cluster_options& o) { return o.watch_clients != 0; }
inline bool collects_history(const cluster_options& o) { return o.revisions_max != 0; }
inline bool reads_moments(const cluster_options& o) { return o.moment_readers != 0; }
inline bool changes_modes(const cluster_options& o) { return o.mode_clients != 0; }
inline bool makes_backups(const cluster_options& o) { return o.backup_clients != 0; }
inline bool has_sessions(const cluster_options& o) { return o.session_clients != 0; }
inline bool has_locks(const cluster_options& o) { return o.claim_clients != 0; }
inline bool has_lock_programs(const cluster_options& o) { return o.lock_programs != 0; }
inline bool has_ephemeral_programs(const cluster_options& o) { return o.ephemeral_programs != 0; }

inline bool has_whole_clients(const cluster_options& o) { return o.whole_clients != 0; }
inline bool has_etcd_clients(const cluster_options& o) { return o.etcd_writers != 0; }
inline bool has_etcd_leases(const cluster_options& o) { return o.etcd_lease_holders != 0; }
inline bool has_etcd_watches(const cluster_options& o) { return o.etcd_watchers != 0; }

struct planted_defect {
  const char* name;
  const char* what;
  // Where the search begins: the seed that found it soonest when this was written (kahuna-sim --find-bugs). After a change of code it
  // may take more of them.
  std::uint64_t first_seed = 1;
  bool (*may_show_in)(const cluster_options&) = any_run;
};

inline constexpr planted_defect cluster_bugs[] = {
    {"raft.vote_before_it_is_durable", "a vote leaves before it is on disk", 439},
    {"raft.acknowledged_before_durable", "a follower acknowledges entries before they are on disk", 75},
    {"raft.log_match_not_tested", "a follower does not compare the term of the entry before", 21},
    {"raft.vote_for_a_stale_log", "a vote for a candidate whose log is behind", 1},
    {"raft.two_votes_in_a_term", "a second vote in a term", 115},
    {"raft.older_term_committed_by_counting", "entries of older terms commit by counting replicas", 493, struck_again_and_again},
    {"raft.handed_out_before_committed", "entries are handed out when they are durable, committed or not", 3},
    {"raft.votes_while_a_lease_may_hold", "votes while a leader may hold a lease", 355, stops_leaders},
    {"raft.lease_longer_than_its_promises", "a lease outlasts what followers promised", 27, reads_by_lease},
    {"read.lease_on_paused_machine", "a leader takes leases though its machine may stand still with its clocks", 100, stops_machines},
    {"read.newer_term_not_told", "a node confirms a leadership though it knows a newer term", 1145, reads_by_rounds},
    {"read.confirmed_by_an_earlier_round", "a read is confirmed by a question that left before it came", 215, reads_by_rounds},
    {"partition.lease_kept_in_a_handover", "a leader that hands over keeps its lease, and proposes on", 10, reads_by_lease},
    {"partition.read_under_an_expired_lease", "nobody looks when the lease ends", 1492, stops_leaders},
    {"partition.read_not_confirmed", "reads are answered without lease or round", 1492, stops_leaders},
    {"partition.ephemeral_read_not_confirmed", "reads of ephemeral keys are answered without lease or round", 2287, stops_leaders_of_ephemeral_keys},
    {"partition.acknowledged_when_leadership_is_lost", "what is under way when the leadership goes is acknowledged", 12},
    {"partition.overlay_kept", "writes under way outlive the leadership that proposed them", 9},
    {"partition.ephemeral_keys_survive", "ephemeral keys outlive the leadership", 19, uses_ephemeral_keys},
    {"partition.request_window_not_consulted", "a repeated write is evaluated again", 4},
    {"partition.full_disks_take_data", "data is taken though most disks under the partition are full", 1},
    {"partition.refusal_of_a_retry_not_kept", "a refused retry is forgotten, and an earlier attempt comes later", 847},
    {"snapshot.without_the_request_window", "a snapshot brings keys, and not the request window", 5},
    {"snapshot.without_promises", "a snapshot brings keys, and not what transactions were promised", 27},
    {"raft.configuration_at_commit", "a configuration is in force when it is committed instead of when it is in the log", 612, members_change},
    {"raft.change_before_the_last_is_committed", "a change before the last one is committed", 478, members_change},
    {"raft.configuration_kept_when_overwritten", "a configuration whose entry was overwritten stays in force", 586, members_change},
    {"raft.earlier_life_counts", "what a dropped replica acknowledged counts for the next one", 18095, moves_replicas_with_late_messages},
    {"members.report_before_it_is_committed", "a leader reports a configuration that is not committed", 149, members_change},
    {"members.dropped_before_the_group_agrees", "a replica is dropped when others are wanted, not when its group has agreed", 5, members_change},
    {"members.data_of_an_earlier_life_kept", "a replica that is dropped leaves its data behind", 2, members_change},
    {"logs.arrival_not_awaited", "an entry of the shared log is applied before a partition has come that has a part in it", 296, changes_logs},
    {"logs.left_before_all_have_the_log", "a partition leaves its log though a voter lacks some of that", 241, changes_logs},
    {"logs.checkpoint_of_one_partition", "a checkpoint of the shared log is written before those of the partitions that it carries", 507, crashes_with_logs},
    {"logs.term_does_not_rise", "clients are told the shared log's term as that of a partition", 7, changes_logs},
    {"logs.astray_partition_served", "the shared log serves a partition that has left it, as a snapshot says", 127, changes_logs},
    {"logs.leader_lacks_its_log", "a partition leaves its log though its leader lacks some of that on disk", 13871, has_lagging_disks},
    {"logs.keys_return_after_another_leader", "a partition brings its ephemeral keys to its own log though another node may have led there", 3065, keeps_keys_with_logs},
    {"logs.keys_join_after_another_leader", "a partition brings its ephemeral keys to the shared log though another node may have led there", 240, keeps_keys_with_logs},
    {"raft.first_candidate_not_awaited", "a log begins anew, and others campaign before the node that has ephemeral keys", 446, keeps_keys_with_logs},
    {"logs.left_log_not_taken_over", "the shared log's leader does not learn that a partition has come, as a link is cut", 125, checks_rescues},
    {"raft.end_not_told_to_the_silent", "a voter whose answers are lost does not learn that its partition has left the log", 349, checks_rescues},
    {"logs.joint_part_not_validated", "of a transaction that is one entry, the anchor alone validates its part", 127, changes_logs},
    {"logs.new_replica_left_as_proven", "a replica without a state is taken for one that has left its log", 31149, makes_replicas_of_logs},
    {"rescue.tail_left_out", "a rescue leaves out entries that were not applied", 53, checks_rescues},
    {"peer.acquaintances_ignored", "a node counts only the members that it has met itself, and a former cluster comes back", 71, forms_anew},
    {"peer.new_founder_votes_at_once", "a founder without data votes before enough others know it", 16, replaces_a_founder},
    {"members.number_given_again", "a node that lost its disk while it joined gets the same number again", 390, loses_joining_nodes},
    {"raft.leads_on_without_a_disk", "a leader whose disk hangs leads on", 10},
    {"time.own_wall_counts", "a node's time is what its own wall clock shows", 178},
    {"disk.sync_error_ignored", "a node goes on after a failed sync of its log", 214, fails_to_sync},
    {"watch.passes_promise", "a watch is told what comes after the writes of a transaction that is not decided", 655, has_watchers},
    {"watch.upto_ahead", "a watch is told that it has heard more than it has", 49, has_watchers},
    {"watch.collected_off_by_one", "a watch goes on where changes were collected", 14456, collects_history},
    {"history.not_held", "history is removed while it is being read", 2744, reads_moments},
    {"mode.write_after_answer", "a partition takes writes after it has answered that it is read-only", 5, changes_modes},
    {"mode.lost_with_leader", "a new leader does not know that its partition is read-only", 5, changes_modes},
    {"history.new_leader_collects", "a new leader removes history that is being read", 475, reads_moments},
    {"changes.extension_not_listed", "a backup is not told of an extension", 247, makes_backups},
    {"version.session_forgotten", "a version does not say that it belongs to a session", 7, makes_backups},
    {"watch.group_cut", "a watch is told of a commit in part", 18, has_watchers},
    {"watch.void_expiry_told", "a watch is told of an expiry that was put off", 49, has_watchers},
    {"sessions.time_while_stopped_counts", "time in which the leader was stopped counts as silence of its sessions", 475, has_sessions},
    {"sessions.late_copy_revives", "a session lives again by a late request", 18, has_sessions},
    {"sessions.new_part_under_an_old_name", "a session that is forgotten gets a new part", 15, has_sessions},
    {"sessions.counted_key_leaves", "a key that was added to leaves its session, and stays when that ends", 100, has_sessions},
    {"sessions.ended_with_locks_left", "a session is said to have ended while it holds a lock that a transaction requires", 1280, has_locks},
    {"sessions.overwritten_key_deleted", "a key that was overwritten goes with the session that it hung on", 66, has_sessions},
    {"locks.older_claim_passed", "a lock is granted though an older claim waits", 532, has_locks},
    {"locks.place_not_kept", "a claim whose wait is over loses its place before it is asked again", 532, has_locks},
    {"locks.token_from_the_clock", "a token is what the client's clock showed", 5, has_locks},
    {"locks.granted_to_an_ended_session", "a session that has ended gets a lock", 18, has_locks},
    {"locks.late_claim_locks", "a claim that was taken back is granted", 18, has_locks},
    {"locks.repeated_unlock_evaluated", "a repeated unlock is told that the lock was not held", 141, has_locks},
    {"locks.delay_not_kept", "a lock is granted though the delay of a lost holder is not over", 142, has_locks},
    {"watch.free_lock_not_told", "who watches a lock is not told that nobody holds it any more", 61, has_lock_programs},
    {"watch.reset_not_told", "who watches ephemeral keys is not told that they have gone with their leader", 33, has_ephemeral_programs},
    {"etcd.revision_given_again", "a new leader begins with a revision that was given before", 4, has_etcd_clients},
    {"etcd.repeated_write_finds_the_present", "a repeated write is answered by what is there now", 4, has_etcd_clients},
    {"etcd.txn_in_several_revisions", "each change of a transaction gets a revision", 4, has_etcd_clients},
    {"etcd.read_before_it_is_committed", "a range shows writes under way", 4, has_etcd_clients},
    {"etcd.compacted_revision_read", "a revision is read that was compacted", 148, has_etcd_clients},
    {"etcd.watch_hears_the_newest", "a watch that waits is told the newest revision alone", 4, has_etcd_watches},
    {"etcd.leases_end_with_their_leader", "a new leader ends the leases at once", 4, has_etcd_leases},
    {"etcd.lease_leaves_its_keys", "a lease ends, and its keys stay", 4, has_etcd_leases},
    {"locks.require_not_validated", "a transaction commits though the lock that it requires has gone", 65, has_locks},
    {"transaction.one_turn_answers_early", "an answer leaves before the writes that it was computed from are committed", 1000102, has_whole_clients},
    {"transaction.one_turn_ignores_locks", "a transaction in one request writes what another has locked or promised", 1000007, has_whole_clients},
    {"transaction.one_turn_reads_past_promise", "a transaction in one request reads what another has promised to write", 1000021, has_whole_clients},
    {"transaction.whole_applied_twice", "a repeated script is run again", 1000001, has_whole_clients},
    {"transaction.refused_whole_keeps_writes", "a script that rolls back commits its writes", 1000000, has_whole_clients},
    {"transaction.refused_whole_not_kept", "a rollback is forgotten, and another attempt of the script commits", 1000008, has_whole_clients},
};

}  // namespace kahuna::testing
