#include "core/kv/mvcc/history_hold.hpp"

#include <algorithm>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::kv {

history_hold::history_hold(duration held_for) : held_for_(held_for), part_(std::max(duration{1}, held_for / (parts - 1))) {
  clear();
}

void history_hold::hold(std::uint64_t from_ms) {
  if (KAHUNA_PLANTED("history.not_held")) return;
  advance();
  std::uint64_t span_ms = 0;
  for (const auto& scope : removing_)
    if (scope.collected_below_ms <= from_ms) span_ms = std::max(span_ms, scope.collected_below_ms);
  auto& oldest = held_[static_cast<std::size_t>(at_ % parts)].try_emplace(span_ms, from_ms).first->second;
  oldest = std::min(oldest, from_ms);
}

void history_hold::hold_all() {
  if (!KAHUNA_PLANTED("history.new_leader_collects")) all_held_until_ = now_ + held_for_;
}

std::uint64_t history_hold::held_from_ms(bool is_disk_tight, std::uint64_t lost_below_ms) {
  if (holds_all(is_disk_tight)) return 0;
  advance();
  auto oldest_ms = nothing;
  for (const auto& part : held_)
    for (const auto& [span_ms, from_ms] : part)
      if (from_ms >= lost_below_ms) oldest_ms = std::min(oldest_ms, from_ms);
  return oldest_ms;
}

void history_hold::note_removing(const write_batch& batch) {
  removing_below_ms_ = std::max(removing_below_ms_, batch.collected_below_ms);
  if (!batch.scopes.empty()) removing_ = batch.scopes;
}

std::uint64_t history_hold::readable_from_ms(const partition_store& store, const read_keys& keys) const {
  return std::max(
      {store.collected_below_ms(), removing_below_ms_, complete_from_ms(removing_.empty() ? store.scopes() : removing_, keys)});
}

void history_hold::clear() {
  held_.fill({});
  all_held_until_ = {};
  removing_below_ms_ = 0;
  removing_.clear();
}

// A part is reused, and so forgotten, `held_for` after its end.
void history_hold::advance() {
  const std::int64_t current = now_.time_since_epoch() / part_;
  if (current - at_ >= parts) held_.fill({});
  for (at_ = std::max(at_, current - parts); at_ < current;) held_[static_cast<std::size_t>(++at_ % parts)].clear();
}

}  // namespace kahuna::kv
