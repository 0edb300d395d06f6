#include "actors/cluster/cluster_actor.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "actors/partition/raft_peer_actor.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = cluster_pointer;

constexpr std::chrono::milliseconds leaders_repeat_interval{1000};
constexpr std::chrono::milliseconds status_timeout{1000};
constexpr std::uint64_t sweep_interval_ticks = 4;  // of partitions: what they do in the background waits that long

routing::member_told member_report_of(const messages::node_condition& told) {
  return {told.node, told.start, told.is_ready, told.unreached};
}

void take_seen(self_pointer self, const peer_seen& seen) {
  auto& state = self->state;
  const bool is_news = state.peers.on_seen(seen);
  state.access->on_peer(seen);
  if (!is_news) return;
  state.disk->tell_partitions();
  state.readiness->expect_lag();
  state.members->tell_reachable();
  // Clients that ask a new node for the others get their addresses from it at once.
  if (seen.is_connected) return state.members->send_to(seen.peer, state.condition->own());
  for (const auto& [partition, peer] : state.members->wiring().raft_peers) tell_raft(self, peer, raft::connection_lost{seen.peer});
}

void on_tick(self_pointer self) {
  auto& state = self->state;
  auto& members = *state.members;
  const auto& wiring = members.wiring();
  post_to_self<cluster_message>(self, node_tick{}, state.settings.tick_interval);
  if (takes_part(state)) members.tick_logs();
  members.send_to_all(node_tick{});
  post(self, wiring.gateway, node_tick{});
  if (wiring.confirmer) post(self, wiring.confirmer, node_tick{});

  ++state.ticks;
  if (state.ticks % sweep_interval_ticks == 0) {
    state.disk->follow_horizons();
    for (const auto& [id, partition] : wiring.partitions) post(self, partition, sweep_tick{members.map().history});
    post(self, wiring.log_writer, node_tick{});
  }

  members.step(routing::membership_tick{});
  state.access->tick();
  state.leaders->place();
  state.readiness->watch_leaders();

  // Lost or refused news is repeated now and then; it is small.
  if (state.ticks % static_cast<std::uint64_t>(leaders_repeat_interval / state.settings.tick_interval) != 0) return;
  members.tell_version();
  state.access->watch();
  state.disk->look();
  state.condition->tell();
  state.readiness->watch();
  // Others may have met members that this node has not.
  members.tell_reachable();
  members.step(member_report_of(state.condition->own()));
  if (const auto& address = state.settings.address; !address.empty()) members.step(routing::address_told{state.settings.self, address});
  state.leaders->tell();
  state.leaders->forget_silent();
  state.peers.count_silence();
}

// Collects the replicas' answers; whoever does not answer in time is left out.
struct status_round {
  node_status status;
  std::size_t outstanding = 0;
  std::function<void(node_status&)> done;

  // Of a partition that shares a log: where that stands.
  void take_shared_logs() {
    for (const auto& partition : status.partitions) {
      if (partition.log == partition.partition) continue;
      const auto find = [&](partition_id id) {
        return std::find_if(status.replicas.begin(), status.replicas.end(), [&](const auto& r) { return r.partition == id; });
      };
      const auto own = find(partition.partition);
      const auto shared = find(partition.log);
      if (own == status.replicas.end() || shared == status.replicas.end()) continue;
      *own = *shared;
      own->partition = partition.partition;
      own->received_snapshot_bytes = 0;  // they count for the host alone
    }
  }

  void one_less() {
    if (--outstanding != 0) return;
    take_shared_logs();
    for (const auto& partition : status.partitions)
      status.conditions.front().history_since_ms = std::max(status.conditions.front().history_since_ms, partition.figures.collected_below_ms);
    done(status);
  }
};

}  // namespace

void tell_raft(self_pointer self, const raft_peer_handle& peer, raft::raft_input input) {
  raft_inputs news;
  news.inputs.push_back(std::move(input));
  post(self, peer, std::move(news));
}

void collect_status(self_pointer self, std::function<void(node_status&)> done) {
  const auto& state = self->state;
  const auto& connected = state.peers.connected();
  const auto& wiring = state.members->wiring();
  auto round = std::make_shared<status_round>();
  round->status.map = state.members->map();
  round->status.alive.push_back(state.settings.self);
  round->status.alive.insert(round->status.alive.end(), connected.begin(), connected.end());
  round->status.leaders = state.leaders->all();
  round->status.conditions.push_back(state.condition->own());
  for (const auto& [peer, condition] : state.peers.conditions()) round->status.conditions.push_back(condition);
  round->outstanding = wiring.raft_peers.size() + wiring.partitions.size() + 1;
  round->done = [self, done = std::move(done)](node_status& status) {
    status.readiness = self->state.readiness->judge(status.replicas);
    self->state.condition->put_troubles(status.conditions.front());
    done(status);
  };
  for (const auto& [partition, peer] : wiring.raft_peers)
    self->request(peer, status_timeout, get_status{})
        .then(
            [round](replica_status& replica) {
              round->status.replicas.push_back(std::move(replica));
              round->one_less();
            },
            [round](caf::error&) { round->one_less(); });
  for (const auto& [id, partition] : wiring.partitions)
    self->request(partition, status_timeout, get_status{})
        .then(
            [round](partition_status& status) {
              round->status.partitions.push_back(std::move(status));
              round->one_less();
            },
            [round](caf::error&) { round->one_less(); });
  round->one_less();
}

