// Operators' orders: the node that a client has reached judges and audits them, and follows them or relays them to another
// node.
//
// An order or its reply may be lost on the way. Clients repeat orders until they see the result.
#include "actors/gateway/gateway_orders.hpp"
#include "actors/post.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/gateway/gateway_parts.hpp"
#include "core/base/overloaded.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::actors {

namespace {

using messages::frame_kind;

// Longer than the cluster actor waits for its replicas.
constexpr std::chrono::seconds cluster_answer_timeout{2};

// Clients ask for the cluster's state, which takes up to 1.5 s, before they repeat an order.
constexpr std::chrono::seconds repeated_order_pause_max{3};

// A change of users is answered only once the nodes apply it.
constexpr std::chrono::seconds relayed_change_timeout{10};

// --- following

messages::cluster_reply cluster_reply_of(node_id self, const messages::cluster_request& asked, const node_status& status,
                                         const messages::answered_requests& answered) {
  messages::cluster_reply reply{asked.token, self, status.alive, status.leaders, {}, status.conditions};
  for (const auto& replica : status.replicas) {
    reply.replicas.push_back({replica.partition, replica.role, replica.term, replica.commit_index, replica.applied_index,
                              asked.described == replica.partition ? replica.description : std::string()});
    reply.replicas.back().received_snapshot_bytes = replica.received_snapshot_bytes;
    reply.replicas.back().long_committed = replica.long_committed;
    const auto own = std::find_if(status.partitions.begin(), status.partitions.end(),
                                  [&](const partition_status& p) { return p.partition == replica.partition; });
    if (own == status.partitions.end()) continue;
    reply.replicas.back().index_built_percent = own->figures.index_built_percent;
    reply.replicas.back().mode = own->figures.mode;
    reply.replicas.back().backups = own->figures.backups;
    reply.replicas.back().digest = own->figures.digest;
    reply.replicas.back().verified = own->figures.verified;
    reply.replicas.back().standby = own->figures.standby;
    reply.replicas.back().standby_lag_ms = own->figures.standby_lag_ms;
    reply.replicas.back().promise_age_ms = own->figures.promise_age_ms;
    reply.replicas.back().promise_anchor = own->figures.promise_anchor;
  }
  reply.answered = answered;
  return reply;
}

// Ends a request for the state of a node. Without a reply, the client's deadline ends it.
void finish_inquiry(gateway_pointer self, std::uint64_t connection, const messages::cluster_reply* reply) {
  auto* asking = self->state.connections->find(connection);
  if (asking == nullptr) return;
  --asking->cluster_requests;
  if (reply == nullptr) return;
  if (asking->is_client()) send_map(self, *asking);
  self->state.connections->send(*asking, frame_kind::cluster_reply, *reply);
}

void report_state(gateway_pointer self, std::uint64_t connection, const messages::cluster_request& asked) {
  self->request(self->state.cluster, cluster_answer_timeout, get_status{})
      .then(
          [=](const node_status& status) {
            auto reply = cluster_reply_of(self->state.settings.self, asked, status, self->state.requests->answered());
            if (asked.with_load) reply.load = report_load(self);
            reply.report = report_node(self->state, asked.with_activity);
            finish_inquiry(self, connection, &reply);
          },
          [=](const caf::error&) { finish_inquiry(self, connection, nullptr); });
}

void begin_transfer(gateway_pointer self, const messages::transfer_leader& order) {
  const auto* peer = self->state.routes.raft_peer_of(order.partition);
  if (peer == nullptr || order.to == no_node) return;
  raft_inputs news;
  news.inputs.emplace_back(raft::transfer_leadership{order.to, raft::handover_kind::planned});
  post(self, *peer, std::move(news));
}

void follow_order(gateway_pointer self, std::uint64_t connection, messages::relayed_order order, const audit_event& event) {
  const auto& state = self->state;
  std::visit(overloaded{
                 [&](messages::cluster_request& asked) { report_state(self, connection, asked); },
                 [&](messages::transfer_leader& asked) { begin_transfer(self, asked); },
                 [&](messages::merge_files&) { post(self, state.cluster, compact_everything{}); },
                 [&](messages::membership_request& asked) {
                   post(self, state.cluster, membership_asked{connection, std::move(asked), event});
                 },
                 [&](messages::access_request& asked) {
                   post(self, state.cluster,
                        access_asked{connection, std::move(asked), order.asker, order.is_administrator,
                                     unix_ms(state.settings.clock->now()), event});
                 },
             },
             order.what);
}

// --- judging

// Every node gets the order, but only the leader follows it. It is noted once, however often it is repeated.
void note_transfer(gateway_pointer self, gateway_connection& connection, const messages::transfer_leader& order, node_id at) {
  const auto& leaders = self->state.routes.leaders();
  if (order.partition.value >= leaders.size() || order.to == no_node) return;
  const auto now = now_of(*self);
  auto& last = connection.transfers[order.partition];
  if (last.to != order.to || now - last.heard_at > repeated_order_pause_max) last = {order.to};
  last.heard_at = now;
  if (order.to == at || leaders[order.partition.value].leader != at || std::exchange(last.is_noted, true)) return;
  const auto* to = routing::find_member(self->state.settings.map, order.to);
  note_order(self, connection, audit_kind::leader, "transfer",
             "partition " + std::to_string(order.partition.value) + " to " +
                 (to != nullptr ? to->name : std::to_string(order.to.value)));
}

// Returns what to audit once the order has succeeded; nullopt: the client has been refused.
std::optional<audit_event> judge_order(gateway_pointer self, gateway_connection& connection, messages::relayed_order& order) {
  using verdict = std::optional<audit_event>;
  const auto judge_as = [&](frame_kind kind, std::uint64_t token) {
    return refuse_order(self, connection, token, messages::right_for(kind).value_or(access::right::admin)) ? verdict()
                                                                                                           : audit_event{};
  };
  return std::visit(
      overloaded{
          [&](messages::cluster_request& asked) {
            const auto allowed = judge_as(frame_kind::cluster_request, asked.token);
            // Descriptions and the load name clients and keys.
            const bool names_keys = asked.described || asked.with_load;
            return allowed && names_keys && refuse_order(self, connection, asked.token, access::right::operate) ? verdict()
                                                                                                                : allowed;
          },
          [&](messages::transfer_leader& asked) {
            auto allowed = judge_as(frame_kind::transfer_leader, 0);
            if (allowed) note_transfer(self, connection, asked, order.to);
            return allowed;
          },
          [&](messages::merge_files&) { return judge_as(frame_kind::merge_files, 0); },
          [&](messages::membership_request& asked) { return judge_change(self, connection, asked); },
          [&](messages::access_request& asked) {
            const auto* client = rights_of(self->state, connection);
            order.asker = client != nullptr ? client->owner().identity.name : "";
            order.is_administrator = client == nullptr || client->rights().may(access::need{access::right::admin});
            return judge_change(self, connection, asked);
          },
      },
      order.what);
}

// --- relaying

struct wanted_reply {
  frame_kind kind{};
  std::uint64_t* token = nullptr;  // in the order; nullptr: it gets no reply

