// The gateway's side of connections whose far end is on another thread (messages/connection/passed_frames.hpp).
#include <algorithm>
#include <utility>

#include "actors/gateway/connection_thread.hpp"
#include "actors/gateway/gateway_connections.hpp"
#include "actors/interfaces.hpp"
#include "actors/post.hpp"
#include "messages/batch.hpp"

namespace kahuna::actors {

void gateway_connections::divert(gateway_connection& connection, caf::actor to) {
  connection.far.actor = std::move(to);
  connection.stream.divert([this, &connection](std::vector<char> frames) {
    const auto bytes = sizeof(messages::passed_frame) + frames.size();
    if (to_pass_.empty()) post(caf::actor_cast<gateway_handle>(&owner_), drain{});
    pass(connection, {connection.number, messages::encoded_frames{std::move(frames)}, bytes});
  });
}

void gateway_connections::open(std::uint64_t number, const messages::stream_opened& opened, instant now) {
  auto& connection = add(number, {}, "127.0.0.1", now);
  divert(connection, opened.by);
  if (!opened.is_member || settings_.certificates == nullptr) return;
  connection.is_of_this_member = true;
  if (const auto* self = routing::find_member(settings_.map, settings_.self))
    connection.logged_in = peer_identity{{security::owner_kind::node, self->name}};
}

void gateway_connections::hand_to_thread(gateway_connection& connection) {
  if (thread_sockets_.empty() || !connection.is_client() || connection.stream.unsent_bytes() != 0) return;
  const auto handle = connection.stream.handle();
  const int socket = connection.stream.release_socket();
  if (socket < 0) return;
  by_handle_.erase(handle.id());
  const auto thread = static_cast<std::size_t>(std::ranges::min_element(thread_sockets_) - thread_sockets_.begin());
  ++thread_sockets_[thread];
  connection.far.thread = thread;
  auto stream = std::make_shared<messages::framed_stream>(std::exchange(
      connection.stream, messages::broker_stream(owner_, {}, messages::frame_bytes_max(settings_.value_bytes_max))));
  connection.stream.speak(stream->level());
  divert(connection, settings_.connection_threads[thread]);
  caf::anon_send(connection.far.actor, handed_socket{connection.number, socket, std::move(stream)});
}

void gateway_connections::pass(gateway_connection& connection, messages::passed_frame frame) {
  connection.far.unacknowledged_bytes += frame.bytes;
  auto& batch = to_pass_[caf::actor_cast<caf::abstract_actor*>(connection.far.actor)];
  if (!batch.first) batch.first = connection.far.actor;
  auto& frames = batch.second.frames;
  const auto* more = std::get_if<messages::encoded_frames>(&frame.what);
  const bool follows = more != nullptr && !frames.empty() && frames.back().connection == frame.connection;
  auto* before = follows ? std::get_if<messages::encoded_frames>(&frames.back().what) : nullptr;
  if (before == nullptr) return frames.push_back(std::move(frame));
  // The answers to one read take one write, so that a thread cannot fall behind a client that floods it with pings.
  before->bytes.insert(before->bytes.end(), more->bytes.begin(), more->bytes.end());
  frames.back().bytes += frame.bytes;
}

void gateway_connections::send_passed() {
  for (auto& [key, batch] : to_pass_) caf::anon_send(batch.first, std::move(batch.second));
  to_pass_.clear();
}

void gateway_connections::send_replies(gateway_connection& connection, messages::client_replies& batch) {
  if (!connection.far.actor) return send(connection, messages::frame_kind::client_replies, batch);
  std::size_t bytes = 0;
  for (const auto& reply : batch.replies) bytes += messages::item_bytes(reply);
  pass(connection, {connection.number, messages::client_replies{batch.now, std::exchange(batch.replies, {})}, bytes});
  count_unread(connection, connection.unsent_bytes());
}

void gateway_connections::transferred(gateway_connection& connection, const messages::send_progress& progress) {
  connection.far.unacknowledged_bytes -= progress.taken_bytes;
  connection.far.unsent_bytes = progress.unsent_bytes;
  connection.has_read |= progress.has_read;
  count_unread(connection, connection.unsent_bytes());
}

void gateway_connections::leave() {
  settings_.inbox->close();
  for (const auto& [number, connection] : connections_) {
    connection->stream.leave();
    if (!connection->has_socket()) pass(*connection, {number, messages::stream_ended{}});
  }
  send_passed();
  for (const auto& thread : settings_.connection_threads) caf::anon_send(thread, stop{});
}

}  // namespace kahuna::actors
