#include "core/kv/partition/partition_core.hpp"

#include <algorithm>
#include <sstream>
#include <unordered_set>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::kv {

namespace {

// Ephemeral keys forgotten a sweep: at five sweeps a second, a million in ten seconds over 16 partitions.
constexpr std::size_t keys_forgotten_per_sweep_max = 2'000;
// An idle partition logs an empty entry so long after an expiry, and thus at most so often.
constexpr std::uint64_t idle_expiry_delay_ms = 3'000;

}  // namespace

partition_core::partition_core(partition_id id, partition_options options, partition_store& store, batch_decoder decode)
    : id_(id), options_(options), store_(store), decode_(std::move(decode)), applied_index_(store.applied_index()),
      held_(options.history_held_for),
      persistent_(id, store, options.cache != nullptr ? options.cache : std::make_shared<node_cache>(options.cache_bytes_max), held_),
      kept_(options_, store), ephemeral_(id, clock_, options.ephemeral_budget), participant_(*this, transactions_),
      session_manager_(*this, participant_, sessions_, options.slice_keys), feed_(*this, store, transactions_, ephemeral_, participant_, held_), modes_(store),
      history_(store, options.history), census_(store), memory_(options) {
  etcd_ = std::make_unique<etcd::state_machine>(static_cast<etcd::host&>(*this), store, persistent_);
  cold_.requests = cold_requests(persistent_.life());
  clock_.observe(store.applied_stamp());
  if (auto damage = kept_.load()) fail(std::move(*damage));
  if (auto transactions = store.load_transactions())
    transactions_.load(std::move(*transactions));
  else
    fail(transactions.error());
  if (const auto sessions = store.load_sessions())
    sessions_.load(*sessions);
  else
    fail(sessions.error());
}

partition_core::~partition_core() = default;

void partition_core::step(partition_input input, instant now) {
  begin_step(now);
  std::visit(overloaded{
                 [&](operations& work) {
                   clock_.observe(work.stamp);
                   for (auto& request : work.requests) take_request(std::move(request), now);
                   wake(now);
                 },
                 [&](const committed_entries& entries) {
                   take_committed(entries, now);
                   resume(now);  // the no-op may have been among them
                 },
                 [&](const kv::sweep& due) { take_sweep(due, now); },
                 [&](const raft::role_change& change) { take_role(change, now); },
                 [&](const raft::lease_grant& lease) {
                   if (!is_handing_over_) answers_.set_lease(lease);
                 },
                 [&](const raft::handover& change) {
                   take_handover(change);
                   resume(now);
                 },
                 [&](const std::vector<raft::read_answer>& answers) { take_read_answers(answers); },
                 [&](const routing::partition_room& room) { take_room(room); },
                 [&](const gone_requesters& gone) { forget(gone); },
                 [&](const next_slice& due) { take_slice(due.stamp, now); },
             },
             input);
  end_step(now);
}

partition_core::progress partition_core::take(std::span<partition_request> requests, timestamp stamp, instant now,
                                              partition_core* host) {
  const auto answered_bytes = [this] { return memory_.large_bytes_of_turn() + proposed_bytes(); };
  begin_step(now);
  clock_.observe(stamp);
  host_ = host != this ? host : nullptr;
  progress done;
  while (done.taken < requests.size() && !done.is_last_large) {
    const auto before = answered_bytes();
    take_request(std::move(requests[done.taken++]), now);
    done.is_last_large = answered_bytes() > before + small_bytes_max;
  }
  host_ = nullptr;
  wake(now);
  end_step(now);
  return done;
}

void partition_core::begin_step(instant now) {
  now_ = now;
  held_.take_time(now);
}

void partition_core::end_step(instant now) {
  if (is_serving()) {
    expired_ms_ = 0;  // of the last operation
    feed_.answer_ephemeral(now);
  }
  memory_.claim(held_elsewhere());
}

void partition_core::resume(instant now) {
  if (is_serving() && !has_begun_serving_) begin_serving(now);
  while (is_serving() && !waiting_for_no_op_.empty()) evaluate_without_waiting(take_first_waiting(), now);
  wake(now);
  if (!is_serving()) return;
  feed_.answer_due(now);
  etcd_->continue_after_applied(now);
  if (long_.is_sweep_missed) sweep(clock_.last(), now);
}