  bool is_of_change() const { return token != nullptr && kind != frame_kind::cluster_reply; }
};

wanted_reply reply_to(messages::node_order& order) {
  if (auto* asked = std::get_if<messages::cluster_request>(&order)) return {frame_kind::cluster_reply, &asked->token};
  if (auto* asked = std::get_if<messages::membership_request>(&order)) return {frame_kind::membership_reply, &asked->token};
  if (auto* asked = std::get_if<messages::access_request>(&order)) return {frame_kind::access_reply, &asked->token};
  return {};
}

void count_order(gateway_connection& connection, const wanted_reply& reply) {
  if (reply.token != nullptr) ++connection.cluster_requests;
  if (reply.kind == frame_kind::access_reply) ++connection.access_requests;
}

// `link`: to the node that is to follow the order; nullptr: this one is.
void on_from_client(gateway_pointer self, gateway_connection& connection, messages::relayed_order order,
                    const link_handle* link) {
  auto& state = self->state;
  const auto reply = reply_to(order.what);
  // An inspection asks every member.
  const auto nodes = link != nullptr && !reply.is_of_change() ? state.settings.map.members.size() : 1;
  if (reply.token != nullptr && (connection.cluster_requests >= nodes * state.settings.connection_cluster_requests_max ||
                                 connection.unread_bytes > state.settings.connection_unread_bytes_max))
    return;
  auto event = judge_order(self, connection, order);
  if (!event) return;
  count_order(connection, reply);
  if (link == nullptr) return follow_order(self, connection.number, std::move(order), *event);
  if (reply.token != nullptr) {
    const auto token = ++state.orders.count;
    const auto deadline = now_of(*self) + (reply.is_of_change() ? relayed_change_timeout : cluster_answer_timeout);
    state.orders.awaited[token] = {reply.kind,        connection.number, std::exchange(*reply.token, token),
                                   std::move(*event), order.to,          deadline};
  }
  post(self, *link, std::move(order));
}

// `came`: nullptr if the reply is lost.
void finish_relayed(gateway_pointer self, const awaited_reply& one, decltype(order_answered::reply)* came) {
  const error lost{errc::leadership_lost, "the leader of partition 0 has not answered; retry"};
  if (came == nullptr && !one.asked.what.empty()) {
    auto event = one.asked;
    event.detail += " (outcome unknown)";
    self->state.settings.audited->note(std::move(event));
  }
  if (one.kind == frame_kind::cluster_reply)
    return finish_inquiry(self, one.connection, std::get_if<messages::cluster_reply>(came));
  if (one.kind == frame_kind::membership_reply) {
    const auto* reply = std::get_if<messages::membership_reply>(came);
    return on_membership_answered(
        self,
        {one.connection, reply != nullptr ? *reply : messages::membership_reply{one.token, lost, no_node, {}}, one.asked});
  }
  const auto* reply = std::get_if<messages::access_reply>(came);
  on_access_answered(self,
                     {one.connection, reply != nullptr ? *reply : messages::access_reply{one.token, lost, {}, {}}, one.asked});
}

}  // namespace

