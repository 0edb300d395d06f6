#include "actors/partition/replica_host_actor.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = replica_host_handle::stateful_pointer<replica_host_state>;

void tell_logs(self_pointer self) {
  const auto& state = self->state;
  const auto logs = std::make_shared<std::vector<partition_handle>>(state.settings.map.partitions);
  for (const auto& [id, replica] : state.hosted) logs->at(id.value) = replica.partition;
  for (const auto* replicas : {&state.hosted, &state.stopping})
    for (const auto& [id, replica] : *replicas) post(self, replica.partition, logs_told{logs});
}

void tell_hosted(self_pointer self) {
  auto& state = self->state;
  tell_logs(self);
  replicas_changed news;
  hosted_partitions kept;
  for (const auto& [id, replica] : state.hosted) {
    news.partitions[id] = replica.partition;
    news.raft_peers[id] = replica.raft_peer;
    kept.partitions.push_back(replica.partition);
  }
  post(self, state.peers.data_keeper, std::move(kept));
  post(self, state.peers.gateway, news);
  post(self, state.peers.cluster, std::move(news));
}

void clear(self_pointer self, partition_id partition) {
  auto& data = *self->state.settings.data;
  if (const auto failure = persistence::data_store::clear(data, partition))
    die(actors::status_of(*failure), "the data could not be written, so the node stops: " + failure->message);
}

void note(self_pointer self, const char* what, partition_id partition) {
  self->state.settings.events->write(severity::info, what, {{"partition", std::to_string(partition.value)}});
}

void record(self_pointer self, partition_id partition, bool is_hosted) {
  post(self, self->state.peers.log_writer, record_replica{partition, is_hosted, replica_host_handle(self)});
}

void watch(self_pointer self, partition_id partition) {
  auto& state = self->state;
  state.alive[partition] = 2;
  self->monitor(state.hosted.at(partition).partition);
  self->monitor(state.hosted.at(partition).raft_peer);
}

// A whole log comes at once, so its replicas share one flush, and one announcement.
void begin_to_make(self_pointer self, const std::vector<partition_id>& made) {
  for (const auto partition : made) clear(self, partition);
  if (const auto failure = self->state.settings.data->flush())
    die(actors::status_of(*failure), "the data could not be flushed, so the node stops: " + failure->message);
  self->state.being_made += made.size();
  for (const auto partition : made) record(self, partition, true);
}

// Until another replica has heard the news, it may carry a dropped partition, or send its own to a dropped log, which would lose it.
// So the dropped replicas stop only when all have answered a question that follows the news.
void stop_after_the_news(self_pointer self, const std::vector<partition_handle>& dropped) {
  const auto& state = self->state;
  tell_hosted(self);
  const auto awaited = std::make_shared<std::size_t>(state.hosted.size() + state.stopping.size());
  const auto count = [=] {
    if (--*awaited == 0)
      for (const auto& partition : dropped) post(self, partition, stop{});
  };
  for (const auto* replicas : {&state.hosted, &state.stopping})
    for (const auto& [id, replica] : *replicas)
      self->request(replica.partition, caf::infinite, get_status_of{id})
          .then([=](const partition_status&) { count(); }, [=](const caf::error&) { count(); });
}

void compare(self_pointer self) {
  auto& state = self->state;
  if (state.is_stopping) return;
  const auto steps = state.hosting->compare();
  std::vector<partition_id> made;
  std::vector<partition_handle> dropped;
  for (const auto& step : steps.begin) {
    if (step.is_made)
      made.push_back(step.partition);
    else
      dropped.push_back(state.stopping.insert(state.hosted.extract(step.partition)).position->second.partition);
  }
  if (!made.empty()) begin_to_make(self, made);
  if (!dropped.empty()) stop_after_the_news(self, dropped);
  if (steps.settled) post(self, state.peers.cluster, hosting_settled{*steps.settled});
}

void take_recorded(self_pointer self, const replica_recorded& done) {
  auto& state = self->state;
  state.hosting->on_recorded(done.partition, done.is_hosted);
  if (state.is_stopping) return;
  if (done.is_hosted) {
    auto opened = state.settings.open(done.partition, state.hosting->map());
    post(self, opened.raft_peer, links_changed{state.links});
    state.hosted.emplace(done.partition, std::move(opened));
    watch(self, done.partition);
    note(self, "replica made", done.partition);
    if (--state.being_made == 0) tell_hosted(self);
  } else {
    clear(self, done.partition);
    note(self, "replica dropped", done.partition);
  }
  compare(self);
}

// Whoever sent something to the disk has sent it before it was down, so what is sent now comes after it.
void take_down(self_pointer self, const caf::down_msg& down) {
  auto& state = self->state;
  const auto is_its = [&](const auto& entry) {
    return caf::actor_cast<caf::actor_addr>(entry.second.partition) == down.source || caf::actor_cast<caf::actor_addr>(entry.second.raft_peer) == down.source;
  };
  const auto found = std::find_if(state.stopping.begin(), state.stopping.end(), is_its);
  // One that was not told to stop takes the process with it, by its own doing.
  if (found == state.stopping.end()) return;
  const auto partition = found->first;
  if (--state.alive.at(partition) > 0) return;
  state.alive.erase(partition);
  auto ended = state.stopping.extract(found);
  if (state.is_stopping) {
    // Others may still use its store.
    state.ended.push_back(std::move(ended.mapped()));
    if (state.stopping.empty()) self->quit();
    return;
  }
  record(self, partition, false);
}

}  // namespace

replica_host_handle::behavior_type replica_host_actor(self_pointer self, std::shared_ptr<replica_host_settings> settings,
                                                      replica_host_peers peers) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.settings = std::move(*settings);
  state.peers = std::move(peers);
  state.hosted = std::move(state.settings.hosted);
  std::set<partition_id> hosted;
  for (const auto& [id, replica] : state.hosted) {
    watch(self, id);
    hosted.insert(id);
  }
  state.hosting = std::make_unique<replica::hosting>(state.settings.self, state.settings.map, std::move(hosted));
  tell_logs(self);
  self->set_down_handler([=](const caf::down_msg& down) { take_down(self, down); });
  return {on_each<replica_host_message>(
      [=](const map_changed& news) {
        auto& current = self->state;
        if (current.hosting->take_map(news.map)) current.settings.remember(news.map);
        compare(self);
      },
      [=](const access_changed& news) {
        if (const auto& remember = self->state.settings.remember_access) remember(*news.record);
      },
      [=](const links_changed& news) { self->state.links = news.links; },
      [=](const replica_recorded& done) { take_recorded(self, done); },
      [=](const stop&) {
        auto& current = self->state;
        current.is_stopping = true;
        for (auto& [id, replica] : current.hosted) post(self, replica.partition, stop{});
        current.stopping.merge(current.hosted);
        if (current.stopping.empty()) self->quit();
      })};
}

}  // namespace kahuna::actors
