#include "client/client_actor.hpp"

#include <unistd.h>

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"
#include "client/internal/callback_table.hpp"
#include "client/internal/callbacks.hpp"
#include "client/internal/change_requests.hpp"
#include "client/internal/client_beat.hpp"
#include "client/internal/client_core.hpp"
#include "client/internal/cluster_inquiries.hpp"
#include "client/internal/machine.hpp"
#include "client/process_mark.hpp"
#include "client/internal/whole_list.hpp"
#include "messages/connection/broker_system.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/network_turns.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "messages/relayed_order.hpp"
#include "messages/security/certificate_files.hpp"
#include "messages/security/login_secret.hpp"

namespace kahuna::client {

namespace {

struct hurried_tick {};
struct client_drain {};
struct errand_due {};

// Keeps a forked child away from what it shares with its parent: the mailbox, the pipe that wakes CAF's thread, the sockets.
class client_broker : public messages::turn_taking_broker {
 public:
  using messages::turn_taking_broker::turn_taking_broker;

  // In a child the answer comes at once.
  using messages::turn_taking_broker::enqueue;
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    if (!made_in_.is_inherited()) return messages::turn_taking_broker::enqueue(std::move(element), unit);
    if (element->mid.is_request() && element->sender != nullptr)
      element->sender->enqueue(nullptr, element->mid.response_id(), caf::make_message(to_caf_error(inherited_error())), nullptr);
  }

  using messages::turn_taking_broker::consume;
  caf::invoke_message_result consume(caf::mailbox_element& element) override {
    const auto outcome = messages::turn_taking_broker::consume(element);
    callback_returned();
    return outcome;
  }

  template <class Function, class... Arguments>
  void run_callback(Function&& function, Arguments&&... arguments) const {
    call_back(std::forward<Function>(function), std::forward<Arguments>(arguments)...);
    callback_returned();
  }

 private:
  // A callback that forks returns in the child too, on what was the client's thread, which would go on with the parent's connections.
  void callback_returned() const {
    if (!made_in_.is_inherited()) return;
    constexpr std::string_view why = "kahuna: a process that is forked in a callback of a client must call exec or exit there; it is ended\n";
    static_cast<void>(!::write(STDERR_FILENO, why.data(), why.size()));
    ::_exit(EXIT_FAILURE);
  }

  process_mark made_in_;
};

}  // namespace

}  // namespace kahuna::client

template <>
class caf::behavior_type_of<kahuna::client::client_broker> {
 public:
  using type = caf::behavior;
};

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::client::hurried_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::client::client_drain)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::client::errand_due)

namespace kahuna::client {

namespace {

// While something waits to be sent again. Where there are only deadlines to be looked at, the beat of all clients will do.
constexpr std::chrono::milliseconds hurried_tick_interval{20};

// Before a node that has refused the certificate is asked again: it may have been renewed.
constexpr std::chrono::seconds refused_pause{5};
// Before one that has refused the password is: each time counts as a failure of that user.
constexpr std::chrono::seconds refused_login_pause{30};

struct client_state {
  static inline const char* name = "kahuna_client";

  // The program may end the actor as any other, while requests are under way.
  ~client_state() {
    if (callbacks.is_empty()) return;
    core->close("the client's actor has ended");
    for (auto& [token, response] : core->take_ready().answers) call_back(callbacks.take(token), std::move(response));
  }

  struct waiting_for_cluster {
    std::function<void(result<cluster_found>)> done;
    duration patience{};
    instant deadline;
  };

