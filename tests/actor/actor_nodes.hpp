// Nodes of real actors over disks in memory, several in one actor system on CAF's test coordinator. Brokers have no place there: what
// links and gateways do between processes the test does.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/partition/confirmer_actor.hpp"
#include "actors/disk/data_keeper_actor.hpp"
#include "actors/disk/log_disk_actor.hpp"
#include "actors/disk/log_writer_actor.hpp"
#include "actors/partition/partition_actor.hpp"
#include "actors/partition/transaction_manager_actor.hpp"
#include "core/base/prng.hpp"
#include "core/replica/logs/epoch.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "persistence/raft_log_store.hpp"
#include "tests/actor/stand_in.hpp"

namespace kahuna::testing {

// A log device that counts its syncs.
class counting_device final : public persistence::log_device {
 public:
  explicit counting_device(std::shared_ptr<persistence::raft_log_store> log) : log_(std::move(log)) {}
  void add(partition_id partition, const raft::log_write& write) override {
    log_->add(partition, write);
    ++added;
  }
  std::optional<error> commit() override {
    ++commits;
    auto failure = log_->commit();
    if (during_sync) during_sync();
    return failure;
  }
  void note_commit() override { log_->note_commit(); }
  std::optional<error> remember_members(const std::vector<routing::acquaintance>& met) override { return log_->remember_members(met); }
  std::optional<error> record_replica(partition_id partition, bool is_hosted) override { return log_->record_replica(partition, is_hosted); }

  int added = 0;
  int commits = 0;
  std::function<void()> during_sync = nullptr;  // what others do while it lasts

 private:
  std::shared_ptr<persistence::raft_log_store> log_;
};

struct actor_node {
  node_id id;
  std::shared_ptr<persistence::memory_store> log_disk = std::make_shared<persistence::memory_store>();
  std::shared_ptr<persistence::memory_store> data_disk = std::make_shared<persistence::memory_store>();
  std::unique_ptr<actors::node_clock> clock;

