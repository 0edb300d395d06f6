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

partition_core::partition_core(partition_id id, partition_options options, partition_store& store, batch_decoder decode)
    : context_(id, std::move(options), store, std::move(decode)),
      contents_(context_),
      serving_(context_, contents_),
      cold_(context_, contents_),
      ephemeral_space_(id, context_.time.clock, context_.options.ephemeral_budget),
      writer_(context_, contents_, serving_, cold_, ephemeral_space_, services_, answers_, [this](error damage) { fail(std::move(damage)); }),
      services_(context_, contents_, ephemeral_space_, writer_),
      answers_(context_, serving_, cold_, services_.transactions),
      ephemeral_(context_, contents_, serving_, ephemeral_space_, services_, answers_),
      followers_(context_, contents_, serving_, services_, answers_),
      background_(context_, contents_, serving_, cold_, ephemeral_space_, services_, writer_) {
  if (auto damage = contents_.load()) fail(std::move(*damage));
}

partition_core::~partition_core() = default;

void partition_core::step(partition_input input, instant now) {
  begin_step(now);
  std::visit(overloaded{
                 [&](operations& work) {
                   context_.time.clock.observe(work.stamp);
                   for (auto& request : work.requests) on_request(std::move(request), now);
                   wake(now);
                 },
                 [&](const committed_entries& committed) {
                   for (const auto& entry : committed.entries)
                     if (!fault()) apply(entry, now);
                   resume(now);  // the no-op may have been among them
                 },
                 [&](const kv::sweep& due) {
                   background_.on_setting(due.history);
                   sweep(due.stamp, now);
                   background_.step_census(due);
                 },
                 [&](const raft::role_change& change) { on_role(change); },
                 [&](const raft::handover& change) {
                   on_handover(change);
                   resume(now);
                 },
                 [&](const routing::partition_room& room) {
                   if (!room.takes_data) KAHUNA_SOMETIMES("partition.refuses_data");
                   context_.room = room;
                   background_.on_room(room);
                 },
                 [&](gone_requesters& gone) { forget(std::move(gone.origins)); },
                 [&](const next_slice& due) { on_slice(due.stamp, now); },
             },
             input);
  end_step(now);
}

partition_core::progress partition_core::take(std::span<partition_request> requests, timestamp stamp, instant now) {
  const auto answered_bytes = [this] { return context_.memory.large_bytes_of_turn() + proposals().bytes(); };
  begin_step(now);
  context_.time.clock.observe(stamp);
  progress done;
  while (done.taken < requests.size() && !done.is_last_large) {
    const auto before = answered_bytes();
    on_request(std::move(requests[done.taken++]), now);
    done.is_last_large = answered_bytes() > before + small_bytes_max;
  }
  wake(now);
  end_step(now);
  return done;
}

partition_core::due_requests partition_core::take_fetched(std::uint64_t number, instant now) {
  if (auto damage = contents_.modes.on_fetched(number)) fail(std::move(*damage));
  auto ended = cold_.take_fetched(number);
  if (ended.work && background_.on_fetched(*ended.work)) step(committed_entries{}, now);
  auto held = claim_large(ended.requests, bytes_while_waiting, context_.options.request_budget);
  return {std::move(ended.requests), std::move(held)};
}

void partition_core::begin_step(instant now) {
  context_.time.now = now;
  contents_.held.on_time(now);
}

void partition_core::end_step(instant now) {
  if (is_serving()) {
    context_.time.expired_ms = 0;  // of the last operation
    services_.feed.answer_ephemeral(now);
  }
  context_.memory.claim(answers_.held_elsewhere());
}

void partition_core::resume(instant now) {
  if (is_serving() && !services_.has_begun()) begin_serving(now);
  while (is_serving() && serving_.waiting() != 0) evaluate_without_waiting(serving_.take_first(), now);
  wake(now);
  if (!is_serving()) return;
  services_.feed.answer_due(now);
  services_.etcd_keys->continue_after_applied(now);
  if (background_.is_sweep_due()) sweep(last_stamp(), now);
}

void partition_core::sweep(timestamp stamp, instant now) {
  background_.sweep(stamp, now);
  wake(now);
}

bool partition_core::has_slice() const {
  return serving_.is_unfinished() ? serving_.may_evaluate() : is_serving() && (services_.sessions.has_slice() || services_.feed.has_slice());
}

void partition_core::on_slice(timestamp stamp, instant now) {
  if (!has_slice()) return;
  context_.time.clock.observe(stamp);
  context_.time.begin(now);
  if (serving_.is_unfinished()) {
    serving_.begin_slice();
    if (!services_.etcd_keys->go_on_ending_lease()) {
      // It waits for its reads, since a miss would make it begin again.
      auto unfinished = serving_.take_first();
      evaluate(unfinished, now);
    }
  } else if (services_.sessions.has_slice()) {
    services_.sessions.run_slice(now);
  }
  if (!serving_.is_unfinished()) services_.etcd_keys->forget_slices();
  resume(now);
}

void partition_core::propose_empty_entry() {
  KAHUNA_CHECK(is_serving(), describe());
  if (!proposals().is_open()) writer_.open_batch();
}