partition_request partition_core::take_first_waiting() {
  auto request = std::move(waiting_for_no_op_.front());
  waiting_for_no_op_.pop_front();
  memory_.let_go(bytes_while_waiting(request));
  stamp_ = clock_.last();
  return request;
}

void partition_core::take_slice(timestamp stamp, instant now) {
  if (!has_slice()) return;
  clock_.observe(stamp);
  stamp_ = clock_.last();
  expired_ms_ = 0;
  if (std::exchange(long_.is_unfinished, false)) {
    if (!etcd_->go_on_ending_lease()) {
      // It waits for its reads, since a miss would make it begin again.
      auto unfinished = take_first_waiting();
      evaluate(unfinished, now);
    }
  } else if (session_manager_.has_slice()) {
    session_manager_.take_slice(now);
  }
  if (!long_.is_unfinished) etcd_->forget_slices();
  resume(now);
}

bool partition_core::has_ready() const {
  return proposals_.is_open() || answers_.wants_read() || !ready_.is_empty() || memory_.has_turn_to_end(held_elsewhere());
}

partition_ready partition_core::take_ready() {
  close_batch();
  if (answers_.wants_read()) ready_.reads.push_back(answers_.take_read());
  memory_.end_turn(held_elsewhere());
  return std::exchange(ready_, {});
}

// --- leading and following ----------------------------------------------------------------------------------------

void partition_core::take_role(const raft::role_change& change, instant) {
  const bool is_same_leadership =
      is_leader() && change.role == raft::role_kind::leader && change.term == role_.term;
  if (!is_same_leadership) is_leader() ? drop_overlay() : refuse_waiting_requests();
  role_ = change;
  is_handing_over_ = false;
  if (!is_same_leadership) answers_.set_lease(std::nullopt);
}

// The lease no longer counts from here on: what was read is answered already, or waits to be confirmed.
void partition_core::take_handover(const raft::handover& change) {
  if (!is_leader() || change.term != role_.term || KAHUNA_PLANTED("partition.lease_kept_in_a_handover")) return;
  is_handing_over_ = change.is_under_way;
  if (!is_handing_over_) return;
  answers_.set_lease(std::nullopt);
  // A planned move waits for proposals, but not for confirmations: a write that lacks one would end with an unknown outcome. An
  // entry that is proposed now confirms the leadership too.
  if (!answers_.has_unconfirmed_write()) return;
  open_batch();
  answers_.confirm_by(proposals_.last());
}

void partition_core::take_room(const routing::partition_room& room) {
  if (!room.takes_data) KAHUNA_SOMETIMES("partition.refuses_data");
  room_ = room;
  history_.press(room);
}

void partition_core::refuse_waiting_requests() {
  const auto refuse = [&](const partition_request& request) {
    memory_.let_go(bytes_while_waiting(request));
    reply_now(request.origin, not_leader_of(id_));
  };
  std::ranges::for_each(cold_.requests.take_all(), refuse);
  std::ranges::for_each(std::exchange(waiting_for_no_op_, {}), refuse);
}

// What was proposed may still be committed by the next leader, which this one cannot know. The client finds out by repeating
// the request under its identity.
void partition_core::drop_overlay() {
  refuse_waiting_requests();
  for (auto& reply : answers_.take_unapplied()) release(reply, KAHUNA_PLANTED("partition.acknowledged_when_leadership_is_lost"));
  for (auto& reply : answers_.take_unconfirmed()) release(reply, false);
  if (!proposals_.is_empty()) KAHUNA_SOMETIMES("partition.overlay_dropped");
  if (ephemeral_.store().keys() != 0) KAHUNA_SOMETIMES("partition.ephemeral_keys_dropped");
  proposals_ = {};
  ready_.proposals.clear();  // of the old term: Raft would drop them
  ready_.reads.clear();
  if (!KAHUNA_PLANTED("partition.overlay_kept")) persistent_.drop_overlay();
  kept_.drop_overlay();
  if (!KAHUNA_PLANTED("partition.ephemeral_keys_survive")) ephemeral_.store().clear();
  ephemeral_window_ = {};
  ephemeral_from_ = {};
  sweep_under_way_ = 0;
  long_ = {};
  history_.reset();
  held_.clear();
  end_serving();
  KAHUNA_CHECK(pending_requests() == 0 && pending_bytes() == 0, describe());
}

// --- applying -----------------------------------------------------------------------------------------------------

void partition_core::take_committed(const committed_entries& input, instant now) {
  for (const auto& entry : input.entries) {
    if (fault_) return;
    apply(entry, now);
  }
}

