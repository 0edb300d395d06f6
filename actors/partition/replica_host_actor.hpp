// Makes and drops the replicas of this node as replica::hosting says; which ones, in which steps, and what a crash leaves is in
// core/replica/hosting.hpp. Runs detached, on a thread of its own, because it waits for the disk.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "actors/interfaces.hpp"
#include "core/base/event_log.hpp"
#include "core/raft/raft_log.hpp"
#include "core/replica/hosting.hpp"
#include "persistence/data_store.hpp"

namespace kahuna::actors {

struct hosted_replica {
  std::unique_ptr<persistence::data_store> store;
  std::unique_ptr<raft::log_reader> reader;
  partition_handle partition;
  raft_peer_handle raft_peer;
};

struct replica_host_settings {
  node_id self;
  routing::partition_map map;
  std::shared_ptr<persistence::ordered_store> data;
  std::map<partition_id, hosted_replica> hosted;  // at the start
  // Opens and spawns an empty one; ends the process where it can't. Whom it talks to on other nodes is told later.
  std::function<hosted_replica(partition_id, const routing::partition_map&)> open;
  // Keeps the map for the next start, durably; ends the process where it can't.
  std::function<void(const routing::partition_map&)> remember;
  event_log* events = nullptr;  // outlives the actor
  // Keeps the record of users and rights, likewise; may be missing.
  std::function<void(const access::access_record&)> remember_access = nullptr;
};

// The others of this node, whom it tells what is hosted.
struct replica_host_peers {
  cluster_handle cluster;
  gateway_handle gateway;
  data_keeper_handle data_keeper;
  log_writer_handle log_writer;
};

struct replica_host_state {
  static inline const char* name = "replica_host";

  replica_host_settings settings;
  replica_host_peers peers;
  std::map<node_id, link_handle> links;
  std::map<partition_id, hosted_replica> hosted;
  std::map<partition_id, hosted_replica> stopping;  // with how many of its two actors are left
  std::map<partition_id, int> alive;
  std::vector<hosted_replica> ended;  // while the node stops
  std::unique_ptr<replica::hosting> hosting;
  std::size_t being_made = 0;
  bool is_stopping = false;
};

replica_host_handle::behavior_type replica_host_actor(replica_host_handle::stateful_pointer<replica_host_state> self,
                                                      std::shared_ptr<replica_host_settings> settings, replica_host_peers peers);

}  // namespace kahuna::actors
