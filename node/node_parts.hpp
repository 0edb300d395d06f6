// The sources of a running node:
//
//   node_start     finds out which node this is, and starts everything in order
//   node_actors    makes and connects the actors
//   node_http      serves the http port
//   node_replicas  opens the replicas
//   node_disk      reacts to the free disk space
//   node           reports the node's state
//   node_damage    rejoins the cluster if data is damaged
//   node_end       hands over, and stops everything in order
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/cluster/thread_load.hpp"
#include "actors/disk/compactor_actor.hpp"
#include "actors/disk/data_keeper_actor.hpp"
#include "actors/disk/disk_monitor.hpp"
#include "actors/disk/log_writer_actor.hpp"
#include "actors/disk/reading_threads.hpp"
#include "actors/fatal.hpp"
#include "actors/gateway/gateway.hpp"
#include "actors/link_actor.hpp"
#include "actors/network_thread.hpp"
#include "actors/partition/confirmer_actor.hpp"
#include "actors/partition/replica_host_actor.hpp"
#include "actors/shared_access_record.hpp"
#include "actors/shared_damage_report.hpp"
#include "actors/shared_memory_budget.hpp"
#include "actors/shared_permits.hpp"
#include "actors/spare_thread.hpp"
#include "config/machine.hpp"
#include "config/memory_plan.hpp"
#include "core/kv/mvcc/ephemeral_memory.hpp"
#include "core/replica/automatic_rejoin.hpp"
#include "core/replica/beginning.hpp"
#include "messages/connection/broker_system.hpp"
#include "messages/wall_clock.hpp"
#include "node/monitoring/disk_latency_monitor.hpp"
#include "node/monitoring/file_checker.hpp"
#include "node/monitoring/node_door.hpp"
#include "node/monitoring/prometheus_metrics.hpp"
#include "node/monitoring/spdlog_event_log.hpp"
#include "node/node.hpp"
#include "node/node_security.hpp"
#include "node/node_settings.hpp"
#include "node/startup/own_membership.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/data_store.hpp"
#include "ports/web_system.hpp"

namespace kahuna::kv {
class node_cache;
class time_budget;
}  // namespace kahuna::kv

namespace kahuna::ports::common {
struct front_settings;
}

namespace kahuna::ports::etcd {
struct serving_node;
}

namespace kahuna::node {

// The disk is too full.
inline constexpr int out_of_room = static_cast<int>(actors::fatal_status::out_of_room);

// Snapshots sent at a time: each may put up to 1 MiB ahead of the heartbeats on its link.
inline constexpr int snapshots_sent_max = 2;

struct system_config : messages::network_config {
  explicit system_config(std::uint32_t partition_threads) {
    load<caf::io::middleman>();
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::max<std::uint32_t>(1, partition_threads));
    set("scheduler.max-throughput", 300);
    set("middleman.workers", 0);
    // Unread data is reported again, while asking for it would cost a system call each time. The gateway also relies on this
    // when it hands a socket to another thread.
    set("middleman.max-consecutive-reads", 1);
    if (partition_threads == 0) shared_turns = caf::make_counted<messages::turn_list>();
  }
};

inline std::unique_ptr<event_log> event_log_of(const config::node_options& options, log_writing how) {
  return make_event_log(options.log_level, options.log_format == config::log_format::json ? log_format::json : log_format::text,
                        options.node_id, how);
}

struct running_node::implementation {
  explicit implementation(const config::node_options& given)
      : options(given),
        events(event_log_of(given, log_writing::at_once)),
        elections(event_log_of(given, log_writing::in_background)),
        pace(given.data_dir, disk_pace_of(given), *events),
        clock(unix_now_ms, actors::system_boot_time),
        secured(options, *events),
        config(partition_threads),
        system(config) {}

  std::optional<start_failure> start();
  std::optional<start_failure> divide_memory();
  std::optional<start_failure> bind_ports();
  void choose_zone();
  std::optional<start_failure> open_http();
  void spawn_cluster(bool is_for_this_machine);
  void spawn_gateway(std::vector<int> listening);
  void spawn_confirmer();
  std::optional<start_failure> open_data();
  void watch_disk();
  void watch_directory();
  void spawn_disk_actors();
  void on_room(const actors::disk_reading& now);
  actors::link_handle spawn_link(const routing::member& peer);
  result<actors::hosted_replica, start_failure> open_replica(partition_id id, const replica::beginning& first);
  std::optional<start_failure> open_replicas();
  void wire();
  std::optional<actors::node_status> status();
  bool is_to_rejoin();
  void stay(const std::string& reason);
  void begin_checking_files();
  std::string metrics_text();
  ports::common::front_settings front_settings() const;
  ports::etcd::serving_node etcd_node();
  std::string own_http_url(const std::vector<messages::listener>& listening) const;
  void hand_over();
  void stop_actors();

