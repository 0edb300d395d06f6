#include "core/kv/partition/partition_core.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"

namespace kahuna::kv {

namespace {

// Ephemeral keys forgotten a sweep: at five sweeps a second, a million in ten seconds over 16 partitions.
constexpr std::size_t keys_forgotten_per_sweep_max = 2'000;
// A checkpoint is wanted when the answers in memory exceed their bound by this much, but not before this many entries: clients that
// have so many answers open would bring them back at once.
constexpr std::size_t window_bytes_above_max = 2 << 20;
constexpr std::uint32_t wanted_checkpoint_entries_min = 64;

}  // namespace

partition_core::partition_core(partition_id id, partition_options options, partition_store& store, batch_decoder decode)
    : id_(id), options_(options), store_(store), decode_(std::move(decode)), applied_index_(store.applied_index()),
      held_(options.history_held_for), persistent_(store, options.cache_bytes_max, held_), ephemeral_(id, clock_, options.ephemeral_budget), participant_(*this, transactions_),
      session_manager_(*this, participant_, sessions_, options.slice_keys), feed_(*this, store, transactions_, ephemeral_, participant_, held_), history_(options.history),
      claim_(options.request_budget) {
  etcd_ = std::make_unique<etcd::state_machine>(static_cast<etcd::host&>(*this), store, persistent_);
  clock_.observe(store.applied_stamp());
  const auto load = [&](client_window window) { window_.load(std::move(window), window_.resident_bytes() < options_.window_bytes_max); };
  if (auto damage = store.walk_windows(load)) fail(std::move(*damage));
  if (auto transactions = store.load_transactions())
    transactions_.load(std::move(*transactions));
  else
    fail(transactions.error());
  if (const auto sessions = store.load_sessions())
    sessions_.load(*sessions);
  else
    fail(sessions.error());
  load_applied_mode();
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
                 [&](const kv::sweep& due) {
                   history_.limit(limits_by(due.history, options_.history));
                   etcd_->limit_history(limits_by(due.history, options_.history).age_ms_max);
                   sweep(due.stamp, now);
                 },
                 [&](const raft::role_change& change) { take_role(change, now); },
                 [&](const raft::lease_grant& lease) {
                   if (!is_handing_over_) lease_ = lease;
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

partition_core::progress partition_core::take(std::span<partition_request> requests, timestamp stamp, instant now) {
  const auto answered_bytes = [this] { return large_pending_bytes_ + delivered_bytes_ + dropped_bytes_ + proposed_bytes(); };
  begin_step(now);
  clock_.observe(stamp);
  progress done;
  while (done.taken < requests.size() && !done.is_last_large) {
    const auto before = answered_bytes();
    take_request(std::move(requests[done.taken++]), now);
    done.is_last_large = answered_bytes() > before + small_bytes_max;
  }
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
  claim_.force(large_bytes());
}

void partition_core::resume(instant now) {
  if (is_serving() && !has_begun_serving_) begin_serving(now);
  while (is_serving() && !waiting_for_no_op_.empty()) evaluate_first_waiting(now);
  wake(now);
  if (!is_serving()) return;
  feed_.answer_due(now);
  etcd_->continue_after_applied();
  if (is_sweep_missed_) sweep(clock_.last(), now);
}

void partition_core::evaluate_first_waiting(instant now) {
  auto [request, bytes] = std::move(waiting_for_no_op_.front());
  waiting_for_no_op_.pop_front();
  let_go(bytes);
  stamp_ = clock_.last();
  evaluate(std::move(request), now);
}

void partition_core::take_slice(timestamp stamp, instant now) {
  if (!has_slice()) return;
  clock_.observe(stamp);
  stamp_ = clock_.last();
  expired_ms_ = 0;
  if (std::exchange(is_unfinished_, false)) {
    if (!etcd_->go_on_ending_lease()) evaluate_first_waiting(now);
  } else if (session_manager_.has_slice()) {
    session_manager_.take_slice(now);
  }
  if (!is_unfinished_) etcd_->forget_slices();
  resume(now);
}

bool partition_core::has_ready() const {
  return open_batch_ || !unconfirmed_.empty() || !ready_.is_empty() || delivered_bytes_ != 0 || dropped_bytes_ != 0 ||
         claim_.bytes() != large_bytes();
}

partition_ready partition_core::take_ready() {
  close_batch();
  if (!unconfirmed_.empty()) {
    // One read confirms the leadership for everything that was evaluated before it was asked.
    const auto read_id = next_read_id_++;
    reads_under_way_.emplace(read_id, std::exchange(unconfirmed_, {}));
    ready_.reads.push_back({read_id});
  }
  delivered_bytes_ = dropped_bytes_ = 0;
  claim_.force(large_bytes());
  return std::exchange(ready_, {});
}

// --- leading and following ----------------------------------------------------------------------------------------

void partition_core::take_role(const raft::role_change& change, instant) {
  const bool is_same_leadership =
      is_leader() && change.role == raft::role_kind::leader && change.term == role_.term;
  if (is_leader() && !is_same_leadership) drop_overlay();
  role_ = change;
  is_handing_over_ = false;
  if (!is_same_leadership) lease_.reset();
}

// The lease no longer counts from here on: what was read is answered already, or waits to be confirmed.
void partition_core::take_handover(const raft::handover& change) {
  if (!is_leader() || change.term != role_.term || KAHUNA_PLANTED("partition.lease_kept_in_a_handover")) return;
  is_handing_over_ = change.is_under_way;
  if (!is_handing_over_) return;
  lease_.reset();
  confirm_writes_by_entry();
}

void partition_core::take_room(const routing::partition_room& room) {
  if (!room.takes_data) KAHUNA_SOMETIMES("partition.refuses_data");
  room_ = room;
  history_.press(room.tightest);
}

// What was proposed may still be committed by the next leader, which this one cannot know. The client finds out by repeating
// the request under its identity.
void partition_core::drop_overlay() {
  for (auto& proposal : proposals_)
    for (auto& reply : proposal.waiting) KAHUNA_PLANTED("partition.acknowledged_when_leadership_is_lost") ? release(reply) : refuse(reply);
  for (auto& [read_id, replies] : reads_under_way_)
    for (auto& reply : replies) refuse(reply);
  for (auto& reply : unconfirmed_) refuse(reply);
  for (auto& [request, bytes] : waiting_for_no_op_) {
    let_go(bytes);
    reply_now(request.origin, not_leader(id_));
  }
  if (!proposals_.empty()) KAHUNA_SOMETIMES("partition.overlay_dropped");
  if (ephemeral_.store().keys() != 0) KAHUNA_SOMETIMES("partition.ephemeral_keys_dropped");
  proposals_.clear();
  proposed_bytes_ = 0;
  applied_proposals_ = 0;
  open_batch_.reset();
  open_batch_bytes_ = 0;
  open_without_history_.clear();
  attaching_ = nullptr;
  keeps_session_ = false;
  ready_.proposals.clear();  // of the old term: Raft would drop them
  ready_.reads.clear();
  reads_under_way_.clear();
  unconfirmed_.clear();
  waiting_for_no_op_.clear();
  if (!KAHUNA_PLANTED("partition.overlay_kept")) persistent_.drop_overlay();
  window_overlay_.clear();
  clients_under_way_.clear();
  if (!KAHUNA_PLANTED("partition.ephemeral_keys_survive")) ephemeral_.store().clear();
  ephemeral_window_ = {};
  ephemeral_from_ = {};
  sweep_under_way_ = 0;
  is_unfinished_ = is_sweep_missed_ = false;
  paused_for_ = 0;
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
  if (!is_storing_ahead() && is_own(entry)) ahead_.batch = proposals_.front().batch;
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
      if (recall_clients(batch)) apply_batch(entry.index, batch);
    };
    // This copy of the pointer keeps the batch, since apply_batch() resets `ahead_`.
    if (const auto known = ahead_.batch) return take_batch(*known);
    const auto decoded = decode_(entry.payload.view());
    return decoded ? take_batch(*decoded) : fail(decoded.error());
  }

  KAHUNA_CHECK(!proposals_.empty() && proposals_.front().batch != nullptr, entry.index, describe());
  if (!recall_clients(*proposals_.front().batch)) return;
  auto proposal = std::move(proposals_.front());
  proposals_.pop_front();
  proposed_bytes_ -= proposal.bytes;
  const auto number = ++applied_proposals_;
  apply_batch(entry.index, *proposal.batch);
  persistent_.took_proposal(*proposal.batch, number);
  for (const auto& update : proposal.batch->windows) {
    clients_under_way_.erase(update.client);
    for (const auto& result : update.results) window_overlay_.erase({update.client, result.sequence});
  }
  participant_.take_applied(number);
  session_manager_.take_applied(number);
  etcd_->take_applied(number);
  release_reads_upto(proposal.confirmed_reads_upto);
  for (auto& reply : proposal.waiting) {
    if (!reply.is_to_be_confirmed) {
      release(reply);
      continue;
    }
    let_go(reply.bytes);
    reply_when_read_is_safe(std::move(reply), now);
  }
}

// False: a record is damaged, and this replica is out of service.
bool partition_core::recall_clients(const write_batch& batch) {
  std::optional<error> damage;
  for (auto update = batch.windows.begin(); update != batch.windows.end() && !damage; ++update) damage = window_.recall(update->client, store_);
  if (damage) fail(*damage);
  return !damage;
}

void partition_core::apply_batch(log_index index, const write_batch& batch) {
  const auto stamp = std::max(store_.applied_stamp(), batch.stamp);
  // Raft's own entries have no stamp, and do not say for how long the partition has served. They forget no client,
  // except below format level 7, where replicas of older releases forget clients at these entries too.
  if (batch.stamp != timestamp{} || store_.level() < format_level_of_served_time) {
    const bool are_results_new = window_.apply(batch.windows, stamp, batch.unserved_ms);
    KAHUNA_CHECK(are_results_new || !is_serving(), index, describe());
  }
  const auto collected_below_ms = std::max(store_.collected_below_ms(), batch.collected_below_ms);
  transactions_.apply(batch.transactions);
  if (batch.sessions) sessions_.apply(*batch.sessions);
  const auto versions_stored = std::exchange(ahead_, {}).versions_stored;
  const bool is_stored = versions_stored != 0 && versions_stored == batch.removals.size() + batch.mutations.size();
  store_.apply({index, stamp, &batch.mutations, &batch.removals, collected_below_ms,
                batch.transactions.is_empty() ? nullptr : &batch.transactions, batch.sessions ? &*batch.sessions : nullptr, is_stored});
  if (++entries_since_checkpoint_ >= options_.checkpoint_entries && !are_checkpoints_deferred_) note_checkpoint();
  // So many versions would only push others out of the cache.
  persistent_.took_applied(batch, is_leader() && !is_stored);
  versions_collected_ += batch.removals.size();
  if (!batch.mutations.empty()) history_.note_written();
  applied_index_ = index;
  clock_.observe(stamp);
  served_.note(unix_ms(clock_.last()));
  ready_.applied = index;
  feed_.took_applied(batch);
  take_applied_mode(batch);
}

void partition_core::checkpoint() {
  note_checkpoint();
  store_.write_out();
}

bool partition_core::wants_checkpoint() const {
  return entries_since_checkpoint_ >= wanted_checkpoint_entries_min && window_.resident_bytes() > options_.window_bytes_max + window_bytes_above_max;
}

void partition_core::note_checkpoint() {
  if (entries_since_checkpoint_ == 0) return;
  entries_since_checkpoint_ = 0;
  store_.checkpoint(window_.take_changes());
  if (window_.resident_bytes() > options_.window_bytes_max) window_.shed();
}

void partition_core::fail(error damage) {
  fault_ = std::move(damage);
  digested_.reset();
  drop_overlay();
}

// --- in the background --------------------------------------------------------------------------------------------

void partition_core::sweep(timestamp stamp, instant now) {
  if (!fault_ && !is_storing_ahead())
    if (auto damage = store_.list_older_expiries()) fail(std::move(*damage));
  go_on_verifying();
  is_sweep_missed_ = has_begun_serving_ && (is_busy() || is_storing_ahead());
  if (is_serving() || is_sweep_missed_) clock_.observe(stamp);
  if (!is_serving()) return;
  // Watches are refused until the move is cancelled, and then return with their old positions.
  if (mode_.mode == partition_mode::closed) held_.hold_all();
  // While proposals wait, their application shows that the partition serves: the disk may hang.
  if (proposals_.empty()) served_.note(unix_ms(clock_.last()));
  participant_.sweep(unix_ms(clock_.last()), now);
  stamp_ = clock_.last();
  expired_ms_ = 0;
  session_manager_.sweep(unix_ms(clock_.last()), now);
  feed_.sweep(unix_ms(clock_.last()), now);
  etcd_->sweep(unix_ms(clock_.last()), now);
  if (fault_) return;
  ephemeral_.store().sweep(unix_ms(clock_.last()), keys_forgotten_per_sweep_max);
  sweep_history();
  wake(now);
}

void partition_core::sweep_history() {
  // One piece at a time: the last one must be applied first, or its versions would be found again.
  if (sweep_under_way_ > applied_proposals_) return;
  history_.hold(std::min(held_.held_from_ms(is_disk_tight()), unix_ms(feed_.oldest_position())));
  auto found = history_.step(store_, unix_ms(clock_.last()), [&](std::string_view key) {
    return persistent_.is_under_way(std::string(key)) || participant_.is_promised(durability::persistent, key);
  });
  if (!found) return fail(found.error());
  if (found->removals.empty()) return;
  // Gets an entry of its own: the bounds of a step fit one entry, but not with anything else in it.
  close_batch();
  open_batch();
  open_batch_->removals = std::move(found->removals);
  open_batch_->collected_below_ms = found->collected_below_ms;
  held_.note_removing(found->collected_below_ms);
  close_batch();
  sweep_under_way_ = applied_proposals_ + proposals_.size();
}

void partition_core::forget(const gone_requesters& gone) {
  for (const auto origin : gone.origins) {
    feed_.forget(origin);
    session_manager_.forget(origin);
    etcd_->forget(origin);
  }
  if (gone.origins.empty() || waiting_for_no_op_.empty()) return;
  const std::unordered_set<std::uint64_t> all(gone.origins.begin(), gone.origins.end());
  std::erase_if(waiting_for_no_op_, [&](const auto& waiting) {
    const auto& [request, bytes] = waiting;
    // A write is done even if its client is gone.
    if (!all.contains(request.origin) || wait_ms_of(request.op) == 0) return false;
    let_go(bytes);
    return true;
  });
}

// --- looking inside -----------------------------------------------------------------------------------------------

void partition_core::check_invariants() const {
  KAHUNA_CHECK(fault_ || applied_index_ == store_.applied_index(), describe());
  ephemeral_.store().check_invariants();
  KAHUNA_CHECK(is_leader() || (ephemeral_.store().keys() == 0 && ephemeral_window_.clients() == 0), describe());
  KAHUNA_CHECK(is_leader() || (persistent_.keys_under_way() == 0 && proposals_.empty() && window_overlay_.empty()), describe());
  persistent_.check_invariants(applied_proposals_ + 1, applied_proposals_ + proposals_.size());
  std::size_t waiting = waiting_for_no_op_.size() + unconfirmed_.size();
  for (const auto& proposal : proposals_) waiting += proposal.waiting.size();
  for (const auto& [read_id, replies] : reads_under_way_) waiting += replies.size();
  participant_.check_invariants(applied_proposals_);
  sessions_.check_invariants();
  session_manager_.check_invariants();
  feed_.check_invariants();
  KAHUNA_CHECK(has_begun_serving_ || participant_.is_idle(), describe());
  KAHUNA_CHECK(waiting == pending_requests_, waiting, describe());
}

partition_core::figures partition_core::look() const {
  figures f;
  f.cache_hits = persistent_.cache_hits();
  f.cache_misses = persistent_.cache_misses();
  f.follower_reads = follower_reads_;
  f.versions_collected = versions_collected_;
  f.ephemeral_evictions = ephemeral_.store().evictions();
  f.ephemeral_keys = ephemeral_.store().keys();
  f.ephemeral_bytes = ephemeral_.store().bytes();
  f.cache_bytes = persistent_.cache_bytes();
  f.pending_requests = pending_requests();
  f.window_clients = window_.clients();
  f.promises = transactions_.prepared().size();
  f.lock_waiters = participant_.lock_waiters();
  f.lock_holders = participant_.holders();
  f.takes_data = room_.takes_data;
  f.waiting_watches = feed_.waiting() + etcd_->waiting();
  f.changes_told = feed_.told();
  f.sessions = sessions_.alive();
  f.sessions_lost = session_manager_.ended_by_silence();
  f.waiting_claims = session_manager_.waiting_claims();
  f.collected_below_ms = store_.collected_below_ms();
  f.etcd_revision = has_begun_serving_ ? etcd_->revision() : 0;
  f.etcd_leases = etcd_->leases();
  f.mode = has_begun_serving_ ? mode_.mode : applied_mode_.mode;
  f.backups = mode_.backups;
  f.digest = digest_;
  f.digest.asked = applied_mode_.verification;
  f.digest.is_damaged = fault_.has_value();
  f.verified = applied_mode_.verified;
  f.standby = has_begun_serving_ ? mode_.standby : applied_mode_.standby;
  if (const auto reached = mode_.standby.reached; reached != timestamp{})
    f.standby_lag_ms = unix_ms(std::max(clock_.last(), reached)) - unix_ms(reached);
  return f;
}

std::string partition_core::describe() const {
  std::ostringstream out;
  out << "partition " << id_ << (is_leader() ? " leader" : " follower") << " term " << role_.term << " applied "
      << applied_index_ << " no_op " << role_.no_op_index << " proposals " << proposals_.size() << " overlay "
      << persistent_.keys_under_way() << " pending " << pending_requests() << " (" << pending_bytes() << " B) reads "
      << reads_under_way_.size() << " cache " << persistent_.cache_bytes() << " B clients " << window_.clients() << " ephemeral "
      << ephemeral_.store().keys() << " keys " << ephemeral_.store().bytes() << " B prepared " << transactions_.prepared().size() << " decided "
      << transactions_.records().size() << ' ' << participant_.describe();
  if (fault_) out << " fault: " << fault_->message;
  return out.str();
}

}  // namespace kahuna::kv
