#include "actors/gateway/gateway_outbox.hpp"

#include <algorithm>
#include <utility>

#include "actors/gateway/gateway_parts.hpp"
#include "actors/post.hpp"
#include "messages/batch.hpp"

namespace kahuna::actors {

namespace {

constexpr std::size_t replies_reserved_max = 32;

std::size_t bytes_of_request(const kv::partition_request& request) { return kv::payload_bytes(request.op); }

}  // namespace

void gateway_outbox::want_drain() {
  if (std::exchange(is_drain_sent_, true)) return;
  post_to_self<gateway_message>(self_, actors::drain{});
}

void gateway_outbox::to_partition(partition_id partition, kv::partition_request&& request) {
  // Requests are long, so growing the list costs more than some unused room.
  constexpr std::size_t usual_batch = 8;
  auto& batch = to_partitions_[partition];
  if (batch.empty()) batch.reserve(usual_batch);
  batch.push_back(std::move(request));
  want_drain();
}

void gateway_outbox::drop_waiting(partition_id partition, std::uint64_t token) {
  dropped_[partition].push_back(token);
  want_drain();
}

void gateway_outbox::to_manager(const partition_asker& manager, kv::partition_reply reply) {
  to_managers_[manager].push_back(std::move(reply));
  want_drain();
}

void gateway_outbox::to_raft_peers(const gateway_connection& from, std::vector<messages::peer_envelope>& envelopes) {
  const std::chrono::milliseconds timeout(from.hello.election_timeout_ms);
  const auto& peers = self_->state.routes.wiring().raft_peers;
  for (auto& envelope : envelopes)
    if (peers.contains(envelope.partition))
      to_raft_peers_[envelope.partition].push_back({{from.node, std::move(envelope.body)}, timeout});
  want_drain();
}

void gateway_outbox::forward(node_id to, messages::forwarded_request request) {
  to_forward_[to].push_back(std::move(request));
  want_drain();
}

void gateway_outbox::return_to(node_id asking, messages::forwarded_reply reply) {
  to_return_[asking].push_back(std::move(reply));
  want_drain();
}

void gateway_outbox::to_client(gateway_connection& connection, std::uint64_t sequence, std::uint32_t attempt,
                               kv::operation_response&& response) {
  if (connection.replies.replies.empty()) connections_with_replies_.push_back(connection.number);
  connection.replies.replies.push_back({sequence, attempt, std::move(response)});
  want_drain();
}

void gateway_outbox::count_reply(gateway_connection& connection, std::size_t bytes) {
  connection.reply_bytes += bytes;
  reply_bytes_ += bytes;
}

void gateway_outbox::drain() {
  auto& state = self_->state;
  const auto& wiring = state.routes.wiring();
  is_drain_sent_ = false;
  reply_bytes_ = 0;
  std::map<partition_handle, carried_operations> carried;
  for (auto& [partition, requests] : std::exchange(to_partitions_, {})) {
    auto held = claim_large(requests, bytes_of_request, mailed_);
    carried[state.routes.log_of(partition)].by_partition.push_back({std::move(requests), partition, 0, std::move(held)});
  }
  for (auto& [carrier, operations] : carried) post(self_, carrier, std::move(operations));
  // Must follow the requests above, which may include these.
  for (auto& [partition, origins] : std::exchange(dropped_, {}))
    if (const auto there = wiring.partitions.find(partition); there != wiring.partitions.end())
      post(self_, there->second, requesters_gone{std::move(origins)});
  for (auto& [partition, input] : std::exchange(to_raft_peers_, {}))
    post(self_, wiring.raft_peers.at(partition), peer_input{std::move(input)});
  for (auto& [peer, requests] : std::exchange(to_forward_, {}))
    post(self_, wiring.links.at(peer), forward_requests{std::move(requests)});
  for (auto& asker : std::exchange(to_managers_, {}))
    std::visit([&](const auto& to) { post(self_, to, manager_answers{std::move(asker.second)}); }, asker.first);
  for (auto& [peer, replies] : std::exchange(to_return_, {}))
    if (const auto link = wiring.links.find(peer); link != wiring.links.end())
      post(self_, link->second, forward_replies{std::move(replies)});
  // Before time has begun here, now() is the last stamp from before the restart, and a client would date its next writes by
  // that.
  const auto now = connections_with_replies_.empty() ? timestamp{} : state.settings.clock->told_to_nodes();
  for (const auto number : connections_with_replies_) {
    auto* connection = state.connections->find(number);
    if (connection == nullptr) continue;
    auto& replies = connection->replies;
    // The next batch is probably as long.
    const auto expected = std::min(replies.replies.size(), replies_reserved_max);
    connection->reply_bytes = 0;
    replies.now = now;
    messages::send_in_batches(replies, &messages::client_replies::replies,
                              [&](messages::client_replies& batch) { state.connections->send_replies(*connection, batch); });
    if (replies.replies.capacity() > 2 * expected) replies.replies.shrink_to_fit();
    replies.replies.reserve(expected);
  }
  connections_with_replies_.clear();
  state.connections->send_passed();
  state.connections->close_unread(now_of(*self_));
}

}  // namespace kahuna::actors
