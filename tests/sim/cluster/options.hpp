// What a simulated cluster is like and what befalls it; all of it drawn from the seed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/raft/raft_core.hpp"

namespace kahuna::testing {

// By how much the clocks of `wrong_clocks` may be off.
inline constexpr std::int64_t wrong_by_ms_max = 3 * 3'600'000;

// For how long a machine stands still at most.
inline constexpr std::int64_t machine_pause_us_max = 1'500'000;

struct cluster_options {
  std::uint64_t seed = 1;
  std::string given;  // the choices that were not left to the seed
  int nodes = 3;
  int partitions = 2;
  raft::read_mode reads = raft::read_mode::lease;
  int tick_ms = 25;
  bool has_small_bounds = true;  // of Raft: a few entries in a message, a short log
  int checkpoint_entries = 16;
  int unwritten_bytes = 500;  // that gather before they go to the store, in slices of a fifth of it
  int slice_keys = 0;         // not 0: work is done in so small slices and takes time, cursors stop at gaps, and stores lag
  int cold_one_in = 0;        // not 0: one record in so many is not in memory, and the cache holds only a few keys

  // --- clients
  int register_clients = 4;
  int append_clients = 2;
  int whole_clients = 0;  // their transactions come in one request
  int snapshot_readers = 0;
  bool has_redis = false;  // they use lists in a database of the Redis port, also by its commands
  int keys = 4;
  int follower_percent = 0;  // of the pieces of work, those that use a library which reads at the replicas in its zone
  int expiry_clients = 0;
  int ephemeral_percent = 15;  // of the operations on single keys
  int optimistic_percent = 50;
  int think_ms_max = 30;
  int attempt_ms = 300;  // that a client waits before it asks again
  int one_node_percent = 0;  // of the pieces of work, those that use a library with only one connection
  int short_timeout_percent = 0;  // of the operations, those whose timeout is at most 100 ms

  // --- network
  int delay_ms_max = 3;
  int loss_percent = 0;
  int double_percent = 0;
  int late_percent = 0;     // comes up to one and a half seconds later than it should
  int slow_interval_ms = 0; // a link becomes slow about so often; 0: never. So with every interval
  int cut_interval_ms = 0;

  // --- disks
  int disk_ms_max = 3;
  int stall_percent = 0;          // of the syncs, which take up to half a second
  int sync_error_per_10k = 0;     // of the syncs fail, which ends the node
  int failed_read_one_in = 0;     // not 0: one read of the data in so many meets an error that passes
  int hang_interval_ms = 0;       // a disk answers nothing for up to some seconds, about so often
  bool hangs_at_the_end = false;  // when nothing else fails any more, a disk hangs, and the others must serve
  int full_interval_ms = 0;       // some disks take no more data for a while, about so often
  int flush_interval_ms = 0;      // of the data, with the log shortened up to there

  // --- clocks
  int drift_percent = 0;
  int skew_ms_max = 0;
  int jump_interval_ms = 0;       // of the wall clock
  int wrong_clocks = 0;           // so many nodes, fewer than half, have wall clocks that are off by hours; no other one jumps then
  int lock_clients = 0;           // look how long locks last; only where no more than these are wrong

  // --- watches, sessions and locks of the server
  int watch_clients = 0;
  int session_clients = 0;
  int claim_clients = 0;
  int count_clients = 0;          // add to counters
  int lock_programs = 0;          // watch who holds a lock
  int ephemeral_programs = 0;     // watch ephemeral keys; for each there is one who writes some
  int rule_interval_ms = 0;       // the rules of history change about so often
  bool fills_one_disk = false;    // only the first node's disk gets full
  int revisions_max = 0;          // that are kept of a key; 0: all
  int moment_readers = 0;         // read as of a moment for a long time
  int mode_clients = 0;           // make partitions read-only for a while
  int backup_clients = 0;         // back everything up, again and again
  int etcd_writers = 0;           // use the keys of etcd's clients; likewise the next two
  int etcd_lease_holders = 0;
  int etcd_watchers = 0;          // besides the one that records every revision
  int faults_ms = 6'000;          // how long the phase of faults is

