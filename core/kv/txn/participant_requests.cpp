// What coordinators ask of a participant (docs/internals/transactions.md): reads under locks, validation, promises, the anchor's decision, and what
// becomes of it all.
#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/lock_record.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/participant.hpp"
#include "core/kv/txn/transaction_resources.hpp"
#include "core/kv/txn/working_set.hpp"

namespace kahuna::kv {

namespace {

// A bucket is watched so long beyond the transaction's deadline: it may be committing then.
constexpr std::uint64_t watch_margin_ms = 10'000;

observed_key observed(durability space, const std::string& key, const std::optional<version>& newest, std::uint64_t now_ms) {
  if (!newest) return {space, key, false, no_revision, false, {}, false};
  return {space, key, true, newest->revision, newest->is_tombstone, newest->modified, newest->is_live(now_ms)};
}

std::vector<intended_write> of_space(const std::vector<intended_write>& writes, durability space) {
  std::vector<intended_write> some;
  for (const auto& write : writes)
    if (write.space == space) some.push_back(write);
  return some;
}

// A part of a joint commit that is not the anchor's.
bool is_taken_unseen(const participant_request& asked) {
  return asked.partition != asked.anchor && KAHUNA_PLANTED("logs.joint_part_not_validated");
}

transaction_status aborted(std::string why) { return {transaction_state::aborted, {}, std::move(why)}; }

}  // namespace

std::size_t bytes_of(const std::vector<intended_write>& writes) {
  std::size_t bytes = 0;
  for (const auto& write : writes) bytes += write.key.size() + write.version.value.size() + 64;
  return bytes;
}

// --- what is read and whether it has changed ----------------------------------------------------------------------

void participant::note_modified(durability space, const std::string& key, timestamp stamp) {
  if (watched_buckets_.is_idle()) return;
  if (const auto bucket = resource_of_bucket_of(space, key); !bucket.empty()) watched_buckets_.note(bucket, stamp);
}

result<std::optional<std::string>> participant::find_change(const observation& seen, timestamp stamp, vote& out,
                                                            proposal_number& rests_on) {
  const auto now_ms = unix_ms(stamp);
  for (const auto& was : seen.keys) {
    const auto current = host_.keys_of(was.space).written(was.key, value_bytes_validated(was));
    if (!current) return current.error();
    if (was.required_token != timestamp{}) {
      rests_on = std::max(rests_on, current->rests_on);
      const auto record = lock_record_of(current->newest);
      if (!record) return record.error();
      if (holder_at(*record, was.required_token, now_ms) != nullptr) continue;
      if (const auto* expired = record->find(was.required_token)) host_.note_expiry(expired->seen.expires_at_ms);
      out.is_lock_lost = true;
      return std::optional<std::string>(lost_lock(was.key).message);
    }
    const bool is_exempt = KAHUNA_PLANTED("transaction.reads_not_validated") ||
                           (!was.is_live && KAHUNA_PLANTED("transaction.absence_not_validated"));
    if (observed(was.space, was.key, current->newest, now_ms) != was && !is_exempt)
      return std::optional<std::string>("key " + was.key + " was changed by another");
    if (was.is_live) lower_expiry(out.valid_until_ms, current->newest->expires_at_ms);
    if (was.space == durability::persistent) host_.note_expiry(passed_expiry_ms(current->newest, now_ms));
    rests_on = std::max(rests_on, current->rests_on);
  }
  for (const auto& was : seen.buckets) {
    if (!watched_buckets_.is_unchanged_since(resource_of_bucket(was.space, was.bucket), was.seen) &&
        !KAHUNA_PLANTED("transaction.buckets_not_validated"))
      return std::optional<std::string>("bucket " + was.bucket + " was changed by another");
    if (was.valid_until_ms != 0 && was.valid_until_ms <= now_ms)
      return std::optional<std::string>("a key of bucket " + was.bucket + " has expired");
    lower_expiry(out.valid_until_ms, was.valid_until_ms);
  }
  return std::optional<std::string>();
}

bool participant::try_lock_key(const txn::transaction_id& id, durability space, std::string_view key, bool is_written) {
  if (!is_written) return locks_.try_acquire(id, resource_of_key(space, key), txn::lock_mode::shared);
  const auto bucket = resource_of_bucket_of(space, key);
  return locks_.try_acquire(id, resource_of_key(space, key), txn::lock_mode::exclusive) &&
         (bucket.empty() || locks_.try_acquire(id, bucket, txn::lock_mode::intent));
}

bool participant::try_acquire_all(const txn::transaction_id& id, const observation& seen,
                                  const std::vector<intended_write>& writes, instant now) {
  if (const auto known = known_transactions_.find(id); known != known_transactions_.end())
    for (const auto& write : writes) {
      const auto& guessed = known->second.read_for_writing;
      if (auto resource = resource_of_key(write.space, write.key); guessed.contains(resource)) upgraded_.note(resource, now);
      const auto is_its_bucket = [&](const observed_bucket& was) { return was.space == write.space && was.bucket == routing::bucket_of(write.key); };
      if (guessed.empty() || std::ranges::none_of(seen.buckets, is_its_bucket)) continue;
      if (auto bucket = resource_of_bucket_of(write.space, write.key); guessed.contains(bucket)) upgraded_.note(bucket, now);
    }
  const auto all = [](const auto& range, auto has) { return std::all_of(range.begin(), range.end(), has); };
  return all(seen.keys, [&](const observed_key& key) { return try_lock_key(id, key.space, key.key, false); }) &&
         all(seen.buckets,
             [&](const observed_bucket& bucket) {
               return locks_.try_acquire(id, resource_of_bucket(bucket.space, bucket.bucket), txn::lock_mode::shared);
             }) &&
         all(writes, [&](const intended_write& write) { return try_lock_key(id, write.space, write.key, true); });
}

void participant::write(const std::vector<intended_write>& writes, timestamp committed) {
  for (const auto& write : writes)
    if (write.space == durability::persistent) host_.write(write.key, stamped(write, committed), write.keeps_session);
}

// What the entry changes is remembered until it is applied.
void participant::note_under_way(const participant_host::open_proposal& entry, std::optional<ending> of) {
  auto& known = entries_under_way_[entry.number];
  known.batch = entry.batch;
  if (of) known.endings.push_back(std::move(*of));
}

// --- what participants are asked ----------------------------------------------------------------------------------

// Whether the transaction gets the exclusive lock of a bucket with its first use of it. Requires that the transaction is known.
bool participant::is_for_upgrade(const txn::transaction_id& id, const std::string& bucket, instant now) {
  auto& guessed = known_transactions_.at(id).read_for_writing;
  if (upgraded_.has(bucket, now) && !locks_.holds(id, bucket) && !KAHUNA_PLANTED("transaction.upgrades_of_buckets_forgotten"))
    guessed.insert(bucket);
  return guessed.contains(bucket);
}

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_list& body,
                           instant now) {
  const auto& wanted = body.list;
  const auto resource = resource_of_bucket(wanted.space, wanted.bucket);
  const auto prefix = prefix_of(wanted);
  if (body.lock != lock_demand::none) {
    known_transactions_.try_emplace(asked.id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now, {}});
    const auto mode = is_for_upgrade(asked.id, resource, now) ? txn::lock_mode::exclusive : txn::lock_mode::shared;
    if (!acquire(request, asked.id, resource, mode, now)) return;
  }
  if (const auto writer = writer_within(wanted.space, prefix, asked.id, {})) return await_outcome(*writer, request, now);
  if (wanted.space == durability::persistent)
    if (const auto reader = reader_past_expiry_within(prefix, asked.id)) return await_outcome(*reader, request, now);
  auto& keys = host_.keys_of(wanted.space);
  if (wanted.view.visible == timestamp{}) {
    // What is on its way is not in what a list shows, and would count as a change of it.
    if (const auto last = keys.last_change_within(prefix); last != 0) return await_proposal(last, request, now);
    if (!watched_buckets_.watch(resource, keys.visible(), asked.deadline_ms + watch_margin_ms))
      return host_.reply_now(request.origin, overloaded_for(std::chrono::milliseconds(1000), "too many buckets are being read by transactions"));
  }
  auto found = evaluate_read(keys, wanted, unix_ms(host_.stamp()));
  if (wanted.space == durability::persistent) host_.note_expiry(found.expired_ms);
  auto* page = std::get_if<list_response>(&found.response);
  if (page == nullptr) return host_.reply_now(request.origin, std::move(found.response));
  const auto seen = page->view.visible;
  host_.answer_when_certain(0, request.origin, list_answer{std::move(*page), seen}, now);
}

