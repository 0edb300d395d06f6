// A replica's Raft state machine as an actor, hosted by its partition. A thin shell: message → input → step → drain.
#pragma once

#include <map>
#include <memory>

#include "actors/disk/reading_threads.hpp"
#include "actors/interfaces.hpp"
#include "actors/network_thread.hpp"
#include "actors/node_metrics.hpp"
#include "actors/shared_replica_states.hpp"
#include "core/base/event_log.hpp"
#include "core/base/prng.hpp"
#include "core/raft/raft_core.hpp"
#include "core/replica/voter_changes.hpp"
#include "core/replica/logs/log_exit.hpp"
#include "core/routing/membership/commit_history.hpp"

namespace kahuna::actors {

struct raft_peer_settings {
  partition_id partition;
  node_id self;
  raft::configuration voters;
  raft::raft_options options;
  raft::initial_state found;
  const raft::log_reader* log = nullptr;  // outlives the actor
  std::uint64_t seed = 0;
  bool is_left = false;  // another log carries the partition
  event_log* elections = &silent_log();  // never blocks; outlives the actor
  node_metrics* metrics = &silent_metrics();  // outlives the actor
  std::shared_ptr<shared_replica_states> replica_states = std::make_shared<shared_replica_states>();
  std::shared_ptr<reading_threads> reading = std::make_shared<reading_threads>();  // also for the partition
};

// The instant that an actor's clock shows: the steady clock in the product, virtual time under the test coordinator.
inline instant now_of(caf::local_actor& self) {
  return instant(std::chrono::duration_cast<duration>(self.clock().now().time_since_epoch()));
}

struct raft_peer_state {
  static inline const char* name = "raft_peer";

  raft_peer_settings settings;
  std::unique_ptr<raft::raft_core> core;
  partition_handle partition;
  log_writer_handle log_writer;
  cluster_handle cluster;
  std::map<node_id, link_handle> links;
  std::unique_ptr<replica::voter_changes> orders;
  replica::log_exit exit;
  routing::commit_history commits;
  instant extra_tick_at{};  // the last election deadline for which a tick was ordered
  bool is_resting = false;  // as the cluster actor was told
  bool is_drain_sent = false;
  bool is_out_of_service = false;  // silent: the others elect among themselves
};

// `partition`, `log_writer`, `cluster` and `links` (one for each other node) are whom it talks to; all outlive it or
// take no harm from its messages.
raft_peer_handle::behavior_type raft_peer_actor(network_pointer<raft_peer_handle, raft_peer_state> self,
                                                raft_peer_settings settings, partition_handle partition,
                                                log_writer_handle log_writer, cluster_handle cluster,
                                                std::map<node_id, link_handle> links);

}  // namespace kahuna::actors
