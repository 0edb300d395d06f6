// Locks and reads keys for a coordinator, one or several in a request (docs/internals/transactions.md).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/participant.hpp"
#include "core/kv/txn/transaction_resources.hpp"
#include "core/kv/txn/value_room.hpp"

namespace kahuna::kv {

// Readers that were granted the shared lock together would wait for each other.
lock_demand participant::guess_lock(const txn::transaction_id& id, const std::string& resource, lock_demand asked,
                                    instant now) {
  if (asked != lock_demand::shared || !upgraded_.has(resource, now) || locks_.holds_only(id, resource, txn::lock_mode::shared))
    return asked;
  known_transactions_.at(id).read_for_writing.insert(resource);
  return lock_demand::exclusive;
}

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
    if (is_interactive) found.lock = guess_lock(asked.id, resource, read.lock, now);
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

std::optional<read_answer> participant::try_lock_for(const participant_request& asked, const participant_read& read,
                                                     instant now) {
  const auto& id = asked.id;
  if (read.space == durability::persistent && reader_past_expiry(read.key, id)) return std::nullopt;
  read_answer found{.newest = {}, .lock = read.lock};
  const auto resource = resource_of_key(read.space, read.key);
  if (read.lock == lock_demand::none) return locks_.promised_writer(resource, id) ? std::nullopt : std::optional(found);
  known_transactions_.try_emplace(id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now});
  found.lock = guess_lock(id, resource, read.lock, now);
  const bool is_exclusive = found.lock == lock_demand::exclusive;
  const auto bucket = resource_of_bucket_of(read.space, read.key);
  // The request that waits for this key takes the whole bucket.
  if (is_exclusive && upgraded_.has(bucket, now) && !locks_.holds(id, bucket)) return std::nullopt;
  if (is_exclusive && !bucket.empty() && !locks_.try_acquire(id, bucket, txn::lock_mode::intent)) return std::nullopt;
  if (locks_.try_acquire(id, resource, is_exclusive ? txn::lock_mode::exclusive : txn::lock_mode::shared)) return found;
  release_needless_intent(id, read);
  return std::nullopt;
}

// A late copy may release a lock that the transaction has got again. That is harmless until it has promised or committed.
void participant::give_back(const participant_request& asked, const std::vector<participant_read>& reads) {
  const auto known = known_transactions_.find(asked.id);
  if (known == known_transactions_.end() || known->second.term != asked.term || commits_under_way_.contains(asked.id)) return;
  KAHUNA_SOMETIMES("transaction.locks_given_back");
  if (KAHUNA_PLANTED("transaction.tried_locks_kept")) return;
  for (const auto& read : reads) {
    locks_.release(asked.id, resource_of_key(read.space, read.key));
    release_needless_intent(asked.id, read);
  }
}

void participant::release_needless_intent(const txn::transaction_id& id, const participant_read& read) {
  const auto bucket = resource_of_bucket_of(read.space, read.key);
  if (locks_.holds_only(id, bucket, txn::lock_mode::intent) && !locks_.holds_any(id, key_resources_in(bucket)))
    locks_.release(id, bucket);
}

result<participant::read_version> participant::read_into(read_answer& found, const participant_read& read,
                                                         std::uint32_t value_bytes_max) {
  if (read.is_bucket) return read_version{};
  auto current = host_.keys_of(read.space).written(read.key, value_bytes_max);
  if (!current) return current.error();
  const read_version added{current->rests_on, current->value_bytes()};
  found.newest = std::move(current->newest);
  found.omitted_bytes = current->omitted_bytes;
  found.judged_ms = unix_ms(host_.stamp());
  if (read.space == durability::persistent) host_.note_expiry(passed_expiry_ms(found.newest, found.judged_ms));
  return added;
}

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_read& body,
                           instant now) {
  auto found = lock_for(request, asked, body, now);
  if (!found) return;
  if (body.is_bucket) return host_.reply_now(request.origin, participant_response(std::move(*found)));
  const auto added = read_into(*found, body, body.value_bytes_max);
  if (!added) return host_.reply_now(request.origin, added.error());
  host_.answer_when_certain(added->rests_on, request.origin, std::move(*found), now);
}

// After a wait it begins again, and finds the earlier locks held.
void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_reserve& body,
                           instant now) {
  if (locks_.is_promised(asked.id))
    return host_.reply_now(request.origin, error{errc::unavailable, "the request was repeated"});
  if (body.mode == reserve_mode::given_back) {
    give_back(asked, body.reads);
    return host_.reply_now(request.origin, participant_response(vote{}));
  }
  const bool is_tried = body.mode == reserve_mode::tried;
  const auto& reads = body.reads;
  vote verdict{.is_yes = true, .why = {}, .prepared = {}};
  for (const auto& read : reads) {
    auto found = is_tried ? try_lock_for(asked, read, now) : lock_for(request, asked, read, now);
    if (!found && is_tried) break;
    if (!found) return;
    verdict.found.push_back(std::move(*found));
  }

  if (body.mode == reserve_mode::promised) verdict.prepared = host_.next_stamp();
  proposal_number rests_on = 0;
  value_room room(voted_bytes_max, reads.size());
  for (std::size_t i = 0; i < verdict.found.size(); ++i) {
    const auto added = read_into(verdict.found[i], reads[i], std::min(reads[i].value_bytes_max, room.left()));
    if (!added) return host_.reply_now(request.origin, added.error());
    rests_on = std::max(rests_on, added->rests_on);
    if (added->value_bytes <= reads[i].value_bytes_max && !room.take(added->value_bytes)) verdict.found.resize(i);
  }
  if (body.mode == reserve_mode::promised) return promise_reserved(request, asked, reads, std::move(verdict));
  if (body.mode != reserve_mode::unconfirmed)
    return host_.answer_when_certain(rests_on, request.origin, std::move(verdict), now);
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