void participant::evaluate(const partition_request& request, const participant_request& asked,
                           const participant_validate& body, instant now) {
  for (const auto& key : body.seen.keys)
    if (const auto writer = locks_.promised_writer(resource_of_key(key.space, key.key), asked.id))
      return await_outcome(*writer, request, now);
  for (const auto& bucket : body.seen.buckets)
    if (const auto writer = writer_within(bucket.space, bucket.bucket + '/', asked.id, {}))
      return await_outcome(*writer, request, now);
  vote verdict;
  proposal_number rests_on = 0;
  const auto change = find_change(body.seen, host_.stamp(), verdict, rests_on);
  if (!change) return host_.reply_now(request.origin, change.error());
  verdict.is_yes = !*change;
  verdict.why = change->value_or("");
  verdict.prepared = host_.stamp();
  host_.answer_when_certain(rests_on, request.origin, verdict, now);
}

void participant::evaluate(const partition_request& request, const participant_request& asked,
                           const participant_prepare& body, instant now) {
  const auto& id = asked.id;
  const auto known_as = known_transactions_.find(id);
  if (locks_.is_promised(id) && known_as != known_transactions_.end() && known_as->second.term != asked.term) {
    // Another leader of the anchor has coordinated it before, and may have decided.
    ask_about(id, {}, now);
    return host_.reply_now(request.origin, participant_response(vote{false, "it was begun twice", {}, 0}));
  }
  if (const auto known = promises_under_way_.find(id); known != promises_under_way_.end())
    return host_.answer_when_applied(known->second.proposal, request.origin, known->second.promised);
  if (const auto known = replicated_.prepared().find(id); known != replicated_.prepared().end())
    return host_.answer_when_certain(0, request.origin, vote{true, {}, known->second.prepared, known->second.valid_until_ms}, now);

  if (auto refusal = host_.why_not_written(request)) {
    transaction_ended(id);
    return host_.reply_now(request.origin, std::move(*refusal));
  }
  const auto stamp = host_.next_stamp();
  vote verdict{false, {}, stamp, 0};
  proposal_number rests_on = 0;
  // Waiting here could be for ever: two that prepare at two partitions in different order would wait for each other.
  if (!try_acquire_all(id, body.seen, body.writes, now)) {
    verdict.why = "what it read or writes is held by another transaction";
  } else {
    const auto change = find_change(body.seen, stamp, verdict, rests_on);
    if (!change) {
      transaction_ended(id);
      return host_.reply_now(request.origin, change.error());
    }
    verdict.is_yes = !*change;
    verdict.why = change->value_or("");
  }
  if (!verdict.is_yes) {
    // It is aborted now: nobody can commit without this vote.
    transaction_ended(id);
    // What took the lock may not be committed yet, and never be.
    if (verdict.is_lock_lost) return host_.answer_when_certain(rests_on, request.origin, std::move(verdict), now);
    return host_.reply_now(request.origin, participant_response(std::move(verdict)));
  }

  prepared_transaction promise{id, asked.term, asked.anchor, stamp, verdict.valid_until_ms, asked.deadline_ms, {}, {}, {}};
  for (const auto& key : body.seen.keys)
    if (key.space == durability::persistent) promise.read_keys.push_back(key.key);
  for (const auto& bucket : body.seen.buckets)
    if (bucket.space == durability::persistent) promise.read_buckets.push_back(bucket.bucket);
  promise.writes = of_space(body.writes, durability::persistent);
  if (auto ephemeral = of_space(body.writes, durability::ephemeral); !ephemeral.empty())
    promised_ephemeral_writes_[id] = std::move(ephemeral);
  known_transactions_.insert_or_assign(id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now, {}});
  propose_promise(request, std::move(promise), std::move(verdict));
}