bool partition_core::has_ready() const {
  return proposals().is_open() || !context_.ready.is_empty() || context_.memory.has_turn_to_end(answers_.held_elsewhere());
}

partition_ready partition_core::take_ready() {
  writer_.close_batch();
  context_.memory.end_turn(answers_.held_elsewhere());
  return std::exchange(context_.ready, {});
}

// --- leading and following ----------------------------------------------------------------------------------------

void partition_core::enter_log(log_leadership& log) {
  KAHUNA_CHECK(context_.log == nullptr || context_.log == &log, describe());
  context_.log = &log;
}

void partition_core::leave_log() {
  on_role({raft::role_kind::follower, serving_.term(), no_node, {}});
  contents_.modes.stop_verifying();
  context_.log = nullptr;
}

void partition_core::on_role(const raft::role_change& change) {
  const bool leads = change.role == raft::role_kind::leader;
  KAHUNA_CHECK(!leads || (context_.log != nullptr && context_.log->role().role == raft::role_kind::leader), describe());
  if (!leads || !serving_.leads_in(change.term)) serving_.is_leader() ? drop_overlay() : refuse_waiting_requests();
  serving_.on_role(change);
}

// The lease no longer counts from here on: what was read is answered already, or waits to be confirmed.
void partition_core::on_handover(const raft::handover& change) {
  if (!serving_.leads_in(change.term) || KAHUNA_PLANTED("partition.lease_kept_in_a_handover")) return;
  serving_.on_handover(change.is_under_way);
  if (change.is_under_way) answers_.confirm_writes_by_entry();
}

void partition_core::begin_serving(instant now) {
  if (auto damage = contents_.modes.begin()) return fail(std::move(*damage));
  // The first entry of a group is its first leader's no-op: before that there was no reader.
  if (serving_.no_op_index() > log_index{1}) contents_.held.hold_all();
  contents_.held.note_scopes(context_.store.scopes());
  services_.begin(serving_.term(), now);
}

// What was proposed may still be committed by the next leader, which this one cannot know. The client finds out by repeating
// the request under its identity.
void partition_core::drop_overlay() {
  refuse_waiting_requests();
  answers_.refuse_all();
  if (!proposals().is_empty()) KAHUNA_SOMETIMES("partition.overlay_dropped");
  context_.proposals = {};
  context_.ready.proposals.clear();  // of the old term: Raft would drop them
  if (!KAHUNA_PLANTED("partition.overlay_kept")) contents_.persistent.drop_overlay();
  contents_.kept.drop_overlay();
  ephemeral_.drop();
  serving_.drop_long_work();
  background_.drop_sweep();
  contents_.held.clear();
  contents_.modes.end();
  services_.end();
  KAHUNA_CHECK(pending_requests() == 0 && pending_bytes() == 0, describe());
}

void partition_core::fail(error damage) {
  serving_.on_damage(std::move(damage));
  contents_.modes.stop_verifying();
  drop_overlay();
}

void partition_core::drop_waiting_if(const std::function<bool(const partition_request&)>& is_dropped) {
  const auto lets_go = [&](const partition_request& request) {
    if (!is_dropped(request)) return false;
    context_.memory.let_go(bytes_while_waiting(request));
    return true;
  };
  cold_.drop_if(lets_go);
  serving_.drop_if(lets_go);
}

void partition_core::refuse_waiting_requests() {
  drop_waiting_if([&](const partition_request& request) {
    answers_.send_now(request.origin, not_leader_of(context_.id));
    return true;
  });
  cold_.forget_orders();
}

void partition_core::forget(std::vector<std::uint64_t> origins) {
  for (const auto origin : origins) services_.forget(origin);
  std::ranges::sort(origins);
  // A write is done even if its client is gone.
  drop_waiting_if([&](const partition_request& request) {
    return wait_ms_of(request.op) != 0 && std::ranges::binary_search(origins, request.origin);
  });
}

// --- applying -----------------------------------------------------------------------------------------------------

bool partition_core::store_ahead(const raft::log_entry& entry) {
  KAHUNA_CHECK(entry.index == applied_index() + 1 && entry.kind == raft::entry_kind::command, entry.index, describe());
  if (fault()) return true;
  if (is_storing_ahead()) return contents_.store_ahead(contents_.batch_ahead());
  if (is_own(entry)) return contents_.store_ahead(proposals().first());
  auto decoded = context_.decode(entry.payload.view());
  if (decoded) return contents_.store_ahead(std::make_shared<const write_batch>(std::move(*decoded)));
  fail(decoded.error());
  return true;
}