  // --- nodes
  int crash_interval_ms = 0;
  int pause_interval_ms = 0;
  int machine_pause_interval_ms = 0;  // a machine stands still with its clocks about so often: no lease is safe there
  int transfer_interval_ms = 0;
  bool has_hosts = false;             // partitions also share other logs than that of partition 0
  int log_interval_ms = 0;            // a partition goes to the shared log, or returns to its own, about so often
  int strike_percent = 0;         // of new leaders are struck within the next moments: crashed, cut off or stopped

  // --- where partitions go to the shared log and return
  int move_strike_percent = 0;    // of these moves, and of replicas that are made, are followed by a loss of power or a cut
  int lag_interval_ms = 0;        // the disk of a node's logs is slower than the others' for a while, about so often
  int log_bytes_max = 20'000;     // that are kept for a node that lags, with small bounds
  bool disagrees_on_logs = false; // some nodes want no shared log (--logs own)
  bool only_replaces = false;     // as many members as replicas, all with today's program, so that they share a log between changes

  bool dies_at_points = false;    // nodes die just before or after what they do becomes durable

  // --- former clusters
  // A majority forms the cluster: nodes that were never started, and one whose disk was lost. The others then come back with
  // what the former cluster has left them.
  bool is_formed_anew = false;
  int never_started = 0;  // of the last nodes, in the former cluster

  // --- lost disks
  // The last founder is started when the others serve. Then its disk is replaced, it is started as before, and those that were
  // down meanwhile return.
  bool replaces_founder = false;
  bool loses_joining = false;  // nodes lose their disks while they join
  bool has_empty_founders = false;  // the cluster mostly grows, and at the very end most founders start without their data

  // --- members
  int replication = 0;         // replicas of a partition, which is what `nodes` are the first members for; 0: one on every node, for ever
  int member_interval_ms = 0;  // somebody joins, leaves, is replaced or loses its disk about so often
  int zone_interval_ms = 0;    // a member is in another zone about so often, and replicas follow
  bool follows_plan = false;   // leaders and logs follow the plan under faults too, and operators change its settings
  bool changes_factor = false;  // a third of the changes of members set another replication factor
  bool ends_in_outage = false;  // at the very end nodes and links fail for good, and `status` has to say so
  bool verifies = false;  // the operators of modes begin verifications instead
  int silence_ms = 0;          // that the driver of members bears with a node that is to get a replica

  // --- a standby cluster, and the planned move to it
  bool has_standby = false;
  int standby_clock_lag_ms = 0;
  int cancel_interval_ms = 0;     // a second operator runs `cluster move cancel` about so often
  int kill_interval_ms = 0;       // an operator's command is killed about so often
  bool switches_early = false;    // the programs' addresses lead to the standby before the move has finished
  bool is_move_given_up = false;  // a move that is not decided when the faults end is cancelled

  bool is_formed_as_planned = false;  // its guests begin in their hosts' logs
  int upgrade_interval_ms = 0;        // not 0: all nodes begin with the previous release, and one is upgraded so often

  bool has_members() const { return replication != 0; }
  // Nodes compare by which data directories they know the others before they talk.
  bool has_introductions() const { return is_formed_anew || never_started != 0 || replaces_founder || loses_joining || has_empty_founders; }
  // Where partitions share a log, and nothing else makes it hard to say what a rescue must find.
  // Where the members are fixed: the host of all partitions after it.
  partition_id fixed_host() const { return partition_id{has_hosts ? 1u : 0u}; }
  bool checks_rescue() const { return log_interval_ms != 0 && !has_members() && !has_introductions() && revisions_max == 0; }
  // The cluster before this one.
  cluster_options former() const;
  bool has_coordination() const { return watch_clients + session_clients + claim_clients + count_clients + ephemeral_programs != 0; }

  // `given` makes some of the choices (choices.hpp). Throws std::invalid_argument if it names one that this run does not have.
  static cluster_options drawn_from(std::uint64_t seed, std::string_view given = {});
  std::string describe() const;
  // The command that repeats this run.
  std::string command() const;
};

}  // namespace kahuna::testing
