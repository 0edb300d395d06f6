// Who waits for whom at a participant, and who is asked about it. What coordinators ask of it is in participant_requests.cpp.
//
// What may go wrong between this partition and the anchor, and what then:
//   - a request is lost, here or with its answer: it is repeated, and finds that it was done.
//   - a prepare comes late, after the transaction was resolved: it finds what the transaction wrote, and is refused; or it holds
//     what it only read, until the anchor is asked and says that it knows nothing.
//   - the leader here goes: locks are lost, promises are not; what waited is refused and tried again at the next leader.
//   - the anchor's leader goes: nothing is decided that is not in the anchor's log; the next leader knows all that is.
#include "core/kv/txn/participant.hpp"

#include <algorithm>
#include <limits>
#include <sstream>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/transaction_resources.hpp"

namespace kahuna::kv {

namespace {

// What a transaction waits for is done in a few milliseconds as a rule: nobody is asked before.
constexpr duration patience = std::chrono::milliseconds(100);
constexpr duration ask_interval = std::chrono::milliseconds(150);
// A promise of which nothing was heard for so long is asked about though nobody waits for it.
constexpr duration promise_patience = std::chrono::milliseconds(1000);
// Locks are let go so long beyond the transaction's deadline, whether its anchor can be asked or not.
constexpr std::uint64_t lock_margin_ms = 2'000;
// When a lock gets a new holder, this many of its waiters are looked at. The sweep finds a cycle through one of the others.
constexpr std::size_t waiters_checked_max = 64;
// Writes that wait stand in the lock table under names that no transaction has.
constexpr std::uint64_t single_operation = std::uint64_t{1} << 63;
bool is_single_operation(const txn::transaction_id& owner) { return (owner.number & single_operation) != 0; }

const std::string* key_of(const operation& op) {
  return std::visit(
      [](const auto& request) -> const std::string* {
        if constexpr (requires { request.key; })
          return &request.key;
        else
          return nullptr;
      },
      op);
}

// A single operation holds nothing while it waits.
wait_order order_of(const operation& op) {
  const auto* asked = std::get_if<participant_request>(&op);
  if (asked == nullptr) return wait_order::first;
  const auto* read = std::get_if<participant_read>(&asked->body);
  // All reads of one request have the same order.
  if (const auto* several = std::get_if<participant_reserve>(&asked->body); several != nullptr && !several->reads.empty())
    read = &several->reads.front();
  return read != nullptr ? read->order : wait_order::out_of_order;
}

}  // namespace

// --- serving ------------------------------------------------------------------------------------------------------

// Everything that is in the log of older terms is applied: so every promise and every decision is known that this partition has
// ever answered for.
void participant::begin(instant now) {
  earliest_promise_expiry_ms_ = 0;
  if (!replicated_.prepared().empty()) KAHUNA_SOMETIMES("partition.new_leader_meets_promises");
  for (const auto& [id, prepared] : replicated_.prepared()) {
    // Its coordinator may have gone with the leader that promised: it is asked about as soon as somebody waits.
    if (KAHUNA_PLANTED("transaction.promises_not_restored")) continue;
    known_transactions_[id] = {prepared.term, prepared.anchor, prepared.deadline_ms, now, {}, prepared.is_reservation};
    for (const auto& key : prepared.read_keys)
      locks_.restore(id, resource_of_key(durability::persistent, key), txn::lock_mode::shared);
    for (const auto& bucket : prepared.read_buckets)
      locks_.restore(id, resource_of_bucket(durability::persistent, bucket), txn::lock_mode::shared);
    for (const auto& write : prepared.writes) {
      locks_.restore(id, resource_of_key(write.space, write.key), txn::lock_mode::exclusive);
      if (const auto bucket = resource_of_bucket_of(write.space, write.key); !bucket.empty())
        locks_.restore(id, bucket, txn::lock_mode::intent);
    }
    locks_.promise(id);
  }
  for (const auto& [id, resource, mode] : std::exchange(ephemeral_locks_taken_over_, {})) locks_.restore(id, resource, mode);
}

participant::ephemeral_promises participant::ephemeral_promises_to_hand_on() const {
  ephemeral_promises promises{promised_ephemeral_writes_, {}};
  for (const auto& [id, prepared] : replicated_.prepared())
    for (auto& [resource, mode] : locks_.held_by(id))
      if (is_ephemeral_resource(resource)) promises.locks.emplace_back(id, std::move(resource), mode);
  return promises;
}

void participant::go_on_with(ephemeral_promises promises) {
  promised_ephemeral_writes_ = std::move(promises.writes);
  ephemeral_locks_taken_over_ = std::move(promises.locks);
}

void participant::end(const error& why) {
  for (auto& [owner, parked] : waiting_for_lock_) refuse_parked(parked, why);
  for (auto& [id, all] : waiting_for_outcome_)
    for (auto& parked : all) refuse_parked(parked, why);
  for (auto& [proposal, all] : waiting_for_proposal_)
    for (auto& parked : all) refuse_parked(parked, why);
  for (auto& parked : due_) refuse_parked(parked, why);
  waiting_for_lock_.clear();
  waiting_for_outcome_.clear();
  waiting_for_proposal_.clear();
  due_.clear();
  locks_.clear();
  watched_buckets_.clear();
  upgraded_.clear();
  known_transactions_.clear();
  promised_ephemeral_writes_.clear();
  ephemeral_locks_taken_over_.clear();
  promises_under_way_.clear();
  resolutions_under_way_.clear();
  commits_under_way_.clear();
  finished_records_.clear();
  entries_under_way_.clear();
}

// --- waiting ------------------------------------------------------------------------------------------------------

participant::parked_request participant::park(const partition_request& request,
                                              const std::optional<txn::transaction_id>& owner, instant now) {
  parked_request parked{request, payload_bytes(request.op) + sizeof(partition_request), now, owner};
  ++waiting_requests_;
  waiting_bytes_ += parked.bytes;
  return parked;
}

partition_request participant::unpark(parked_request& parked) {
  --waiting_requests_;
  waiting_bytes_ -= parked.bytes;
  return std::move(parked.request);
}

void participant::refuse_parked(parked_request& parked, error why) {
  const auto request = unpark(parked);
  host_.reply_now(request.origin, std::move(why));
}

void participant::await_outcome(const txn::transaction_id& of, const partition_request& request, instant now) {
  auto& parked = waiting_for_outcome_[of].emplace_back(park(request, std::nullopt, now));
  if (!is_whole(request.op)) ++parked.request.waits;
}

void participant::await_proposal(proposal_number proposal, const partition_request& request, instant now) {
  waiting_for_proposal_[proposal].push_back(park(request, std::nullopt, now));
}

// Whoever has the lock goes on; whoever has not is parked, and those in the way hear of it.
bool participant::acquire(const partition_request& request, const txn::transaction_id& owner, const std::string& resource,
                          txn::lock_mode mode, instant now) {
  const bool is_upgrade = locks_.holds(owner, resource);
  if (locks_.acquire(owner, resource, mode)) {
    // Where it waited for something else, that was given up for this: a copy of an earlier request has come late.
    if (const auto earlier = waiting_for_lock_.find(owner); earlier != waiting_for_lock_.end() && !locks_.is_waiting(owner)) {
      due_.push_back(std::move(earlier->second));
      waiting_for_lock_.erase(earlier);
    }
    // A bucket's intent lock is acquired again with each of its keys.
    if (mode != txn::lock_mode::intent) tell_of_new_holder(owner, order_of(request.op), resource);
    return true;
  }
  if (is_upgrade) upgraded_.note(resource, now);
  if (const auto earlier = waiting_for_lock_.find(owner); earlier != waiting_for_lock_.end()) {
    refuse_parked(earlier->second, {errc::unavailable, "the request was repeated"});
    waiting_for_lock_.erase(earlier);
  }
  auto& parked = waiting_for_lock_.emplace(owner, park(request, owner, now)).first->second;
  const auto order = order_of_wait(request.op, owner);
  for (const auto& holder : locks_.blockers_of(owner)) {
    transaction_query what{.order = order};
    note_waiter(what, holder, owner, order);
    if (what.is_wanted || what.is_wound) tell(holder, what);
  }
  tell_if_stuck(parked);
  return false;
}

bool participant::acquire_for_write(const partition_request& request, const txn::transaction_id& owner, durability space,
                                    const std::string& key, instant now) {
  const auto bucket = resource_of_bucket_of(space, key);
  return (bucket.empty() || acquire(request, owner, bucket, txn::lock_mode::intent, now)) &&
         acquire(request, owner, resource_of_key(space, key), txn::lock_mode::exclusive, now);
}

txn::transaction_id participant::single_holder(const partition_request& request) const {
  // A whole transaction keeps its age, and so its place in line, however often it has to wait.
  const auto* whole = std::get_if<transaction_request>(&request.op);
  txn::transaction_id holder{whole != nullptr ? whole->transaction.id.began_at : host_.stamp(), request.client, request.sequence | single_operation};
  while (waiting_for_lock_.contains(holder)) holder.began_at = holder.began_at + 1;
  return holder;
}

bool participant::pass(const partition_request& request, std::optional<txn::transaction_id>& holder, instant now) {
  if (locks_.is_empty()) return true;
  if (!is_write(request.op) && !is_claim(request.op)) {
    auto promised = writer_of(request.op);
    if (!promised) promised = reader_past_expiry(request.op);
    if (!promised || KAHUNA_PLANTED("transaction.read_passes_promise")) return true;
    await_outcome(*promised, request, now);
    return false;
  }
  if (!holder) holder = single_holder(request);
  if (acquire_for_write(request, *holder, space_of(request.op), *key_of(request.op), now)) return true;
  // A single operation holds nothing while it waits.
  locks_.release_held(*holder);
  return false;
}

bool participant::pass_key(const partition_request& request, const std::string& key, bool is_written, instant now) {
  if (locks_.is_empty()) return true;
  if (!is_written) {
    auto promised = locks_.promised_writer(resource_of_key(durability::persistent, key));
    if (!promised) promised = reader_past_expiry(key, {});
    if (!promised || KAHUNA_PLANTED("transaction.one_request_reads_past_promise")) return true;
    await_outcome(*promised, request, now);
    return false;
  }
  if (KAHUNA_PLANTED("transaction.one_request_ignores_locks")) return true;
  const auto holder = single_holder(request);
  const bool is_free = acquire_for_write(request, holder, durability::persistent, key, now);
  is_free ? locks_.release(holder) : locks_.release_held(holder);
  return is_free;
}

bool participant::is_free(const std::vector<std::string>& keys) {
  if (locks_.is_empty()) return true;
  // Clients have other numbers than 0.
  const txn::transaction_id self{host_.last_stamp(), 0, single_operation};
  const bool is_free = std::all_of(keys.begin(), keys.end(), [&](const std::string& key) {
    const auto bucket = resource_of_bucket_of(durability::persistent, key);
    return (bucket.empty() || locks_.try_acquire(self, bucket, txn::lock_mode::intent)) &&
           locks_.try_acquire(self, resource_of_key(durability::persistent, key), txn::lock_mode::exclusive);
  });
  locks_.release(self);
  return is_free;
}

bool participant::is_promised(durability space, std::string_view key) const {
  return locks_.promised_writer(resource_of_key(space, key)).has_value();
}

std::optional<txn::transaction_id> participant::writer_of(const operation& op) const {
  if (const auto* key = key_of(op)) return locks_.promised_writer(resource_of_key(space_of(op), *key));
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) return writer_within(bucket->space, prefix_of(*bucket), {}, {});
  if (const auto* scan = std::get_if<scan_by_prefix_request>(&op)) return writer_within(scan->space, prefix_of(*scan), {}, {});
  return std::nullopt;
}

