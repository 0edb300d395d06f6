#include "actors/gateway/gateway_connections.hpp"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "core/routing/addressing.hpp"
#include "messages/connection/certificate_rules.hpp"
#include "messages/connection/connection_reset.hpp"

namespace kahuna::actors {

namespace {

constexpr std::size_t nodes_addresses_max = 1024;
constexpr std::size_t plain_addresses_max = 1024;
constexpr std::size_t plain_named_max = 10;
// A client that leaves less unread holds no memory worth its connection.
constexpr std::size_t stalled_bytes_min = 256 << 10;
constexpr std::chrono::milliseconds progress_interval{500};  // as often as a node pings
constexpr duration plain_telling_interval = std::chrono::minutes(1);

// IPv6 sockets show IPv4 addresses as ::ffff:10.0.0.1.
std::string_view plain_address(std::string_view address) {
  constexpr std::string_view mapped = "::ffff:";
  return address.starts_with(mapped) ? address.substr(mapped.size()) : address;
}

}  // namespace

gateway_connection* gateway_connections::find(std::uint64_t number) {
  const auto found = connections_.find(number);
  return found == connections_.end() ? nullptr : found->second.get();
}

gateway_connection* gateway_connections::find(caf::io::connection_handle handle) {
  const auto found = by_handle_.find(handle.id());
  return found == by_handle_.end() ? nullptr : found->second;
}

// --- beginning ----------------------------------------------------------------------------------------------------

void gateway_connections::tell_too_many(std::string detail, instant now) {
  log_.write(severity::warn, "connection closed", "too many connections", std::move(detail), now);
  settings_.metrics->connection_closed("too many connections");
}

bool gateway_connections::is_members_address(const std::string& full) const {
  const auto address = plain_address(full);
  if (nodes_addresses_.contains(address)) return true;
  const auto& members = settings_.map.members;
  return std::any_of(members.begin(), members.end(), [&](const routing::member& m) {
    const auto known = routing::parse_endpoint(m.address);
    return known && known->host == address;
  });
}

void gateway_connections::open(caf::io::connection_handle handle, bool is_stopping, instant now) {
  auto address = owner_.remote_addr(handle);
  const auto sockets = std::accumulate(thread_sockets_.begin(), thread_sockets_.end(), by_handle_.size());
  // Handshakes take time: many new clients must not keep members out.
  const bool is_urgent = settings_.certificates != nullptr && is_members_address(address);
  if (is_stopping || sockets >= settings_.connections_max || (handshaking_ >= settings_.handshakes_max && !is_urgent)) {
    tell_too_many(address, now);
    // A TLS client can't read a clear-text refusal, and would conclude that this node has no certificates. Cut off, it retries.
    if (settings_.certificates != nullptr) return messages::cut_off(owner_, handle);
    messages::broker_stream stream(owner_, handle, messages::handshake_frame_bytes_max);
    stream.append(
        messages::frame_kind::refusal,
        messages::refusal{{errc::unavailable, "this node accepts no more connections, because it has " +
                                                  std::to_string(sockets) + "; close some, or raise its limit of open files"},
                          false});
    stream.flush();
    messages::cut_off(owner_, handle);
    return;
  }
  auto& connection = add(settings_.inbox->draw_number(), handle, std::move(address), now);
  by_handle_.emplace(handle.id(), &connection);
  connection.stream.start();
  if (settings_.certificates == nullptr) return;
  connection.judged_by = settings_.certificates->current();
  connection.channel = std::make_shared<accepted_channel>(connection.number, connection.judged_by, is_urgent, ask_handshaker_);
  connection.stream.protect(connection.channel);
}

gateway_connection& gateway_connections::add(std::uint64_t number, caf::io::connection_handle handle, std::string address,
                                             instant now) {
  auto& connection = *(connections_[number] = std::make_unique<gateway_connection>(number, owner_, handle, now));
  connection.remote_address = std::move(address);
  connection.read_at = now;
  ++handshaking_;
  return connection;
}

void gateway_connections::let_in(gateway_connection& connection) {
  --handshaking_;
  if (connection.hello.role == messages::connection_role::client) {
    connection.peer = messages::frame_sender::client;
    connection.client_id = connection.hello.client_id;
    const auto* owner = connection.owner();
    if (owner != nullptr) connection.user = owner->kind == security::owner_kind::user ? owner->name : security::text_of(*owner);
    // Where there are logins, only a member may say that it passes requests on.
    connection.is_relay = owner != nullptr ? !connection.acts_from.empty() : connection.hello.zone == messages::relay_mark;
    connection.address = plain_address(connection.acts_from.empty() ? connection.remote_address : connection.acts_from);
  } else {
    connection.peer = messages::frame_sender::node;
    connection.node = connection.hello.node;
    // The map may have a host name, and a member may connect from another address.
    if (connection.owner() != nullptr && nodes_addresses_.size() < nodes_addresses_max)
      nodes_addresses_.emplace(plain_address(connection.remote_address));
  }
  note_plain(connection);
  count_connection(connection, +1);
}

// --- bounds -------------------------------------------------------------------------------------------------------

void gateway_connections::count_unread(gateway_connection& connection, std::size_t bytes) {
  unread_bytes_ += bytes;
  unread_bytes_ -= std::exchange(connection.unread_bytes, bytes);
}

void gateway_connections::count_unfinished(gateway_connection& connection, std::size_t bytes) {
  unfinished_bytes_ += bytes;
  unfinished_bytes_ -= std::exchange(connection.unfinished_bytes, bytes);
}

void gateway_connections::count_connection(const gateway_connection& connection, int change) {
  if (!connection.is_client() && !connection.is_node()) return;
  const auto difference = static_cast<std::size_t>(change);
  (connection.is_client() ? clients_ : nodes_) += difference;
  if (connection.is_secured()) (connection.is_client() ? secured_clients_ : secured_nodes_) += difference;
  settings_.metrics->secured_connections(secured_clients_, secured_nodes_);
  settings_.metrics->connections(clients_, nodes_);
}

void gateway_connections::transferred(gateway_connection& connection, std::size_t bytes) {
  connection.stream.transferred(bytes);
  connection.has_read = true;
  count_unread(connection, connection.stream.unsent_bytes());
}

void gateway_connections::settle_received(gateway_connection& connection, const messages::receive_progress& read, instant now) {
  // Whole frames may come between a large one's parts.
  const auto large = read.large_frame;
  const bool is_another = std::exchange(connection.large_frame, large) != large || (read.had_frames && large == 0);
  if (!read.has_partial_frame) {
    connection.frame_began_at = instant{};
    return count_unfinished(connection, 0);
  }
  if (is_another || connection.frame_began_at == instant{}) connection.frame_began_at = now;
  count_unfinished(connection,
                   std::max((read.had_frames ? 0 : connection.unfinished_bytes) + read.bytes, read.large_frame_bytes));
  if (unfinished_bytes_ > settings_.unfinished_frames_max * messages::frame_bytes_max(settings_.value_bytes_max) &&
      (connection.is_client() || unfinished_bytes_ > messages::node_frame_bytes_max(settings_.value_bytes_max)))
    close_fullest(&gateway_connection::unfinished_bytes, "too much is half received", now);
}

void gateway_connections::close_unread(instant now) {
  while (unread_bytes_ > 2 * settings_.unread_bytes_max)
    close_fullest(&gateway_connection::unread_bytes, "answers are not read", now);
}

void gateway_connections::close_fullest(std::size_t gateway_connection::* bytes, std::string_view reason, instant now) {
  // Other nodes come last: their connections carry the heartbeats.
  const auto rank = [&](const auto& entry) {
    const auto held = (*entry.second).*bytes;
    return std::pair(held != 0 && !entry.second->is_node(), held);
  };
  const auto fullest = std::ranges::max_element(connections_, {}, rank);
  close(*fullest->second, reason, "", now);
}

void gateway_connections::close_overdue(instant now) {
  std::vector<std::pair<std::uint64_t, std::string_view>> overdue;
  for (const auto& [number, connection] : connections_) {
    if (std::exchange(connection->has_read, false) || connection->unread_bytes < stalled_bytes_min || !connection->is_client())
      connection->read_at = now;
    // Behind a slow link, a node's pings wait for its data. It would take the connection for silent, and send everything again.
    if (connection->is_node() && connection->frame_began_at != instant{} &&
        connection->heard_at > connection->progress_told_at + progress_interval) {
      connection->progress_told_at = now;
      send(*connection, messages::frame_kind::pong, messages::pong{});
    }
    if (connection->is_handshaking() && now > connection->opened_at + settings_.handshake_timeout)
      overdue.emplace_back(connection->number, "no hello in time");
    else if (connection->frame_began_at != instant{} && now > connection->frame_began_at + settings_.frame_timeout)
      overdue.emplace_back(connection->number, "a frame took too long");
    else if (now > connection->heard_at + settings_.silence_timeout)
      overdue.emplace_back(connection->number, "silence");
    else if (connection->unread_bytes > 2 * settings_.connection_unread_bytes_max ||
             now > connection->read_at + settings_.unread_timeout)
      overdue.emplace_back(connection->number, "answers are not read");
  }
  for (const auto& [number, reason] : overdue)
    if (auto* connection = find(number)) close(*connection, reason, "", now);
}

void gateway_connections::note_plain(const gateway_connection& connection) {
  if (settings_.certificates == nullptr || connection.is_secured() || plain_addresses_.size() == plain_addresses_max) return;
  plain_addresses_.insert((connection.is_node() ? "node at " : "client at ") +
                          std::string(plain_address(connection.remote_address)));
}

void gateway_connections::log_plain_peers(instant now) {
  if (!settings_.is_plain_allowed) return;
  if (plain_told_at_ == instant{}) plain_told_at_ = now;
  if (now < plain_told_at_ + plain_telling_interval) return;
  plain_told_at_ = now;
  for (const auto& [number, connection] : connections_)
    if (!connection->is_handshaking()) note_plain(*connection);
  std::string names;
  std::size_t named = 0;
  for (const auto& address : std::exchange(plain_addresses_, {}))
    if (++named <= plain_named_max) names += (names.empty() ? "" : ", ") + address;
  if (named > plain_named_max) names += " and " + std::to_string(named - plain_named_max) + " more";
  settings_.events->write(
      named == 0 ? severity::info : severity::warn, "also open without TLS",
      {{"without_tls", named == 0 ? "nobody" : names},
       {"reason", named == 0 ? "no connection without TLS for a minute; if that stays so, start without --also-plain"
                             : "these may do everything; give them certificates, then start without --also-plain"}});
}

void gateway_connections::close_those(const std::function<std::string(const gateway_connection&)>& why_not,
                                      std::string_view reason, instant now) {
  std::vector<std::pair<std::uint64_t, std::string>> found;
  for (const auto& [number, connection] : connections_)
    if (auto why = why_not(*connection); !why.empty()) found.emplace_back(connection->number, std::move(why));
  for (const auto& [number, why] : found)
    if (auto* connection = find(number)) close(*connection, reason, why, now);
}

void gateway_connections::close_distrusted(instant now) {
  if (settings_.certificates == nullptr) return;
  const auto newest = settings_.certificates->current();
  const auto wall = std::chrono::system_clock::now();
  std::vector<std::pair<std::uint64_t, std::string>> distrusted;
  std::size_t judged = 0;
  for (const auto& [number, connection] : connections_) {
    const auto* tls = connection->channel != nullptr ? connection->channel->tls() : nullptr;
    const auto* shown = tls != nullptr ? tls->peer() : nullptr;
    if (shown == nullptr) continue;
    // Links between nodes outlive it: a running cluster must not stop at midnight.
    if (!connection->is_node() && wall > shown->expires_at) {
      distrusted.emplace_back(connection->number, "the certificate of " + security::text_of(shown->owner) + " has expired");
      continue;
    }
    if (!connection->is_handshaking() && messages::is_removed(shown->owner, settings_.map)) {
      distrusted.emplace_back(connection->number, security::text_of(shown->owner) + " was removed from the cluster");
      continue;
    }
    if (connection->judged_by == newest || judged == settings_.judged_at_once_max) continue;
    ++judged;
    connection->judged_by = newest;
    if (auto wrong = tls->check_again(*newest, connection->is_node()))
      distrusted.emplace_back(connection->number, std::move(wrong->message));
  }
  for (const auto& [number, why] : distrusted)
    if (auto* connection = find(number)) close(*connection, "certificate not believed any more", why, now);
}

// --- ending -------------------------------------------------------------------------------------------------------

void gateway_connections::forget(gateway_connection& connection) {
  if (ended_) ended_(connection);
  if (connection.is_handshaking()) --handshaking_;
  count_connection(connection, -1);
  count_unread(connection, 0);
  count_unfinished(connection, 0);
  if (connection.far.thread) --thread_sockets_[*connection.far.thread];
  by_handle_.erase(connection.stream.handle().id());
  connections_.erase(connections_.find(connection.number));
}

void gateway_connections::end(gateway_connection& connection) {
  if (connection.far.actor) {
    pass(connection, {connection.number, messages::stream_ended{}});
    send_passed();
  }
  const auto handle = connection.stream.handle();
  forget(connection);
  messages::cut_off(owner_, handle);
}

void gateway_connections::drop(gateway_connection& connection, std::string_view reason) {
  settings_.metrics->connection_closed(reason);
  connection.stream.say_farewell();
  end(connection);
}

void gateway_connections::close(gateway_connection& connection, std::string_view reason, const std::string& detail,
                                instant now) {
  log_.write(severity::warn, "connection closed", reason, connection.remote_address + (detail.empty() ? "" : " ") + detail,
             now);
  drop(connection, reason);
}

}  // namespace kahuna::actors
