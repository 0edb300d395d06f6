#include "core/kv/mvcc/history_hold.hpp"

#include <algorithm>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::kv {

namespace {

template <class Moments>
void keep_oldest(Moments& moments, const typename Moments::key_type& where, std::uint64_t from_ms) {
  auto& oldest_ms = moments.try_emplace(where, from_ms).first->second;
  oldest_ms = std::min(oldest_ms, from_ms);
}

}  // namespace

history_hold::history_hold(duration held_for) : held_for_(held_for), part_(std::max(duration{1}, held_for / (parts - 1))) {
  clear();
}

void history_hold::on_rules(const std::vector<routing::history_rule>& rules) {
  const auto has_same_prefix = [](const auto& known, const auto& rule) { return known.prefix == rule.prefix; };
  if (std::equal(rules_.begin() + 1, rules_.end(), rules.begin(), rules.end(), has_same_prefix)) return;
  rules_.resize(1);
  for (const auto& rule : rules) rules_.push_back({.prefix = rule.prefix});
  for (auto& part : held_)
    for (const auto& [where, from_ms] : std::exchange(part, {})) keep_oldest(part, {all_rules, where.second}, from_ms);
  for (const auto& [place, from_ms] : std::exchange(watched_, {})) keep_oldest(watched_, all_rules, from_ms);
}

void history_hold::hold(std::uint64_t from_ms, const read_keys& keys) {
  if (KAHUNA_PLANTED("history.not_held")) return;
  advance();
  std::uint64_t span_ms = 0;
  for (const auto& scope : removing_)
    if (scope.collected_below_ms <= from_ms) span_ms = std::max(span_ms, scope.collected_below_ms);
  auto& part = held_[static_cast<std::size_t>(at_ % parts)];
  visit_scopes(rules_, keys, [&](std::size_t place) { keep_oldest(part, {place, span_ms}, from_ms); });
}

void history_hold::hold_for_watch(std::uint64_t from_ms, const read_keys* keys) {
  if (keys == nullptr) return keep_oldest(watched_, all_rules, from_ms);
  visit_scopes(rules_, *keys, [&](std::size_t place) { keep_oldest(watched_, place, from_ms); });
}

void history_hold::hold_all() {
  if (!KAHUNA_PLANTED("history.new_leader_collects")) all_held_until_ = now_ + held_for_;
}

std::uint64_t history_hold::held_from_ms(bool is_disk_tight, std::uint64_t lost_below_ms, std::string_view rule) {
  if (holds_all(is_disk_tight)) return 0;
  advance();
  auto oldest_ms = nothing;
  for (const auto place : {scope_of(rules_, rule), all_rules}) {
    if (const auto watched = watched_.find(place); watched != watched_.end()) oldest_ms = std::min(oldest_ms, watched->second);
    for (const auto& part : held_)
      for (auto one = part.lower_bound({place, 0}); one != part.end() && one->first.first == place; ++one)
        if (one->second >= lost_below_ms) oldest_ms = std::min(oldest_ms, one->second);
  }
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
  watched_.clear();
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
