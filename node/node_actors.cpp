#include <algorithm>
#include <cstdlib>
#include <utility>

#include "actors/gateway/connection_thread.hpp"
#include "actors/post.hpp"
#include "config/version.hpp"
#include "core/routing/membership/formation.hpp"
#include "node/node_parts.hpp"
#include "node/node_ports.hpp"
#include "node/startup/formation_way.hpp"
#include "node/startup/second_cluster.hpp"

namespace kahuna::node {

namespace {

// The pause before connecting again to a node that refused this one permanently: it may have been replaced or reconfigured.
constexpr std::chrono::seconds refused_pause{5};

// Ticks send heartbeats and check deadlines.
std::chrono::milliseconds tick_of(const config::node_options& options) {
  return std::chrono::milliseconds(std::min(options.heartbeat_interval_ms, 50u));
}

}  // namespace

void running_node::implementation::spawn_cluster(bool is_for_this_machine) {
  actors::cluster_settings cluster_settings{member.self, member.newest, tick_of(options), &metrics, events.get(), {}, nullptr};
  cluster_settings.program_version = config::version;
  cluster_settings.may_share_logs = options.shares_log;
  cluster_settings.common_options = config::common_options(options);
  cluster_settings.inherited_options = options.inherited;
  cluster_settings.start_number = random_number() | 1;
  cluster_settings.damages = damages;
  http_places->on_map(member.newest);
  cluster_settings.http = http_places;
  cluster_settings.is_new_here = member.is_new && !member.is_founder;
  cluster_settings.is_forming = member.is_new && member.is_founder;
  cluster_settings.level = &level;
  if (const auto* self = routing::find_member(member.newest, member.self))
    cluster_settings.address = said_address(options, member.formed, member.newest, *self);
  cluster_settings.membership.election_timeout_ms = options.election_timeout_ms;
  cluster_settings.disk = disk.get();
  cluster_settings.history = {options.history_max_revisions, options.history_max_age_ms};
  cluster_settings.access = access;
  cluster_settings.acquaintances = acquaintances;
  cluster_settings.is_secured = secured.certificates() != nullptr;
  cluster_settings.certificates = secured.certificates();
  cluster_settings.is_plain_allowed = options.also_plain;
  cluster_settings.is_for_this_machine = is_for_this_machine;
  cluster_settings.started_at_ms = [this, started = actors::system_boot_time()] {
    const auto up = std::chrono::duration_cast<std::chrono::milliseconds>(actors::system_boot_time() - started).count();
    clock.begin();  // called only when this node leads
    const auto now_ms = unix_ms(clock.now());
    return now_ms - std::min(now_ms, static_cast<std::uint64_t>(up));
  };
#ifdef KAHUNA_FAULT_POINTS
  // Tests that spread the leaders of many clusters shorten the pause.
  if (const char* quiet_ms = std::getenv("KAHUNA_PLACING_PAUSE_MS"))
    cluster_settings.layout.pause = std::chrono::milliseconds(std::strtoll(quiet_ms, nullptr, 10));
#endif
  cluster_settings.make_link = [this](const routing::member& peer) { return spawn_link(peer); };
  cluster = system.spawn(actors::cluster_actor, std::move(cluster_settings));
  pace.tell([told = cluster](const pace_reading& reading) { actors::post(told, actors::pace_seen{reading}); });
}

void running_node::implementation::spawn_gateway(std::vector<int> listening) {
  actors::gateway_settings settings;
  settings.listening = std::move(listening);
  settings.inbox = inbox;
  while (connection_systems.size() < connection_threads) {
    auto& thread = *connection_systems.emplace_back(std::make_unique<messages::broker_system>());
    settings.connection_threads.push_back(actors::spawn_connection_thread(thread.system, inbox));
  }
  const auto open_files = shares_of_open_files(memory.total);
  settings.connections_max = open_files.connections_max;
  settings.handshakes_max = std::min(settings.handshakes_max, settings.connections_max);
  settings.descriptors_kept_free = open_files.kept_free;
  settings.self = member.self;
  settings.incarnation = member.incarnation;
  settings.acquaintances = acquaintances;
  settings.claimed = [this] { stop_as_claimed(options.data_dir); };
  settings.map = member.newest;
  settings.value_bytes_max = static_cast<std::uint32_t>(options.max_value_size);
  settings.election_timeout_ms = options.election_timeout_ms;
  settings.first_token = random_number() | 1;
  settings.clock = &clock;
  settings.events = events.get();
  settings.metrics = &metrics;
  settings.level = &level;
  settings.certificates = secured.certificates();
  settings.is_plain_allowed = options.also_plain;
  settings.access = access;
  settings.audited = &secured.auditor();
  settings.replica_states = replica_states;
  settings.http_load = http_load;
  settings.resources = [this, started_at = std::chrono::steady_clock::now()] {
    const auto space = disk->last().space;
    const auto uptime = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - started_at);
    return messages::node_resources{space.total_bytes - space.withheld_bytes, space.free_bytes,
                                    read_own_process().resident_bytes, memory.total,
                                    static_cast<std::uint64_t>(uptime.count())};
  };
  settings.request_bytes_max = memory.native_requests;
  settings.unread_bytes_max = std::min(settings.unread_bytes_max, memory.native_answers / 2);
  settings.connection_unread_bytes_max = std::min(settings.connection_unread_bytes_max, memory.native_answers / 3);
  if (memory.native_unfinished != 0)
    settings.unfinished_frames_max = std::clamp<std::size_t>(
        memory.native_unfinished / messages::frame_bytes_max(settings.value_bytes_max), 4, settings.unfinished_frames_max);
  gateway = caf::actor_cast<actors::gateway_handle>(system.middleman().spawn_broker(actors::gateway_actor, settings, cluster));
}

