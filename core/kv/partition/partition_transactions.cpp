// The partition core's side of its participant of transactions (core/kv/txn/participant.hpp), and reads as of a moment.
#include <algorithm>
#include <utility>

#include "core/api/collected_history.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

// The key or prefix of a read as of a moment.
std::string prefix_of_keys(const operation& op) {
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) return prefix_of(*bucket);
  if (const auto* get = std::get_if<get_request>(&op)) return get->key;
  return std::get<exists_request>(op).key;
}

}  // namespace

void partition_core::evaluate_participant(const partition_request& request, instant now) {
  const auto& asked = std::get<participant_request>(request.op);
  if (std::holds_alternative<participant_commit>(asked.body)) {
    // Guarantees of another term may no longer hold.
    if (asked.term != serving_.term())
      return answers_.send_now(request.origin, error{errc::not_leader, "the leadership in which it was coordinated is over"});
    if (!writer_.pass_persistent_write(request)) return;
  }
  if (std::holds_alternative<participant_lookup>(asked.body) && request.sequence != 0 && writer_.answer_repeated(request))
    return;
  services_.transactions.evaluate(request, now);
}

void partition_core::wake(instant now) {
  while (is_serving()) {
    auto due = services_.transactions.take_due(context_.proposals.applied());
    if (due.empty()) return;
    for (auto& [request, holder] : due) {
      if (!serving_.is_busy()) {
        holder ? evaluate(request, now, holder) : evaluate_without_waiting(std::move(request), now);
        continue;
      }
      // An earlier one has begun long work.
      if (holder) services_.transactions.release(*holder);
      serving_.wait(std::move(request));
    }
  }
}

// If anything prevents the joint commit, a usual commit finds out what to do.
bool partition_core::can_commit(const partition_request& part, timestamp stamp, instant now) {
  if (!is_serving() || contents_.modes.why_not_served(part) || writer_.why_not_written(part) || why_not_recalled(part))
    return false;
  const auto& asked = std::get<participant_request>(part.op);
  if (part.sequence != 0) {
    const bool is_fresh = contents_.kept.find_proposed(part) == nullptr &&
                          contents_.kept.window().lookup(part.client, part.sequence).what == request_window::verdict::fresh;
    if (asked.term != serving_.term() || !is_fresh || writer_.why_window_is_full(part)) return false;
  }
  context_.time.now = now;
  context_.time.expired_ms = 0;
  return services_.transactions.can_commit(asked, stamp, now);
}

void partition_core::commit(const partition_request& part, instant now) {
  context_.time.begin(now);
  services_.transactions.evaluate(part, now);
}

// --- reads as of a moment -----------------------------------------------------------------------------------------

// Waits first for an entry with a stamp at or above the moment, then for the outcome of an earlier promise that may write what
// is read.
void partition_core::evaluate_as_of(const partition_request& request, timestamp moment, instant now) {
  if (auto early = writer_.why_not_yet(moment)) return answers_.send_now(request.origin, std::move(*early));
  const auto* bucket = std::get_if<get_by_bucket_request>(&request.op);
  const auto keys = bucket != nullptr ? keys_read_by(*bucket) : read_keys{range_of_key(prefix_of_keys(request.op))};
  const auto kept_from_ms = contents_.held.readable_from_ms(context_.store, keys);
  if (unix_ms(moment) < kept_from_ms) return answers_.send_now(request.origin, moment_collected(kept_from_ms));
  const auto* exists = std::get_if<exists_request>(&request.op);
  contents_.held.hold(unix_ms(moment), exists != nullptr && exists->held ? read_keys{*exists->held} : keys);
  if (moment > contents_.settled_stamp()) {
    if (writer_.awaits_moment(request, moment, now)) return;
    const auto writer = services_.transactions.writer_within(durability::persistent, prefix_of_keys(request.op), {}, moment);
    if (writer && !KAHUNA_PLANTED("transaction.moment_passes_promise"))
      return services_.transactions.await_outcome(*writer, request, now);
  }
  auto answer = answer_as_of(request.op, moment);
  answers_.send_now(request.origin, answer ? std::move(*answer) : operation_response(answer.error()));
}

result<operation_response> partition_core::answer_as_of(const operation& op, timestamp moment) const {
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) {
    auto page = kv::evaluate(*bucket, context_.store, {moment, unix_ms(moment)});
    if (!page) return page.error();
    return operation_response(std::move(page->response));
  }
  if (const auto* exists = std::get_if<exists_request>(&op)) {
    // Most keys have not changed since the moment, and their values need not be read.
    const auto present = context_.store.latest_within(exists->key, 0);
    if (present && (!present->newest || present->newest->modified <= moment))
      return operation_response(kv::evaluate(*exists, present->newest, unix_ms(moment)));
  }
  const auto current = context_.store.latest_by(prefix_of_keys(op), moment);
  if (!current) return current.error();
  if (const auto* get = std::get_if<get_request>(&op)) return operation_response(kv::evaluate(*get, *current, unix_ms(moment)));
  return operation_response(kv::evaluate(std::get<exists_request>(op), *current, unix_ms(moment)));
}

}  // namespace kahuna::kv
