// A participant's side of a reservation (docs/internals/transactions.md).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/participant.hpp"
#include "core/kv/txn/transaction_resources.hpp"

namespace kahuna::kv {

namespace {

// Of the values in one vote.
constexpr std::size_t reserved_bytes_max = 256 << 10;

}  // namespace

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_reserve& body,
                           instant now) {
  constexpr auto space = durability::persistent;
  const auto& id = asked.id;
  if (locks_.has(id)) return host_.reply_now(request.origin, error{errc::unavailable, "the request was repeated"});
  const auto vote_no = [&] {
    transaction_ended(id);
    host_.reply_now(request.origin, participant_response(vote{}));
  };
  const bool is_new =
      known_transactions_.try_emplace(id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now, {}}).second;
  // A request that has waited is unknown only if it was given up meanwhile.
  if ((is_new && request.waits != 0) || host_.why_not_written(request)) return vote_no();
  // A transaction whose outcome is being logged needs no further lock, so waiting for it cannot deadlock.
  for (const auto& wanted : body.keys) {
    const auto writer = locks_.promised_writer(resource_of_key(space, wanted.key));
    if (!writer || !resolutions_under_way_.contains(*writer)) continue;
    auto waiting = request;
    ++waiting.waits;
    return await_outcome(*writer, waiting, now);
  }

  vote verdict{true, {}, host_.next_stamp(), 0};
  std::size_t bytes = 0;
  for (const auto& wanted : body.keys) {
    if (!try_lock_key(id, space, wanted.key, wanted.lock == lock_demand::exclusive) || reader_past_expiry(wanted.key, id))
      return vote_no();
    auto current = host_.keys_of(space).written(wanted.key);
    if (!current) return vote_no();
    const auto& newest = verdict.reserved.emplace_back(std::move(current->newest));
    if (!newest) continue;
    bytes += newest->value.size();
    if (bytes > reserved_bytes_max) return vote_no();
    if (newest->is_live(unix_ms(verdict.prepared))) lower_expiry(verdict.valid_until_ms, newest->expires_at_ms);
  }
  // The versions may be uncommitted, but the client hears nothing of them before the anchor's commit, which follows them in
  // this log.
  if (asked.partition == asked.anchor) return host_.reply_now(request.origin, participant_response(std::move(verdict)));

  KAHUNA_SOMETIMES("transaction.keys_reserved");
  prepared_transaction promise{id, asked.term, asked.anchor, verdict.prepared, verdict.valid_until_ms, asked.deadline_ms, {},
                               {}, {},         true};
  for (const auto& wanted : body.keys) {
    promise.read_keys.push_back(wanted.key);
    if (wanted.lock == lock_demand::exclusive) promise.writes.push_back({space, wanted.key, {}});
  }
  propose_promise(request, std::move(promise), std::move(verdict));
}

}  // namespace kahuna::kv
