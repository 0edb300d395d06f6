// Handles each kind of frame. messages/frame_table.hpp decides which peer may send it.
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/gateway_parts.hpp"
#include "actors/post.hpp"
#include "core/base/refusals.hpp"
#include "core/routing/membership/placement.hpp"
#include "messages/connection/handshake.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::actors {

namespace {

using messages::frame_kind;
using messages::frame_sender;

// The reason to close the connection; nullopt: it stays open.
using complaint = std::optional<std::string>;

// --- stamps -------------------------------------------------------------------------------------------------------

void tell_refused(gateway_pointer self, timestamp stamp) {
  self->state.log->write(severity::warn, "clock refused", "a received stamp is too far ahead",
                         std::to_string(unix_ms(stamp)) + " ms", now_of(*self));
}

void observe(gateway_pointer self, timestamp stamp) {
  if (!self->state.settings.clock->observe_remote(stamp)) tell_refused(self, stamp);
}

void on_told(gateway_pointer self, const gateway_connection& connection, timestamp told) {
  if (!self->state.settings.clock->take_told(connection.node, told)) tell_refused(self, told);
}

// --- the handshake ------------------------------------------------------------------------------------------------

}  // namespace

void refuse_hello(gateway_pointer self, gateway_connection& connection, const connection_refusal& refusal) {
  note_refusal(self, connection, refusal);
  const auto& told = refusal.told;
  auto& connections = *self->state.connections;
  connections.send(connection, frame_kind::refusal, told);
  // A peer that is told to retry needs no warning: every start of a cluster has some.
  if (!told.is_final) return connections.drop(connection, "refused hello");
  connections.close(connection, "refused hello", told.reason.message, now_of(*self));
}

