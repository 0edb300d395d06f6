#include "tests/checkers/history_checker.hpp"

#include <algorithm>

namespace kahuna::testing {

namespace {

constexpr std::uint64_t history_kept_ms_min = 15'000;

}  // namespace

void history_checker::fail(const std::string& key, std::string_view what) {
  if (wrong_.empty()) wrong_ = "history: " + key + ' ' + std::string(what);
}

void history_checker::take_batch(partition_id partition, const kv::write_batch& batch) {
  auto& there = partitions_[partition];
  for (const auto& gone : batch.removals) take_removal(there, gone, unix_ms(batch.stamp));
  for (const auto& [key, written, replaced] : batch.mutations) {
    if (key.starts_with("__kahuna:")) continue;
    auto& versions = there.keys[key].versions;
    const bool is_extension = !versions.empty() && versions.back().written.created == written.created &&
                              versions.back().written.is_tombstone == written.is_tombstone &&
                              versions.back().written.revision == written.revision;
    (is_extension ? versions.back() : versions.emplace_back()).written = written;
  }
  there.collected_below_ms = std::max(there.collected_below_ms, batch.collected_below_ms);
  if (!batch.scopes.empty()) there.scopes = batch.scopes;
  if (batch.scopes.empty() && batch.collected_below_ms == 0) return;
  for (const auto& [name, key] : there.keys) judge_key(there, name, key);
}

void history_checker::take_removal(known_partition& there, const kv::removal& gone, std::uint64_t now_ms) {
  const auto key = there.keys.find(gone.key);
  if (key == there.keys.end()) return;
  auto& versions = key->second.versions;
  const auto found = std::ranges::find_if(versions, [&](const known_version& one) {
    return !one.is_removed && one.written.revision == gone.revision && one.written.is_tombstone == gone.is_tombstone;
  });
  if (found == versions.end()) return fail(gone.key, "loses a version that it does not have");
  found->is_removed = true;
  const auto& written = found->written;
  auto ended_ms = written.is_tombstone ? unix_ms(written.created) : written.expires_at_ms;
  if (std::next(found) != versions.end()) ended_ms = unix_ms(std::next(found)->written.created);
  if (ended_ms == 0 || ended_ms + history_kept_ms_min > now_ms)
    return fail(gone.key, "loses a version that was current just now");
  key->second.lost_below_ms = std::max(key->second.lost_below_ms, ended_ms + 1);
  if (!protected_.empty() && gone.key.starts_with(protected_) && !there.was_short)
    fail(gone.key, "loses history against its rule");
}

void history_checker::judge_key(const known_partition& there, const std::string& name, const known_key& key) {
  const auto& newest = key.versions.back();
  if (newest.is_removed && !std::ranges::all_of(key.versions, &known_version::is_removed))
    fail(name, "has lost its newest version before an older one");
  const bool is_protected = !protected_.empty() && name.starts_with(protected_);
  const kv::history_scope* own = nullptr;
  for (const auto& scope : there.scopes)
    if (name.starts_with(scope.prefix)) own = &scope;
  const auto admitted_ms = std::max(there.collected_below_ms, own != nullptr ? own->collected_below_ms : 0);
  if (admitted_ms < key.lost_below_ms) fail(name, "has lost more history than its partition admits");
  if (is_protected && !there.was_short && admitted_ms != 0) fail(name, "is said to have lost history, because other keys have");
}

}  // namespace kahuna::testing