// Who has promised to keep what it read of these keys, where that has expired since. The anchor judges by its own clock, which may be
// behind: it may still commit, with a stamp below the expiry, and nobody who reads here that a key is gone may have come before that.
std::optional<txn::transaction_id> participant::reader_past_expiry(const operation& op) {
  if (space_of(op) != durability::persistent) return std::nullopt;
  if (const auto* key = key_of(op)) return reader_past_expiry(*key, {});
  const auto* bucket = std::get_if<get_by_bucket_request>(&op);
  const auto* scan = std::get_if<scan_by_prefix_request>(&op);
  if (bucket == nullptr && scan == nullptr) return std::nullopt;
  const auto prefix = bucket != nullptr ? prefix_of(*bucket) : prefix_of(*scan);
  return reader_past_expiry_within(prefix, {});
}

std::optional<txn::transaction_id> participant::reader_past_expiry(const std::string& key, const txn::transaction_id& reader) {
  return first_promise_past_expiry([&](const prepared_transaction& prepared) {
    const auto has = [](const std::vector<std::string>& names, std::string_view name) { return std::find(names.begin(), names.end(), name) != names.end(); };
    return prepared.id != reader && (has(prepared.read_keys, key) || has(prepared.read_buckets, routing::bucket_of(key)));
  });
}

