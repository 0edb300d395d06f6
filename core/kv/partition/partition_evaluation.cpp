// Evaluates the partition core's operations: admission, reads, and writes into proposals.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/clocks/time_estimate.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/coordination/paused_clock.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/mvcc/request_age.hpp"
#include "core/kv/partition/partition_core.hpp"
#include "core/kv/txn/kept_answer.hpp"

namespace kahuna::kv {

namespace {

// Older requests are refused, since the window may soon forget them. Half the retention, since clocks differ.
static_assert(request_age_ms_max <= request_window::retention_ms / 2);
static_assert(request_lead_ms_max + request_age_ms_max < request_window::retention_ms);

// Enough for the answer to a few deletions, which make room.
constexpr std::size_t receipt_bytes_on_full_disks_max = 1024;

// Whether the operation adds no data except by making keys expire sooner. That writes their values anew, but frees them later.
bool only_shortens_lives(const operation& op, const partition_store& store, std::uint64_t now_ms) {
  const auto is_sooner = [&](const std::string& key, std::uint64_t expires_at_ms) {
    const auto found = store.latest_within(key, 0);
    if (!found || !found->newest || expires_at_ms == 0) return false;
    return found->newest->expires_at_ms == 0 || expires_at_ms < found->newest->expires_at_ms;
  };
  if (const auto* extend = std::get_if<extend_request>(&op))
    return extend->lifetime_ms() > 0 && is_sooner(extend->key, now_ms + static_cast<std::uint64_t>(extend->lifetime_ms()));
  const auto* asked = std::get_if<participant_request>(&op);
  if (asked == nullptr) return false;
  const auto is_harmless = [&](const intended_write& write) {
    return !adds_data(std::vector{write}) || (write.keeps_created && is_sooner(write.key, write.version.expires_at_ms));
  };
  if (const auto* prepare = std::get_if<participant_prepare>(&asked->body))
    return std::ranges::all_of(prepare->writes, is_harmless);
  const auto* commit = std::get_if<participant_commit>(&asked->body);
  return commit != nullptr && std::ranges::all_of(commit->writes, is_harmless);
}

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

void partition_core::take_request(partition_request request, instant now) {
  // Before allow_for_paused_clock() changes it. A manager's request has the digest of its client's.
  if (!request.is_internal && request.digest == 0) request.digest = digest_of(request.op);
  if (fault_) return reply_now(request.origin, *fault_);
  if (!is_leader() && !may_read_as_follower(request)) return reply_now(request.origin, not_leader_of(id_));
  if (!is_leader()) return evaluate_without_waiting(std::move(request), now);
  if (auto refusal = why_not_admitted(request)) return reply_now(request.origin, std::move(*refusal));
  // A client with a fast clock gains nothing. This comes before any wait, after which several claims would get the same time.
  if (auto* claim = std::get_if<claim_request>(&request.op))
    claim->asked_at = claim->asked_at == timestamp{} ? clock_.last() : std::min(claim->asked_at, clock_.last());
  if (!is_serving()) return wait_until_serving(std::move(request));
  stamp_ = clock_.last();
  evaluate_without_waiting(std::move(request), now);
}

void partition_core::wait_until_serving(partition_request request, bool is_first) {
  memory_.hold(bytes_while_waiting(request));
  waiting_for_no_op_.insert(is_first ? waiting_for_no_op_.begin() : waiting_for_no_op_.end(), std::move(request));
}

void partition_core::continue_later(const partition_request* request) {
  long_.is_unfinished = true;
  if (request != nullptr) wait_until_serving(*request, true);
}

// Checks all that does not depend on keys.
std::optional<error> partition_core::why_not_admitted(const partition_request& request) const {
  if (!request.is_internal)
    if (auto e = validate(request.op, options_.bounds)) return e;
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
  if (!memory_.fits_request(payload_bytes(request.op), what, held_elsewhere())) return overloaded_here();
  if (memory_.refuses_reads() && !is_write(request.op)) return overloaded_here();
  if (!is_write(request.op) && !is_claim(request.op)) return std::nullopt;
  if (unix_ms(request.issued_at) + request_age_ms_max < unix_ms(clock_.last()))
    return error{errc::timeout, "the request was first sent more than " + std::to_string(request_age_ms_max / 1000) +
                                    " s ago; whether it was applied then is not remembered"};
  if (unix_ms(request.issued_at) > unix_ms(clock_.last()) + request_lead_ms_max) return request_ahead();
  return std::nullopt;
}

std::optional<error> partition_core::why_window_is_full(const request_window& window, const partition_request& request) const {
  if (kept_.has_room(window, request, clock_.last())) return std::nullopt;
  return overloaded_for(std::chrono::milliseconds(1000), "partition " + std::to_string(id_.value) +
                                                             " remembers too many answers that clients have not confirmed");
}

std::optional<error> partition_core::why_not_written(const partition_request& request) const {
  if (auto refusal = modes_.why_not_written(request)) return refusal;
  if (room_.takes_data || request.is_internal) return std::nullopt;
  const bool is_large = (adds_data(request.op) && !only_shortens_lives(request.op, store_, unix_ms(clock_.last()))) ||
                        request.receipt.size() > receipt_bytes_on_full_disks_max;
  if (!is_large || KAHUNA_PLANTED("partition.full_disks_take_data")) return std::nullopt;
  return room_.misses_nodes ? disks_full_and_nodes_down(id_) : disks_full(id_);
}

void partition_core::evaluate(partition_request& request, instant now, std::optional<txn::transaction_id> holder) {
  expired_ms_ = 0;
  auto refusal = modes_.why_not_served(request);
  if (!refusal) refusal = why_not_recalled(request);
  if (refusal) {
    if (holder) participant_.release(*holder);
    return reply_now(request.origin, std::move(*refusal));
  }
  if (std::holds_alternative<mode_request>(request.op)) return evaluate_mode(request, now);
  if (std::holds_alternative<restore_request>(request.op)) return evaluate_restore(request, now);
  if (options_.slices && is_whole(request.op)) {
    if (holder) participant_.release(*holder);
    return ready_.whole.push_back(std::move(request));
  }
  if (is_for_manager(request.op)) return hand_to_manager(std::move(request));
  if (std::holds_alternative<participant_request>(request.op)) return evaluate_participant(request, now);
  if (space_of(request.op) == durability::etcd) return etcd_->evaluate(request, now);
  if (std::holds_alternative<changes_request>(request.op)) return feed_.evaluate(request, now);
  if (const auto moment = moment_of(request.op); moment != timestamp{}) return evaluate_as_of(request, moment, now);
  if (!participant_.pass(request, holder, now)) return;
  allow_for_paused_clock(request.op, request.issued_at, stamp_);
  evaluate_single(request, now);
  // It was in the lock table only to wait.
  if (holder) participant_.release(*holder);
}

void partition_core::hand_to_manager(partition_request request) {
  if (is_whole(request.op))
    request.clock_lag_ms = clock_lag_ms(request.issued_at, stamp_);
  else
    allow_for_paused_clock(request.op, request.issued_at, stamp_);
  request.level = store_.level();
  ready_.manager.requests.push_back(std::move(request));
}

void partition_core::evaluate_single(const partition_request& request, instant now) {
  if (is_write(request.op)) return evaluate_write(request, now);
  if (is_about_sessions(request.op)) {
    const bool is_told_again = has_kept_answer(request) && !KAHUNA_PLANTED("locks.repeated_unlock_evaluated");
    if (is_told_again && answer_repeated(request)) return;
    return session_manager_.evaluate(request, now);
  }
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  auto reply = waiting_reply(request.origin, evaluate_read(request.op), false);
  // An error about a damaged record needs no confirmation.
  if (std::holds_alternative<error>(reply.reply.response) ||
      (is_ephemeral && KAHUNA_PLANTED("partition.ephemeral_read_not_confirmed")))
    reply_now(request.origin, std::move(reply.reply.response));
  else
    reply_when_certain(0, std::move(reply), now);
}

template <class Request>
operation_response partition_core::read(const Request& request) {
  auto found = kv::evaluate_read(keys_of(request.space), request, unix_ms(stamp_));
  // An expired ephemeral key cannot return at another leader, where it never existed.
  if (request.space == durability::persistent) note_expiry(found.expired_ms);
  if (auto* page = std::get_if<list_response>(&found.response); page != nullptr && request.space == durability::persistent)
    for (auto& item : page->items) item.is_of_session |= session_manager_.is_of_session(item.key, item.modified);
  if constexpr (std::is_same_v<Request, get_request>)
    if (auto* got = std::get_if<get_response>(&found.response);
        got != nullptr && request.space == durability::persistent && !request.at_revision)
      got->is_of_session |= got->is_found && session_manager_.is_of_session(request.key, got->modified);
  return std::move(found.response);
}

// Reads see only applied state: other writes are not acknowledged yet.
operation_response partition_core::evaluate_read(const operation& op) {
  return std::visit(
      [&](const auto& request) -> operation_response {
        if constexpr (requires { kv::evaluate_read(ephemeral_, request, 0); }) {
          return read(request);
        } else if constexpr (std::is_same_v<std::decay_t<decltype(request)>, read_clock_request>) {
          // Usually reads as of this moment follow.
          if (request.held) held_.hold(unix_ms(clock_.last()), {*request.held});
          return clock_response{clock_.last()};
        } else {
          KAHUNA_CHECK(false, "this is no read");
          return error{};
        }
      },
      op);
}

void partition_core::evaluate_write(const partition_request& request, instant now) {
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  if (is_ephemeral ? !pass_ephemeral_write(request, now) : !pass_persistent_write(request)) return;
  std::visit(
      [&](const auto& op) {
        if constexpr (std::decay_t<decltype(op)>::row.is_write && requires { op.key; })
          evaluate_write(request, op, now);
        else
          KAHUNA_CHECK(false, "a read is no write");
      },
      request.op);
}

bool partition_core::pass_persistent_write(const partition_request& request) {
  if (answer_repeated(request)) return false;
  auto refusal = why_not_written(request);
  if (!refusal) refusal = why_window_is_full(request);
  if (refusal) reply_now(request.origin, std::move(*refusal));
  return !refusal;
}

template <class Request>
void partition_core::evaluate_write(const partition_request& request, const Request& op, instant now) {
  const bool is_ephemeral = space_of(request.op) == durability::ephemeral;
  if constexpr (std::is_same_v<Request, attach_request>) {
    if (auto why = session_manager_.why_not(op.session, op.key))
      return reply_when_certain(why->rests_on, waiting_reply(request.origin, std::move(why->why), false), now);
    session_manager_.heard(op.session, now);
  }
  const auto current = keys_of(op.space).written(op.key, value_bytes_wanted(op));
  if (!current) return reply_now(request.origin, current.error());
  const auto stamp = next_stamp({});
  auto decision = kv::evaluate(op, current->newest, stamp);
  const auto result = result_of(request.sequence, decision);
  if (is_ephemeral) return write_ephemeral(request, op.key, std::move(decision.effect), result, answer_of(decision), now);

  note_expiry(passed_expiry_ms(current->newest, unix_ms(stamp)));
  auto reply = waiting_reply(request.origin, answer_of(decision), true, payload_bytes(request.op));
  const session_reference* attaching = nullptr;
  if constexpr (std::is_same_v<Request, attach_request>) {
    const auto opened = session_manager_.opened(op.session.number, decision.effect ? stamp : timestamp{});
    reply.reply.response = attach_response{decision.response, opened};
    attaching = &op.session;
  }
  if (decision.effect)
    return propose(request, result, std::move(reply),
                   [&] { write(op.key, std::move(*decision.effect), decision.keeps_session, attaching); });

  // Another attempt may be on its way, here or to a later leader: it must change nothing once this refusal has left. A first
  // attempt needs no record, since the client ignores its refusal after a retry.
  if (request.attempt > 1 && !KAHUNA_PLANTED("partition.refusal_of_a_retry_not_kept"))
    return propose(request, result, std::move(reply), [] {});
  // Not in the log, but dependent on the state from which it was computed.
  reply.is_write = false;
  reply_when_certain(current->rests_on, std::move(reply), now);
}

std::optional<error> partition_core::why_not_recalled(const partition_request& request) {
  if (!window().has_shed() || is_for_manager(request.op) || space_of(request.op) == durability::ephemeral) return std::nullopt;
  const bool is_of_commit = is_internal(request.op) && request.sequence != 0;
  return is_of_commit || has_kept_answer(request.op) ? kept_.why_not_recalled(request.client) : std::nullopt;
}

bool partition_core::refuse_reused_number(const partition_request& request, const write_result& result) {
  if (!is_of_another_request(result, request.digest)) return false;
  reply_now(request.origin, reused_number());
  return true;
}

bool partition_core::answer_repeated(const partition_request& request) {
  if (KAHUNA_PLANTED("partition.request_window_not_consulted")) return false;
  if (const auto* found = kept_.find_proposed(request)) {
    KAHUNA_SOMETIMES("partition.retry_meets_its_first_attempt_under_way");
    const auto& [proposal, result] = *found;
    if (refuse_reused_number(request, result) || answer_gone(request, result)) return true;
    reply_when_applied(proposal, waiting_reply(request.origin, answer_again(request, result), true));
    return true;
  }
  const auto known = window().lookup(request.client, request.sequence);
  switch (known.what) {
    case request_window::verdict::fresh:
      return false;
    case request_window::verdict::answered:
      KAHUNA_SOMETIMES("partition.retry_answered_from_the_window");
      if (refuse_reused_number(request, known.result) || answer_gone(request, known.result)) return true;
      // The write is applied, whichever node leads now.
      reply_now(request.origin, answer_again(request, known.result));
      return true;
    case request_window::verdict::forgotten:
      KAHUNA_SOMETIMES("partition.late_request_is_forgotten");
      reply_now(request.origin, error{errc::timeout, "the request was answered before, and its answer is forgotten"});
      return true;
  }
  return false;
}

// Adds the session's part, which the window does not have and the client needs to renew it.
operation_response partition_core::answer_again(const partition_request& request, const write_result& result) const {
  if (std::holds_alternative<mode_request>(request.op) || std::holds_alternative<restore_request>(request.op))
    return answer_of_mode();
  if (is_whole(request.op))
    return result.is_accepted ? answer_in_receipt(options_.receipts, result.receipt, result.modified)
                              : error{errc::aborted, "the transaction was aborted: an earlier attempt was given up"};
  auto answer = repeated_answer(request.op, result);
  if (auto* attached = std::get_if<attach_response>(&answer); attached != nullptr && result.is_accepted)
    attached->opened = session_manager_.opened(std::get<attach_request>(request.op).session.number, {});
  return answer;
}

// If the key written by an earlier attempt is gone with its session, answers the request and returns true.
bool partition_core::answer_gone(const partition_request& request, const write_result& result) {
  const auto* attached = std::get_if<attach_request>(&request.op);
  if (attached == nullptr || !result.is_accepted) return false;
  auto why = session_manager_.why_gone(attached->session.number);
  if (!why) return false;
  reply_when_certain(why->rests_on, waiting_reply(request.origin, std::move(why->why), false), now_);
  return true;
}

template <class PutEffect>
void partition_core::propose(const partition_request& request, const write_result& result, waiting_answer reply,
                             const PutEffect& put_effect) {
  open_batch();
  // Internal writes have no client that repeats them.
  if (!request.is_internal) remember(request, result);
  proposals_.count(64);
  put_effect();
  reply_when_applied(proposals_.last(), std::move(reply));
  if (proposals_.open_bytes() >= options_.batch_bytes_max) close_batch();
}

void partition_core::propose_answer(const partition_request& request, const write_result& result, operation_response answer) {
  propose(request, result, waiting_reply(request.origin, std::move(answer), true, payload_bytes(request.op)), [] {});
}

void partition_core::remember(const partition_request& request, const write_result& result) {
  proposals_.count(kept_.propose(request, result, proposals_.batch(), proposals_.last()));
}

void partition_core::write(const std::string& key, version effect, bool keeps_session, const session_reference* attaching) {
  proposals_.count(key.size() + effect.value.size());
  auto* replaced = is_without_history(key) ? replaced_without_history(key) : nullptr;
  if (replaced == nullptr) {
    const bool is_of_session = session_manager_.key_written(key, effect.created, attaching, keeps_session, now_);
    effect.is_of_session = is_of_session && !KAHUNA_PLANTED("version.session_forgotten");
  }
  persistent_.write(key, effect, proposals_.last(), unix_ms(stamp_));
  participant_.note_modified(durability::persistent, key, proposals_.batch().stamp);
  if (replaced != nullptr)
    *replaced = std::move(effect);
  else
    proposals_.batch().mutations.push_back({key, std::move(effect)});
}

// Returns the key's version in the open batch, whose place the new one takes. If it has none, the entry removes the former
// version.
version* partition_core::replaced_without_history(const std::string& key) {
  if (auto* earlier = proposals_.replaceable_version(key)) return earlier;
  if (const auto before = persistent_.written(key, 0); before && before->newest)
    proposals_.batch().removals.push_back({key, before->newest->revision, before->newest->is_tombstone});
  return nullptr;
}

void partition_core::make_room(std::size_t bytes) {
  if (proposals_.open_bytes() + bytes > options_.batch_bytes_max) close_batch();
}

void partition_core::close_batch() {
  if (!proposals_.is_open()) return;
  auto& batch = proposals_.batch();
  etcd_->finish_batch(batch);
  participant_.finish_batch(batch);
  batch.unserved_ms = kept_.unserved_ms(batch.stamp);
  ready_.proposal_term = role_.term;
  ready_.proposals.push_back(proposals_.close());
}

}  // namespace kahuna::kv