bool partition_core::store_ahead(const raft::log_entry& entry) {
  KAHUNA_CHECK(entry.index == applied_index_ + 1 && entry.kind == raft::entry_kind::command, entry.index, describe());
  if (fault_) return true;
  if (!is_storing_ahead() && is_own(entry)) ahead_.batch = proposals_.first();
  if (!is_storing_ahead()) {
    auto decoded = decode_(entry.payload.view());
    if (!decoded) {
      fail(decoded.error());
      return true;
    }
    ahead_.batch = std::make_shared<const write_batch>(std::move(*decoded));
  }
  const std::span removals(ahead_.batch->removals);
  const std::span mutations(ahead_.batch->mutations);
  const auto from = ahead_.versions_stored, all = removals.size() + mutations.size();
  if (all <= options_.slice_keys || from == all) return true;
  KAHUNA_SOMETIMES("partition.entry_stored_in_slices");
  const auto to = ahead_.versions_stored = std::min(all, from + options_.slice_keys);
  const auto first = std::min(from, removals.size()), last = std::min(to, removals.size());
  store_.store_versions(removals.subspan(first, last - first), mutations.subspan(from - first, (to - last) - (from - first)));
  return false;
}

void partition_core::apply(const raft::log_entry& entry, instant now) {
  KAHUNA_CHECK(entry.index == applied_index_ + 1, entry.index, describe());
  if (entry.kind != raft::entry_kind::command) {
    apply_batch(entry.index, write_batch{});
    return;
  }
  if (!is_own(entry)) {
    const auto take_batch = [&](const write_batch& batch) {
      if (auto damage = kept_.why_not_recalled(batch)) return fail(std::move(*damage));
      apply_batch(entry.index, batch);
    };
    // This copy of the pointer keeps the batch, since apply_batch() resets `ahead_`.
    if (const auto known = ahead_.batch) return take_batch(*known);
    const auto decoded = decode_(entry.payload.view());
    return decoded ? take_batch(*decoded) : fail(decoded.error());
  }

  if (auto damage = kept_.why_not_recalled(*proposals_.first())) return fail(std::move(*damage));
  const auto batch = proposals_.take_first();
  const auto number = proposals_.applied();
  apply_batch(entry.index, *batch);
  persistent_.on_proposal_applied(*batch, number);
  kept_.on_proposal_applied(*batch);
  participant_.take_applied(number);
  session_manager_.take_applied(number);
  etcd_->take_applied(number);
  for (auto& reply : answers_.take_answers_of_entry(number)) {
    if (!reply.is_to_be_confirmed) {
      release(reply);
      continue;
    }
    memory_.let_go(reply.bytes);
    reply_when_read_is_safe(std::move(reply), now);
  }
}

void partition_core::apply_batch(log_index index, const write_batch& batch) {
  const auto stamp = std::max(store_.applied_stamp(), batch.stamp);
  const bool are_results_new = kept_.apply(batch, stamp);
  KAHUNA_CHECK(are_results_new || !is_serving(), index, describe());
  const auto collected_below_ms = std::max(store_.collected_below_ms(), batch.collected_below_ms);
  transactions_.apply(batch.transactions);
  if (batch.sessions) sessions_.apply(*batch.sessions);
  const auto versions_stored = std::exchange(ahead_, {}).versions_stored;
  const bool is_stored = versions_stored != 0 && versions_stored == batch.removals.size() + batch.mutations.size();
  store_.apply({index, stamp, &batch.mutations, &batch.removals, collected_below_ms,
                batch.transactions.is_empty() ? nullptr : &batch.transactions, batch.sessions ? &*batch.sessions : nullptr, is_stored,
                batch.scopes.empty() ? nullptr : &batch.scopes});
  kept_.on_entry_stored();
  // So many versions would only push others out of the cache.
  persistent_.on_applied(batch, !is_stored);
  cold_.requests.on_applied(batch);
  counted_.versions_collected += batch.removals.size();
  if (!batch.mutations.empty() || !batch.removals.empty()) census_.note_changed();
  applied_index_ = index;
  clock_.observe(stamp);
  kept_.on_serving(clock_.last());
  ready_.applied = index;
  feed_.on_applied(batch);
  modes_.on_applied(batch);
}

void partition_core::checkpoint() {
  kept_.checkpoint();
  store_.write_out();
}