std::optional<txn::transaction_id> participant::reader_past_expiry_within(std::string_view prefix, const txn::transaction_id& reader) {
  return first_promise_past_expiry([&](const prepared_transaction& prepared) {
    return prepared.id != reader &&
           (std::any_of(prepared.read_keys.begin(), prepared.read_keys.end(), [&](const std::string& key) { return key.starts_with(prefix); }) ||
            std::any_of(prepared.read_buckets.begin(), prepared.read_buckets.end(), [&](const std::string& name) {
              const auto bucket = name + '/';
              return bucket.starts_with(prefix) || prefix.starts_with(bucket);
            }));
  });
}

// Nearly always no promise has anything in it that expires so soon: then this looks at none.
template <class Predicate>
std::optional<txn::transaction_id> participant::first_promise_past_expiry(Predicate&& is_meant) {
  const auto now_ms = unix_ms(host_.stamp());
  if (now_ms < earliest_promise_expiry_ms_) return std::nullopt;
  auto earliest = std::numeric_limits<std::uint64_t>::max();
  const auto found = first_promise([&](const prepared_transaction& prepared) {
    if (prepared.valid_until_ms == 0) return false;
    earliest = std::min(earliest, prepared.valid_until_ms);
    return prepared.valid_until_ms <= now_ms && is_meant(prepared);
  });
  if (!found) earliest_promise_expiry_ms_ = earliest;
  return found;
}