namespace {

// Closes the node's earlier connections: it uses one at a time, and the kernel resends the data of a closed socket until it
// arrives. An "I lead" that was 12 s late sent requests to a node that refused them, while the leader could not be heard.
void close_earlier(gateway_pointer self, const gateway_connection& newest) {
  auto& connections = *self->state.connections;
  std::vector<std::uint64_t> earlier;
  for (const auto& [number, connection] : connections.all())
    if (connection->is_node() && connection->node == newest.node && connection->number != newest.number)
      earlier.push_back(connection->number);
  constexpr auto reason = "a newer connection took its place";
  const auto now = now_of(*self);
  for (const auto number : earlier) {
    auto& connection = *connections.find(number);
    // A connection that was not silent was replaced on purpose, as with each new certificate.
    connection.is_renewed = now < connection.heard_at + std::chrono::seconds(1);
    if (connection.is_renewed)
      connections.drop(connection, reason);
    else
      connections.close(connection, reason, "", now);
  }
}

// Clients are let in before it, nodes after it.
void say_welcome(gateway_pointer self, gateway_connection& connection, std::uint16_t version) {
  auto& state = self->state;
  const auto& settings = state.settings;
  const auto bound = connection.is_client() ? messages::frame_bytes_max(settings.value_bytes_max)
                                            : messages::node_frame_bytes_max(settings.value_bytes_max);
  connection.stream.set_bound(bound);
  connection.stream.speak(version);
  const auto now = connection.is_client() ? settings.clock->told_to_clients() : settings.clock->told_to_nodes();
  auto map = map_for(state, connection, settings.map);
  connection.has_rules = !map.history.rules.empty();
  state.connections->send(connection, frame_kind::welcome,
                          messages::welcome{version, settings.self, settings.incarnation, now, std::move(map),
                                            settings.value_bytes_max, bound, settings.acquaintances->all()});
  connection.map_version = settings.map.version;
  connection.is_welcomed = true;
}

void accept_client(gateway_pointer self, gateway_connection& connection, std::uint16_t version) {
  auto& state = self->state;
  state.connections->let_in(connection);
  // The welcome depends on the client's rights.
  begin_client(self, connection);
  say_welcome(self, connection, version);
  state.connections->send(connection, frame_kind::leaders, messages::leaders{state.routes.leaders()});
}

result<std::uint16_t, messages::refusal> judge(const gateway_connection& connection, const gateway_settings& settings) {
  return messages::check_hello(connection.hello, {settings.map, settings.self});
}

// The node's report on the members, at least on itself, is on disk. A newer map may have removed it meanwhile.
void accept_node(gateway_pointer self, gateway_connection& connection) {
  auto& state = self->state;
  const auto verdict = judge(connection, state.settings);
  if (!verdict) return refuse_hello(self, connection, {verdict.error()});
  if (const auto refusal = admission_refusal(self, connection)) return refuse_hello(self, connection, *refusal);
  state.connections->let_in(connection);
  close_earlier(self, connection);
  if (connection.is_welcomed)
    state.connections->send(connection, frame_kind::introduction, messages::introduction{state.settings.acquaintances->all()});
  else
    say_welcome(self, connection, *verdict);
  post(self, state.cluster, zone_heard{connection.node, connection.hello.zone});
  if (connection.hello.election_timeout_ms != state.settings.election_timeout_ms)
    state.settings.events->write(severity::warn, "election timeouts differ",
                                 {{"node", routing::names_of(state.settings.map, {connection.node})},
                                  {"there_ms", std::to_string(connection.hello.election_timeout_ms)},
                                  {"here_ms", std::to_string(state.settings.election_timeout_ms)}});
}

// Compares the node's report on the members, at least on itself, with what is known here, and returns a refusal if they differ.
// Lets a waiting node in once the report is on disk.
std::optional<messages::refusal> meet(gateway_pointer self, gateway_connection& connection,
                                      const std::vector<routing::acquaintance>& told) {
  auto& state = self->state;
  const auto node = connection.hello.node;
  auto met = state.settings.acquaintances->meet(node, told);
  if (met.wrong)
    return met.wrong->member == node ? messages::refusal_of_lost_data(met.wrong->name)
                                     : messages::refusal_of_former_cluster(met.wrong->name);
  if (!met.is_noted)
    post(self, state.routes.wiring().log_writer,
         remember_members{connection.number, 0, std::move(met.learned), caf::actor_cast<gateway_handle>(self)});
  else if (connection.is_handshaking())
    accept_node(self, connection);
  return std::nullopt;
}

// Whether a node has sent the hello. A secured node believes that only with a node's certificate.
bool is_from_node(gateway_pointer self, const gateway_connection& connection) {
  const auto& hello = connection.hello;
  return hello.magic == messages::hello::magic_value && hello.role == messages::connection_role::node &&
         hello.node != no_node && !admission_refusal(self, connection);
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::act_for& asked) {
  return begin_acting(self, connection, asked);
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::hello& hello) {
  auto& state = self->state;
  const auto& settings = state.settings;
  connection.hello = std::move(hello);
  if (!state.routes.is_wired()) {
    if (is_from_node(self, connection)) settings.acquaintances->note_expected();
    refuse_hello(self, connection, {{{errc::unavailable, "this node is starting; retry"}, false}, refusal_cause::too_early});
    return std::nullopt;
  }
  const auto verdict = judge(connection, settings);
  if (const auto* refusal = verdict ? nullptr : &verdict.error()) {
    refuse_hello(self, connection, {*refusal});
    return std::nullopt;
  }
  if (const auto refusal = admission_refusal(self, connection)) {
    refuse_hello(self, connection, *refusal);
    return std::nullopt;
  }
  const auto version = *verdict;
  if (connection.hello.role == messages::connection_role::client) {
    accept_client(self, connection, version);
    return std::nullopt;
  }
  connection.peer = frame_sender::judged_node;
  const auto node = connection.hello.node;
  const std::vector<routing::acquaintance> itself{{node, connection.hello.incarnation}};
  if (const auto wrong = settings.acquaintances->find_contradiction(node, itself)) {
    refuse_hello(self, connection, {messages::refusal_of_lost_data(wrong->name)});
  } else {
    // Remembers nothing of a node before it has introduced itself: it may be of a former cluster.
    say_welcome(self, connection, version);
  }
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, const messages::introduction& body) {
  if (connection.is_handshaking() && (!connection.is_welcomed || connection.hello.is_probe))
    return "an introduction before its welcome";
  auto told = body.known;
  const auto is_itself = [&](const routing::acquaintance& one) { return one.node == connection.hello.node; };
  const auto itself = std::find_if(told.begin(), told.end(), is_itself);
  if (!routing::is_well_formed(told) || itself == told.end() || itself->incarnation != connection.hello.incarnation)
    return "a malformed introduction";
  const auto refused = meet(self, connection, told);
  if (!refused) {
    self->state.settings.acquaintances->on_known_by(connection.hello.node);
    return std::nullopt;
  }
  if (self->state.settings.acquaintances->on_claim(connection.hello.node, told)) self->state.settings.claimed();
  if (!connection.is_handshaking()) return refused->reason.message;
  refuse_hello(self, connection, {*refused});
  return std::nullopt;
}

// --- from clients -------------------------------------------------------------------------------------------------

// Returns the number that the asking client gives itself. A request that was passed on gets back its original identity.
std::uint64_t take_origin(const gateway_connection& connection, messages::client_request& request) {
  const auto origin = std::exchange(request.origin, std::nullopt);
  if (!origin) return connection.client_id;
  request.sequence = origin->number;
  request.floor = origin->floor;
  request.attempt += origin->tries - 1;
  return origin->client;
}

bool is_well_formed(const std::optional<messages::request_origin>& origin) {
  return !origin || (origin->client != 0 && origin->number != 0 && origin->tries != 0);
}

// Returns why the request cannot succeed, however often it is repeated.
std::optional<error> why_invalid(gateway_pointer self, const gateway_connection& connection, const client_rights* rights,
                                 const messages::client_request& request, const kv::request_summary& summary) {
  if (kv::is_internal(request.op)) return error{errc::invalid_argument, "only nodes may ask this"};
  if (!is_well_formed(request.origin))
    return error{errc::invalid_argument, "a request's origin needs a client, a number and tries above 0"};
  return rights != nullptr ? why_denied(self, connection, *rights, request.op, summary) : std::nullopt;
}

void on_requests(gateway_pointer self, gateway_connection& connection, messages::client_requests& body, instant now) {
  auto& state = self->state;
  const auto& settings = state.settings;
  observe(self, body.observed);
  const auto* rights = rights_of(state, connection);
  for (auto& request : body.requests) {
    const kv::request_summary summary(request.op);
    const auto refuse = [&](error why) {
      note_refused(self, connection, request, summary, why);
      answer_client(self, connection.number, request.sequence, request.attempt, std::move(why));
    };
    if (state.is_stopping) {
      refuse({errc::unavailable, "this node is stopping; ask another"});
      continue;
    }
    const bool is_waiting = kv::wait_ms_of(request.op) != 0;
    // The callers of an http port share a connection, so those with small requests go on while others leave answers unread.
    // A large answer to a read of one key is refused when it comes.
    const bool has_too_much_unread =
        connection.unread_bytes + connection.reply_bytes > settings.connection_unread_bytes_max ||
        (connection.unread_bytes != 0 && state.connections->unread_bytes() > settings.unread_bytes_max);
    auto invalid = why_invalid(self, connection, rights, request, summary);
    if (!invalid && ((!is_waiting && connection.requests >= settings.connection_requests_max) ||
                     refusal_now(state, request.op, "this node") || (has_too_much_unread && summary.may_answer_much))) {
      refuse(overloaded_for(std::chrono::milliseconds(50), "this node is overloaded"));
      continue;
    }
    // Invalid requests are load too, so they count toward the user's limits.
    if (rights != nullptr && refuse_beyond_limits(self, connection, *rights, request, summary)) continue;
    if (invalid) {
      refuse(std::move(*invalid));
      continue;
    }
    if (!is_waiting) ++connection.requests;
    const client_connection asking{connection.number, request.sequence, request.attempt};
    const auto client = take_origin(connection, request);
    if (rights != nullptr) rights->make_own(request.op);
    route(self, asking, rights != nullptr ? rights->number_of(client) : client, std::move(request), routing::may_go::anywhere,
          now, rights != nullptr ? lost_at_ms_of(state, *rights) : 0, &summary);
  }
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::client_requests& body) {
  on_requests(self, connection, body, connection.heard_at);
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::node_order order) {
  on_order(self, connection, std::move(order));
  return std::nullopt;
}

// --- from nodes ---------------------------------------------------------------------------------------------------

complaint take(gateway_pointer self, gateway_connection& connection, messages::peer_messages& body) {
  auto& state = self->state;
  on_told(self, connection, body.now);
  if (!state.settings.acquaintances->takes_part()) return std::nullopt;
  state.outbox->to_raft_peers(connection, body.envelopes);
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::forwarded_requests& body) {
  using routing::may_go;
  observe(self, body.observed);
  for (auto& forwarded : body.requests) {
    const peer_node from{connection.node, forwarded.token};
    if (auto why = refusal_now(self->state, forwarded.request.op, "the leader's node")) {
      self->state.outbox->return_to(from.node, {from.token, std::move(*why)});
      continue;
    }
    route(self, from, forwarded.client, std::move(forwarded.request),
          forwarded.may_pass_on ? may_go::to_leader : may_go::nowhere, now_of(*self), forwarded.lost_at_ms);
  }
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::forwarded_replies& body) {
  on_told(self, connection, body.now);
  for (auto& reply : body.replies) {
    // No other node can know the answer.
    const auto* asked = self->state.requests->find(reply.token);
    if (asked != nullptr && asked->forwarded_to == connection.node) answer(self, reply.token, std::move(reply.response));
  }
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::leaders& body) {
  // Nodes may only speak for themselves.
  std::erase_if(body.partitions, [&](const auto& entry) { return entry.leader != connection.node; });
  post(self, self->state.cluster, leaders_heard{std::move(body.partitions)});
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::map_news& body) {
  post(self, self->state.cluster, map_heard{connection.node, std::move(body)});
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::access_news& body) {
  post(self, self->state.cluster, access_heard{connection.node, std::move(body)});
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::group_order& body) {
  post(self, self->state.cluster, group_ordered{connection.node, std::move(body)});
  return std::nullopt;
}

// Answers on the same connection, where the other node waits.
complaint take(gateway_pointer self, gateway_connection& connection, const raft::leadership_question& question) {
  const auto& settings = self->state.settings;
  if (question.led.size() > settings.map.partitions) return "asks about more partitions than there are";
  // A node that may have lost its votes confirms nothing.
  self->state.connections->send(connection, frame_kind::leadership_answer,
                                settings.acquaintances->takes_part() ? settings.replica_states->answer(question)
                                                                     : raft::replica_states().answer(question));
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection&, messages::group_report& body) {
  post(self, self->state.cluster, group_reported{self->state.settings.self, std::move(body)});
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::node_condition& body) {
  body.node = connection.node;
  post(self, self->state.cluster, condition_heard{std::move(body)});
  return std::nullopt;
}

// --- from both ----------------------------------------------------------------------------------------------------

complaint take(gateway_pointer self, gateway_connection& connection, const messages::ping& probe) {
  self->state.connections->send(connection, frame_kind::pong, messages::pong{probe.token, self->state.settings.clock->wall()});
  return std::nullopt;
}

complaint take(gateway_pointer self, gateway_connection& connection, messages::relayed_order& order) {
  on_relayed(self, connection, std::move(order));
  return std::nullopt;
}

template <class Body>
complaint on_body(gateway_pointer self, gateway_connection& connection, std::string_view body) {
  auto decoded = messages::decode<Body>(body);
  if (!decoded) return decoded.error().message;
  return take(self, connection, *decoded);
}

std::string not_allowed(frame_sender peer, frame_kind kind) {
  if (peer == frame_sender::newcomer) return "a frame before its hello";
  if (peer == frame_sender::judged_node) return "a frame before its welcome";
  return "a frame of kind " + std::to_string(static_cast<int>(kind)) + ", which this connection may not send";
}

complaint on_frame(gateway_pointer self, gateway_connection& connection, frame_kind kind, std::string_view body) {
  if (connection.is_leaving || is_login_refused(self->state, connection)) return std::nullopt;
  if (!messages::may_send(connection.peer, kind)) return not_allowed(connection.peer, kind);
  switch (kind) {
    case frame_kind::login:
    case frame_kind::proof:
      if (connection.channel == nullptr || !connection.is_secured()) return "a password login without TLS";
      on_login(self, connection, {kind, body});
      return std::nullopt;
    case frame_kind::act_for:
      return on_body<messages::act_for>(self, connection, body);
    case frame_kind::hello:
      return on_body<messages::hello>(self, connection, body);
    case frame_kind::ping:
      return on_body<messages::ping>(self, connection, body);
    case frame_kind::client_requests:
      return on_body<messages::client_requests>(self, connection, body);
    case frame_kind::leaders:
      return on_body<messages::leaders>(self, connection, body);
    case frame_kind::cluster_request:
      return on_body<messages::cluster_request>(self, connection, body);
    case frame_kind::transfer_leader:
      return on_body<messages::transfer_leader>(self, connection, body);
    case frame_kind::membership_request:
      return on_body<messages::membership_request>(self, connection, body);
    case frame_kind::access_request:
      return on_body<messages::access_request>(self, connection, body);
    case frame_kind::relayed_order:
      return on_body<messages::relayed_order>(self, connection, body);
    case frame_kind::access_news:
      return on_body<messages::access_news>(self, connection, body);
    case frame_kind::introduction:
      return on_body<messages::introduction>(self, connection, body);
    case frame_kind::map_news:
      return on_body<messages::map_news>(self, connection, body);
    case frame_kind::merge_files:
      return on_body<messages::merge_files>(self, connection, body);
    case frame_kind::peer_messages:
      return on_body<messages::peer_messages>(self, connection, body);
    case frame_kind::forwarded_requests:
      return on_body<messages::forwarded_requests>(self, connection, body);
    case frame_kind::forwarded_replies:
      return on_body<messages::forwarded_replies>(self, connection, body);
    case frame_kind::group_order:
      return on_body<messages::group_order>(self, connection, body);
    case frame_kind::group_report:
      return on_body<messages::group_report>(self, connection, body);
    case frame_kind::leadership_question:
      return on_body<raft::leadership_question>(self, connection, body);
    case frame_kind::node_condition:
      return on_body<messages::node_condition>(self, connection, body);
    // Only a dialed node sends these (outbound_connection.hpp).
    case frame_kind::welcome:
    case frame_kind::refusal:
    case frame_kind::pong:
    case frame_kind::client_replies:
    case frame_kind::cluster_reply:
    case frame_kind::membership_reply:
    case frame_kind::challenge:
    case frame_kind::verdict:
    case frame_kind::access_reply:
    case frame_kind::leadership_answer:
      break;
  }
  return not_allowed(connection.peer, kind);
}

void close_failed(gateway_pointer self, gateway_connection& connection, const error& wrong, instant now) {
  const bool is_refused = wrong.code == errc::unauthenticated;
  // After a failed handshake no hello follows.
  if (is_refused && !connection.is_secured()) note_refusal(self, connection, {{wrong, true}});
  self->state.connections->close(connection, is_refused ? "no TLS with it" : "malformed input", wrong.message, now);
}

void on_frames(gateway_pointer self, gateway_connection* connection, std::size_t received_bytes, instant now) {
  auto& connections = *self->state.connections;
  const auto number = connection->number;
  bool had_frames = false;
  while (const auto frame = connection->stream.next()) {
    had_frames = true;
    const auto wrong = on_frame(self, *connection, frame->kind, frame->body);
    // The handler may have closed the connection.
    connection = connections.find(number);
    if (connection == nullptr) return;
    if (wrong) return connections.close(*connection, "malformed input", *wrong, now);
  }
  if (connection->stream.has_ended()) return connections.end(*connection);
  if (const auto& wrong = connection->stream.failure()) return close_failed(self, *connection, *wrong, now);
  // The far end passes only whole frames, and reports on the others.
  if (connection->far.actor) return;
  connection->stream.adapt_reads();
  connections.settle_received(*connection, connection->stream.progress(received_bytes, had_frames), now);
}

void on_bytes(gateway_pointer self, gateway_connection& connection, caf::io::new_data_msg& message) {
  const auto now = now_of(*self);
  connection.heard_at = now;
  const auto received_bytes = message.buf.size();
  connection.stream.take(message);
  on_frames(self, &connection, received_bytes, now);
}

// CAF reads each socket once in a round of its loop, and a round may include a long turn of a partition. A heartbeat would
// then wait for one such turn for each read's worth of bytes before it. So everything that a node has sent by now is read.
void on_arrived(gateway_pointer self, caf::io::connection_handle handle) {
  auto& connections = *self->state.connections;
  const auto socket = static_cast<int>(handle.id());
  int left = 0;
  if (connections.find(handle) == nullptr || ::ioctl(socket, FIONREAD, &left) != 0) return;
  caf::io::new_data_msg more{handle, {}};
  for (auto* connection = connections.find(handle); connection != nullptr && left > 0; connection = connections.find(handle)) {
    more.buf.resize(std::min<std::size_t>(left, messages::large_read_bytes_max));
    const auto count = ::recv(socket, more.buf.data(), more.buf.size(), MSG_DONTWAIT);
    if (count <= 0) return;
    more.buf.resize(count);
    left -= static_cast<int>(count);
    on_bytes(self, *connection, more);
  }
}

}  // namespace

