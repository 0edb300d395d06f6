#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "actors/post.hpp"
#include "node/node_parts.hpp"

namespace kahuna::node {

namespace {

// Open transactions delay a handover by up to a second, and so may one attempt to copy the ephemeral keys.
constexpr std::chrono::milliseconds handover_time_max{3000};
// From the beginning of a stop, for the ports' requests and Redis transactions. Requests that are still under way then get
// web_system::drain_time_max more.
constexpr std::chrono::milliseconds finishing_time_max{2000};

}  // namespace

void running_node::implementation::stop_actors() {
  if (disk) disk->tell(nullptr);
  http.reset();
  pace.tell(nullptr);
  checker.stop();
  if (reading != nullptr) reading->stop();
  if (gateway) actors::post(gateway, actors::stop{});
  if (cluster) actors::post(cluster, actors::stop{});
  // Before wire(), nothing else stops these actors.
  if (!replica_host) {
    for (const auto& [peer, link] : links) actors::post(link, actors::stop{});
    for (auto& [id, replica] : hosted) {
      actors::post(replica.partition, actors::stop{});
      stores_left.push_back(std::move(replica.store));
      readers_left.push_back(std::move(replica.reader));
    }
  } else {
    actors::post(replica_host, actors::stop{});
  }
  if (confirmer) actors::post(confirmer, actors::stop{});
  if (log_writer) actors::post(log_writer, actors::stop{});
  if (data_keeper) actors::post(data_keeper, actors::stop{});
  if (compactor) {
    for (const auto& files : {directory->data(), directory->log_files()}) files->stop_compacting();
    actors::post(compactor, actors::stop{});
  }
  // Before the handles are reset: the replica_host and the cluster's actor may still read them for new replicas or links.
  system.await_all_actors_done();
  for (const auto& thread : connection_systems) thread->system.await_all_actors_done();
  gateway = actors::gateway_handle();
  cluster = actors::cluster_handle();
  links.clear();
  hosted.clear();
  replica_host = actors::replica_host_handle();
  log_writer = actors::log_writer_handle();
  data_keeper = actors::data_keeper_handle();
  compactor = actors::compactor_handle();
  confirmer = actors::confirmer_handle();
}

// Hands over leaderships while the node still answers, so that no election is needed.
void running_node::implementation::hand_over() {
  const auto deadline = std::chrono::steady_clock::now() + handover_time_max;
  const auto leads_any = [&](const actors::node_status& status) {
    return std::any_of(status.leaders.begin(), status.leaders.end(),
                       [&](const auto& entry) { return entry.leader == member.self; });
  };
  auto known = status();
  if (!known || known->alive.size() < 2) return;
  // The order is repeated, because it is declined while transactions are open.
  do {
    actors::post(cluster, actors::hand_over_all{});
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    known = status();
  } while (known && leads_any(*known) && std::chrono::steady_clock::now() < deadline);
}

// Stops taking requests first, and closes the stores last.
void running_node::stop() {
  auto& node = *implementation_;
  node.events->write(severity::info, "stopping", {});
  const auto deadline = std::chrono::steady_clock::now() + finishing_time_max;
  node.http_places->note_leaving();
  node.hand_over();
  // The actors would wait for the disk. Acknowledged writes are durable without them.
  if (node.pace.reading().is_hanging) {
    node.events->write(severity::warn, "stopped while the disk hangs", {{"data_dir", node.options.data_dir}});
    ::_exit(exit_status());
  }
  // The http port ends last, because a balancer cuts the Redis connections of a node that does not answer its checks.
  while (node.http_places->has_conversations() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  if (node.http) node.http->drain(deadline);
  node.stop_actors();
  // Not needed for safety, but saves the next start from replaying the log.
  if (const auto failure = node.directory->data()->flush())
    node.events->write(severity::error, "the data could not be flushed; it will be replayed from the log",
                       {{"reason", failure->message}});
  node.events->write(severity::info, "stopped", {});
}

}  // namespace kahuna::node
