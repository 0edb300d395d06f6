// The end of a transaction: validation, promises, the decision, and telling of it.
//
//   nothing written          validate at every partition that was read, in one round; holds and records nothing
//   all at the anchor        one entry at the anchor
//   all in one log           one entry with the parts of all
//   keys are promised        one entry at the anchor, which also has the writes of the others
//   otherwise                promises of all others at once, each replicated; then one entry at the anchor, which checks and writes its
//                            own part and records the decision: the commit point. The client is answered; the others are told afterwards.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/txn/kept_answer.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"

namespace kahuna::kv {

namespace {

constexpr duration release_patience = std::chrono::seconds(2);
// After it was found that partitions have logs of their own.
constexpr duration apart_for = std::chrono::seconds(1);

}  // namespace

observation transaction_manager_core::observed_at(const transaction& t, partition_id partition) const {
  observation seen;
  if (t.header.locking == locking_mode::pessimistic && KAHUNA_PLANTED("transaction.locks_trusted")) return seen;
  for (const auto& [name, entry] : t.keys) {
    if (entry.partition != partition) continue;
    if (is_lock_key(name.second) && KAHUNA_PLANTED("locks.require_not_validated")) continue;
    observed_key was{name.first, name.second, entry.base.has_value(), no_revision, false, {}, entry.was_live};
    if (entry.base) {
      was.revision = entry.base->revision;
      was.is_tombstone = entry.base->is_tombstone;
      was.modified = entry.base->modified;
    }
    for (const auto token : entry.required) {
      was.required_token = token;
      seen.keys.push_back(was);
    }
    if (entry.required.empty()) seen.keys.push_back(std::move(was));
  }
  // First, since a lost lock says more than a key that its next holder has changed.
  std::stable_partition(seen.keys.begin(), seen.keys.end(), [](const observed_key& key) { return key.required_token != timestamp{}; });
  for (const auto& [name, bucket] : t.buckets)
    if (bucket.partition == partition) seen.buckets.push_back({name.first, name.second, bucket.seen, bucket.valid_until_ms});
  return seen;
}

std::set<partition_id> transaction_manager_core::participants_of(const transaction& t) const {
  std::set<partition_id> all;
  for (const auto& [name, entry] : t.keys) all.insert(entry.partition);
  for (const auto& [name, bucket] : t.buckets) all.insert(bucket.partition);
  return all;
}

std::vector<intended_write> transaction_manager_core::writes_at(partition_id partition, const std::vector<intended_write>& all) const {
  std::vector<intended_write> own;
  std::ranges::copy_if(all, std::back_inserter(own), [&](const auto& write) { return routing::partition_of_key(options_.slices, write.key) == partition; });
  return own;
}

void transaction_manager_core::start_commit(transaction& t) {
  if (t.is_promising) return send_commit(t);
  const auto all = participants_of(t);
  // What was refused is told if what it was judged by proves to be so, as where nothing was to be written.
  const bool has_writes = !t.refusal && t.has_writes();
  const bool is_writing = has_writes || !t.commit_identity.receipt.empty();
  if (all.empty() && !is_writing) return finish_committed(t, commit_kind::read_only, stamp_, {});

  t.in = is_writing ? phase::preparing : phase::validating;
  const bool has_others = all.size() > all.count(options_.self);
  if (is_writing && has_others && options_.may_commit_jointly && now_ >= apart_until_) return commit_jointly(t);
  ask_for_votes(t);
}

// If they can't commit in one entry, nothing is written, and each is asked by itself. Until then any of them may hold locks, the
// anchor too.
void transaction_manager_core::commit_jointly(transaction& t) {
  t.in = phase::committing;
  t.is_joint = true;
  const auto part_of = [&](partition_id partition) {
    return about(t, partition, participant_commit{observed_at(t, partition), t.written_at(partition), {}, 0, {}});
  };
  call c(purpose::commit, t.header.id, options_.self, std::max(t.deadline, now_ + release_patience));
  c.op = part_of(options_.self);
  t.touched.insert(options_.self);
  for (const auto partition : participants_of(t)) {
    if (partition == options_.self) continue;
    t.touched.insert(partition);
    c.others.push_back(part_of(partition));
  }
  c.identity = t.commit_identity;
  send(std::move(c));
}

void transaction_manager_core::ask_for_votes(transaction& t) {
  const bool is_writing = t.in == phase::preparing;
  t.awaited = participants_of(t);
  if (is_writing) t.awaited.erase(options_.self);
  for (const auto partition : t.awaited) {
    call c(purpose::vote, t.header.id, partition, t.deadline);
    auto seen = observed_at(t, partition);
    if (is_writing)
      c.op = about(t, partition, participant_prepare{std::move(seen), t.written_at(partition)});
    else
      c.op = about(t, partition, participant_validate{std::move(seen)});
    if (is_writing) t.touched.insert(partition);
    send(std::move(c));
  }
  KAHUNA_FAULT_POINT("transaction.votes_asked");
  if (t.awaited.empty()) send_commit(t);
}

void transaction_manager_core::took_vote(transaction& t, const call& asked, const vote& verdict) {
  if (!verdict.is_yes) return abort_for(t, verdict.why, verdict.is_lock_lost);
  t.voted = std::max(t.voted, verdict.prepared);
  lower_expiry(t.valid_until_ms, verdict.valid_until_ms);
  t.awaited.erase(asked.partition);
  if (!t.awaited.empty() && !(t.in == phase::preparing && KAHUNA_PLANTED("transaction.one_vote_is_enough"))) return;
  if (t.in == phase::validating) {
    // Each partition judges expiry by its own clock, and repeated reads were judged by the one here.
    if (t.valid_until_ms != 0 && t.valid_until_ms <= unix_ms(stamp_)) return abort(t, "a key that it read has expired");
    if (t.refusal) return refuse(t);
    return finish_committed(t, commit_kind::read_only, t.voted, {});
  }
  send_commit(t);
}

// From here on only the log knows whether it is committed.
void transaction_manager_core::send_commit(transaction& t) {
  t.in = phase::committing;
  KAHUNA_FAULT_POINT("transaction.promised");
  auto others = participants_of(t);
  others.erase(options_.self);
  call c(purpose::commit, t.header.id, options_.self, std::max(t.deadline, now_ + release_patience));
  participant_commit commit{observed_at(t, options_.self), t.written_at(options_.self), t.voted, t.valid_until_ms, {others.begin(), others.end()}};
  if (t.is_promising && !KAHUNA_PLANTED("transaction.reserved_writes_not_logged"))
    for (const auto partition : others) std::ranges::move(t.written_at(partition), std::back_inserter(commit.reserved_writes));
  c.op = about(t, options_.self, std::move(commit));
  c.identity = t.commit_identity;
  send(std::move(c));
}

void transaction_manager_core::took_decision(transaction& t, const transaction_status& status) {
  const bool is_joint = std::exchange(t.is_joint, false);
  if (is_joint && status.state == transaction_state::pending) {
    if (!status.why.empty()) apart_until_ = now_ + apart_for;
    t.in = phase::preparing;
    return ask_for_votes(t);
  }
  if (status.state != transaction_state::committed) {
    t.in = phase::active;
    return abort_for(t, status.why, status.is_lock_lost);
  }
  if (status.is_repeated) {
    // Another leader has coordinated and committed it: steps that came late have begun it again here, and what this one had
    // promised to it must not be written a second time.
    answer(t, repeated_commit(t.commit_identity, status));
    t.in = phase::active;
    return abort(t, "it was committed before");
  }
  // The entry has ended it everywhere.
  if (is_joint) {
    t.touched.clear();
    return finish_committed(t, commit_kind::one_log, status.committed, {});
  }
  auto others = participants_of(t);
  others.erase(options_.self);
  const auto kind = others.empty() ? commit_kind::one_partition : t.is_promising ? commit_kind::reserved : commit_kind::two_phase;
  finish_committed(t, kind, status.committed, {others.begin(), others.end()});
}

operation_response transaction_manager_core::repeated_commit(const request_identity& asked, const transaction_status& status) const {
  return asked.is_whole ? answer_in_receipt(options_.receipts, status.receipt, status.committed) : commit_response{status.committed, status.receipt};
}

void transaction_manager_core::finish_committed(transaction& t, commit_kind kind, timestamp committed, const std::vector<partition_id>& to_tell) {
  if (t.outcome && (std::holds_alternative<error>(*t.outcome) || is_refusal(*t.outcome)))
    ++counts_.aborted;
  else
    counts_.add(kind);
  KAHUNA_FAULT_POINT("transaction.decided");
  answer(t, t.outcome ? with_commit_stamp(std::move(*t.outcome), committed) : commit_response{committed});
  if (!to_tell.empty()) telling_[t.holder()] = {*term_, to_tell.size()};
  for (const auto partition : to_tell)
    resolve(t.holder(), *term_, partition, committed, telling_patience, t.is_promising ? t.written_at(partition) : std::vector<intended_write>());
  // Where it only locked there is nothing to be told but that it is over. The anchor's own locks went with the commit's entry.
  for (const auto partition : t.touched)
    if (std::find(to_tell.begin(), to_tell.end(), partition) == to_tell.end() &&
        (partition != options_.self || t.in != phase::committing))
      resolve(t.holder(), *term_, partition, timestamp{}, release_patience);
  forget_transaction(t, {transaction_state::committed, committed, {}, now_ + finished_kept});
}

void transaction_manager_core::refuse(transaction& t) {
  const std::string why = "write " + std::to_string(t.refusal->write) + " of its commit was not done";
  abort(t, why, false, std::exchange(t.refusal, std::nullopt));
}

// Nothing of it is decided, and nothing will be: what was promised is let go. `is_asked_for`: by its own client.
void transaction_manager_core::abort(transaction& t, const std::string& why, bool is_asked_for, std::optional<operation_response> told) {
  KAHUNA_CHECK(t.in != phase::committing, describe());
  ++counts_.aborted;
  KAHUNA_FAULT_POINT("transaction.aborted");
  if (!t.answer && is_commit(t.step)) {
    // Another leader of the anchor may have committed it, before steps that came late began it again here.
    for (const auto origin : std::exchange(t.origins, {})) {
      if (told && KAHUNA_PLANTED("transaction.refusal_told_unasked"))
        reply(origin, *told);
      else
        look_up(t.header.id, *term_, origin, t.commit_identity, why, told);
    }
  } else if (!t.answer && !(is_asked_for && std::holds_alternative<rollback_step>(t.step))) {
    answer(t, error{errc::aborted, "the transaction was aborted: " + why});
  }
  release(t);
  forget_transaction(t, {transaction_state::aborted, {}, why, std::max(t.deadline, now_ + finished_kept), std::move(told)});
}

void transaction_manager_core::release(const transaction& t) {
  for (const auto partition : t.touched) resolve(t.holder(), *term_, partition, timestamp{}, release_patience);
}

// By what a participant says of a commit.
void transaction_manager_core::abort_for(transaction& t, const std::string& why, bool is_lock_lost) {
  abort(t, why, false, is_lock_lost ? std::optional<operation_response>(error{errc::lost, why}) : std::nullopt);
}

void transaction_manager_core::forget_transaction(const transaction& t, finished outcome) {
  const auto id = t.header.id;
  for (const auto token : t.calls) calls_.erase(token);
  kept_bytes_ -= t.kept_bytes();
  if (t.reservation) reservations_.erase(*t.reservation);
  outcome.last_step = t.commit_identity.digest;
  // A whole transaction without writes is run again if it is repeated.
  if (!t.outcome || !t.commit_identity.receipt.empty()) {
    finished_until_.emplace_back(outcome.until, id);
    finished_[id] = std::move(outcome);
  }
  transactions_.erase(id);
}

}  // namespace kahuna::kv