void partition_core::fail(error damage) {
  fault_ = std::move(damage);
  modes_.stop_verifying();
  drop_overlay();
}

// --- in the background --------------------------------------------------------------------------------------------

void partition_core::take_sweep(const kv::sweep& due, instant now) {
  const auto in_force = routing::with_internal_rules(due.history, store_.level());
  history_.limit(in_force);
  held_.take_rules(in_force.rules);
  etcd_->limit_history(limits_by(due.history, options_.history).age_ms_max);
  if (!fault_ && !is_storing_ahead()) store_.erase_old_changes();
  sweep(due.stamp, now);
  read_in_background(background_work::census, [&](const read_attempt& attempt) {
    return census_.step(due.history.rules, unix_ms(due.stamp), room_.is_short_here, &attempt);
  });
}

bool partition_core::take_history_news() {
  const bool has_counted = census_.take_news();
  return history_.take_news() || has_counted;
}

void partition_core::sweep(timestamp stamp, instant now) {
  read_in_background(background_work::expiries, [&](const read_attempt&) { return store_.list_older_expiries(); });
  read_in_background(background_work::index, [&](const read_attempt&) { return store_.tend_index(); });
  if (modes_.wants_step()) ready_.fetches.push_back(modes_.order_step(cold_.requests.draw_number()));
  long_.is_sweep_missed = has_begun_serving_ && (is_busy() || is_storing_ahead());
  if (is_serving() || long_.is_sweep_missed) clock_.observe(stamp);
  if (!is_serving()) return;
  // Watches are refused until the move is cancelled, and then return with their old positions.
  if (modes_.current().mode == partition_mode::closed) held_.hold_all();
  // While proposals wait, their application shows that the partition serves: the disk may hang.
  if (proposals_.is_empty()) kept_.on_serving(clock_.last());
  participant_.sweep(unix_ms(clock_.last()), now);
  stamp_ = clock_.last();
  expired_ms_ = 0;
  session_manager_.sweep(unix_ms(clock_.last()), now);
  feed_.sweep(unix_ms(clock_.last()), now);
  etcd_->sweep(unix_ms(clock_.last()), now);
  if (fault_) return;
  ephemeral_.store().sweep(unix_ms(clock_.last()), keys_forgotten_per_sweep_max);
  read_in_background(background_work::history, [&](const read_attempt& attempt) { return sweep_history(attempt); });
  if (fault_) return;
  // Expired keys leave the index only after an entry with a later stamp, which an idle partition would never have.
  const auto expiry = store_.next_indexed_expiry();
  if (expiry > store_.applied_stamp() && unix_ms(expiry) + idle_expiry_delay_ms <= unix_ms(clock_.last()))
    proposals_.reach(expiry, clock_.last());
  wake(now);
}

std::optional<error> partition_core::sweep_history(const read_attempt& attempt) {
  const auto now_ms = unix_ms(clock_.last());
  // The last piece must be applied first, or its versions would be found again. The rows of a proposal that has waited long
  // would come to lie behind the cursors.
  const bool is_stuck = proposals_.has_closed() && unix_ms(proposals_.first()->stamp) + history_sweep::grace_ms / 2 < now_ms;
  if (sweep_under_way_ <= proposals_.applied() && !is_stuck) {
    const auto is_in_use = [&](std::string_view key) {
      return persistent_.is_under_way(std::string(key)) || participant_.is_promised(durability::persistent, key);
    };
    feed_.hold_positions();
    const auto held_from_ms = [&](std::uint64_t lost_below_ms, std::string_view rule) {
      return held_.held_from_ms(is_disk_tight(), lost_below_ms, rule);
    };
    auto found = history_.step({now_ms, held_from_ms, &transactions_, is_in_use, &census_.usage(), &attempt});
    attempt.end();
    if (!found) return found.error();
    if (!*found) return std::nullopt;
    // Gets an entry of its own: the bounds of a step fit one entry, but not with anything else in it.
    close_batch();
    auto& batch = open_batch();
    (*found)->stamp = batch.stamp;
    batch = std::move(**found);
    held_.note_removing(batch);
    close_batch();
    sweep_under_way_ = proposals_.last();
  }
  long_.is_sweep_missed |= history_.is_in_a_hurry();
  return std::nullopt;
}