  std::chrono::milliseconds timeout{0};
  std::unique_ptr<client_core> core;
  messages::hello hello;
  std::shared_ptr<security::certificate_files> certificates;  // nothing: in clear text
  std::shared_ptr<const security::login_secret> login;        // nothing: by certificate, or nobody asks
  std::optional<messages::act_for> act_for;
  std::shared_ptr<const char> dialing;  // see messages::hosting_node
  std::uint64_t seed = 0;
  std::deque<std::unique_ptr<messages::outbound_connection>> connections;  // by slot
  callback_table callbacks;
  std::vector<waiting_for_cluster> waiting;
  cluster_inquiries inquiries;
  change_requests changes;
  std::function<void(error)> order_denied;  // of whoever has given the last order that has no reply of its own
  std::vector<bool> is_unreachable;  // by slot: its last attempt to connect failed, or its connection broke
  std::function<void(bool is_connected)> connection_changed;
  bool was_connected = false;
  std::uint64_t next_token = 1;
  bool is_drain_sent = false;
  bool is_hurried = false;  // its own tick is on its way
  std::multimap<instant, std::function<void()>> errands;  // by when they are due
  std::optional<instant> next_alarm;                      // an errand_due is on its way for then
  bool is_stopping = false;  // only the last requests are under way
};

using self_pointer = caf::stateful_actor<client_state, client_broker>*;

instant now_of(self_pointer self) {
  return instant(std::chrono::duration_cast<duration>(self->clock().now().time_since_epoch()));
}

void want_drain(self_pointer self) {
  auto& state = self->state;
  if (state.is_drain_sent) return;
  state.is_drain_sent = true;
  self->send(self, client_drain{});
}

// --- connections --------------------------------------------------------------------------------------------------

void take_membership_reply(self_pointer self, node_slot slot, messages::membership_reply& reply) {
  const auto now = now_of(self);
  if (reply.refusal) return self->state.changes.reply_came(slot, reply.token, std::move(*reply.refusal), now);
  self->state.core->map_came({reply.map.version, std::move(reply.map)}, now);
  self->state.changes.reply_came(slot, reply.token, messages::access_reply{}, now);
}

// Also the answer to what this user may not ask, where that has none of its own for it.
void take_access_reply(self_pointer self, node_slot slot, messages::access_reply& reply) {
  auto& state = self->state;
  const auto token = reply.token;
  if (!reply.refusal) return state.changes.reply_came(slot, token, std::move(reply), now_of(self));
  if (token == 0) {
    if (const auto denied = std::exchange(state.order_denied, nullptr)) self->run_callback(denied, std::move(*reply.refusal));
    return;
  }
  const auto done = state.inquiries.take(token);
  if (!done) return state.changes.reply_came(slot, token, std::move(*reply.refusal), now_of(self));
  self->run_callback(done, std::move(*reply.refusal));
}

void send_changes(self_pointer self) {
  auto& state = self->state;
  if (state.changes.is_empty()) return;
  const auto now = now_of(self);
  state.changes.end_late(now);
  if (const auto* refusal = state.core->refusal_of_all()) state.changes.refuse_all(*refusal);
  const auto slot = state.core->system_slot();
  if (!slot || !state.connections[*slot]->has_room()) return;
  auto& connection = *state.connections[*slot];
  const auto due = state.changes.take_due(*slot, now);
  for (const auto& asked : due) {
    if (state.core->relays_changes(*slot))
      std::visit([&](const auto& order) { connection.send(messages::frame_kind::relayed_order, messages::relayed_order{no_node, order}); }, asked);
    else if (const auto* members = std::get_if<messages::membership_request>(&asked))
      connection.send(messages::frame_kind::membership_request, *members);
    else
      connection.send(messages::frame_kind::access_request, std::get<messages::access_request>(asked));
  }
  if (!due.empty()) connection.flush();
}

void relay_order(self_pointer self, node_slot through, node_id to, messages::node_order order) {
  auto& connection = *self->state.connections[through];
  if (!connection.has_room()) return;
  connection.send(messages::frame_kind::relayed_order, messages::relayed_order{to, std::move(order)});
  connection.flush();
}

void take_cluster_reply(self_pointer self, node_slot slot, const messages::cluster_reply& reply) {
  for (const auto& [node, question] : self->state.inquiries.on_reply(slot, reply, *self->state.core)) relay_order(self, slot, node, question);
}

void take_replies(self_pointer self, node_slot slot, messages::client_replies replies) {
  auto& core = *self->state.core;
  if (core.node_at(slot) != no_node) core.replies_came(slot, std::move(replies), now_of(self));
}

std::optional<std::string> take_frame(self_pointer self, node_slot slot, messages::frame_kind kind, std::string_view body) {
  auto& core = *self->state.core;
  if (core.node_at(slot) == no_node) return std::nullopt;  // the connection is about to be closed
  if (kind == messages::frame_kind::client_replies) {
    auto replies = messages::decode<messages::client_replies>(body);
    if (!replies) return replies.error().message;
    take_replies(self, slot, std::move(*replies));
  } else if (kind == messages::frame_kind::leaders) {
    const auto news = messages::decode<messages::leaders>(body);
    if (!news) return news.error().message;
    core.leaders_came(slot, *news, now_of(self));
  } else if (kind == messages::frame_kind::cluster_reply) {
    const auto reply = messages::decode<messages::cluster_reply>(body);
    if (!reply) return reply.error().message;
    take_cluster_reply(self, slot, *reply);
  } else if (kind == messages::frame_kind::map_news) {
    const auto news = messages::decode<messages::map_news>(body);
    if (!news) return news.error().message;
    core.map_came(*news, now_of(self));
  } else if (kind == messages::frame_kind::membership_reply) {
    auto reply = messages::decode<messages::membership_reply>(body);
    if (!reply) return reply.error().message;
    take_membership_reply(self, slot, *reply);
  } else if (kind == messages::frame_kind::access_reply) {
    auto reply = messages::decode<messages::access_reply>(body);
    if (!reply) return reply.error().message;
    take_access_reply(self, slot, *reply);
  } else {
    return "sent a frame of kind " + std::to_string(static_cast<int>(kind)) + ", which is not for clients";
  }
  return std::nullopt;
}

// Tells of the first connection and of the end of the last one.
void tell_connected(self_pointer self) {
  auto& state = self->state;
  const bool is_connected =
      std::any_of(state.connections.begin(), state.connections.end(), [](const auto& connection) { return connection->is_open(); });
  if (is_connected == std::exchange(state.was_connected, is_connected) || !state.connection_changed) return;
  self->run_callback(state.connection_changed, is_connected);
}

void ask_where_it_stands(self_pointer self, node_slot slot) {
  auto& state = self->state;
  auto& connection = *state.connections[slot];
  if (connection.has_room()) {
    const auto due = state.inquiries.take_due(slot);
    for (const auto& question : due) connection.send(messages::frame_kind::cluster_request, question);
    if (!due.empty()) connection.flush();
  } else if (state.is_unreachable[slot]) {
    state.inquiries.on_node_lost(slot);
  }
}

void open_connection(self_pointer self, node_slot slot, const std::string& address) {
  auto& state = self->state;
  if (slot < state.connections.size()) return state.connections[slot]->start();
  messages::outbound_settings settings;
  settings.address = address;
  if (const auto* host = messages::host_of(self->system()); host != nullptr && host->address == address) settings.gateway = host->gateway;
  settings.hello = state.hello;
  settings.seed = state.seed;
  if (state.certificates != nullptr) {
    settings.certificates = [files = state.certificates] { return files->latest(); };
    settings.refused_pause = state.login != nullptr ? refused_login_pause : refused_pause;
    settings.login = state.login;
    settings.act_for = state.act_for;
  }
  // A node's peers dial it within half a second; its clients, who may be thousands, spread over a longer time.
  settings.retry_pause_max = std::chrono::seconds(1);
  messages::outbound_events events;
  events.objection = [=](const messages::welcome& said) { return self->state.core->node_answered(slot, said, now_of(self)); };
  events.opened = [=](const messages::welcome& said) {
    self->state.core->node_opened(slot, said, now_of(self));
    self->state.is_unreachable[slot] = false;
    ask_where_it_stands(self, slot);
    want_drain(self);
  };
  events.frame_came = [=](messages::frame_kind kind, std::string_view body) { return take_frame(self, slot, kind, body); };
  events.replies_came = [=](messages::client_replies replies) { take_replies(self, slot, std::move(replies)); };
  events.lost = [=](const messages::connection_loss& loss) {
    self->state.core->node_lost(slot, loss.reason, loss.is_final, now_of(self));
    self->state.changes.node_lost(slot);
    self->state.is_unreachable[slot] = true;
    self->state.inquiries.on_node_lost(slot);
    want_drain(self);
  };
  state.is_unreachable.push_back(false);
  state.connections.push_back(
      std::make_unique<messages::outbound_connection>(self, slot + 1, std::move(settings), std::move(events)));
  state.connections.back()->start();
}

// --- the one place that sends and answers --------------------------------------------------------------------------

error why_no_cluster(const client_state& state) {
  if (auto failure = state.core->last_failure()) return std::move(*failure);
  for (const auto& connection : state.connections)
    if (connection->is_looking_up()) return {errc::unavailable, connection->settings().address + ": the name servers do not answer"};
  return {errc::unavailable, "no node answered"};
}

void settle_waiting(self_pointer self) {
  auto& state = self->state;
  if (state.waiting.empty()) return;
  const auto now = now_of(self);
  const bool is_stretching = state.login != nullptr && state.login->is_stretching();
  std::vector<std::pair<std::function<void(result<cluster_found>)>, result<cluster_found>>> settled;
  std::erase_if(state.waiting, [&](client_state::waiting_for_cluster& waiting) {
    // Stretching a password has a time of its own.
    if (is_stretching) waiting.deadline = std::max(waiting.deadline, now + waiting.patience);
    if (state.core->has_met_cluster()) {
      settled.emplace_back(std::move(waiting.done), cluster_found{state.hello.client_id, state.core->map()->partitions, routing::slices_of(*state.core->map())});
    } else if (state.core->refusal_of_all() != nullptr || now >= waiting.deadline) {
      settled.emplace_back(std::move(waiting.done), why_no_cluster(state));
    } else {
      return false;
    }
    return true;
  });
  for (auto& [done, found] : settled) self->run_callback(done, std::move(found));
}

// Requires that the core's new slots have their connections: whoever is not known yet would not be waited for.
void settle_inquiries(self_pointer self) {
  auto& state = self->state;
  if (state.inquiries.is_empty()) return;
  for (auto& [done, overview] : state.inquiries.take_settled(*state.core, state.connections.size(), now_of(self)))
    self->run_callback(done, std::move(overview));
}

void hurry_if_due(self_pointer self) {
  auto& state = self->state;
  const bool is_calm = !state.core->has_waiting() && state.changes.is_empty() && state.waiting.empty() && state.inquiries.is_empty();
  if (is_calm || std::exchange(state.is_hurried, true)) return;
  self->delayed_send(self, hurried_tick_interval, hurried_tick{});
}

void leave(self_pointer self) {
  for (auto& connection : self->state.connections) connection->stop();
  self->quit();
}

void honour(self_pointer self) {
  auto& state = self->state;
  auto ready = state.core->take_ready();
  for (auto& [slot, batch] : ready.send) {
    auto& connection = *state.connections[slot];
    // Closed since, which the core knows by now; or full, and then what is in it will time out and be retried.
    if (!connection.has_room()) continue;
    connection.send_requests(std::move(batch));
  }
  for (auto& [slot, address] : ready.connect) open_connection(self, slot, address);
  for (const auto slot : ready.disconnect) {
    state.connections[slot]->stop();
    state.changes.node_lost(slot);
    state.is_unreachable[slot] = true;
    state.inquiries.on_node_lost(slot);
  }
  if (ready.followed) state.changes.refuse_all(*ready.followed);
  send_changes(self);
  settle_waiting(self);
  settle_inquiries(self);
  tell_connected(self);
  for (auto& [token, response] : ready.answers) self->run_callback(state.callbacks.take(token), std::move(response));
  if (state.is_stopping && state.callbacks.is_empty()) return leave(self);
  hurry_if_due(self);
}

// Runs what is due. CAF keeps an alarm, and the actor with it, until it rings, also after the actor has ended: so there are
// none for what is due after the next beat.
void run_errands(self_pointer self) {
  auto& state = self->state;
  const auto now = now_of(self);
  if (state.next_alarm && *state.next_alarm <= now) state.next_alarm.reset();
  while (!state.errands.empty() && state.errands.begin()->first <= now) {
    const auto due = state.errands.extract(state.errands.begin());
    self->run_callback(due.mapped());
  }
  if (state.errands.empty()) return;
  const auto next = state.errands.begin()->first;
  if (next - now > beat_interval || (state.next_alarm && *state.next_alarm <= next)) return;
  state.next_alarm = next;
  self->delayed_send(self, next - now, errand_due{});
}

void take_tick(self_pointer self) {
  auto& state = self->state;
  for (auto& connection : state.connections) connection->tick();
  state.core->tick(now_of(self));
  run_errands(self);
  honour(self);
}

// --- requests -----------------------------------------------------------------------------------------------------

void add_request(self_pointer self, submission& s, instant now) {
  auto& state = self->state;
  const auto token = state.callbacks.add(std::move(s.done));
  state.core->submit(token, std::move(s.op), s.timeout, now, s.is_view_told, s.origin);
}

void submit(self_pointer self, submission s) {
  add_request(self, s, now_of(self));
  want_drain(self);
}

// The queue has collected them already, so they leave without another message.
void submit_waiting(self_pointer self, submission_queue& queue) {
  std::vector<submission> submissions;
  {
    const std::lock_guard guard(queue.mutex);
    submissions.reserve(queue.waiting.size());  // for the next batch
    submissions.swap(queue.waiting);
  }
  const auto now = now_of(self);
  for (auto& s : submissions) add_request(self, s, now);
  if (!self->state.is_drain_sent) honour(self);
}

// Once a node has said how many partitions there are.
void submit_list(self_pointer self, list_query query, std::chrono::milliseconds timeout,
                 std::function<void(result<key_list>)> done) {
  const auto begin = [=](const result<cluster_found>& found) {
    if (!found) return done(found.error());
    // Held by requests of this actor alone, which end with it.
    const auto ask = [self](kv::operation op, std::chrono::milliseconds patience, client_channel::answered answer) {
      submit(self, {std::move(op), patience, std::move(answer), true});
    };
    read_whole_list({ask, nullptr, found->slices, timeout, found->client_id}, query, done);
  };
  self->state.waiting.push_back({begin, timeout, now_of(self) + timeout});
  settle_waiting(self);
}

void submit_inquiry(self_pointer self, cluster_submission& asked) {
  auto& state = self->state;
  messages::cluster_request question{state.next_token++, std::nullopt, asked.with_load, asked.with_activity};
  if (asked.described) question.described = partition_id{*asked.described};
  state.inquiries.add(question, now_of(self) + asked.patience, std::move(asked.done));
  for (node_slot slot = 0; slot < state.connections.size(); ++slot) ask_where_it_stands(self, slot);
  want_drain(self);
}

template <class Order>
void order_all(self_pointer self, messages::frame_kind kind, const Order& order, const std::function<void(error)>& denied) {
  auto& state = self->state;
  state.order_denied = denied;
  for (auto& connection : state.connections) {
    if (!connection->has_room()) continue;
    connection->send(kind, order);
    connection->flush();
  }
  if (const auto slot = state.core->system_slot())
    for (const auto node : state.core->members_to_relay_to()) relay_order(self, *slot, node, order);
}

// To every node: this client's idea of who leads may be old, and only who does takes it.
void order_transfer(self_pointer self, const leader_transfer_submission& order) {
  const auto& map = self->state.core->map();
  if (const auto* member = map ? routing::find_member(*map, order.to) : nullptr)
    order_all(self, messages::frame_kind::transfer_leader, messages::transfer_leader{partition_id{order.partition}, member->id}, order.denied);
}

// Answers all that is open, once, and runs no callback afterwards.
void stop(self_pointer self, stop_client& order) {
  auto& state = self->state;
  if (state.is_stopping) return leave(self);
  state.connection_changed = nullptr;
  honour(self);  // sends what was submitted last, such as a rollback
  const error why{errc::unavailable, "the client was stopped"};
  state.core->close(why.message);
  honour(self);
  // A partial overview would call the nodes down that have not answered yet.
  for (const auto& done : state.inquiries.take_all()) self->run_callback(done, why);
  state.changes.end_all();
  for (const auto& waiting : std::exchange(state.waiting, {})) self->run_callback(waiting.done, why);
  std::exchange(state.errands, {}).clear();
  if (order.last.empty()) return leave(self);
  state.is_stopping = true;
  for (auto& op : order.last) submit(self, {std::move(op), order.patience, [](const kv::operation_response&) {}});
}

// The handler of one operation of the typed interface.
template <class Request>
auto answering(self_pointer self) {
  using response_type = typename Request::response_type;
  return [=](const Request& request) -> caf::result<response_type> {
    auto promise = self->make_response_promise<response_type>();
    submit(self, {request, self->state.timeout, [promise](kv::operation_response response) mutable {
                    auto answer = answer_as<response_type>(std::move(response));
                    if (answer)
                      promise.deliver(std::move(*answer));
                    else
                      promise.deliver(to_caf_error(answer.error()));
                  }});
    return promise;
  };
}

caf::behavior client_actor(self_pointer self, client_actor_options options) {
  auto& state = self->state;
  state.timeout = options.timeout;
  state.connection_changed = std::move(options.connection_changed);
  state.seed = random_number();
  state.act_for = std::move(options.act_for);
  if (!options.user.empty()) state.login = std::make_shared<const security::login_secret>(std::move(options.user), options.password);
  security::wipe(options.password);  // never needed again
  if (!options.certs.empty())
    state.certificates = security::certificate_files::open_later(
        options.certs, state.login != nullptr ? security::own_certificate::unused : security::own_certificate::if_there);
  state.hello.role = messages::connection_role::client;
  state.hello.client_id = random_number();
  if (options.is_backup) state.hello.zone = messages::backup_mark;
  if (options.is_relay) state.hello.zone = messages::relay_mark;
  client_core_options core_options;
  core_options.endpoints = std::move(options.endpoints);
  core_options.is_pinned = options.is_pinned;
  core_options.zone = std::move(options.zone);
  core_options.dials_members = options.dials_members;
  core_options.are_nodes_certified = state.certificates != nullptr;
  if (const auto* host = messages::host_of(self->system())) {
    core_options.is_hosted = true;
    core_options.dials_members &= host->dialing.use_count() <= host->dialing_clients_max;
    if (core_options.dials_members) state.dialing = host->dialing;
  }
  state.core = std::make_unique<client_core>(std::move(core_options), prng(state.seed), now_of(self));
  honour(self);
  follow_beat(self->system(), caf::actor(self));

  const auto to_connection = [self](auto& message) {
    for (auto& connection : self->state.connections)
      if (connection->take(message)) return;
  };
  return {
      // What comes with every operation first: CAF tries them one after the other.
      [=](caf::io::new_data_msg& message) {
        to_connection(message);
        honour(self);
      },
      [=](const submissions_waiting& message) { submit_waiting(self, *message.queue); },
      [=](messages::passed_frames& passed) {
        for (auto& frame : passed.frames) to_connection(frame);
        honour(self);
      },
      [=](const client_drain&) {
        self->state.is_drain_sent = false;
        honour(self);
      },
      answering<kv::set_request>(self),
      answering<kv::get_request>(self),
      answering<kv::exists_request>(self),
      answering<kv::delete_request>(self),
      answering<kv::extend_request>(self),
      answering<kv::add_request>(self),
      answering<kv::changes_request>(self),
      answering<kv::holders_request>(self),
      [=](const list_query& query) -> caf::result<key_list> {
        auto promise = self->make_response_promise<key_list>();
        submit_list(self, query, self->state.timeout, [promise](result<key_list> list) mutable {
          if (list)
            promise.deliver(std::move(*list));
          else
            promise.deliver(to_caf_error(list.error()));
        });
        return promise;
      },
      [=](const await_cluster& wanted) -> caf::result<cluster_found> {
        auto promise = self->make_response_promise<cluster_found>();
        const auto done = [promise](result<cluster_found> found) mutable {
          if (found)
            promise.deliver(std::move(*found));
          else
            promise.deliver(to_caf_error(found.error()));
        };
        self->state.waiting.push_back({done, wanted.patience, now_of(self) + wanted.patience});
        settle_waiting(self);
        return promise;
      },
      [=](cluster_awaited& wanted) {
        self->state.waiting.push_back({std::move(wanted.done), wanted.patience, now_of(self) + wanted.patience});
        settle_waiting(self);
      },
      [=](list_submission& s) { submit_list(self, std::move(s.query), s.timeout, std::move(s.done)); },
      [=](cluster_submission& asked) { submit_inquiry(self, asked); },
      [=](const leader_transfer_submission& order) { order_transfer(self, order); },
      [=](const merge_submission& order) { order_all(self, messages::frame_kind::merge_files, messages::merge_files{}, order.denied); },
      [=](membership_submission& asked) {
        auto& current = self->state;
        current.changes.add(messages::membership_request{current.next_token++, std::move(asked.what)}, now_of(self) + asked.timeout,
                            [done = std::move(asked.done)](const result<messages::access_reply>& reply) {
                              call_back(done, reply ? std::nullopt : std::optional(reply.error()));
                            });
        want_drain(self);
      },
      [=](access_submission& asked) {
        auto& current = self->state;
        current.changes.add(messages::access_request{current.next_token++, std::move(asked.what)}, now_of(self) + asked.timeout,
                            [done = std::move(asked.done)](result<messages::access_reply> reply) { call_back(done, std::move(reply)); });
        want_drain(self);
      },
      [=](client_errand& errand) {
        if (self->state.is_stopping) return;  // as stop() has dropped the others, so that an order under way ends
        if (errand.pause <= duration{}) return self->run_callback(errand.run);
        self->state.errands.emplace(now_of(self) + errand.pause, std::move(errand.run));
        run_errands(self);
      },
      [=](const errand_due&) { run_errands(self); },
      [=](const client_tick&) { take_tick(self); },
      [=](const hurried_tick&) {
        self->state.is_hurried = false;
        take_tick(self);
      },
      [=](stop_client& order) { stop(self, order); },
      [=](const messages::dial_check& message) { to_connection(message); },
      [=](const caf::io::connection_closed_msg& message) { to_connection(message); },
      [=](const caf::io::data_transferred_msg& message) { to_connection(message); },
  };
}

}  // namespace

client_handle spawn_client(caf::actor_system& system, client_actor_options options) {
  const messages::logger_guard logger;
  return caf::actor_cast<client_handle>(system.middleman().spawn_broker(client_actor, std::move(options)));
}

caf::error to_caf_error(const error& e) {
  return caf::error{static_cast<std::uint8_t>(e.code), caf::atom("kahuna"), caf::make_message(e.message)};
}

error error_of(const caf::error& e) {
  if (e.category() != caf::atom("kahuna") || !is_errc(e.code()))
    return {errc::unavailable, "the client actor could not be asked: " + caf::to_string(e)};
  const auto& context = e.context();
  return {static_cast<errc>(e.code()), context.match_elements<std::string>() ? context.get_as<std::string>(0) : std::string()};
}

}  // namespace kahuna::client