// `as_of`: only those matter whose commit may be at or below it; 0: all.
std::optional<txn::transaction_id> participant::writer_within(durability space, std::string_view prefix,
                                                              const txn::transaction_id& reader, timestamp as_of) const {
  const auto is_within = [&](const std::vector<intended_write>& writes) {
    return std::any_of(writes.begin(), writes.end(), [&](const intended_write& write) { return write.key.starts_with(prefix); });
  };
  if (space == durability::ephemeral) {
    for (const auto& [id, writes] : promised_ephemeral_writes_)
      if (id != reader && is_within(writes)) return id;
    return std::nullopt;
  }
  // What is not applied yet gets a stamp above the moment.
  return first_promise([&](const prepared_transaction& prepared) {
    return prepared.id != reader && (as_of == timestamp{} || prepared.prepared <= as_of) && is_within(prepared.writes);
  });
}

std::optional<timestamp> participant::earliest_ephemeral_write(
    const std::function<bool(std::string_view key)>& is_meant) const {
  std::optional<timestamp> earliest;
  const auto look_at = [&](timestamp from, const std::vector<intended_write>& writes) {
    if (earliest && *earliest <= from) return;
    if (std::any_of(writes.begin(), writes.end(), [&](const intended_write& write) { return is_meant(write.key); })) earliest = from;
  };
  for (const auto& [id, writes] : promised_ephemeral_writes_) {
    if (const auto under_way = promises_under_way_.find(id); under_way != promises_under_way_.end())
      look_at(under_way->second.promised.prepared, writes);
    else if (const auto known = replicated_.prepared().find(id); known != replicated_.prepared().end())
      look_at(known->second.prepared, writes);
  }
  for (const auto& [proposal, entry] : entries_under_way_)
    for (const auto& of : entry.endings) look_at(of.committed, of.ephemeral_writes);
  return earliest;
}

// Of those that are in the log, applied or on their way.
template <class Predicate>
std::optional<txn::transaction_id> participant::first_promise(Predicate&& is_meant) const {
  for (const auto& [id, prepared] : replicated_.prepared())
    if (is_meant(prepared)) return id;
  for (const auto& [proposal, entry] : entries_under_way_)
    for (const auto& prepared : entry.batch->transactions.prepared)
      if (is_meant(prepared)) return prepared.id;
  return std::nullopt;
}

void participant::transaction_ended(const txn::transaction_id& id) {
  locks_.release(id);
  known_transactions_.erase(id);
  if (const auto waiting = waiting_for_lock_.find(id); waiting != waiting_for_lock_.end()) {
    refuse_parked(waiting->second, {errc::aborted, "the transaction is over"});
    waiting_for_lock_.erase(waiting);
  }
  if (const auto waiting = waiting_for_outcome_.find(id); waiting != waiting_for_outcome_.end()) {
    std::move(waiting->second.begin(), waiting->second.end(), std::back_inserter(due_));
    waiting_for_outcome_.erase(waiting);
  }
}