void participant::propose_promise(const partition_request& request, prepared_transaction promise, vote verdict) {
  const auto id = promise.id;
  locks_.promise(id);
  if (verdict.valid_until_ms != 0) earliest_promise_expiry_ms_ = std::min(earliest_promise_expiry_ms_, verdict.valid_until_ms);

  host_.make_room(bytes_of(promise.writes));
  const auto entry = host_.open_entry(bytes_of(promise.writes) + payload_bytes(request.op));
  entry.batch->transactions.prepared.push_back(std::move(promise));
  note_under_way(entry);
  promises_under_way_[id] = {entry.number, verdict};
  KAHUNA_FAULT_POINT("transaction.promise_proposed");
  if (KAHUNA_PLANTED("transaction.vote_before_replicated"))
    return host_.reply_now(request.origin, participant_response(std::move(verdict)));
  host_.answer_when_applied(entry.number, request.origin, std::move(verdict));
}

bool participant::can_commit(const participant_request& asked, timestamp stamp, instant now) {
  const auto& body = std::get<participant_commit>(asked.body);
  if (locks_.is_promised(asked.id)) return false;
  known_transactions_.try_emplace(asked.id, known_transaction{asked.term, asked.anchor, asked.deadline_ms, now, {}});
  if (!try_acquire_all(asked.id, body.seen, body.writes, now)) return false;
  vote own;
  proposal_number rests_on = 0;
  const auto change = find_change(body.seen, stamp, own, rests_on);
  return is_taken_unseen(asked) || (change && !*change);
}

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_commit& body,
                           instant now) {
  const auto& id = asked.id;
  KAHUNA_FAULT_POINT("transaction.commit_received");
  // Under another anchor, then: no client of ours does that, and what one anchor holds is not another's to let go.
  if (locks_.is_promised(id)) return host_.reply_now(request.origin, participant_response(aborted("another anchor coordinates it")));

  // Above what every participant has promised and every read that was served here.
  const auto stamp = host_.next_stamp(body.prepared);
  std::string why;
  vote own;
  proposal_number rests_on = 0;
  if (!try_acquire_all(id, body.seen, body.writes, now)) {
    why = "what it read or writes is held by another transaction";
  } else {
    const auto change = find_change(body.seen, stamp, own, rests_on);
    if (!change) {
      transaction_ended(id);
      return host_.reply_now(request.origin, change.error());
    }
    why = is_taken_unseen(asked) ? "" : change->value_or("");
    if (why.empty() && body.valid_until_ms != 0 && body.valid_until_ms <= unix_ms(stamp)) why = "a key that it read has expired";
  }
  if (!why.empty()) {
    transaction_ended(id);
    auto status = aborted(std::move(why));
    status.is_lock_lost = own.is_lock_lost;
    if (own.is_lock_lost) return host_.answer_when_certain(rests_on, request.origin, std::move(status), now);  // as of a promise
    return host_.reply_now(request.origin, participant_response(std::move(status)));
  }

  host_.make_room(bytes_of(body.writes) + bytes_of(body.reserved_writes));
  const auto entry = host_.open_entry(64 + 16 * body.participants.size() + bytes_of(body.reserved_writes));
  // Only the anchor's part has the client's identity.
  if (request.sequence != 0) host_.remember(request, {request.sequence, true, no_revision, stamp});
  write(body.writes, stamp);
  if (!body.participants.empty()) entry.batch->transactions.decided.push_back({id, asked.term, stamp, body.participants, body.reserved_writes});
  commits_under_way_.insert(id);
  ending commit{id, stamp, of_space(body.writes, durability::ephemeral)};
  // Whoever waits for its locks may go on at once, on what this entry writes: their answers wait for it too. Ephemeral keys are
  // written when it is applied, and held until then.
  const bool has_ephemeral = !commit.ephemeral_writes.empty();
  note_under_way(entry, std::move(commit));
  participant_response decision = transaction_status{transaction_state::committed, stamp, {}};
  KAHUNA_FAULT_POINT("transaction.commit_proposed");
  if (KAHUNA_PLANTED("transaction.decision_before_replicated"))
    host_.reply_now(request.origin, std::move(decision));
  else
    host_.answer_when_applied(entry.number, request.origin, std::move(decision), true);
  if (!has_ephemeral) transaction_ended(id);
}

