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
  auto& latest = held_[static_cast<std::size_t>(at_ % parts)];
  latest = std::min(latest, from_ms);
}

void history_hold::hold_all() {
  if (!KAHUNA_PLANTED("history.new_leader_collects")) all_held_until_ = now_ + held_for_;
}

std::uint64_t history_hold::held_from_ms(bool is_disk_tight) {
  if (holds_all(is_disk_tight)) return 0;
  advance();
  return *std::min_element(held_.begin(), held_.end());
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
  held_.fill(nothing);
  all_held_until_ = {};
  removing_below_ms_ = 0;
  removing_.clear();
}

// A part is reused, and so forgotten, `held_for` after its end.
void history_hold::advance() {
  const std::int64_t current = now_.time_since_epoch() / part_;
  if (current - at_ >= parts) held_.fill(nothing);
  for (at_ = std::max(at_, current - parts); at_ < current;) held_[static_cast<std::size_t>(++at_ % parts)] = nothing;
}

}  // namespace kahuna::kv
