// A replica of a partition in a simulated cluster: the real cores, and what core/replica makes of their outputs, between three mailboxes
// where partition_actor, raft_peer_actor and transaction_manager_actor stand in the product. Messages between the three take their time
// and stay in order. The partition's core may be with the replica of partition 0, whose log carries it then.
//
// Owned by its node; one object a life of the node. What survives is the node's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "core/kv/partition/partition_core.hpp"
#include "core/replica/beginning.hpp"
#include "core/replica/voter_changes.hpp"
#include "core/replica/logs/log_exit.hpp"
#include "core/replica/logs/log_moves.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"
#include "core/routing/membership/membership_core.hpp"
#include "persistence/data_store.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/support/raft_replica.hpp"

namespace kahuna::testing {

class node;

class replica {
 public:
  replica(node& host, partition_id id, const kahuna::replica::beginning& first);

  // --- what comes from outside
  void take_operations(std::vector<kv::partition_request> requests);
  void take_peer_messages(node_id from, const std::vector<raft::message_body>& bodies);
  void take_persisted(std::uint64_t write_number);
  void take_remote_answer(std::uint64_t token, kv::operation_response response);
  // What became of reads that the node was to confirm.
  void take_judged(raft::leadership_rounds::reads_of reads, bool is_confirmed);
  void take_connection_lost(node_id peer);
  void tell_raft(raft::raft_input input);
  void transfer_leadership(node_id to, raft::handover_kind kind);
  void on_order(node_id by, const routing::group_order& order, const std::vector<partition_id>& guests);
  // What the disks of those that hold the partition mean for it.
  void take_room(const routing::partition_room& room, bool takes_snapshots);
  void tick();
  void prepare_to_flush();
  void take_flushed();

  // --- replica_logs.cpp: changes of the log that carries the partition
  // If this replica leads.
  void join_shared_log(const kahuna::replica::leave_order& order);
  void return_to_own_log(partition_id partition, const raft::configuration& members);
  // The log to which its partition has gone last.
  partition_id last_host() const { return moves_->host(); }
  // The replicas of this node, by partition. Returns the time at which this one hears of them.
  std::int64_t take_logs(const std::map<partition_id, std::weak_ptr<replica>>& logs);
  // This replica is dropped: gives other partitions back to their own replicas, and tells the node.
  void stop();
  // Refers to this replica as long as it exists.
  std::weak_ptr<replica> reference() const { return life_; }
  kahuna::replica::log_driver& driver() { return *driver_; }
  const kv::partition_store& store() const { return *store_; }
  // As clients are told it.
  raft::role_change led() const;
  routing::partition_leader leader() const;

  // --- for whoever watches
  partition_id id() const { return id_; }
  const raft::raft_core& raft() const { return *raft_; }
  // Of the log that carries its partition.
  const raft::raft_core& carrying_raft() const { return holder() != nullptr ? *holder()->raft_ : *raft_; }
  const kv::partition_core& partition() const { return *core_; }
  const kv::transaction_manager_core& manager() const { return *manager_; }
  const raft::role_change& role() const { return driver_->role(); }  // of its log: the last that the partition heard
  // Whether its partition answers reads by a lease of its own log now; and by that of any log.
  bool answers_by_lease() const;
  bool answers_by_any_lease() const;
  // Whether a snapshot has taken the place of its state, and is not flushed, or Raft does not know.
  bool is_installing() const { return driver_->is_installing(); }
  // Its node dies now: what that cuts short is counted.
  void note_crash() const;
  // Of everything that is replicated, as of the applied index.
  std::uint64_t state_digest();

 private:
  // Messages between the actors of this replica, each kind to be delivered in its order.
  struct channel {
    std::int64_t last_at = 0;
    bool is_drain_sent = false;
  };
  void send(channel& to, event what, code_place where = {});

  void fetch_later(fetch_order order, event done);
  void step_raft(raft::raft_input input);
  void settle_raft();
  void honour_raft();
  void strike_where_old_entries_reach_a_majority();
  void take_raft_events(kahuna::replica::raft_events events);
  void hand_over(const raft::handover& change);
  void apply_committed(std::vector<raft::log_entry> entries);
  void note_applied(bool is_compared);

  void settle_partition();
  void check_partition();
  void honour_partition();
  void honour(kahuna::replica::driver_outputs outputs);
  void reply(kv::partition_reply reply);

  void step_manager(kv::manager_input input);

  // --- replica_snapshots.cpp
  kahuna::replica::driver_settings driver_settings();
  kahuna::replica::carried_partition carried_settings();
  void note_installed(partition_id partition, log_index index);

  // --- replica_logs.cpp
  using moving_box = std::shared_ptr<kahuna::replica::moving_partition>;
  replica* holder();
  const replica* holder() const { return const_cast<replica*>(this)->holder(); }
  void look_at_exit();
  void deliver_moves();
  void deliver(const kahuna::replica::addressed_message& sent);

  // --- replica_members.cpp
  void note_second_life(const raft::message_body& body);

  node& host_;
  const partition_id id_;
  world& world_;
  simulated_disk log_;  // as it will be once all that is under way is written
  std::unique_ptr<persistence::data_store> store_;
  std::unique_ptr<raft::raft_core> raft_;
  kahuna::replica::voter_changes orders_;
  std::weak_ptr<void> sending_;  // the one snapshot that may be sent at a time
  const kv::partition_core* core_ = nullptr;  // wherever it is
  std::unique_ptr<kahuna::replica::log_driver> driver_;
  duration worked_{};  // the time that this replica believes its work to have taken
  bool is_pause_timed_ = false;
  std::vector<kv::joint_commit> joint_commits_;  // for the end of this turn
  kahuna::replica::log_exit exit_;
  std::unique_ptr<kahuna::replica::log_moves> moves_;
  std::map<partition_id, std::weak_ptr<replica>> homes_;  // as partition_state (actors/partition/partition_actor.hpp) has them
  moving_box moving_;  // its partition, on the way from one log to the other; `core_` stays valid if the message is lost
  std::map<partition_id, term_id> served_in_;  // of the partitions that its log carries
  std::unique_ptr<kv::transaction_manager_core> manager_;

  channel to_raft_;
  channel to_partition_;
  channel to_manager_;
  std::optional<raft::lease_grant> lease_;  // that the partition has
  bool is_handing_over_ = false;            // and has taken no notice of others since
  routing::partition_room room_;            // the last that was told
  bool takes_snapshots_ = true;
  std::map<std::uint64_t, timestamp> asked_without_room_;  // by the origins of what would add data; and when that was
  term_id promised_before_;  // the term of an earlier life, which was dropped
  // Events that are for this replica go with it.
  std::shared_ptr<replica> life_{this, [](const replica*) {}};
  int ticks_ = 0;
  log_index committed_at_election_;
  term_id struck_in_;
};

}  // namespace kahuna::testing