void participant::evaluate(const partition_request& request, const participant_request& asked,
                           const participant_resolve& body, instant now) {
  const auto& id = asked.id;
  const transaction_status status{body.committed != timestamp{} ? transaction_state::committed : transaction_state::aborted,
                                  body.committed, {}};
  if (const auto known = resolutions_under_way_.find(id); known != resolutions_under_way_.end())
    return host_.answer_when_applied(known->second, request.origin, status);
  const auto prepared = replicated_.prepared().find(id);
  const bool is_prepared = prepared != replicated_.prepared().end();
  if (const auto known = known_transactions_.find(id); locks_.is_promised(id) && known->second.term != asked.term)
    return host_.answer_when_certain(0, request.origin, status, now);  // of another coordinator's, which has nothing promised here any more
  if (!is_prepared && !promises_under_way_.contains(id)) {
    // Nothing was promised here, or it is done. That is certain only of a leader: another may know of a promise.
    transaction_ended(id);
    return host_.answer_when_certain(0, request.origin, status, now);
  }
  if (!is_prepared && body.committed != timestamp{})
    return host_.reply_now(request.origin, error{errc::unavailable, "the promise is not applied yet; retry"});

  ending resolved{id, body.committed, {}};
  const bool is_reservation = is_prepared && prepared->second.is_reservation;
  // A late copy of the request may have reserved the keys again, after the commit was applied here.
  const bool is_late_copy = is_reservation && body.committed < prepared->second.prepared && !KAHUNA_PLANTED("transaction.reservation_applied_twice");
  const bool is_committed = body.committed != timestamp{} && !is_late_copy;
  const auto& writes = is_prepared && !is_reservation ? prepared->second.writes : body.reserved_writes;
  if (is_committed) {
    static_cast<void>(host_.next_stamp(body.committed));
    host_.make_room(bytes_of(writes));
    if (const auto ephemeral = promised_ephemeral_writes_.find(id); ephemeral != promised_ephemeral_writes_.end())
      resolved.ephemeral_writes = ephemeral->second;
  }
  const auto entry = host_.open_entry(64);
  if (is_committed) write(writes, body.committed);
  entry.batch->transactions.resolved.push_back(id);
  resolutions_under_way_[id] = entry.number;
  KAHUNA_FAULT_POINT("transaction.resolution_proposed");
  note_under_way(entry, std::move(resolved));
  host_.answer_when_applied(entry.number, request.origin, status);
}

