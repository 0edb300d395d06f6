// Ends requests that wait for a change or a lock when their answer is not wanted or not allowed any more.
//
// They may wait for most of a minute, so their deadline is too late: a partition must keep nothing for clients that are gone,
// and no client may learn of a change, or get a lock, by a right revoked meanwhile.
//
// Waiting requests and reads of a disabled user are answered with the refusal before the connection is closed. Otherwise the
// client library would look for a node that still admits the user, until the deadline. So it does with writes, which may yet be
// done: only the client knows whether they were sent before.
#include <utility>
#include <variant>

#include "actors/gateway/gateway_parts.hpp"

namespace kahuna::actors {

namespace {

// A request at another node ends there with its wait.
void tell_gone(gateway_pointer self, std::uint64_t token, const gateway_request& request) {
  if (request.forwarded_to == no_node) self->state.outbox->drop_waiting(request.partition, token);
}

void drop_waiting(gateway_pointer self, std::uint64_t token) {
  auto& requests = *self->state.requests;
  const auto* request = requests.find(token);
  if (request == nullptr) return;
  tell_gone(self, token, *request);
  // A lock may have been granted just now, which the audit log must have. If not, the deadline ends the request.
  if (!request->audited) requests.end(token);
}

// Takes a claim back by its number: if another node has it, or is just granting it, the client's session would keep the lock.
// Tried once: it fails if the partition's leader has changed, which ends the claim too, or if this node stops, which ends the
// client's connection.
void withdraw(gateway_pointer self, const gateway_request& denied, const kv::claim_request& claim) {
  messages::client_request release;
  release.issued_at = self->state.settings.clock->now();
  release.budget_ms = self->state.settings.budget_ms_max;
  release.op = kv::release_request{claim.key, {}, claim.session.number, claim.number, claim.floor};
  route(self, no_requester{}, denied.identity.client, std::move(release), routing::may_go::anywhere, now_of(*self));
}

// Also true for removed users. Other users may return with a new password or certificate, and then want their answers.
bool is_disabled(const access::access_record& record, const peer_identity& owner) {
  if (owner.identity.kind == security::owner_kind::node || owner.identity.name == access::administrator) return false;
  const auto* user = access::find_user(record, owner.identity.name);
  return user == nullptr || user->is_disabled;
}

}  // namespace

void end_waiting_of(gateway_pointer self, const gateway_connection& connection) {
  auto& state = self->state;
  if (connection.is_client())
    for (const auto token : state.requests->waiting_of(connection.number)) drop_waiting(self, token);
  if (!connection.is_node() || connection.hello.is_probe) return;
  // The other node dialed this connection. When it broke, that node answered what it had forwarded over it.
  const auto waits_for_peer = [&](const gateway_request& request) {
    const auto* peer = std::get_if<peer_node>(&request.from);
    return request.is_waiting && peer != nullptr && peer->node == connection.node;
  };
  for (const auto& waiting : state.requests->those(waits_for_peer)) drop_waiting(self, waiting.token);
}

void judge_waiting(gateway_pointer self) {
  auto& state = self->state;
  for (const auto& waiting : state.requests->those([](const gateway_request& request) { return request.judged != nullptr; })) {
    const auto request = *state.requests->find(waiting.token);
    const auto* connection = state.connections->find(std::get<client_connection>(request.from).number);
    const auto* rights = connection != nullptr ? rights_of(state, *connection) : nullptr;
    if (rights == nullptr) continue;
    auto why = why_denied(self, *connection, *rights, *request.judged, kv::request_summary(*request.judged));
    if (!why) continue;
    if (auto out = why_out(*state.access->record, rights->owner())) why = std::move(out);
    tell_gone(self, waiting.token, request);
    note_unknown(state, waiting.token);
    answer(self, waiting.token, std::move(*why));
    if (const auto* claim = std::get_if<kv::claim_request>(request.judged.get())) withdraw(self, request, *claim);
  }
}

void answer_reads_of_disabled(gateway_pointer self) {
  auto& state = self->state;
  const auto& record = *state.access->record;
  const auto is_of_client = [](const gateway_request& request) {
    return request.is_read && std::holds_alternative<client_connection>(request.from);
  };
  for (const auto& reading : state.requests->those(is_of_client)) {
    const auto* connection =
        state.connections->find(std::get<client_connection>(state.requests->find(reading.token)->from).number);
    const auto* owner = connection != nullptr ? connection->login() : nullptr;
    if (owner != nullptr && is_disabled(record, *owner)) answer(self, reading.token, *why_out(record, *owner));
  }
}

}  // namespace kahuna::actors
