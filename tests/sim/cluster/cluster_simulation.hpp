// A whole cluster in one thread, in virtual time, from one seed: the real Raft, partition and transaction cores of all nodes over
// simulated disks, network and clocks; clients that record what they see; faults; and what must hold whatever happens.
//
// First a phase of faults. Then they stop: every partition must serve again within a bounded time, all replicas come to the same
// state, members and their replicas are as was last asked for, and what the clients saw must have been possible. Whatever is found wrong is thrown as a violation, by the cores' own
// checks too where the check handler throws (run_cluster_simulation).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/clients/backup_client.hpp"
#include "tests/sim/cluster/clients/claim_client.hpp"
#include "tests/sim/cluster/clients/client.hpp"
#include "tests/sim/cluster/clients/count_client.hpp"
#include "tests/sim/cluster/clients/etcd_client.hpp"
#include "tests/sim/cluster/history.hpp"
#include "tests/sim/cluster/clients/lock_client.hpp"
#include "tests/sim/cluster/clients/member_changes.hpp"
#include "tests/sim/cluster/clients/mode_client.hpp"
#include "tests/sim/cluster/clients/moment_reader.hpp"
#include "tests/sim/cluster/node.hpp"
#include "tests/sim/cluster/options.hpp"
#include "tests/sim/cluster/move/standby_site.hpp"
#include "tests/sim/cluster/clients/session_client.hpp"
#include "tests/sim/cluster/clients/watch_client.hpp"
#include "tests/sim/cluster/clients/watching_program.hpp"

namespace kahuna::testing {

class cluster_simulation {
 public:
  explicit cluster_simulation(const cluster_options& options, event_trace* trace = nullptr);

  void run_under_faults(std::int64_t length_us);
  // Throws a violation where a partition does not serve, or a replica does not come to the others' state, within `patience_us`.
  void settle(std::int64_t patience_us);
  // Throws a violation where what the clients saw can't be.
  void check();

  std::uint64_t digest() const { return world_.digest(); }
  const history& seen() const { return history_; }
  const observer& watch() const { return board_.watch; }
  const coordination_history& coordination() const { return board_.coordination; }
  std::uint64_t map_versions() const { return board_.newest_map()->version; }
  std::int64_t etcd_revision() const { return etcd_.recorded(); }
  std::int64_t now() const { return world_.now(); }

 private:
  void inject_faults();
  void change_a_log();
  void change_log(partition_id partition);
  // Whether the partition has a log of its own.
  bool is_home(partition_id partition) const;
  // Hands its leadership to the leader of the shared log.
  void gather(partition_id partition, bool is_optional);
  void restart_the_crashed();
  void bring_back_the_former();
  void replace_a_founder();
  bool is_everything_served() const;
  node& victim();
  void heal();
  void hang_a_disk();
  bool are_members_as_wanted();
  void stop_the_forgotten(const routing::partition_map& map);
  bool is_settled(const routing::partition_map& map, partition_id partition);
  void compare_replicas(partition_id partition, std::int64_t patience_us);
  std::string describe_all();
  void run_until(std::int64_t deadline, const char* what, const std::function<bool()>& is_reached);
  // Asks until there is an answer.
  kv::operation_response ask_for_sure(kv::operation op, std::int64_t patience_us);
  void add_coordination_clients(std::uint64_t& id);
  // Every instance of the client library is served, whatever it has heard of members and clusters before.
  void audit_libraries();
  // When all sessions have fallen silent, every lock is to be had, and the whole list of changes is told.
  void audit_coordination();
  void watch_all_again(partition_id partition);
  void add_etcd_clients(std::uint64_t& id);
  // When all leases are over: the rest of the revisions, and no lease is left.
  void audit_etcd();
  // When nothing fails, ephemeral keys go along with their partition, however slow a node is.
  void audit_changes_of_logs();
  // Every partition is served while one link is cut, also if that begins during a change of its log.
  void audit_cut_link();
  // A healed cluster reaches the planned layout of leaders and logs, and stays there.
  void audit_layout();
  void audit_slow_disk();
  void change_leader_setting();
  // Ends the run with a lasting outage, and checks what `status` says of it.
  void audit_status();
  // Returns whether links may have been cut.
  bool begin_outage();
  // nullptr: no running node leads it.
  node* leader_of_log(partition_id log) const;

  world world_;
  switchboard board_{world_};
  history history_;
  counter_histories counters_;
  etcd_checker etcd_{world_.options.drift_percent};
  std::vector<std::unique_ptr<client>> clients_;
  std::unique_ptr<register_client> auditor_;
  member_changes changes_{board_};
  std::unique_ptr<standby_site> standby_;  // nullptr in most runs
  std::uint64_t log_changes_ = 0;
  std::int64_t hangs_end_at_ = 0;  // of disks, by the faults
  std::vector<std::size_t> former_;  // nodes that are to come back with what a former cluster has left
  // Of a founder that is replaced.
  enum class replacement { none, expected, started, done };
  replacement replacement_ = replacement::none;
  std::int64_t replaced_at_ = 0;
  std::vector<std::size_t> away_;  // nodes that are down while it has its first disk
};

struct simulation_result {
  std::string violation;  // empty: none
  std::uint64_t digest = 0;
  std::size_t operations = 0;
  std::size_t transactions = 0;
  std::size_t terms_led = 0;
  std::size_t states_compared = 0;
  std::size_t map_versions = 0;  // that the last one is; 1: nothing was changed
  std::size_t undecided = 0;  // keys whose history was too tangled to be judged
  std::int64_t virtual_us = 0;
  std::size_t changes_told = 0;
  std::size_t sessions_silent = 0;  // that ended so
  std::size_t locks_granted = 0;
  std::size_t lock_delays = 0;       // that lost holders had asked for
  std::size_t told_to_programs = 0;  // changes of locks and ephemeral keys
  std::size_t resets_told = 0;       // to the same
  std::size_t etcd_revisions = 0;    // made by etcd's clients
};

// One seed from beginning to end; failed checks of the cores are violations.
simulation_result run_cluster_simulation(const cluster_options& options, event_trace* trace = nullptr);
// Runs the seed twice. It is a violation too if the runs differ, which names the first event that does.
simulation_result run_cluster_simulation_twice(const cluster_options& options);

}  // namespace kahuna::testing
