// Evaluates the partition core's operations: admission, reads, and writes into proposals.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/clocks/time_estimate.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/coordination/paused_clock.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/mvcc/request_age.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

// Older requests are refused, since the window may soon forget them. Half the retention, since clocks differ.
static_assert(request_age_ms_max <= request_window::retention_ms / 2);
static_assert(request_lead_ms_max + request_age_ms_max < request_window::retention_ms);

bool is_for_manager(const operation& op) {
  if (std::holds_alternative<transaction_request>(op)) return true;
  const auto* asked = std::get_if<participant_request>(&op);
  return asked != nullptr && std::holds_alternative<transaction_query>(asked->body);
}

bool is_about_sessions(const operation& op) {
  return is_claim(op) || std::holds_alternative<renew_request>(op) || std::holds_alternative<end_session_request>(op) ||
         std::holds_alternative<holders_request>(op) || std::holds_alternative<locks_request>(op) ||
         std::holds_alternative<sessions_request>(op);
}

// timestamp{}: now.
timestamp moment_of(const operation& op) {
  if (const auto* get = std::get_if<get_request>(&op)) return get->as_of;
  if (const auto* exists = std::get_if<exists_request>(&op)) return exists->as_of;
  const auto* bucket = std::get_if<get_by_bucket_request>(&op);
  return bucket != nullptr ? bucket->as_of : timestamp{};
}

}  // namespace

void partition_core::on_request(partition_request request, instant now) {
  // Before allow_for_paused_clock() changes it. A manager's request has the digest of its client's.
  if (!request.is_internal && request.digest == 0) request.digest = digest_of(request.op);
  if (fault()) return answers_.send_now(request.origin, *fault());
  if (!serving_.is_leader()) {
    if (followers_.is_at_read_index(request) && !why_not_admitted(request))
      return evaluate_without_waiting(std::move(request), now);
    return answers_.send_now(request.origin, not_leader_of(context_.id));
  }
  if (auto refusal = why_not_admitted(request)) return answers_.send_now(request.origin, std::move(*refusal));
  // A client with a fast clock gains nothing. This comes before any wait, after which several claims would get the same time.
  if (auto* claim = std::get_if<claim_request>(&request.op))
    claim->asked_at = claim->asked_at == timestamp{} ? last_stamp() : std::min(claim->asked_at, last_stamp());
  if (!is_serving()) return serving_.wait(std::move(request));
  evaluate_without_waiting(std::move(request), now);
}

void partition_core::evaluate_without_waiting(partition_request request, instant now) {
  const auto recall = [&] {
    // The evaluation reports damage.
    if (serving_.is_leader()) static_cast<void>(why_not_recalled(request));
  };
  cold_.evaluate_or_wait(request, recall, [&] { serving_.is_leader() ? evaluate(request, now) : followers_.answer(request); });
}

// Checks all that does not depend on keys.
std::optional<error> partition_core::why_not_admitted(const partition_request& request) const {
  if (!request.is_internal)
    if (auto e = validate(request.op, context_.options.bounds)) return e;
  // Requests that end a transaction release what others wait for, so they are always admitted.
  const auto* asked = std::get_if<participant_request>(&request.op);
  const bool is_ending =
      asked != nullptr &&
      (std::holds_alternative<participant_resolve>(asked->body) || std::holds_alternative<participant_commit>(asked->body) ||
       std::holds_alternative<participant_lookup>(asked->body) || std::holds_alternative<participant_forget>(asked->body) ||
       std::holds_alternative<participant_stop_waiting>(asked->body));
  // So are renewals: sessions and leases must not end because of other clients' load.
  if (is_ending || std::holds_alternative<renew_request>(request.op)) return std::nullopt;
  if (const auto* read = std::get_if<etcd_read_request>(&request.op);
      read != nullptr && read->method == etcd_method::lease_keep_alive && read->message.size() <= request_overhead_bytes)
    return std::nullopt;
  const auto what = std::holds_alternative<get_request>(request.op) ? request_memory::kind::get : request_memory::kind::other;
  if (!context_.memory.fits_request(payload_bytes(request.op), what, answers_.held_elsewhere())) return answers_.overloaded();
  if (context_.memory.refuses_reads() && !is_write(request.op)) return answers_.overloaded();
  if (!is_write(request.op) && !is_claim(request.op)) return std::nullopt;
  if (unix_ms(request.issued_at) + request_age_ms_max < context_.time.last_ms())
    return error{errc::timeout, "the request was first sent more than " + std::to_string(request_age_ms_max / 1000) +
                                    " s ago; whether it was applied then is not remembered"};
  if (unix_ms(request.issued_at) > context_.time.last_ms() + request_lead_ms_max) return request_ahead();
  return std::nullopt;
}