std::vector<participant::due_request> participant::take_due(proposal_number applied) {
  for (const auto& owner : locks_.take_granted())
    if (const auto waiting = waiting_for_lock_.find(owner); waiting != waiting_for_lock_.end()) {
      due_.push_back(std::move(waiting->second));
      waiting_for_lock_.erase(waiting);
    }
  while (!waiting_for_proposal_.empty() && waiting_for_proposal_.begin()->first <= applied) {
    auto& all = waiting_for_proposal_.begin()->second;
    std::move(all.begin(), all.end(), std::back_inserter(due_));
    waiting_for_proposal_.erase(waiting_for_proposal_.begin());
  }
  std::vector<due_request> all;
  for (auto& parked : std::exchange(due_, {})) {
    const auto holder = parked.owner && is_single_operation(*parked.owner) ? parked.owner : std::nullopt;
    all.push_back({unpark(parked), holder});
  }
  return all;
}

// --- asking the anchor --------------------------------------------------------------------------------------------

// What it is about to do may need two locks, of which it holds the first. A bucket comes before its keys, and only the participant
// knows which of the two a write waits for.
wait_order participant::order_of_wait(const operation& op, const txn::transaction_id& owner) const {
  const auto order = order_of(op);
  if (order == wait_order::out_of_order || is_single_operation(owner) || !locks_.holds_any(owner)) return order;
  const auto keys = key_resources_in(locks_.awaited_by(owner));
  return !keys.empty() && locks_.holds_any(owner, keys) ? wait_order::out_of_order : wait_order::in_order;
}

bool participant::is_reservation(const txn::transaction_id& id) const {
  const auto known = known_transactions_.find(id);
  return known != known_transactions_.end() && known->second.is_reservation;
}

// Adds a waiter to what the holder of a lock is told. A reservation that queues behind an older reservation is not reported.
void participant::note_waiter(transaction_query& what, const txn::transaction_id& holder, const txn::transaction_id& waiter,
                              wait_order order) const {
  const bool is_older = waiter < holder;
  if (!is_older && is_reservation(waiter) && is_reservation(holder)) return;
  what.is_wanted = what.is_wanted || order != wait_order::first;
  what.is_wound = what.is_wound || is_older;
  if (is_older) what.order = std::min(what.order, order);
}

// Of a wait that has just begun: a circle is to be broken at once. One that is not known is a single operation, which is over in a
// moment; one that has promised waits for no lock, unless it is a reservation.
void participant::tell(const txn::transaction_id& id, transaction_query what) {
  const auto known = known_transactions_.find(id);
  if (known != known_transactions_.end() && (known->second.is_reservation || !locks_.is_promised(id)))
    host_.ask({id, known->second.term, known->second.anchor, what});
}

void participant::tell_if_stuck(parked_request& waiter) {
  const auto& op = waiter.request.op;
  if (waiter.is_told_stuck || is_reservation(*waiter.owner) || order_of_wait(op, *waiter.owner) != wait_order::out_of_order || !locks_.waits_for_older(*waiter.owner)) return;
  waiter.is_told_stuck = true;
  tell(*waiter.owner, {.order = std::min(order_of(op), wait_order::in_order), .is_stuck = true});
}

// The remaining waiters now wait for another transaction, which can close a cycle as a new wait does.
void participant::tell_of_new_holder(const txn::transaction_id& holder, wait_order order, const std::string& resource) {
  if (waiting_for_lock_.empty() || is_single_operation(holder)) return;
  transaction_query what;
  for (const auto& owner : locks_.blocked_by(holder, resource, waiters_checked_max)) {
    const auto waiter = waiting_for_lock_.find(owner);
    if (waiter == waiting_for_lock_.end()) continue;
    note_waiter(what, holder, owner, order_of_wait(waiter->second.request.op, owner));
    tell_if_stuck(waiter->second);
  }
  // After a wait out of order, the coordinator takes the holder for stuck until the answer arrives, and would abort it.
  if (order != wait_order::out_of_order && (what.is_wanted || what.is_wound)) tell(holder, what);
}

void participant::ask_about(const txn::transaction_id& id, transaction_query what, instant now) {
  const auto found = known_transactions_.find(id);
  if (found == known_transactions_.end()) return;  // a single operation, which is over in a moment
  auto& known = found->second;
  if (known.asked_at != instant{} && now - known.asked_at < ask_interval) return;
  known.asked_at = now;
  host_.ask({id, known.term, known.anchor, what});
}