cluster_handle::behavior_type cluster_actor(self_pointer self, cluster_settings settings) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.settings = std::move(settings);
  state.members = std::make_unique<cluster_members>(self);
  state.access = std::make_unique<cluster_access>(self);
  state.leaders = std::make_unique<cluster_leaders>(self);
  state.pace = std::make_unique<cluster_pace>(self);
  state.disk = std::make_unique<cluster_disk>(self);
  state.readiness = std::make_unique<cluster_readiness>(self);
  state.condition = std::make_unique<cluster_condition>(self);
  return {on_each<cluster_message>(
      [=](const cluster_wiring& wiring) {
        self->state.members->on_wiring(wiring);
        self->state.condition->tell();  // to those that were connected before
        on_tick(self);
      },
      [=](const leaders_changed& news) {
        auto& current = self->state;
        current.leaders->on_own(news);
        const auto is_system = [](const routing::partition_leader& known) { return known.partition == partition_id{0}; };
        if (std::none_of(news.partitions.begin(), news.partitions.end(), is_system)) return;
        // The table knows the last one: the news may have several leaders of a partition, or come late.
        const bool is_leading = current.leaders->of(partition_id{0}).leader == current.settings.self;
        // A cluster that this node forms was not there before it was started.
        const auto& started_at_ms = current.settings.started_at_ms;
        current.members->step(routing::system_leadership{is_leading, is_leading && started_at_ms ? started_at_ms() : 0});
        current.access->lead(is_leading);
      },
      [=](const leaders_heard& news) { self->state.leaders->on_heard(news); },
      [=](const peer_seen& seen) {
        take_seen(self, seen);
      },
      [=](const peer_unreached& news) { self->state.readiness->on_unreached(news); },
      [=](const map_heard& heard) { self->state.members->on_map(heard.peer, heard.news); },
      [=](const trouble_told& told) { self->state.condition->take(told); },
      [=](condition_heard& heard) {
        auto& current = self->state;
        const auto node = heard.condition.node;
        const auto room = heard.condition.disk_room;
        current.members->step(routing::address_told{node, heard.condition.address});
        current.members->step(member_report_of(heard.condition));
        current.settings.http->heard(node, heard.condition.http_address);
        if (current.peers.on_condition(std::move(heard.condition)).disk_room != room) current.disk->tell_partitions();
      },
      [=](const zone_heard& heard) {
        if (heard.peer != self->state.settings.self) self->state.peers.note_reached();
        self->state.members->step(routing::zone_told{heard.peer, heard.zone});
      },
      [=](const disk_changed&) {
        self->state.disk->tell_partitions();
        self->state.condition->tell();
      },
      [=](history_measured& news) { self->state.disk->on_measured(news); },
      [=](const compact_everything&) { self->state.disk->compact_all_files(); },
      [=](const everything_compacted& report) { self->state.disk->on_compacted(report); },
      [=](system_answer& answer) { self->state.members->on_system_answer(answer); },
      [=](group_ordered& ordered) { self->state.members->on_group_order(ordered); },
      [=](group_reported& reported) { self->state.members->on_group_report(reported); },
      [=](membership_asked& asked) { self->state.members->on_command(asked); },
      [=](access_heard& heard) { self->state.access->on_heard(heard); },
      [=](const access_taken& taken) { self->state.access->on_version_followed(taken); },
      [=](access_asked& asked) { self->state.access->on_command(asked); },
      [=](const replicas_changed& news) { self->state.members->on_replicas(news); },
      [=](const log_rests& news) { self->state.members->on_rest(news); },
      [=](const hosting_settled& news) { self->state.members->on_settled(news); },
      [=](const pace_seen& seen) { self->state.pace->take(seen); },
      [=](const hand_over_all&) { self->state.leaders->hand_over_all(); },
      [=](const node_tick&) { on_tick(self); },
      [=](const stop&) {
        self->state.members->send_to_all(stop{});
        self->quit();
      }),
      [=](const get_status&) -> caf::result<node_status> {
        auto promise = self->make_response_promise<node_status>();
        collect_status(self, [promise](node_status& status) mutable { promise.deliver(std::move(status)); });
        return promise;
      }};
}

}  // namespace kahuna::actors