void partition_core::evaluate(partition_request& request, instant now, std::optional<txn::transaction_id> holder) {
  context_.time.begin(now);
  auto refusal = contents_.modes.why_not_served(request);
  if (!refusal) refusal = why_not_recalled(request);
  if (refusal) {
    if (holder) services_.transactions.release(*holder);
    return answers_.send_now(request.origin, std::move(*refusal));
  }
  if (std::holds_alternative<mode_request>(request.op)) return evaluate_mode(request, now);
  if (std::holds_alternative<restore_request>(request.op)) return evaluate_restore(request, now);
  if (context_.options.slices && is_whole(request.op)) {
    if (holder) services_.transactions.release(*holder);
    return context_.ready.whole.push_back(std::move(request));
  }
  if (is_for_manager(request.op)) return hand_to_manager(std::move(request));
  if (std::holds_alternative<participant_request>(request.op)) return evaluate_participant(request, now);
  if (space_of(request.op) == durability::etcd) return services_.etcd_keys->evaluate(request, now);
  if (std::holds_alternative<changes_request>(request.op)) return services_.feed.evaluate(request, now);
  if (const auto moment = moment_of(request.op); moment != timestamp{}) return evaluate_as_of(request, moment, now);
  if (!services_.transactions.pass(request, holder, now)) return;
  allow_for_paused_clock(request.op, request.issued_at, context_.time.stamp);
  evaluate_single(request, now);
  // It was in the lock table only to wait.
  if (holder) services_.transactions.release(*holder);
}

void partition_core::hand_to_manager(partition_request request) {
  if (is_whole(request.op))
    request.clock_lag_ms = clock_lag_ms(request.issued_at, context_.time.stamp);
  else
    allow_for_paused_clock(request.op, request.issued_at, context_.time.stamp);
  context_.ready.manager.requests.push_back(std::move(request));
}

void partition_core::evaluate_single(const partition_request& request, instant now) {
  if (is_write(request.op)) return evaluate_write(request, now);
  if (is_about_sessions(request.op)) {
    const bool is_told_again = has_kept_answer(request) && !KAHUNA_PLANTED("locks.repeated_unlock_evaluated");
    if (is_told_again && writer_.answer_repeated(request)) return;
    return services_.sessions.evaluate(request, now);
  }
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  auto reply = answers_.answer_for(request.origin, evaluate_read(request.op), false);
  // An error about a damaged record needs no confirmation.
  if (std::holds_alternative<error>(reply.reply.response) ||
      (is_ephemeral && KAHUNA_PLANTED("partition.ephemeral_read_not_confirmed")))
    answers_.send_now(request.origin, std::move(reply.reply.response));
  else
    answers_.send_when_certain(0, std::move(reply), now);
}

template <class Request>
operation_response partition_core::read(const Request& request) {
  auto found = kv::evaluate_read(writer_.keys_of(request.space), request, unix_ms(context_.time.stamp));
  // An expired ephemeral key cannot return at another leader, where it never existed.
  if (request.space == durability::persistent) context_.time.note_expiry(found.expired_ms);
  if (auto* page = std::get_if<list_response>(&found.response); page != nullptr && request.space == durability::persistent)
    for (auto& item : page->items) item.is_of_session |= services_.sessions.is_of_session(item.key, item.modified);
  if constexpr (std::is_same_v<Request, get_request>)
    if (auto* got = std::get_if<get_response>(&found.response);
        got != nullptr && request.space == durability::persistent && !request.at_revision)
      got->is_of_session |= got->is_found && services_.sessions.is_of_session(request.key, got->modified);
  return std::move(found.response);
}