void participant::evaluate(const partition_request& request, const participant_request& asked, const participant_lookup&,
                           instant now) {
  if (const auto found = replicated_.records().find(asked.id); found != replicated_.records().end() && found->second.term == asked.term)
    return host_.answer_when_certain(0, request.origin, transaction_status{transaction_state::committed, found->second.committed, {}, false, false, {}, found->second.reserved_writes}, now);
  if (commits_under_way_.contains(asked.id)) return host_.answer_when_certain(0, request.origin, transaction_status{}, now);
  if (KAHUNA_PLANTED("transaction.abort_told_without_a_leaders_certainty"))
    return host_.reply_now(request.origin, participant_response(aborted("nothing is known of it")));
  if (request.sequence != 0 && request.attempt > 1) {
    // As with any refused write: an earlier attempt, and the steps before it, may still come, here or at a leader to come, and must
    // not commit any more once this answer is out. A first attempt needs nothing of that: there is no other.
    if (auto refusal = host_.why_window_is_full(request)) return host_.reply_now(request.origin, std::move(*refusal));
    const auto entry = host_.open_entry(64);
    host_.remember(request, {request.sequence, false, no_revision, {}});
    return host_.answer_when_applied(entry.number, request.origin, aborted("it is over, or its coordinator is gone"));
  }
  host_.answer_when_certain(0, request.origin, aborted("nothing is known of it: it is over, or its coordinator is gone"), now);
}