  // --- of this life
  std::shared_ptr<actors::shared_access_record> board;
  std::shared_ptr<actors::shared_replica_states> replica_states;
  actors::confirmer_handle confirmer;  // where `confirms_together`
  std::shared_ptr<counting_device> device;
  std::shared_ptr<persistence::raft_log_store> log;
  std::vector<std::unique_ptr<persistence::data_store>> stores;
  std::vector<std::unique_ptr<raft::log_reader>> readers;
  actors::cluster_handle cluster;
  actors::gateway_handle gateway;
  actors::log_disk_handle disk_actor;
  actors::log_writer_handle log_writer;
  actors::data_keeper_handle data_keeper;
  std::map<node_id, actors::link_handle> links;
  std::vector<actors::partition_handle> hosted;
  std::vector<actors::raft_peer_handle> raft_peers;  // by partition; empty while it is down
  bool is_up = false;
};

// What the test is in the place of, and what its nodes are like.
struct actor_nodes_settings {
  std::size_t log_bytes_to_flush = 5000;
  std::size_t snapshot_piece_bytes = 500;
  raft::raft_options raft;
  std::uint32_t checkpoint_entries = 1 << 10;
  std::function<actors::gateway_handle(node_id)> make_gateway;
  std::function<actors::link_handle(node_id from, node_id to)> make_link;
  std::function<void(const error&)> fatal;
  event_log* events = &silent_log();
  bool may_share_log = false;
  bool confirms_together = false;  // reads, of all partitions
  std::function<void()> during_sync = nullptr;
  std::function<void(actors::cluster_settings&)> change_cluster = nullptr;  // what its cluster actor is given besides
};

// Starts a node's actors on what its disks hold. `run_jobs` lets everything that can happen happen.
inline void start_actors(actor_node& n, caf::actor_system& sys, const routing::partition_map& map, const actor_nodes_settings& given,
                         prng& dice, const std::function<void()>& run_jobs) {
  using namespace actors;
  auto opened = persistence::raft_log_store::open(n.log_disk, nullptr, given.fatal);
  n.log = std::move(*opened);
  n.device = std::make_shared<counting_device>(n.log);
  n.device->during_sync = given.during_sync;
  n.board = std::make_shared<shared_access_record>();
  n.replica_states = std::make_shared<shared_replica_states>();
  if (given.confirms_together) n.confirmer = sys.spawn(confirmer_actor, confirmer_settings{n.id, 8, n.replica_states});
  cluster_settings of_cluster{n.id, map, std::chrono::milliseconds(50), &silent_metrics(), &silent_log(), {}, nullptr};
  of_cluster.access = n.board;
  if (given.change_cluster) given.change_cluster(of_cluster);
  n.cluster = sys.spawn(cluster_actor, std::move(of_cluster));
  n.gateway = given.make_gateway(n.id);
  // In the product these are detached, on threads of their own; here everything takes its turn.
  n.data_keeper = sys.spawn(data_keeper_actor, n.data_disk);
  const auto next = std::make_shared<next_log_batch>();
  n.disk_actor = sys.spawn(log_disk_actor, n.device, &silent_metrics(), next);
  n.log_writer = sys.spawn(log_writer_actor, n.disk_actor, &silent_metrics(), n.data_keeper, given.log_bytes_to_flush, next);
  for (const auto& member : map.members)
    if (member.id != n.id) n.links[member.id] = given.make_link(n.id, member.id);
  auto peers = std::make_shared<std::vector<raft_peer_handle>>();
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    auto store = persistence::data_store::open(n.data_disk, partition_id{p}, given.fatal);
    n.stores.push_back(std::move(*store));
    n.readers.push_back(n.log->reader(partition_id{p}));
    partition_settings settings;
    settings.raft.partition = partition_id{p};
    settings.raft.self = n.id;
    settings.raft.voters.voters = routing::replicas_of(map, partition_id{p});
    settings.raft.options = given.raft;
    settings.raft.is_left = replica::is_shared_epoch(replica::epoch_of(n.stores.back()->applied_index()));
    auto found = settings.raft.is_left ? n.log->load_without_partition(partition_id{p})
                                       : n.log->load(partition_id{p}, n.stores.back()->applied_index(), n.stores.back()->snapshot());
    if (!found) given.fatal(found.error());
    settings.raft.found = std::move(*found);
    settings.raft.log = n.readers.back().get();
    settings.raft.seed = dice.next();
    settings.raft.replica_states = n.replica_states;
    settings.options.checkpoint_entries = given.checkpoint_entries;
    settings.store = n.stores.back().get();
    settings.continue_after = [store = n.stores.back().get()](const raft::log_start& start) { store->continue_after(start); };
    settings.clock = n.clock.get();
    settings.manager.clock = n.clock.get();
    settings.manager.seed = dice.next();
    settings.manager.options = {settings.raft.partition, routing::slices_of(map)};
    settings.manager.options.may_commit_jointly = true;
    settings.events = given.events;
    settings.snapshot_piece_bytes = given.snapshot_piece_bytes;
    n.hosted.push_back(sys.spawn(partition_actor, settings, partition_peers{n.gateway, n.log_writer, n.data_keeper, n.cluster, n.links, n.confirmer},
                                 [peers](raft_peer_handle peer) { peers->push_back(std::move(peer)); }));
    run_jobs();
  }
  n.raft_peers = *peers;
  std::map<partition_id, raft_peer_handle> raft_peers;
  std::map<partition_id, partition_handle> hosted;
  for (std::uint32_t p = 0; p < map.partitions; ++p) raft_peers[partition_id{p}] = peers->at(p);
  for (std::uint32_t p = 0; p < map.partitions; ++p) hosted[partition_id{p}] = n.hosted[p];
  post(n.cluster, cluster_wiring{n.gateway, n.links, raft_peers, hosted, n.log_writer, {}, {}, n.confirmer});
  post(n.data_keeper, hosted_partitions{n.hosted});
  if (given.may_share_log)
    for (const auto& partition : n.hosted) post(partition, logs_told{std::make_shared<std::vector<partition_handle>>(n.hosted)});
  n.is_up = true;
  run_jobs();
}

// Its actors end with their next turns, whatever waits in their mailboxes. After those comes lose_power().
inline void end_actors(actor_node& n) {
  const auto end = [](const auto& handle) {
    if (!handle) return;  // its start was cut off
    handle->enqueue(nullptr, caf::make_message_id(caf::message_priority::high),
                    caf::make_message(caf::exit_msg{handle->address(), caf::exit_reason::kill}), nullptr);
  };
  for (auto& peer : n.raft_peers) end(peer);
  n.is_up = false;
  n.raft_peers.clear();
  for (auto& hosted : n.hosted) end(hosted);
  end(n.cluster);
  end(n.confirmer);
  end(n.gateway);
  end(n.log_writer);
  end(n.disk_actor);
  end(n.data_keeper);
  for (auto& [peer, link] : n.links) end(link);
  n.hosted.clear();
  n.links.clear();
  n.cluster = actors::cluster_handle();
  n.confirmer = actors::confirmer_handle();
  n.gateway = actors::gateway_handle();
  n.log_writer = actors::log_writer_handle();
  n.disk_actor = actors::log_disk_handle();
  n.data_keeper = actors::data_keeper_handle();
}

// Of a node whose actors have ended: what was not synced is lost.
inline void lose_power(actor_node& n) {
  n.stores.clear();
  n.readers.clear();
  n.device.reset();
  n.log.reset();
  n.log_disk->lose_unsynced();
  n.data_disk->lose_unsynced();
}

// Runs what can run, whoever has something to do going next by lot.
template <class Scheduler>
void run_in_any_order(Scheduler& sched, prng& dice) {
  while (!sched.jobs.empty()) {
    std::swap(sched.jobs.front(), sched.jobs[dice.below(sched.jobs.size())]);
    sched.run_once();
  }
}

}  // namespace kahuna::testing
