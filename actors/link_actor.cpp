#include "actors/link_actor.hpp"

#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "core/base/overloaded.hpp"
#include "messages/batch.hpp"
#include "messages/connection/handshake.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = caf::stateful_actor<link_state, messages::turn_taking_broker>*;
using messages::frame_kind;
using messages::held_messages;

// Further answers are dropped, and their requests end at their deadlines.
constexpr std::size_t kept_bytes_max = 8 << 20;

// Whoever forwarded something over this link must not wait for its answer.
void drop_everything(self_pointer self) {
  auto& state = self->state;
  state.peer_messages.envelopes.clear();
  state.held.clear();
  state.settings.waiting_replies->force(0);
  state.requests.requests.clear();
  state.replies.replies.clear();
  post(self, state.gateway, link_broken{state.settings.peer});
}

void tell_askable(self_pointer self, bool is_askable) {
  const auto& settings = self->state.settings;
  if (settings.confirmer)
    post(self, settings.confirmer, link_askable{settings.peer, is_askable ? caf::actor_cast<link_handle>(self) : link_handle()});
}

template <class Reply>
std::optional<std::string> take_reply(self_pointer self, std::string_view body) {
  auto reply = messages::decode<Reply>(body);
  if (!reply) return reply.error().message;
  post(self, self->state.gateway, order_answered{self->state.settings.peer, std::move(*reply)});
  return std::nullopt;
}

// An answer to what this node asked; nothing else comes back over its own connection.
std::optional<std::string> take_frame(self_pointer self, frame_kind kind, std::string_view body) {
  if (kind == frame_kind::cluster_reply) return take_reply<messages::cluster_reply>(self, body);
  if (kind == frame_kind::membership_reply) return take_reply<messages::membership_reply>(self, body);
  if (kind == frame_kind::access_reply) return take_reply<messages::access_reply>(self, body);
  auto answer = messages::decode<raft::leadership_answer>(body);
  if (!answer) return answer.error().message;
  const auto& settings = self->state.settings;
  if (settings.confirmer) post(self, settings.confirmer, leadership_answered{settings.peer, std::move(*answer)});
  return std::nullopt;
}

void take_opened(self_pointer self) {
  auto& state = self->state;
  state.is_connected = true;
  state.told_reason.clear();
  state.settings.acquaintances->on_known_by(state.settings.peer);
  state.settings.events->write(severity::info, "connected to node", {{"node", state.settings.peer_name}});
  post(self, state.cluster, peer_seen{state.settings.peer, true, state.connection->level()});
  tell_askable(self, true);
  post(self, state.gateway, link_changed{state.settings.peer, true});
  state.kept_bytes = 0;
  if (!state.kept_replies.empty()) post_to_self<link_message>(self, forward_replies{std::exchange(state.kept_replies, {})});
}

void keep_until_open(link_state& state, std::vector<messages::forwarded_reply>& replies) {
  for (auto& reply : replies) {
    if (state.kept_bytes >= kept_bytes_max) return;
    state.kept_bytes += messages::item_bytes(reply);
    state.kept_replies.push_back(std::move(reply));
  }
}

void tell_unreached(self_pointer self, const std::string& reason, bool is_refused) {
  auto& state = self->state;
  const bool is_contradicting = std::exchange(state.is_contradicting, false);
  if (state.told_reason == reason) return;
  state.told_reason = reason;
  post(self, state.cluster, peer_unreached{state.settings.peer, reason, is_refused, is_contradicting});
}

// --- what both nodes know of the members --------------------------------------------------------------------------

result<bool> meet(self_pointer self, node_id teller, const std::vector<routing::acquaintance>& told, const messages::dial_check& attempt) {
  auto& state = self->state;
  auto met = state.settings.acquaintances->meet(teller, told);
  if (met.wrong) {
    const bool is_about_self = met.wrong->member == state.settings.connection.hello.node;
    state.is_contradicting = !is_about_self && !met.wrong->is_teller_waiting;
    return (is_about_self ? messages::refusal_of_lost_data(met.wrong->name) : messages::refusal_of_former_cluster(met.wrong->name)).reason;
  }
  if (met.is_noted) return true;
  post(self, state.settings.log_writer, remember_members{attempt.connection, attempt.attempt, std::move(met.learned), caf::actor_cast<link_handle>(self)});
  return false;
}

std::vector<routing::acquaintance> introduce(link_state& state) {
  const auto& known = *state.settings.acquaintances;
  state.introduced_with = known.version();
  return known.all();
}

// Before every other frame: the other node knows by what it judges all that rests on what was learned since.
void introduce_new(link_state& state) {
  auto& connection = *state.connection;
  if (state.introduced_with != state.settings.acquaintances->version())
    connection.send(frame_kind::introduction, messages::introduction{introduce(state)});
}

