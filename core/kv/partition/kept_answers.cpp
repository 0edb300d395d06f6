#include "core/kv/partition/kept_answers.hpp"

#include <algorithm>

namespace kahuna::kv {

namespace {

// A checkpoint is wanted when the answers in memory exceed their bound by this much, but not before this many entries: clients
// that have so many answers open would bring them back at once.
constexpr std::size_t window_bytes_above_max = 2 << 20;
constexpr std::uint32_t wanted_checkpoint_entries_min = 64;

}  // namespace

std::optional<error> kept_answers::load() {
  return store_.walk_windows(
      [&](client_window window) { window_.load(std::move(window), window_.resident_bytes() < options_.window_bytes_max); });
}

std::optional<error> kept_answers::why_not_recalled(const write_batch& batch) {
  for (const auto& update : batch.windows)
    if (auto damage = why_not_recalled(update.client)) return damage;
  return std::nullopt;
}

const kept_answers::proposed* kept_answers::find_proposed(const partition_request& request) const {
  const auto found = overlay_.find({request.client, request.sequence});
  return found == overlay_.end() ? nullptr : &found->second;
}

bool kept_answers::has_room(const request_window& window, const partition_request& request, timestamp now) const {
  if (request.is_internal) return true;
  const bool is_known = window.has_client(request.client) || new_clients_.contains(request.client);
  if (is_known && request.sequence == request.floor) return true;
  if (window.results_of(request.client, request.floor) >= options_.window_results_per_client_max) return false;
  const bool is_full = window.results() >= options_.window_results_max ||
                       (!is_known && window.clients() + new_clients_.size() >= options_.window_clients_max);
  return !is_full || window.has_overdue(now, unserved_ms(now));
}

std::size_t kept_answers::propose(const partition_request& request, const write_result& result, write_batch& batch,
                                  proposal_number proposal) {
  auto update = std::ranges::find(batch.windows, request.client, &window_update::client);
  if (update == batch.windows.end()) update = batch.windows.insert(update, window_update{request.client, 0, {}});
  update->floor = std::max(update->floor, request.floor);
  auto& kept = update->results.emplace_back(result);
  kept.digest = request.digest;
  if (result.is_accepted) kept.receipt = request.receipt;
  overlay_[{request.client, request.sequence}] = {proposal, kept};
  if (!window_.has_client(request.client)) new_clients_.insert(request.client);
  return kept.receipt.size();
}

// Raft's own entries have no stamp, and do not say for how long the partition has served. They forget no client.
bool kept_answers::apply(const write_batch& batch, timestamp stamp) {
  if (batch.stamp == timestamp{}) return true;
  return window_.apply(batch.windows, stamp, batch.unserved_ms);
}

void kept_answers::on_proposal_applied(const write_batch& batch) {
  for (const auto& update : batch.windows) {
    new_clients_.erase(update.client);
    for (const auto& result : update.results) overlay_.erase({update.client, result.sequence});
  }
}

void kept_answers::drop_overlay() {
  overlay_.clear();
  new_clients_.clear();
}

std::uint64_t kept_answers::unserved_ms(timestamp stamp) const { return served_.unserved_ms(unix_ms(stamp)); }

void kept_answers::on_entry_stored() {
  if (++entries_since_checkpoint_ >= options_.checkpoint_entries && !are_checkpoints_deferred_) checkpoint();
}

void kept_answers::checkpoint() {
  if (std::exchange(entries_since_checkpoint_, 0) == 0) return;
  store_.checkpoint(window_.take_changes());
  if (window_.resident_bytes() > options_.window_bytes_max) window_.shed();
}

bool kept_answers::wants_checkpoint() const {
  return entries_since_checkpoint_ >= wanted_checkpoint_entries_min &&
         window_.resident_bytes() > options_.window_bytes_max + window_bytes_above_max;
}

}  // namespace kahuna::kv