void on_order(gateway_pointer self, gateway_connection& connection, messages::node_order order) {
  on_from_client(self, connection, {self->state.settings.self, std::move(order)}, nullptr);
}

void on_relayed(gateway_pointer self, gateway_connection& connection, messages::relayed_order order) {
  const auto& state = self->state;
  const auto reply = reply_to(order.what);
  if (connection.is_node()) {
    count_order(connection, reply);
    return follow_order(self, connection.number, std::move(order), {});
  }
  const auto to = reply.is_of_change() ? state.routes.leaders().front().leader : order.to;
  // While a cluster is being secured, the link may have less protection than the client's connection, or more.
  const bool is_safe = !reply.is_of_change() || !state.settings.is_plain_allowed;
  if (const auto* link = is_safe ? state.routes.link_to(to) : nullptr)
    on_from_client(self, connection, {to, std::move(order.what)}, link);
  else if (reply.is_of_change() || to == state.settings.self)
    on_order(self, connection, std::move(order.what));
}

void on_order_answered(gateway_pointer self, order_answered& answered) {
  const auto* unasked = std::get_if<messages::cluster_reply>(&answered.reply);
  if (unasked != nullptr && unasked->token == 0 && unasked->report) return on_report(self, *unasked->report);
  auto& awaited = self->state.orders.awaited;
  auto& token = std::visit([](auto& reply) -> std::uint64_t& { return reply.token; }, answered.reply);
  const auto found = awaited.find(token);
  if (found == awaited.end() || found->second.from != answered.peer) return;
  token = found->second.token;
  finish_relayed(self, awaited.extract(found).mapped(), &answered.reply);
}

void tick_orders(gateway_pointer self) {
  std::erase_if(self->state.orders.awaited, [&](const auto& entry) {
    const auto& one = entry.second;
    const bool is_lost = now_of(*self) >= one.deadline || self->state.routes.link_to(one.from) == nullptr;
    if (is_lost) finish_relayed(self, one, nullptr);
    return is_lost;
  });
}

void on_membership_answered(gateway_pointer self, const membership_answered& answered) {
  if (!answered.reply.refusal && !answered.asked.what.empty()) self->state.settings.audited->note(answered.asked);
  auto* connection = self->state.connections->find(answered.connection);
  if (connection == nullptr) return;
  --connection->cluster_requests;
  auto reply = answered.reply;
  reply.map = map_for(self->state, *connection, std::move(reply.map));
  self->state.connections->send(*connection, frame_kind::membership_reply, reply);
}

}  // namespace kahuna::actors
