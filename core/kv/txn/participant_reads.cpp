// Locks and reads keys for a coordinator, one or several in a request (docs/internals/transactions.md).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/participant.hpp"
#include "core/kv/txn/transaction_resources.hpp"

namespace kahuna::kv {

namespace {

// Of the values in one vote, unless it has only one.
constexpr std::size_t reserved_bytes_max = 1 << 20;

}  // namespace

std::optional<read_answer> participant::lock_for(const partition_request& request, const participant_request& asked,
                                                 const participant_read& read, instant now) {
  const auto* several = std::get_if<participant_reserve>(&asked.body);
  // Only such a transaction may later write a key that it asks to read.
  const bool is_interactive = several == nullptr || several->mode == reserve_mode::confirmed;
  const auto resource = resource_of_key(read.space, read.key);
  read_answer found{.newest = {}, .lock = read.lock};
  std::optional<txn::transaction_id> undecided;
  if (read.lock == lock_demand::none) {
    undecided = locks_.promised_writer(resource, asked.id);
  } else {
    auto& known = known_transactions_.try_emplace(asked.id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now})
                      .first->second;
    known.is_reservation = several != nullptr && several->may_restart;
    const auto bucket = resource_of_bucket_of(read.space, read.key);
    if (read.is_bucket) {
      const auto mode = read.lock == lock_demand::exclusive ? txn::lock_mode::exclusive : txn::lock_mode::shared;
      return acquire(request, asked.id, bucket, mode, now) ? std::optional(read_answer{}) : std::nullopt;
    }
    // Readers that were granted the shared lock together would wait for each other.
    if (is_interactive && read.lock == lock_demand::shared && upgraded_.has(resource, now) &&
        !locks_.holds_only(asked.id, resource, txn::lock_mode::shared)) {
      found.lock = lock_demand::exclusive;
      known.read_for_writing.insert(resource);
    }
    const bool is_exclusive = found.lock == lock_demand::exclusive;
    found.holds_bucket = is_interactive && is_exclusive && is_for_upgrade(asked.id, bucket, now);
    if (found.holds_bucket && !acquire(request, asked.id, bucket, txn::lock_mode::exclusive, now)) return std::nullopt;
    if (is_exclusive ? !acquire_for_write(request, asked.id, read.space, read.key, now)
                     : !acquire(request, asked.id, resource, txn::lock_mode::shared, now))
      return std::nullopt;
  }
  if (!undecided && read.space == durability::persistent) undecided = reader_past_expiry(read.key, asked.id);
  if (!undecided) return found;
  await_outcome(*undecided, request, now);
  return std::nullopt;
}

result<proposal_number> participant::read_into(read_answer& found, const participant_read& read) {
  if (read.is_bucket) return proposal_number{0};
  auto current = host_.keys_of(read.space).written(read.key);
  if (!current) return current.error();
  found.newest = std::move(current->newest);
  found.judged_ms = unix_ms(host_.stamp());
  if (read.space == durability::persistent) host_.note_expiry(passed_expiry_ms(found.newest, found.judged_ms));
  return current->rests_on;
}

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_read& body,
                           instant now) {
  auto found = lock_for(request, asked, body, now);
  if (!found) return;
  if (body.is_bucket) return host_.reply_now(request.origin, participant_response(std::move(*found)));
  const auto rests_on = read_into(*found, body);
  if (!rests_on) return host_.reply_now(request.origin, rests_on.error());
  host_.answer_when_certain(*rests_on, request.origin, std::move(*found), now);
}

// After a wait it begins again, and finds the earlier locks held.
void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_reserve& body,
                           instant now) {
  if (locks_.is_promised(asked.id))
    return host_.reply_now(request.origin, error{errc::unavailable, "the request was repeated"});
  std::vector<participant_read> of_level_7;
  for (const auto& wanted : body.keys) of_level_7.push_back({wanted.space, wanted.key, wanted.lock});
  const auto& reads = body.keys.empty() ? body.reads : of_level_7;
  vote verdict{.is_yes = true, .why = {}, .prepared = {}};
  for (const auto& read : reads) {
    auto found = lock_for(request, asked, read, now);
    // A coordinator of level 7 cannot give way, so its request is refused instead of waiting.
    if (!found && !body.keys.empty()) transaction_ended(asked.id);
    if (!found) return;
    verdict.found.push_back(std::move(*found));
  }

  if (body.mode == reserve_mode::promised) verdict.prepared = host_.next_stamp();
  proposal_number rests_on = 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < verdict.found.size(); ++i) {
    auto& found = verdict.found[i];
    const auto proposal = read_into(found, reads[i]);
    if (!proposal) return host_.reply_now(request.origin, proposal.error());
    rests_on = std::max(rests_on, *proposal);
    bytes += found.newest ? found.newest->value.size() : 0;
    if (i != 0 && bytes > reserved_bytes_max) verdict.found.resize(i);
  }
  if (body.mode == reserve_mode::promised) return promise_reserved(request, asked, reads, std::move(verdict));
  if (body.mode == reserve_mode::confirmed) return host_.answer_when_certain(rests_on, request.origin, std::move(verdict), now);
  // Another leader could give the revision and the stamp of an uncommitted version to another value, which would then pass the
  // validation. No other leader of the anchor accepts the commit.
  if (rests_on != 0 && asked.partition != asked.anchor)
    return host_.answer_when_applied(rests_on, request.origin, std::move(verdict));
  host_.reply_now(request.origin, participant_response(std::move(verdict)));
}

// A reader of several keys needs a moment at which none of them is promised. Queued reservations would leave it none.
bool participant::is_reader_starving() const {
  const auto has_waited_twice = [](const parked_request& parked) { return parked.request.waits >= 2; };
  return std::ranges::any_of(waiting_for_outcome_,
                             [&](const auto& of) { return std::ranges::any_of(of.second, has_waited_twice); });
}

// The versions may be uncommitted, because the promise, or the anchor's commit, follows them in this log.
void participant::promise_reserved(const partition_request& request, const participant_request& asked,
                                   const std::vector<participant_read>& reads, vote verdict) {
  if (!known_transactions_.contains(asked.id) || verdict.found.size() != reads.size() || host_.why_not_written(request) ||
      is_reader_starving()) {
    transaction_ended(asked.id);
    return host_.reply_now(request.origin, participant_response(vote{}));
  }
  for (const auto& found : verdict.found)
    if (found.newest && found.newest->is_live(found.judged_ms))
      lower_expiry(verdict.valid_until_ms, found.newest->expires_at_ms);
  if (!std::get<participant_reserve>(asked.body).keys.empty())
    for (auto& found : std::exchange(verdict.found, {})) verdict.reserved.push_back(std::move(found.newest));
  if (asked.partition == asked.anchor) return host_.reply_now(request.origin, participant_response(std::move(verdict)));

  KAHUNA_SOMETIMES("transaction.keys_reserved");
  prepared_transaction promise{
      asked.id, asked.term, asked.anchor, verdict.prepared, verdict.valid_until_ms, asked.deadline_ms, {}, {}, {}, true};
  for (const auto& read : reads) {
    promise.read_keys.push_back(read.key);
    if (read.lock == lock_demand::exclusive) promise.writes.push_back({read.space, read.key, {}});
  }
  propose_promise(request, std::move(promise), std::move(verdict));
}

}  // namespace kahuna::kv