// An older program can't read what this cluster writes, and what it knows of the members is of another one.
std::optional<error> find_outdated(const link_state& state, const messages::welcome& said) {
  const auto written = state.settings.acquaintances->noted_level();
  if (said.version >= written) return std::nullopt;
  return error{errc::unavailable, "its program knows formats up to level " + std::to_string(said.version) + ", and this cluster writes those of level " +
                                      std::to_string(written) + "; upgrade it to the release that the other nodes run"};
}

// Two nodes that differ in this would serve a partition from different logs.
std::optional<error> find_objection(const link_state& state, const messages::welcome& said) {
  if (said.map.is_formed_as_planned == state.settings.is_formed_as_planned) return find_outdated(state, said);
  state.settings.on_other_formation(said);
  return find_outdated(state, said).value_or(error{errc::unavailable, "it forms the cluster with other logs than this node; a node "
      "that has never voted follows by itself"});
}

// --- sending ------------------------------------------------------------------------------------------------------

void take_lost(self_pointer self, const messages::connection_loss& loss) {
  auto& state = self->state;
  const auto& settings = state.settings;
  tell_unreached(self, loss.reason.message, loss.is_final);
  if (!std::exchange(state.is_connected, false)) return;
  settings.events->write(severity::warn, "connection to node lost",
                         {{"node", settings.peer_name}, {"reason", loss.reason.message}});
  post(self, state.cluster, peer_seen{settings.peer, false});
  tell_askable(self, false);
  post(self, state.gateway, link_changed{settings.peer, false});
  drop_everything(self);
}

template <class Body, class Item>
void send_alone(messages::outbound_connection& connection, frame_kind kind, Body body, std::vector<Item> Body::*items, Item item) {
  const bool is_in_parts = messages::item_bytes(item) >= held_messages::parted_bytes_min;
  (body.*items).push_back(std::move(item));
  if (is_in_parts) return connection.send_in_parts(kind, std::move(body));
  connection.send(kind, body);
  connection.flush();
}

// One after the other: while a large one is being sent in parts the next one waits.
void send_held(link_state& state) {
  auto& connection = *state.connection;
  auto& clock = *state.settings.clock;
  while (connection.is_open() && !connection.is_sending_parts()) {
    auto next = state.held.next(connection.unsent_bytes());
    if (!next) break;
    std::visit(overloaded{
                   [&](messages::peer_envelope& envelope) {
                     send_alone(connection, frame_kind::peer_messages, messages::peer_messages{clock.told_to_nodes(), {}},
                                &messages::peer_messages::envelopes, std::move(envelope));
                   },
                   [&](messages::forwarded_request& request) {
                     send_alone(connection, frame_kind::forwarded_requests, messages::forwarded_requests{clock.observed(), {}},
                                &messages::forwarded_requests::requests, std::move(request));
                   },
                   [&](messages::forwarded_reply& reply) {
                     send_alone(connection, frame_kind::forwarded_replies, messages::forwarded_replies{clock.told_to_nodes(), {}},
                                &messages::forwarded_replies::replies, std::move(reply));
                   },
               },
               *next);
  }
  state.settings.waiting_replies->force(state.held.reply_bytes());
}

// As few frames as it takes for everything that has collected. A peer that does not take what it is sent gets no more: Raft's
// messages repeat themselves, requests are refused.
void on_drain(self_pointer self) {
  auto& state = self->state;
  state.is_drain_sent = false;
  auto& connection = *state.connection;
  // Raft bounds what of a partition is on its way, but repeats itself where nothing is acknowledged.
  if (!connection.has_room() || state.held.bytes() > held_messages::bytes_max) return drop_everything(self);
  introduce_new(state);
  state.held.hold_back(state.peer_messages.envelopes, connection.unsent_bytes());
  state.held.hold_back(state.requests.requests);
  state.held.hold_back(state.replies.replies);
  state.peer_messages.now = state.replies.now = state.settings.clock->told_to_nodes();
  state.requests.observed = state.settings.clock->observed();
  const auto send_as = [&](frame_kind kind) { return [&connection, kind](const auto& body) { connection.send(kind, body); }; };
  messages::send_in_batches(state.peer_messages, &messages::peer_messages::envelopes, send_as(frame_kind::peer_messages));
  messages::send_in_batches(state.requests, &messages::forwarded_requests::requests, send_as(frame_kind::forwarded_requests));
  messages::send_in_batches(state.replies, &messages::forwarded_replies::replies, send_as(frame_kind::forwarded_replies));
  connection.flush();
  send_held(state);
}

