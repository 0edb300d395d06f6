#include "core/kv/partition/parts/partition_contents.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

constexpr std::size_t own_cache_bytes_max = 8 << 20;

std::shared_ptr<node_cache> cache_for(const partition_options& options) {
  return options.cache != nullptr ? options.cache : std::make_shared<node_cache>(own_cache_bytes_max);
}

}  // namespace

partition_contents::partition_contents(partition_context& context)
    : held(context.options.history_held_for),
      persistent(context.id, context.store, cache_for(context.options), held),
      kept(context.options, context.store),
      modes(context.store),
      context_(context),
      applied_index_(context.store.applied_index()) {
  context_.time.clock.observe(context_.store.applied_stamp());
}

// Damage in one kind of record does not keep the others from being loaded, since the figures of the replica show them.
std::optional<error> partition_contents::load() {
  auto damage = kept.load();
  if (auto stored = context_.store.load_transactions())
    transactions.load(std::move(*stored));
  else
    damage = stored.error();
  if (const auto stored = context_.store.load_sessions())
    sessions.load(*stored);
  else
    damage = stored.error();
  return damage;
}

void partition_contents::apply(log_index index, const write_batch& batch, bool is_serving) {
  auto& store = context_.store;
  const auto stamp = std::max(store.applied_stamp(), batch.stamp);
  const bool are_results_new = kept.apply(batch, stamp);
  KAHUNA_CHECK(are_results_new || !is_serving, context_.id, index);
  const auto collected_below_ms = std::max(store.collected_below_ms(), batch.collected_below_ms);
  transactions.apply(batch.transactions);
  if (batch.sessions) sessions.apply(*batch.sessions);
  const auto versions_stored = std::exchange(ahead_, {}).versions_stored;
  const bool is_stored = versions_stored != 0 && versions_stored == batch.removals.size() + batch.mutations.size();
  store.apply({index, stamp, &batch.mutations, &batch.removals, collected_below_ms,
               batch.transactions.is_empty() ? nullptr : &batch.transactions, batch.sessions ? &*batch.sessions : nullptr,
               is_stored, batch.scopes.empty() ? nullptr : &batch.scopes});
  kept.on_entry_stored();
  // So many versions would only push others out of the cache.
  persistent.on_applied(batch, !is_stored);
  applied_index_ = index;
  context_.time.clock.observe(stamp);
  kept.on_serving(context_.time.last());
  modes.on_applied(batch);
}

bool partition_contents::store_ahead(std::shared_ptr<const write_batch> batch) {
  ahead_.batch = std::move(batch);
  const std::span removals(ahead_.batch->removals);
  const std::span mutations(ahead_.batch->mutations);
  const auto slice_keys = context_.options.slice_keys;
  const auto from = ahead_.versions_stored, all = removals.size() + mutations.size();
  if (all <= slice_keys || from == all) return true;
  KAHUNA_SOMETIMES("partition.entry_stored_in_slices");
  const auto to = ahead_.versions_stored = std::min(all, from + slice_keys);
  const auto first = std::min(from, removals.size()), last = std::min(to, removals.size());
  context_.store.store_versions(removals.subspan(first, last - first),
                                mutations.subspan(from - first, (to - last) - (from - first)));
  return false;
}

// Entries are applied by rising stamps, but a transaction's promised writes get the commit's stamp: above the promise's,
// perhaps below that of applied entries. Promises that are not applied yet have greater stamps than all applied entries.
timestamp partition_contents::settled_stamp() const {
  auto settled = context_.store.applied_stamp();
  for (const auto& [id, promise] : transactions.prepared()) settled = std::min(settled, promise.prepared - 1);
  return settled;
}

std::optional<error> partition_contents::why_window_is_full(const request_window& window,
                                                            const partition_request& request) const {
  if (kept.has_room(window, request, context_.time.last())) return std::nullopt;
  return overloaded_for(std::chrono::milliseconds(1000), "partition " + std::to_string(context_.id.value) +
                                                             " remembers too many answers that clients have not confirmed");
}

mode_response partition_contents::answer_of_mode(const mode_record& record) const {
  return {record.mode, record.backups, context_.options.bounds.value_bytes_max, record.verification, record.standby};
}

}  // namespace kahuna::kv
