#include "actors/gateway/gateway.hpp"

#include <pthread.h>

#include <algorithm>
#include <map>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "actors/gateway/gateway_parts.hpp"
#include "actors/gateway/handshaker_actor.hpp"
#include "actors/gateway/connection_acceptor.hpp"
#include "core/replica/system_records.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/certificate_rules.hpp"

namespace kahuna::actors {

namespace {

// --- news ---------------------------------------------------------------------------------------------------------

// Of a request that will not be answered by the partition or node that it was given to. A write may still come to be applied.
void answer_lost(gateway_pointer self, const gateway_requests::unanswered& lost, errc of_read, const char* why) {
  // Locks and steps of transactions may be asked for again, and are answered like reads.
  if (!lost.is_write) note_unknown(self->state, lost.token);
  answer(self, lost.token, error{lost.is_write ? errc::leadership_lost : of_read, why});
}

// A former leader whose machine has died refuses nothing, so what was forwarded to it is refused here. An ephemeral write is not
// repeated at another leader, so only its answer can help. A refusal of a lock's request would deny that it may have been applied.
void take_leaders(gateway_pointer self, const leaders_changed& news) {
  auto& state = self->state;
  std::map<partition_id, node_id> successors;
  for (const auto& entry : news.partitions)
    if (entry.leader != no_node && entry.leader != state.routes.leaders().at(entry.partition.value).leader)
      successors.emplace(entry.partition, entry.leader);
  state.routes.take(news);
  const messages::leaders body{news.partitions};
  for (const auto& [number, connection] : state.connections->all())
    if (connection->is_client()) state.connections->send(*connection, messages::frame_kind::leaders, body);
  if (successors.empty()) return;
  const auto is_astray = [&](const gateway_request& request) {
    const auto successor = successors.find(request.partition);
    return successor != successors.end() && request.forwarded_to != no_node && request.forwarded_to != successor->second &&
           (request.is_write ? request.space != kv::durability::ephemeral : request.counts_as != counted::write);
  };
  for (const auto& request : state.requests->those(is_astray))
    answer_lost(self, request, errc::not_leader, "the partition has another leader now; retry");
}

// Clients hear of members that come and go, of a move, of the level, and of the replicas' places once these have settled. A node that was a member and
// is none any more is told so when it dials again.
void take_map(gateway_pointer self, const map_changed& news) {
  const auto former_name = [](const routing::partition_map& map, node_id node) {
    const auto found = std::ranges::find(map.former, node, &routing::former_member::id);
    return found != map.former.end() ? found->name : "node " + std::to_string(node.value);
  };
  auto& state = self->state;
  auto& connections = *state.connections;
  const bool is_for_clients = state.settings.map.members != news.map.members || state.settings.map.move != news.map.move ||
                              state.settings.map.level != news.map.level ||
                              (state.settings.map.placements != news.map.placements && std::ranges::all_of(news.map.placements, &routing::placement::is_settled));
  state.settings.map = news.map;
  state.settings.acquaintances->on_map(news.map);
  std::vector<std::pair<std::uint64_t, std::string>> former;  // with the node's name
  std::vector<std::uint64_t> outdated;
  std::vector<std::uint64_t> posing;
  for (const auto& [number, connection] : connections.all()) {
    if (connection->is_client() && is_for_clients && connection->unread_bytes <= state.settings.connection_unread_bytes_max) send_map(self, *connection);
    // Also one that is on its way in.
    const bool is_nodes = connection->is_node() || connection->peer == messages::frame_sender::judged_node;
    const auto node = connection->hello.node;
    const auto* owner = is_nodes ? connection->owner() : nullptr;
    if (owner != nullptr && messages::is_removed(*owner, news.map))
      former.emplace_back(connection->number, owner->name);
    else if (is_nodes && routing::is_former(news.map, node))
      former.emplace_back(connection->number, former_name(news.map, node));
    // It was not known yet when it came in.
    if (owner != nullptr && !messages::may_be(*owner, node, news.map)) posing.push_back(connection->number);
    // It dials again, and is told why it can't come in.
    if (connection->is_node() && connection->stream.level() < news.map.noted_level) outdated.push_back(connection->number);
  }
  const auto now = now_of(*self);
  for (const auto& [number, name] : former)
    if (auto* connection = connections.find(number)) connections.close(*connection, "no member any more", "is " + name + ", which was removed", now);
  for (const auto number : posing)
    if (auto* connection = connections.find(number)) connections.close(*connection, "has another node's certificate", "", now);
  for (const auto number : outdated)
    if (auto* connection = connections.find(number)) connections.close(*connection, "speaks an older format level", "", now);
}

// What waits for a replica that is gone is answered: its requester tries elsewhere.
void take_replicas(gateway_pointer self, const replicas_changed& news) {
  self->state.outbox->drain();
  const auto lost = self->state.requests->those(
      [&](const gateway_request& request) { return request.forwarded_to == no_node && !news.partitions.contains(request.partition); });
  self->state.routes.take(news);
  for (const auto& request : lost) answer_lost(self, request, errc::not_leader, "this node does not hold the partition any more; retry");
}

void take_links(gateway_pointer self, const links_changed& news) {
  self->state.outbox->drain();
  self->state.routes.take(news);
}

// What was forwarded to a node that can't be reached will not be answered: say so now, so that the client tries elsewhere.
void take_link_broken(gateway_pointer self, const link_broken& broken) {
  for (const auto& request : self->state.requests->those([&](const gateway_request& r) { return r.forwarded_to == broken.peer; }))
    answer_lost(self, request, errc::not_leader, "the connection to the leader's node broke; retry");
}

// A node answers over the connection that it has dialed, so answers may be lost with that one too. After a renewal only requests
// that wait for a change or a lock are answered here, since their deadlines are far away.
void take_ended(gateway_pointer self, const gateway_connection& connection) {
  end_waiting_of(self, connection);
  count_load(self->state, connection, now_of(*self));
  if (!connection.is_node() || connection.hello.is_probe) return;
  const auto lost = self->state.requests->those([&](const gateway_request& request) {
    return request.forwarded_to == connection.node && (request.is_waiting || !connection.is_renewed);
  });
  for (const auto& request : lost) answer_lost(self, request, errc::not_leader, "the connection from the leader's node broke; retry");
}

void on_tick(gateway_pointer self) {
  auto& state = self->state;
  const auto now = now_of(*self);
  if (auto trouble = state.clock->look(now)) post(self, state.cluster, trouble_told{"clock", std::move(*trouble)});
  state.settings.metrics->mailbox_seen(self->name(), self->mailbox().size());
  answer_late(self, now);
  state.connections->close_overdue(now);
  state.connections->close_distrusted(now);
  state.connections->log_plain_peers(now);
  tick_access(self);
  tick_orders(self);
  tick_load(self);
  tick_reports(self);
}

// --- the end ------------------------------------------------------------------------------------------------------

// Connections that still have unread answers are cut off.
void leave(gateway_pointer self) {
  self->state.connections->leave();
  if (self->state.handshaker) self->send(self->state.handshaker, stop{});
  self->quit();
}

// The first time it answers; the gateway then sends itself a second one, after which it waits for no reader.
void on_stop(gateway_pointer self) {
  auto& state = self->state;
  if (std::exchange(state.is_stopping, true)) return leave(self);
  for (const auto& request : state.requests->those([](const gateway_request&) { return true; }))
    answer_lost(self, request, errc::unavailable, "this node is stopping; ask another");
  tick_load(self);
  tick_reports(self);
  state.outbox->drain();
  if (state.connections->unread_bytes() == 0) return leave(self);
  post_to_self<gateway_message>(self, stop{}, state.settings.farewell_timeout);
}

void take_transferred(gateway_pointer self, const caf::io::data_transferred_msg& message) {
  auto& connections = *self->state.connections;
  auto* connection = connections.find(message.handle);
  if (connection == nullptr) return;
  connections.transferred(*connection, message.written);
  if (self->state.is_stopping && connections.unread_bytes() == 0) leave(self);
}

void take_inbox(gateway_pointer self) {
  const auto now = now_of(*self);
  for (auto& frame : self->state.settings.inbox->take()) on_passed(self, frame, now);
  if (self->state.is_stopping && self->state.connections->unread_bytes() == 0) leave(self);
}

}  // namespace

caf::behavior gateway_actor(gateway_pointer self, gateway_settings settings, cluster_handle cluster) {
  die_on_exceptions(self);
  messages::turn_off_logger_of_this_thread();
  ::pthread_setname_np(::pthread_self(), "network");
  auto& state = self->state;
  const auto now = now_of(*self);
  state.routes = gateway_routes(settings.map.partitions);
  state.outbox = std::make_unique<gateway_outbox>(self);
  state.load = std::make_unique<gateway_load>(settings.first_token, now);
  state.settings = std::move(settings);
  state.cluster = std::move(cluster);
  state.log = std::make_unique<rate_limited_log>(*state.settings.events);
  state.connections = std::make_unique<gateway_connections>(*self, state.settings, *state.log);
  if (state.settings.certificates != nullptr) {
    const messages::logger_guard logger;
    state.handshaker = self->spawn<caf::detached>(handshaker_actor, std::monostate{});
    state.connections->greet_by([self](greeting step) { ask_handshaker(self, self->state.handshaker, std::move(step)); });
    state.access = std::make_unique<gateway_access>(state.settings.access->newest());
  }
  state.connections->tell_ended([self](const gateway_connection& connection) { take_ended(self, connection); });
  state.requests = std::make_unique<gateway_requests>(state.settings.first_token & ~(kv::manager_origin | replica::system_origin), now);
  state.clock = std::make_unique<clock_monitor>(*state.settings.clock, *state.settings.events);
  for (const int socket : state.settings.listening)
    self->add_doorman(make_doorman(self->parent(), socket, state.settings.descriptors_kept_free,
                                   [self] { self->state.connections->tell_too_many("no open files are left", now_of(*self)); }));
  // The multiplexer looks at its sockets before it runs what was posted.
  state.settings.inbox->open([&network = self->backend(), gateway = caf::actor(self)] { network.post([gateway] { caf::anon_send(gateway, inbox_filled{}); }); });

  return {[=](caf::io::new_data_msg& message) { on_data(self, message); },
      on_each<gateway_message>(
      [=](partition_replies& replies) { answer_all(self, replies.replies); },
      [=](const drain&) { self->state.outbox->drain(); },
      [=](manager_requests& asked) { on_manager_requests(self, asked); },
      [=](const partition_carried& news) { self->state.routes.take(news); },
      [=](const gateway_wiring& wiring) { self->state.routes.take(wiring); },
      [=](const leaders_changed& news) { take_leaders(self, news); },
      [=](const map_changed& news) { take_map(self, news); },
      [=](const links_changed& news) { take_links(self, news); },
      [=](const replicas_changed& news) { take_replicas(self, news); },
      [=](const membership_answered& answered) { on_membership_answered(self, answered); },
      [=](const access_changed& news) { on_access_changed(self, news); },
      [=](const access_answered& answered) { on_access_answered(self, answered); },
      [=](order_answered& answered) { on_order_answered(self, answered); },
      [=](const members_remembered& done) { on_members_remembered(self, done); },
      [=](const link_broken& broken) { take_link_broken(self, broken); },
      [=](const link_changed& change) { self->state.routes.take(change); },
      [=](const ready_peers_changed& news) { self->state.routes.take(news); },
      [=](const node_tick&) { on_tick(self); },
      [=](const stop&) { on_stop(self); }),
      [=](const inbox_filled&) { take_inbox(self); },
      [=](const caf::io::new_connection_msg& message) { self->state.connections->open(message.handle, self->state.is_stopping, now_of(*self)); },
      [=](const caf::io::connection_closed_msg& message) {
        if (auto* connection = self->state.connections->find(message.handle)) self->state.connections->forget(*connection);
      },
      [=](const caf::io::data_transferred_msg& message) { take_transferred(self, message); },
      [=](greeting& done) { on_handshake_result(self, done); }};
}

}  // namespace kahuna::actors