void running_node::implementation::spawn_confirmer() {
  if (options.read_mode != config::read_mode::read_index) return;
  const auto timeout = std::chrono::milliseconds(options.election_timeout_ms) / tick_of(options) + 1;
  confirmer = system.spawn(actors::confirmer_actor,
                           actors::confirmer_settings{member.self, static_cast<std::uint64_t>(timeout), replica_states});
}

// Also called by the cluster's actor, when members join.
actors::link_handle running_node::implementation::spawn_link(const routing::member& peer) {
  actors::link_settings settings;
  settings.peer = peer.id;
  settings.peer_name = peer.name;
  settings.waiting_replies = std::make_shared<memory_claim>(partition_budget);
  settings.connection.address = peer.address;
  settings.connection.frame_bytes_max = messages::frame_bytes_max(static_cast<std::uint32_t>(options.max_value_size));
  settings.connection.seed = random_number();
  settings.connection.refused_pause = refused_pause;
  settings.connection.expected = peer.id;
  // If all members have moved, the addresses in the map are useless.
  if (options.is_initial_cluster_given)
    for (const auto& [name, address] : options.initial_members)
      if (name == peer.name && !routing::is_same_endpoint(address, peer.address))
        settings.connection.other_addresses = {address};
  settings.connection.is_unsure = peer.state == routing::member_state::joining;
  settings.connection.hello.role = messages::connection_role::node;
  settings.connection.hello.cluster_id = member.newest.cluster_id;
  settings.connection.hello.node = member.self;
  settings.connection.hello.incarnation = member.incarnation;
  settings.connection.hello.election_timeout_ms = options.election_timeout_ms;
  settings.connection.hello.zone = zone;
  if (secured.certificates() != nullptr) {
    settings.connection.certificates = [files = secured.certificates()] {
      return result<std::shared_ptr<const security::credentials>>(files->current());
    };
    settings.connection.expected_name = peer.name;
    settings.connection.is_plain_allowed = options.also_plain;
    settings.connection.renewal = renewal;
  }
  settings.clock = &clock;
  clock.add_member(peer.id);
  settings.events = events.get();
  settings.acquaintances = acquaintances;
  settings.log_writer = log_writer;
  settings.confirmer = confirmer;
  settings.is_formed_as_planned = member.newest.is_formed_as_planned;
  settings.on_other_formation = [this, name = peer.name](const messages::welcome& other) {
    const replica::formation_rank own(member.newest, !acquaintances->takes_part());
    if (!may_form_otherwise || own.has_had_leader || has_followed_a_cluster()) return;
    if (replica::formation_rank(other.map, routing::is_waiting(other.known, other.node)) <= own) return;
    events->write(severity::info, "starting again", {{"reason", name + " forms the cluster with other logs than this node"}});
    restart_to_form_like(other.map);
  };
  return caf::actor_cast<actors::link_handle>(system.middleman().spawn_broker(actors::link_actor, settings, gateway, cluster));
}

void running_node::implementation::wire() {
  actors::cluster_wiring wiring{gateway, links, {}, {}, log_writer, {}};
  actors::hosted_partitions kept;
  for (const auto& [id, replica] : hosted) {
    wiring.partitions[id] = replica.partition;
    wiring.raft_peers[id] = replica.raft_peer;
    kept.partitions.push_back(replica.partition);
  }
  actors::post(gateway, actors::gateway_wiring{log_writer, wiring.partitions, wiring.raft_peers, links});
  actors::post(data_keeper, std::move(kept));

  auto settings = std::make_shared<actors::replica_host_settings>();
  settings->self = member.self;
  settings->map = member.newest;
  settings->data = directory->data();
  settings->hosted = std::move(hosted);
  settings->open = [this](partition_id id, const routing::partition_map& map) {
    auto opened = open_replica(id, replica::beginning_of_added(map, member.self, id));
    if (!opened) actors::die(static_cast<actors::fatal_status>(opened.error().exit_status), opened.error().message);
    return std::move(opened.value());
  };
  settings->remember = [this](const routing::partition_map& newest) {
    if (const auto failure = directory->remember(newest))
      actors::die(failure->is_out_of_room ? actors::fatal_status::out_of_room : actors::fatal_status::failed,
                  "the partition map could not be written, so the node stops: " + failure->message);
    may_form_otherwise = false;
    // Raised only once the map is on disk.
    if (newest.level > level.get())
      events->write(severity::info, "format level raised", {{"level", std::to_string(newest.level)}});
    if (routing::is_formed(newest)) level.note_formed(routing::formed_at_ms(newest.version));
    level.raise(newest.level);
    static_cast<void>(secured.expect_members(newest.members.size()));
  };
  settings->remember_access = [this](const access::access_record& newest) {
    if (const auto failure = directory->remember(newest))
      actors::die(failure->is_out_of_room ? actors::fatal_status::out_of_room : actors::fatal_status::failed,
                  "the users and rights could not be written, so the node stops: " + failure->message);
  };
  settings->events = events.get();
  replica_host = system.spawn<caf::detached>(actors::replica_host_actor, std::move(settings),
                                             actors::replica_host_peers{cluster, gateway, data_keeper, log_writer});
  wiring.replica_host = replica_host;
  wiring.compactor = compactor;
  wiring.confirmer = confirmer;
  // Sent before the cluster's actor starts to report newer links.
  actors::post(replica_host, actors::links_changed{links});
  // Work may remain from before a restart.
  actors::post(replica_host, actors::map_changed{member.newest});
  actors::post(cluster, std::move(wiring));
  actors::post(cluster, actors::zone_heard{member.self, zone});
}

}  // namespace kahuna::node
