// A replica of a partition as an actor: it hosts the replica's raft_peer and transaction_manager, and owns the key/value
// state, also of other partitions that its log carries. A thin shell around a replica::log_driver: message → input → step → drain.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/shared_damage_report.hpp"
#include "actors/interfaces.hpp"
#include "actors/network_thread.hpp"
#include "actors/node_clock.hpp"
#include "actors/node_metrics.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/shared_permits.hpp"
#include "actors/partition/transaction_manager_actor.hpp"
#include "core/base/event_log.hpp"
#include "core/base/store_pressure.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/partition/time_budget.hpp"
#include "core/replica/system_records.hpp"
#include "messages/codec/shared_format_level.hpp"

namespace kahuna::replica {
class log_driver;
class log_moves;
}

namespace kahuna::actors {

using replica::system_origin;

struct partition_settings {
  raft_peer_settings raft;
  kv::partition_options options;
  transaction_manager_settings manager;
  kv::partition_store* store = nullptr;  // outlives the actor
  std::function<void(const raft::log_start&)> continue_after{};  // of the store (replica::carried_partition)
  std::function<store_pressure()> pressure = [] { return store_pressure::none; };  // of the store
  std::shared_ptr<kv::time_budget> time{};  // shared by the logs of one thread; nullptr: it has its own
  std::shared_ptr<thread_load> load{};      // measures the turns of the partition and its manager; may be nullptr
  node_clock* clock = nullptr;           // outlives the actor
  const shared_format_level* level = &newest_format_level;  // at which entries are written; outlives the actor
  event_log* events = nullptr;           // outlives the actor
  node_metrics* metrics = &silent_metrics();  // outlives the actor
  std::shared_ptr<shared_damage_report> damages = std::make_shared<shared_damage_report>();
  // Snapshots that this node sends at a time.
  std::shared_ptr<shared_permits> snapshot_permits = std::make_shared<shared_permits>(1);
  std::size_t snapshot_piece_bytes = 256 << 10;
};

// Whom a partition and its raft_peer talk to.
struct partition_peers {
  gateway_handle gateway;  // takes partition_replies
  log_writer_handle log_writer;
  data_keeper_handle data_keeper;
  cluster_handle cluster;
  std::map<node_id, link_handle> links;
  confirmer_handle confirmer{};  // none: the raft_peer confirms reads
};

struct partition_state {
  static inline const char* name = "partition";

  partition_state();
  ~partition_state();

  partition_settings settings;
  std::unique_ptr<replica::log_driver> driver;
  std::unique_ptr<replica::log_moves> moves;
  raft_peer_handle raft_peer;
  transaction_manager_handle transaction_manager;
  data_keeper_handle data_keeper;
  gateway_handle gateway;
  cluster_handle cluster;
  confirmer_handle confirmer;
  std::shared_ptr<const std::vector<partition_handle>> logs;  // as logs_told has them
  // Of the partitions that have sent a move_step to this log.
  std::map<partition_id, home_of_carried> homes;
  std::vector<kv::joint_commit> joint_commits;  // for the end of this turn
  kv::sweep_rounds sweeps;
  bool is_drain_sent = false;
  bool is_pause_timed = false;  // a pause_ended is on its way
  bool is_fault_told = false;
};

// Spawns its raft_peer and transaction_manager, which live as long as it does.
partition_handle::behavior_type partition_actor(evaluating_pointer<partition_handle, partition_state> self,
                                                partition_settings settings, partition_peers peers,
                                                std::function<void(raft_peer_handle)> announce);

}  // namespace kahuna::actors