void partition_core::forget(const gone_requesters& gone) {
  for (const auto origin : gone.origins) {
    feed_.forget(origin);
    session_manager_.forget(origin);
    etcd_->forget(origin);
  }
  if (waiting_for_no_op_.empty() && cold_.requests.size() == 0) return;
  const std::unordered_set<std::uint64_t> all(gone.origins.begin(), gone.origins.end());
  const auto let_go_if_gone = [&](const partition_request& request) {
    // A write is done even if its client is gone.
    if (!all.contains(request.origin) || wait_ms_of(request.op) == 0) return false;
    memory_.let_go(bytes_while_waiting(request));
    return true;
  };
  std::erase_if(waiting_for_no_op_, let_go_if_gone);
  cold_.requests.drop_if(let_go_if_gone);
}

// --- looking inside -----------------------------------------------------------------------------------------------

void partition_core::check_invariants() const {
  KAHUNA_CHECK(fault_ || applied_index_ == store_.applied_index(), describe());
  ephemeral_.store().check_invariants();
  KAHUNA_CHECK(is_leader() || (ephemeral_.store().keys() == 0 && ephemeral_window_.clients() == 0), describe());
  KAHUNA_CHECK(is_leader() || (persistent_.keys_under_way() == 0 && proposals_.is_empty() && !kept_.has_proposed()), describe());
  persistent_.check_invariants(proposals_.applied() + 1, proposals_.last());
  participant_.check_invariants(proposals_.applied());
  sessions_.check_invariants();
  session_manager_.check_invariants();
  feed_.check_invariants();
  KAHUNA_CHECK(has_begun_serving_ || participant_.is_idle(), describe());
  KAHUNA_CHECK(waiting_for_no_op_.size() + answers_.size() + cold_.requests.size() == memory_.requests(), describe());
}

partition_core::figures partition_core::look() const {
  figures f;
  f.cache_hits = persistent_.cache_hits();
  f.cache_misses = persistent_.cache_misses();
  f.follower_reads = counted_.follower_reads;
  f.versions_collected = counted_.versions_collected;
  f.ephemeral_evictions = ephemeral_.store().evictions();
  f.ephemeral_keys = ephemeral_.store().keys();
  f.ephemeral_bytes = ephemeral_.store().bytes();
  f.cache_bytes = persistent_.cache_bytes();
  f.pending_requests = pending_requests();
  f.window_clients = window().clients();
  f.promises = transactions_.prepared().size();
  for (const auto& [id, promise] : transactions_.prepared())
    if (has_begun_serving_ && unix_ms(promise.prepared) + f.promise_age_ms < unix_ms(clock_.last())) {
      f.promise_age_ms = unix_ms(clock_.last()) - unix_ms(promise.prepared);
      f.promise_anchor = promise.anchor;
    }
  f.lock_waiters = participant_.lock_waiters();
  f.lock_holders = participant_.holders();
  f.is_building_index = store_.is_building_index();
  f.takes_data = room_.takes_data;
  f.waiting_watches = feed_.waiting() + etcd_->waiting();
  f.changes_told = feed_.told();
  f.sessions = sessions_.alive();
  f.sessions_lost = session_manager_.ended_by_silence();
  f.waiting_claims = session_manager_.waiting_claims();
  f.collected_below_ms = std::max(store_.collected_below_ms(), store_.scopes().empty() ? 0 : store_.scopes().front().collected_below_ms);
  f.etcd_revision = has_begun_serving_ ? etcd_->revision() : 0;
  f.etcd_leases = etcd_->leases();
  modes_.report(f, has_begun_serving_, clock_.last());
  f.digest.is_damaged = fault_.has_value();
  return f;
}

std::string partition_core::describe() const {
  std::ostringstream out;
  out << "partition " << id_ << (is_leader() ? " leader" : " follower") << " term " << role_.term << " applied "
      << applied_index_ << " no_op " << role_.no_op_index << " proposals " << proposals_.last() - proposals_.applied() << " overlay "
      << persistent_.keys_under_way() << " pending " << pending_requests() << " (" << pending_bytes() << " B) reads "
      << answers_.reads() << " cache " << persistent_.cache_bytes() << " B clients " << window().clients() << " ephemeral "
      << ephemeral_.store().keys() << " keys " << ephemeral_.store().bytes() << " B prepared " << transactions_.prepared().size() << " decided "
      << transactions_.records().size() << ' ' << participant_.describe();
  if (fault_) out << " fault: " << fault_->message;
  return out.str();
}

}  // namespace kahuna::kv
