#include "actors/gateway/gateway_requests.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "actors/gateway/counted_operations.hpp"
#include "actors/gateway/gateway_parts.hpp"
#include "core/api/request_route.hpp"
#include "core/base/refusals.hpp"
#include "messages/security/client_number.hpp"

namespace kahuna::actors {

// --- answering ----------------------------------------------------------------------------------------------------

namespace {

// Knowing a session's number is enough to use it, so clients get a hash.
void hide(std::uint64_t& session) { session = security::client_number("listed session", session); }

void hide_sessions(kv::operation_response& response) {
  if (auto* page = std::get_if<kv::sessions_response>(&response))
    for (auto& listed : page->sessions) hide(listed.session);
  auto* page = std::get_if<kv::locks_response>(&response);
  if (page == nullptr) return;
  for (auto& lock : page->locks) {
    for (auto& session : lock.sessions) hide(session);
    for (auto& claim : lock.claims) hide(claim.session);
  }
}

void answer_on(gateway_pointer self, gateway_connection& connection, std::uint64_t sequence, std::uint32_t attempt,
               kv::operation_response&& response) {
  hide_sessions(response);
  self->state.outbox->to_client(connection, sequence, attempt, std::move(response));
}

// Whether a large answer fits among those that clients have not read. A quarter is left for other answers.
bool has_room(const gateway_state& state, const gateway_connection& connection, std::size_t bytes) {
  const auto& settings = state.settings;
  const auto own = connection.unread_bytes + connection.reply_bytes;
  const auto all = state.connections->unread_bytes() + state.outbox->reply_bytes();
  const auto fits = [&](std::size_t used, std::size_t most) { return used < bytes || used + bytes <= most / 4 * 3; };
  // A client that has read everything does not suffer for others: their connections are closed if need be.
  return own == 0 || (fits(own, 2 * settings.connection_unread_bytes_max) && fits(all, 2 * settings.unread_bytes_max));
}

void answer_to(gateway_pointer self, const client_connection& client, const gateway_request& request,
               kv::operation_response&& response, instant evaluated_at, instant now) {
  auto& state = self->state;
  auto* connection = state.connections->find(client.number);
  if (const auto* judged = request.right_on_answer && connection != nullptr ? rights_of(state, *connection) : nullptr)
    if (auto refusal = judged->refusal(*request.right_on_answer, response)) response = std::move(*refusal);
  auto bytes = kv::payload_bytes(response);
  if (bytes > small_bytes_max && connection != nullptr) {
    if (request.is_repeatable && !has_room(state, *connection, bytes)) {
      response = no_memory_left();
      bytes = 0;
    }
    state.outbox->count_reply(*connection, bytes);
  }
  state.requests->count_answered(request, response);
  note_answered(state, connection, request, response, bytes, evaluated_at, now);
  if (!request.is_waiting) {
    state.settings.metrics->operation_answered(request.operation, request.space, response, now - request.arrived_at);
    if (connection != nullptr) --connection->requests;
  } else if (connection != nullptr) {
    state.settings.metrics->operation_answered(request.operation, request.space, response, std::nullopt);
  }
  if (request.audited) note_writes(state, *request.audited, response);
  if (connection != nullptr) answer_on(self, *connection, client.sequence, client.attempt, std::move(response));
}

void answer_to(gateway_pointer self, const peer_node& peer, const gateway_request&, kv::operation_response&& response, instant,
               instant) {
  self->state.outbox->return_to(peer.node, {peer.token, std::move(response)});
}

void answer_to(gateway_pointer self, const local_manager& manager, const gateway_request&, kv::operation_response&& response,
               instant, instant) {
  self->state.outbox->to_manager(manager.actor, {manager.token, std::move(response)});
}

void answer_to(gateway_pointer, const no_requester&, const gateway_request&, const kv::operation_response&, instant, instant) {}

// Returns the numbers that the client itself uses, if it is connected here.
std::string words_of_identity(gateway_state& state, const gateway_request& request) {
  const auto words = [](std::uint64_t client, std::uint64_t sequence, std::uint32_t attempt) {
    return "client " + std::to_string(client) + " sequence " + std::to_string(sequence) + " attempt " + std::to_string(attempt);
  };
  const auto* client = std::get_if<client_connection>(&request.from);
  const auto* connection = client != nullptr ? state.connections->find(client->number) : nullptr;
  const auto& identity = request.identity;
  return connection != nullptr ? words(connection->client_id, client->sequence, client->attempt)
                               : words(identity.client, identity.sequence, identity.attempt);
}

// Logs the request's identity, by which the client's own log shows it.
void tell_late(gateway_state& state, const gateway_request& request, instant now) {
  const auto* leader = routing::find_member(state.settings.map, request.forwarded_to);
  state.log->write(severity::warn, "request late", "a deadline passed while the request was under way",
                   words_of_identity(state, request) + " partition " + std::to_string(request.partition.value) +
                       (std::holds_alternative<client_connection>(request.from) ? "" : " forwarded here") +
                       (leader != nullptr ? " forwarded to " + leader->name : ""),
                   now);
}

void answer_at(gateway_pointer self, std::uint64_t token, kv::operation_response&& response, instant evaluated_at,
               instant now) {
  const auto ended = self->state.requests->end(token);
  if (!ended) return;
  const auto& request = ended.mapped();
  std::visit([&](const auto& from) { answer_to(self, from, request, std::move(response), evaluated_at, now); }, request.from);
}

}  // namespace

void answer_client(gateway_pointer self, std::uint64_t connection_number, std::uint64_t sequence, std::uint32_t attempt,
                   kv::operation_response&& response) {
  if (auto* connection = self->state.connections->find(connection_number))
    answer_on(self, *connection, sequence, attempt, std::move(response));
}

void answer(gateway_pointer self, std::uint64_t token, kv::operation_response&& response) {
  answer_at(self, token, std::move(response), {}, now_of(*self));
}

void answer_all(gateway_pointer self, std::vector<kv::partition_reply>& replies) {
  const auto now = now_of(*self);
  for (auto& reply : replies) answer_at(self, reply.origin, std::move(reply.response), reply.evaluated_at, now);
}

void answer_late(gateway_pointer self, instant now) {
  auto& state = self->state;
  // Its partition dropped it when the client disconnected, or else would have answered with the lock.
  const auto is_dropped = [&](const gateway_request& late) {
    const auto* client = std::get_if<client_connection>(&late.from);
    return late.is_waiting && late.forwarded_to == no_node && client != nullptr &&
           state.connections->find(client->number) == nullptr;
  };
  state.requests->advance(now, [&](std::uint64_t token, const gateway_request& late) {
    if (is_dropped(late)) {
      state.requests->end(token);
      return;
    }
    if (!late.is_waiting) tell_late(state, late, now);
    answer(self, token, error{errc::timeout, "the deadline passed while the request was under way"});
  });
}

// --- routing ------------------------------------------------------------------------------------------------------

namespace {

// The time that an answer needs after a wait without result.
constexpr std::uint32_t answer_ms_after_wait = 5'000;

// nullptr: it does not wait, or rights are not judged.
std::shared_ptr<const kv::operation> judged_when_waiting(const gateway_state& state, const requester& from,
                                                         const kv::operation& op) {
  if (kv::wait_ms_of(op) == 0 || !state.access || !std::holds_alternative<client_connection>(from)) return nullptr;
  return std::make_shared<const kv::operation>(op);
}

template <class... Requests>
bool is_one_of(const kv::operation& op) {
  return (std::holds_alternative<Requests>(op) || ...);
}

// Excludes reads of transactions, which may take locks.
bool is_read(const kv::operation& op) {
  return is_one_of<kv::get_request, kv::exists_request, kv::get_by_bucket_request, kv::scan_by_prefix_request,
                   kv::holders_request, kv::locks_request, kv::sessions_request>(op);
}

// Leaves out what clients send by themselves, such as renewals of sessions.
counted counts_as(const kv::operation& op) {
  if (const auto* transaction = std::get_if<kv::transaction_request>(&op))
    return kv::is_commit(transaction->step) ? counted::write : counted::read;
  if (kv::is_write(op) || is_one_of<kv::claim_request, kv::release_request, kv::relock_request>(op)) return counted::write;
  return is_read(op) || std::holds_alternative<kv::etcd_read_request>(op) ? counted::read : counted::nothing;
}

}  // namespace

void route(gateway_pointer self, const requester& from, std::uint64_t client, messages::client_request&& request,
           routing::may_go way, instant now, std::uint64_t lost_at_ms, const kv::request_summary* summary) {
  auto& state = self->state;
  const auto wait_ms = std::min(kv::wait_ms_of(request.op), kv::changes_wait_ms_max);
  // A wait as long as the deadline must end with an answer, not an error.
  const auto wanted_ms = wait_ms == 0 ? request.budget_ms : std::max(request.budget_ms, wait_ms + answer_ms_after_wait);
  const auto budget_ms = std::min(wanted_ms, state.settings.budget_ms_max);
  const auto deadline = now + std::chrono::milliseconds(budget_ms);
  const kv::request_identity identity{client, request.sequence, request.attempt, request.floor, request.issued_at};
  const auto [token, entry] = state.requests->add({from,
                                                   identity,
                                                   static_cast<std::uint8_t>(request.op.index()),
                                                   kv::is_write(request.op),
                                                   kv::space_of(request.op),
                                                   {},
                                                   {},
                                                   now,
                                                   {},
                                                   wait_ms != 0,
                                                   judged_when_waiting(state, from, request.op),
                                                   is_read(request.op),
                                                   counts_as(request.op),
                                                   kv::is_repeatable_read(request.op),
                                                   kv::payload_bytes(request.op)},
                                                  deadline);
  if (const auto* asking = std::get_if<client_connection>(&from)) {
    entry->subject = summary->subject;
    entry->right_on_answer = right_on_answered_keys(request.op);
    entry->operations = summary->operations;
    entry->asked = operations_asked(request.op, *summary);
    if (state.settings.audited->takes_writes() &&
        (entry->is_write || kv::is_claim(request.op) || std::holds_alternative<kv::transaction_request>(request.op)))
      entry->audited = std::make_shared<const audited_write>(
          audited_write{request.op, *summary, writer_of(self, *state.connections->find(asking->number))});
  }

  // Compared with real time: the read advances the partition's clock to its moment, which must not admit a later one.
  if (const auto moment = kv::moment_read(request.op); moment != timestamp{} && state.settings.clock->is_in_future(moment))
    return answer(self, token, moment_in_future());
  if (!state.settings.level->is_formed()) {
    const bool is_led = state.routes.leaders().front().leader != no_node;
    return answer(
        self, token,
        error{errc::unavailable, is_led ? "the cluster is still being formed; retry"
                                        : "partition 0 has no leader now; check that a majority of the nodes is running"});
  }
  // Every member understands the cluster's level, so no part of the request gets lost.
  if (kv::level_of(request.op) > state.settings.level->get())
    return answer(self, token, kv::unknown_to("some of the cluster's nodes"));
  const auto way_found = state.routes.find(request.op, way, state.settings.self, state.settings.map);
  if (!way_found) return answer(self, token, way_found.error());
  const auto [partition, next] = *way_found;
  entry->partition = partition;
  const bool is_read_here = std::exchange(request.is_for_follower, false) && kv::is_follower_read(request.op) &&
                            state.routes.wiring().partitions.contains(partition);
  if (next == state.settings.self || is_read_here) {
    kv::partition_request own{identity, token, request.term, std::move(request.op), false, deadline, lost_at_ms};
    own.is_for_follower = is_read_here;
    if (summary != nullptr) own.cost = summary->cost;
    return state.outbox->to_partition(partition, std::move(own));
  }
  entry->forwarded_to = next;
  request.budget_ms = budget_ms;
  // Also for the leader's node: it may have lost the leadership, and know the new leader.
  const bool may_pass_on = routing::after(way) == routing::may_go::to_leader;
  state.outbox->forward(next, {token, client, may_pass_on, std::move(request), lost_at_ms});
}

std::optional<error> refusal_now(const gateway_state& state, const kv::operation& op, std::string_view node) {
  if (state.is_stopping) return error{errc::unavailable, std::string(node) + " is stopping; retry"};
  const auto& requests = *state.requests;
  const bool is_full = kv::wait_ms_of(op) != 0 ? requests.waiting() >= state.settings.waiting_requests_max
                                               : requests.working() >= state.settings.requests_max;
  // What partitions ask each other belongs to a transaction that was admitted, and may end it.
  const auto large_bytes = std::max(requests.large_bytes(), state.outbox->mailed_bytes());
  const auto bytes = large_bytes != 0 && !kv::is_internal(op) ? kv::payload_bytes(op) : 0;
  const bool is_too_large = bytes > small_bytes_max && large_bytes + bytes > state.settings.request_bytes_max;
  if (is_full || is_too_large) return error{errc::overloaded, std::string(node) + " is overloaded; retry"};
  return std::nullopt;
}

void on_manager_requests(gateway_pointer self, manager_requests& asked) {
  auto& state = self->state;
  const auto& manager = asked.by;
  for (auto& request : asked.requests) {
    if (auto why = refusal_now(state, request.op, "this node")) {
      state.outbox->to_manager(manager, {request.token, std::move(*why)});
      continue;
    }
    messages::client_request forwarded;
    forwarded.issued_at = state.settings.clock->now();
    forwarded.budget_ms = request.budget_ms;
    forwarded.op = std::move(request.op);
    route(self, local_manager{manager, request.token}, 0, std::move(forwarded), routing::may_go::anywhere, now_of(*self));
  }
}

}  // namespace kahuna::actors