void participant::evaluate(const partition_request&, const participant_request& asked, const participant_forget&,
                           instant) {
  if (replicated_.records().contains(asked.id)) finished_records_.push_back(asked.id);
}

void participant::finish_batch(write_batch& batch) { batch.transactions.forgotten = std::exchange(finished_records_, {}); }

void participant::evaluate(const partition_request& request, const participant_request& asked,
                           const participant_stop_waiting& body, instant) {
  const auto known = known_transactions_.find(asked.id);
  if (const auto waiting = waiting_for_lock_.find(asked.id);
      waiting != waiting_for_lock_.end() && known != known_transactions_.end() && known->second.term == asked.term &&
      (!body.only_if_stuck || locks_.waits_for_older(asked.id))) {
    refuse_parked(waiting->second, {errc::aborted, "an older transaction needs what it holds"});
    waiting_for_lock_.erase(waiting);
    locks_.stop_waiting(asked.id);
  }
  host_.reply_now(request.origin, participant_response(transaction_status{}));
}

void participant::evaluate(const partition_request&, const participant_request&, const transaction_query&, instant) {
  KAHUNA_CHECK(false, "questions are the manager's");
}

void participant::evaluate(const partition_request& request, const participant_request&, const read_point_request&, instant) {
  host_.reply_now(request.origin, error{errc::not_leader, "this node does not serve the partition in the follower's term"});
}

void participant::evaluate(const partition_request& request, instant now) {
  const auto& asked = std::get<participant_request>(request.op);
  std::visit([&](const auto& body) { evaluate(request, asked, body, now); }, asked.body);
}

// --- applying -----------------------------------------------------------------------------------------------------

// The stamp is fresh, so that whoever has listed a bucket meanwhile is seen to have missed it.
void participant::write_ephemeral(const ending& commit) {
  for (const auto& write : commit.ephemeral_writes) {
    host_.keys_of(write.space).write(write.key, stamped(write, commit.committed), 0, unix_ms(commit.committed));
    note_modified(write.space, write.key, host_.next_stamp());
  }
}

void participant::on_applied(proposal_number proposal) {
  const auto found = entries_under_way_.extract(proposal);
  if (found.empty()) return;
  for (const auto& prepared : found.mapped().batch->transactions.prepared) {
    promises_under_way_.erase(prepared.id);
    KAHUNA_FAULT_POINT("transaction.promise_applied");
  }
  for (const auto& of : found.mapped().endings) {
    write_ephemeral(of);
    if (commits_under_way_.erase(of.id) != 0) KAHUNA_FAULT_POINT("transaction.commit_applied");
    if (resolutions_under_way_.erase(of.id) != 0) KAHUNA_FAULT_POINT("transaction.resolution_applied");
    promised_ephemeral_writes_.erase(of.id);
    transaction_ended(of.id);
  }
}

}  // namespace kahuna::kv