  const config::node_options options;
  const std::uint32_t cores = kahuna::config::usable_cores();
  const std::uint32_t partition_threads = partition_threads_of(options, cores);
  const std::uint32_t connection_threads = connection_threads_of(options, cores);
  std::unique_ptr<event_log> events;
  std::unique_ptr<event_log> elections;  // a hanging disk may be their reason, and would block the write
  disk_latency_monitor pace;
  actors::node_clock clock;
  node_security secured;
  std::shared_ptr<actors::shared_access_record> access;         // the newest record
  std::shared_ptr<actors::shared_acquaintances> acquaintances;  // the data directories of the members, as far as known
  std::shared_ptr<messages::renewal_queue> renewal = std::make_shared<messages::renewal_queue>();
  std::shared_ptr<actors::shared_addresses> http_places = std::make_shared<actors::shared_addresses>();
  shared_format_level level;  // the level at which the cluster writes, as this node knows it
  prometheus_metrics metrics;
  config::memory_plan memory;
  std::optional<kv::ephemeral_memory> ephemeral_budget;
  std::shared_ptr<kv::shared_count> evictions = kv::make_shared_count<std::atomic<std::size_t>>();  // for INFO
  std::shared_ptr<actors::shared_memory_budget> partition_budget;
  std::shared_ptr<actors::shared_memory_budget> transaction_budget;
  std::shared_ptr<actors::shared_memory_budget> http_budget;
  std::shared_ptr<actors::shared_load_meter> http_load = std::make_shared<actors::shared_load_meter>();
  std::shared_ptr<actors::shared_replica_states> replica_states = std::make_shared<actors::shared_replica_states>();
  std::shared_ptr<actors::thread_load> threads = std::make_shared<actors::thread_load>();
  std::shared_ptr<kv::node_cache> cache;
  std::shared_ptr<actors::reading_threads> reading;  // nullptr until the memory is divided
  std::atomic<bool> may_form_otherwise{false};       // this founder has neither voted before its start, nor got a map since
  std::shared_ptr<kv::time_budget> network_time;     // of the partitions on the network's thread
  std::shared_ptr<actors::shared_permits> snapshot_permits = std::make_shared<actors::shared_permits>(snapshots_sent_max);
  system_config config;
  membership member;  // as known at the start
  std::string zone;   // that the node announces
  std::unique_ptr<actors::disk_monitor> disk;
  std::shared_ptr<actors::shared_damage_report> damages = std::make_shared<actors::shared_damage_report>();
  replica::automatic_rejoin rejoin;
  std::uint64_t damaged_since_ms = 0;  // Unix time; 0: nothing is damaged
  std::uint64_t replaced_ms = 0;       // Unix time at which damaged data was last given up; 0: never
  std::chrono::steady_clock::time_point next_damage_look;
  int needed_looks = 0;   // that found this node's data needed
  std::string stays_for;  // why the node does not rejoin, as last logged
  std::atomic<std::uint64_t> directory_inode{0};
  std::atomic<bool> is_directory_gone{false};
  routing::disk_budget budget;  // depends on the size of the disk at the start

  std::unique_ptr<persistence::data_directory> directory;
  file_checker checker;
  // Stores of replicas that no replica_host took over, because the start failed: their actors use them until they end.
  std::vector<std::unique_ptr<persistence::data_store>> stores_left;
  std::vector<std::unique_ptr<raft::log_reader>> readers_left;

  std::shared_ptr<messages::gateway_inbox> inbox = std::make_shared<messages::gateway_inbox>();
  std::vector<std::unique_ptr<messages::broker_system>> connection_systems;
  caf::actor_system system;  // destroyed before all objects to which its actors point
  std::jthread spare = actors::start_spare_thread(system);
  actors::cluster_handle cluster;
  actors::gateway_handle gateway;
  actors::data_keeper_handle data_keeper;
  actors::log_writer_handle log_writer;
  actors::compactor_handle compactor;
  actors::confirmer_handle confirmer;                     // none if reads use leases
  std::map<node_id, actors::link_handle> links;           // as known at the start
  std::map<partition_id, actors::hosted_replica> hosted;  // until the replica_host takes them over
  actors::replica_host_handle replica_host;
  std::unique_ptr<ports::web_system> http;
  bool has_warned_of_history = false;
  std::string bound;  // the bound addresses of --listen
};

}  // namespace kahuna::node