void on_data(gateway_pointer self, caf::io::new_data_msg& message) {
  auto* connection = self->state.connections->find(message.handle);
  if (connection == nullptr) return;
  const bool may_have_more = connection->is_node() && message.buf.size() >= messages::read_bytes_max;
  on_bytes(self, *connection, message);
  if (may_have_more) on_arrived(self, message.handle);
  if (auto* open = self->state.connections->find(message.handle)) self->state.connections->hand_to_thread(*open);
}

void on_passed(gateway_pointer self, messages::passed_frame& frame, instant now) {
  auto& connections = *self->state.connections;
  if (const auto* opened = std::get_if<messages::stream_opened>(&frame.what))
    return connections.open(frame.connection, *opened, now);
  auto* connection = connections.find(frame.connection);
  if (connection == nullptr) return;
  if (const auto* sent = std::get_if<messages::send_progress>(&frame.what)) return connections.transferred(*connection, *sent);
  connection->heard_at = now;
  if (auto* asked = std::get_if<messages::client_requests>(&frame.what)) {
    if (connection->is_client() && !connection->is_leaving) on_requests(self, *connection, *asked, now);
  } else if (const auto* encoded = std::get_if<messages::encoded_frames>(&frame.what)) {
    connection->stream.feed(encoded->bytes.data(), encoded->bytes.size());
    on_frames(self, connection, 0, now);
  } else if (const auto* read = std::get_if<messages::receive_progress>(&frame.what)) {
    connections.settle_received(*connection, *read, now);
  } else if (const auto& failure = std::get<messages::stream_ended>(frame.what).failure) {
    close_failed(self, *connection, *failure, now);
  } else {
    connections.forget(*connection);
  }
}

void on_handshake_result(gateway_pointer self, greeting& done) {
  auto* connection = self->state.connections->find(done.connection);
  if (connection == nullptr) return;
  connection->channel->on_handshake_result(std::move(done));
  // Handles the data that came meanwhile.
  connection->stream.feed(nullptr, 0);
  connection->stream.flush();
  on_frames(self, connection, 0, now_of(*self));
}

void on_members_remembered(gateway_pointer self, const members_remembered& done) {
  auto& state = self->state;
  state.settings.acquaintances->note_done();
  auto* connection = state.connections->find(done.connection);
  if (connection != nullptr && connection->peer == frame_sender::judged_node) accept_node(self, *connection);
}

void send_map(gateway_pointer self, gateway_connection& connection) {
  auto& state = self->state;
  const auto& map = state.settings.map;
  const bool shows_rules = !map.history.rules.empty() && may_see_rules(state, connection);
  if (connection.map_version >= map.version && (connection.has_rules || !shows_rules)) return;
  connection.map_version = map.version;
  connection.has_rules = shows_rules;
  state.connections->send(connection, frame_kind::map_news,
                          messages::map_news{map.version, map_for(state, connection, map), 0});
}

}  // namespace kahuna::actors