// Sends at once where nothing else waits, else after what does, so that it all goes together.
void want_drain(self_pointer self) { drain_after_mailbox<link_message>(self, on_drain); }

template <class Body>
void send_at_once(self_pointer self, frame_kind kind, const Body& body) {
  auto& connection = *self->state.connection;
  if (!self->state.is_connected || !connection.has_room()) return;
  introduce_new(self->state);
  connection.send(kind, body);
  connection.flush();
}

template <class T>
void append_all(std::vector<T>& to, std::vector<T>& from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

}  // namespace

caf::behavior link_actor(self_pointer self, link_settings settings, gateway_handle gateway, cluster_handle cluster) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.settings = std::move(settings);
  state.gateway = std::move(gateway);
  state.cluster = std::move(cluster);
  messages::outbound_events events;
  events.opened = [self](const messages::welcome& said) {
    self->state.settings.clock->take_told(said.node, said.now);
    post(self, self->state.cluster, map_heard{said.node, {said.map.version, said.map}});
    take_opened(self);
  };
  // This one was replaced, or moved. The map, where it is not known here yet, comes with the welcome.
  events.other_met = [self](const messages::welcome& said) {
    if (!find_objection(self->state, said)) post(self, self->state.cluster, map_heard{said.node, {said.map.version, said.map}});
  };
  events.objection = [self](const messages::welcome& said) { return find_objection(self->state, said); };
  events.known = [self] { return introduce(self->state); };
  events.met = [self](node_id teller, const std::vector<routing::acquaintance>& told, const messages::dial_check& attempt) {
    return meet(self, teller, told, attempt);
  };
  events.clock_heard = [self](timestamp wall, duration round_trip) {
    self->state.settings.clock->hear_wall(self->state.settings.peer, wall, round_trip);
  };
  events.frame_came = [self](frame_kind kind, std::string_view body) { return take_frame(self, kind, body); };
  events.lost = [self](const messages::connection_loss& loss) { take_lost(self, loss); };
  state.connection =
      std::make_unique<messages::outbound_connection>(self, 1, state.settings.connection, std::move(events));
  state.connection->start();

  return {[=](caf::io::new_data_msg& message) { self->state.connection->take(message); },
      on_each<link_message>(
      [=](peer_output& output) {
        auto& current = self->state;
        if (!current.is_connected) return;
        for (auto& body : output.bodies) current.peer_messages.envelopes.push_back({output.partition, std::move(body)});
        want_drain(self);
      },
      [=](const raft::leadership_question& question) { send_at_once(self, frame_kind::leadership_question, question); },
      [=](const drain&) { on_drain(self); },
      [=](forward_requests& forward) {
        auto& current = self->state;
        if (!current.is_connected) {
          post(self, current.gateway, link_broken{current.settings.peer});
          return;
        }
        append_all(current.requests.requests, forward.requests);
        want_drain(self);
      },
      [=](forward_replies& forward) {
        auto& current = self->state;
        if (!current.is_connected) return keep_until_open(current, forward.replies);
        append_all(current.replies.replies, forward.replies);
        want_drain(self);
      },
      [=](const leaders_changed& news) {
        send_at_once(self, frame_kind::leaders, messages::leaders{news.partitions});
      },
      [=](const messages::map_news& news) { send_at_once(self, frame_kind::map_news, news); },
      [=](const messages::group_order& order) { send_at_once(self, frame_kind::group_order, order); },
      [=](const messages::group_report& report) { send_at_once(self, frame_kind::group_report, report); },
      [=](const messages::node_condition& condition) { send_at_once(self, frame_kind::node_condition, condition); },
      [=](const messages::access_news& news) { send_at_once(self, frame_kind::access_news, news); },
      [=](const messages::relayed_order& order) { send_at_once(self, frame_kind::relayed_order, order); },
      [=](const node_tick&) { self->state.connection->tick(); },
      [=](const stop&) {
        // Another link may take its place.
        if (std::exchange(self->state.is_connected, false)) {
          post(self, self->state.gateway, link_changed{self->state.settings.peer, false});
          tell_askable(self, false);
        }
        drop_everything(self);
        self->state.connection->stop();
        self->state.settings.clock->remove_member(self->state.settings.peer);
        self->quit();
      },
      [=](const members_remembered& done) {
        self->state.settings.acquaintances->note_done();
        self->state.connection->take_noted({done.connection, done.attempt});
      }),
      [=](const messages::dial_check& check) { self->state.connection->take(check); },
      [=](const caf::io::connection_closed_msg& message) { self->state.connection->take(message); },
      [=](const caf::io::data_transferred_msg& message) {
        self->state.connection->take(message);
        send_held(self->state);
      }};
}

}  // namespace kahuna::actors