void partition_core::apply(const raft::log_entry& entry, instant now) {
  KAHUNA_CHECK(entry.index == applied_index() + 1, entry.index, describe());
  if (entry.kind != raft::entry_kind::command) {
    apply_batch(entry.index, write_batch{});
    return;
  }
  if (!is_own(entry)) {
    const auto recall_and_apply = [&](const write_batch& batch) {
      if (auto damage = contents_.kept.why_not_recalled(batch)) return fail(std::move(*damage));
      apply_batch(entry.index, batch);
    };
    // This copy of the pointer keeps the batch, since applying it resets the original.
    if (const auto known = contents_.batch_ahead()) return recall_and_apply(*known);
    const auto decoded = context_.decode(entry.payload.view());
    return decoded ? recall_and_apply(*decoded) : fail(decoded.error());
  }

  if (auto damage = contents_.kept.why_not_recalled(*proposals().first())) return fail(std::move(*damage));
  const auto batch = context_.proposals.take_first();
  const auto number = proposals().applied();
  apply_batch(entry.index, *batch);
  contents_.persistent.on_proposal_applied(*batch, number);
  contents_.kept.on_proposal_applied(*batch);
  services_.on_proposal_applied(number);
  answers_.on_proposal_applied(number, now);
}

void partition_core::apply_batch(log_index index, const write_batch& batch) {
  contents_.apply(index, batch, is_serving());
  cold_.on_applied(batch);
  background_.on_applied(batch);
  services_.feed.on_applied(batch);
  context_.ready.applied = index;
}

void partition_core::checkpoint() {
  contents_.kept.checkpoint();
  context_.store.write_out();
}

// --- looking inside -----------------------------------------------------------------------------------------------

bool partition_core::holds_transactions() const {
  const auto& replicated = contents_.transactions;
  return !services_.transactions.is_idle() || !replicated.prepared().empty() ||
         replicated.records().size() > services_.transactions.finished_records();
}

void partition_core::check_invariants() const {
  KAHUNA_CHECK(fault() || applied_index() == context_.store.applied_index(), describe());
  ephemeral_.check_invariants();
  const bool has_overlay = contents_.persistent.keys_under_way() != 0 || !proposals().is_empty() || contents_.kept.has_proposed();
  KAHUNA_CHECK(serving_.is_leader() || (!has_overlay && answers_.waiting() == 0), describe());
  contents_.persistent.check_invariants(proposals().applied() + 1, proposals().last());
  contents_.sessions.check_invariants();
  services_.check_invariants();
  KAHUNA_CHECK(serving_.waiting() + answers_.waiting() + cold_.waiting() == context_.memory.requests(), describe());
}

partition_core::figures partition_core::look() const {
  figures f;
  f.cache_hits = contents_.persistent.cache_hits();
  f.cache_misses = contents_.persistent.cache_misses();
  f.follower_reads = followers_.answered();
  f.versions_collected = background_.versions_collected();
  f.ephemeral_evictions = ephemeral_space_.store().evictions();
  f.ephemeral_keys = ephemeral_space_.store().keys();
  f.ephemeral_bytes = ephemeral_space_.store().bytes();
  f.cache_bytes = contents_.persistent.cache_bytes();
  f.pending_requests = pending_requests();
  f.window_clients = contents_.kept.window().clients();
  f.promises = contents_.transactions.prepared().size();
  for (const auto& [id, promise] : contents_.transactions.prepared())
    if (services_.has_begun() && unix_ms(promise.prepared) + f.promise_age_ms < context_.time.last_ms()) {
      f.promise_age_ms = context_.time.last_ms() - unix_ms(promise.prepared);
      f.promise_anchor = promise.anchor;
    }
  f.lock_waiters = services_.transactions.lock_waiters();
  f.lock_holders = services_.transactions.holders();
  f.index_built_percent = context_.store.index_built_percent();
  f.takes_data = context_.room.takes_data;
  f.waiting_watches = services_.feed.waiting() + services_.etcd_keys->waiting();
  f.changes_told = services_.feed.told();
  f.sessions = contents_.sessions.alive();
  f.sessions_lost = services_.sessions.ended_by_silence();
  f.waiting_claims = services_.sessions.waiting_claims();
  const auto& store = context_.store;
  f.collected_below_ms = std::max(store.collected_below_ms(), store.scopes().empty() ? 0 : store.scopes().front().collected_below_ms);
  f.etcd_revision = services_.has_begun() ? services_.etcd_keys->revision() : 0;
  f.etcd_leases = services_.etcd_keys->leases();
  contents_.modes.report(f, services_.has_begun(), context_.time.last());
  f.digest.is_damaged = fault().has_value();
  return f;
}

std::string partition_core::describe() const {
  const auto& ephemeral = ephemeral_space_.store();
  std::ostringstream out;
  out << "partition " << context_.id << (serving_.is_leader() ? " leader" : " follower") << " term " << serving_.term() << " applied "
      << applied_index() << " no_op " << serving_.no_op_index() << " proposals " << proposals().last() - proposals().applied() << " overlay "
      << contents_.persistent.keys_under_way() << " pending " << pending_requests() << " (" << pending_bytes() << " B) reads "
      << (context_.log != nullptr ? context_.log->reads() : 0) << " cache " << contents_.persistent.cache_bytes() << " B clients "
      << contents_.kept.window().clients() << " ephemeral " << ephemeral.keys() << " keys " << ephemeral.bytes() << " B prepared "
      << contents_.transactions.prepared().size() << " decided " << contents_.transactions.records().size() << ' '
      << services_.transactions.describe();
  if (fault()) out << " fault: " << fault()->message;
  return out.str();
}

}  // namespace kahuna::kv