void participant::sweep(std::uint64_t now_ms, instant now) {
  watched_buckets_.forget_overdue(now_ms);
  if (!finished_records_.empty()) host_.open_entry(0);
  const auto is_given_up = [&](const parked_request& parked) {
    return parked.request.deadline != instant{} && parked.request.deadline <= now;
  };
  const error late{errc::timeout, "the deadline passed while the request waited for a transaction"};
  std::map<txn::transaction_id, transaction_query> to_ask;
  for (auto waiting = waiting_for_lock_.begin(); waiting != waiting_for_lock_.end();) {
    auto& [owner, parked] = *waiting;
    if (is_given_up(parked)) {
      refuse_parked(parked, late);
      // A single operation may have been granted what another gave up just now.
      is_single_operation(owner) ? locks_.release(owner) : locks_.stop_waiting(owner);
      waiting = waiting_for_lock_.erase(waiting);
      continue;
    }
    // A whole transaction has waited for its timeout. Only its manager can tell that it is aborted.
    if (auto* whole = std::get_if<transaction_request>(&parked.request.op);
        whole != nullptr && unix_ms(parked.request.issued_at) + whole->transaction.timeout_ms <= now_ms) {
      whole->transaction.timeout_ms = 1;
      parked.request.waits = std::numeric_limits<std::uint32_t>::max();
      locks_.release(owner);
      due_.push_back(std::move(parked));
      waiting = waiting_for_lock_.erase(waiting);
      continue;
    }
    if (now - parked.since >= patience) {
      const auto order = order_of_wait(parked.request.op, owner);
      for (const auto& blocker : locks_.blockers_of(owner)) {
        auto& asked = to_ask[blocker];
        if (!locks_.is_promised(blocker) || is_reservation(blocker)) note_waiter(asked, blocker, owner, order);
      }
      if (order == wait_order::out_of_order && !is_reservation(owner) && locks_.waits_for_older(owner)) to_ask[owner].is_stuck = true;
    }
    ++waiting;
  }
  for (auto waiting = waiting_for_outcome_.begin(); waiting != waiting_for_outcome_.end();) {
    auto& all = waiting->second;
    for (auto& parked : all)
      if (is_given_up(parked)) refuse_parked(parked, late);
    std::erase_if(all, is_given_up);
    if (!all.empty() && now - all.front().since >= patience) to_ask[waiting->first].is_wanted |= is_reservation(waiting->first);
    waiting = all.empty() ? waiting_for_outcome_.erase(waiting) : std::next(waiting);
  }
  for (const auto& [blocker, what] : to_ask) ask_about(blocker, what, now);
  std::vector<txn::transaction_id> overdue;
  for (const auto& [id, known] : known_transactions_) {
    const bool is_promised = locks_.is_promised(id);
    if (known.deadline_ms <= now_ms || (is_promised && now - known.since >= promise_patience)) ask_about(id, {}, now);
    // Its anchor may be without a quorum for long. Nothing rests on locks: whoever comes for what they were to keep finds it changed.
    if (!is_promised && !commits_under_way_.contains(id) && known.deadline_ms + lock_margin_ms <= now_ms) overdue.push_back(id);
  }
  for (const auto& id : overdue) transaction_ended(id);
}

// --- looking inside -----------------------------------------------------------------------------------------------

void participant::check_invariants(proposal_number applied) const {
  locks_.check_invariants();
  std::size_t waiting = waiting_for_lock_.size() + due_.size();
  for (const auto& [id, all] : waiting_for_outcome_) waiting += all.size();
  for (const auto& [proposal, all] : waiting_for_proposal_) waiting += all.size();
  KAHUNA_CHECK(waiting == waiting_requests_, waiting, describe());
  for (const auto& [owner, parked] : waiting_for_lock_) KAHUNA_CHECK(parked.owner == owner && locks_.has(owner), owner, describe());
  for (const auto& [proposal, entry] : entries_under_way_) KAHUNA_CHECK(proposal > applied, proposal, applied, describe());
  for (const auto& [id, promise] : promises_under_way_)
    KAHUNA_CHECK(entries_under_way_.contains(promise.proposal) && locks_.is_promised(id), id, describe());
  for (const auto& [id, proposal] : resolutions_under_way_) KAHUNA_CHECK(entries_under_way_.contains(proposal), id, describe());
}

std::string participant::describe() const {
  std::ostringstream out;
  out << "holding " << locks_.owners() << locks_.describe() << " waiting " << waiting_requests_ << " (" << waiting_bytes_ << " B)";
  return out.str();
}

}  // namespace kahuna::kv