// Reads see only applied state: other writes are not acknowledged yet.
operation_response partition_core::evaluate_read(const operation& op) {
  return std::visit(
      [&](const auto& request) -> operation_response {
        if constexpr (requires { kv::evaluate_read(ephemeral_space_, request, 0); }) {
          return read(request);
        } else if constexpr (std::is_same_v<std::decay_t<decltype(request)>, read_clock_request>) {
          // Usually reads as of this moment follow.
          if (request.held) contents_.held.hold(context_.time.last_ms(), {*request.held});
          return clock_response{context_.time.last()};
        } else {
          KAHUNA_CHECK(false, "this is no read");
          return error{};
        }
      },
      op);
}

void partition_core::evaluate_write(const partition_request& request, instant now) {
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  if (is_ephemeral ? !ephemeral_.pass(request, now) : !writer_.pass_persistent_write(request)) return;
  std::visit(
      [&](const auto& op) {
        if constexpr (std::decay_t<decltype(op)>::row.is_write && requires { op.key; })
          evaluate_write(request, op, now);
        else
          KAHUNA_CHECK(false, "a read is no write");
      },
      request.op);
}

template <class Request>
void partition_core::evaluate_write(const partition_request& request, const Request& op, instant now) {
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  if constexpr (std::is_same_v<Request, attach_request>) {
    if (auto why = services_.sessions.why_not(op.session, op.key))
      return answers_.send_when_certain(why->rests_on, answers_.answer_for(request.origin, std::move(why->why), false), now);
    services_.sessions.heard(op.session, now);
  }
  const auto current = writer_.keys_of(op.space).written(op.key, value_bytes_wanted(op));
  if (!current) return answers_.send_now(request.origin, current.error());
  const auto stamp = context_.time.next_stamp();
  auto decision = kv::evaluate(op, current->newest, stamp);
  const auto result = result_of(request.sequence, decision);
  if (is_ephemeral) return ephemeral_.write(request, op.key, std::move(decision.effect), result, answer_of(decision), now);

  context_.time.note_expiry(passed_expiry_ms(current->newest, unix_ms(stamp)));
  auto reply = answers_.answer_for(request.origin, answer_of(decision), true, payload_bytes(request.op));
  const session_reference* attaching = nullptr;
  if constexpr (std::is_same_v<Request, attach_request>) {
    const auto opened = services_.sessions.opened(op.session.number, decision.effect ? stamp : timestamp{});
    reply.reply.response = attach_response{decision.response, opened};
    attaching = &op.session;
  }
  if (decision.effect)
    return writer_.propose(request, result, std::move(reply),
                           [&] { writer_.write(op.key, std::move(*decision.effect), decision.keeps_session, attaching); });

  // Another attempt may be on its way, here or to a later leader: it must change nothing once this refusal has left. A first
  // attempt needs no record, since the client ignores its refusal after a retry.
  if (request.attempt > 1 && !KAHUNA_PLANTED("partition.refusal_of_a_retry_not_kept"))
    return writer_.propose(request, result, std::move(reply), [] {});
  // Not in the log, but dependent on the state from which it was computed.
  reply.is_write = false;
  answers_.send_when_certain(current->rests_on, std::move(reply), now);
}

std::optional<error> partition_core::why_not_recalled(const partition_request& request) {
  if (!contents_.kept.window().has_shed() || is_for_manager(request.op) || space_of(request.op) == durability::ephemeral)
    return std::nullopt;
  const bool is_of_commit = is_internal(request.op) && request.sequence != 0;
  return is_of_commit || has_kept_answer(request.op) ? contents_.kept.why_not_recalled(request.client) : std::nullopt;
}

}  // namespace kahuna::kv
