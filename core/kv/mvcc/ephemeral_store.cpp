#include "core/kv/mvcc/ephemeral_store.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/check.hpp"

namespace kahuna::kv {

namespace {

// What a key and a version cost beside their bytes: nodes of the maps, the list and the set, allocator's rounding.
constexpr std::size_t record_overhead_bytes = 384;
constexpr std::size_t version_overhead_bytes = 112;

// An expired version gets this expiry when its value is dropped, so that no read finds it. A tombstone in its place would abort
// the transactions that have seen it.
constexpr std::uint64_t expiry_of_dropped_ms = 1;

const version* newest_created_by(timestamp visible, const std::vector<version>& versions) {
  const auto newest = std::find_if(versions.rbegin(), versions.rend(), [&](const version& v) { return v.created <= visible; });
  return newest != versions.rend() ? &*newest : nullptr;
}

}  // namespace

ephemeral_store::ephemeral_store(const ephemeral_memory& memory) : node_evictions_(memory.evictions) {
  for (const auto& share : memory.shares) pools_.push_back({share});
  std::ranges::sort(pools_, std::greater(), [](const pool& p) { return p.share.prefix.size(); });
}

void ephemeral_store::position::move_to(queue* other, records::iterator key) {
  if (in == other) return;
  if (in != nullptr) in->erase(at);
  in = other;
  if (in != nullptr) at = in->insert(in->begin(), key);
}

std::size_t ephemeral_store::bytes_of(const version& v) { return version_overhead_bytes + v.value.size(); }

// --- reading ------------------------------------------------------------------------------------------------------

const ephemeral_store::record* ephemeral_store::find(std::string_view key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? nullptr : &found->second->second;
}

result<std::optional<version>> ephemeral_store::latest(std::string_view key) const {
  const auto* found = find(key);
  if (found == nullptr) return std::optional<version>();
  return std::optional(found->versions.back());
}

result<std::optional<version>> ephemeral_store::at_revision(std::string_view key, std::int64_t revision) const {
  const auto* found = find(key);
  if (found == nullptr) return std::optional<version>();
  const auto& versions = found->versions;
  // A list's view may hold more of them than are to be seen.
  if (revision <= versions.back().revision - revisions_max) return std::optional<version>();
  for (const auto& v : versions)
    if (v.revision == revision && !v.is_tombstone && v.expires_at_ms != expiry_of_dropped_ms) return std::optional(v);
  return std::optional<version>();
}

std::optional<error> ephemeral_store::walk_range(const key_walk& asked, const visitor& visit) const {
  const auto& [from, to] = asked.range;
  auto place = !asked.is_reversed ? records_.lower_bound(from) : to.empty() ? records_.end() : records_.lower_bound(to);
  while (place != (asked.is_reversed ? records_.begin() : records_.end())) {
    const auto& [key, r] = asked.is_reversed ? *--place : *place++;
    if (!asked.range.contains(key)) break;
    const auto step = visit(key, newest_created_by(asked.visible, r.versions));
    if (step.what == walk::stop) break;
    if (step.what == walk::skip_to && (asked.is_reversed ? step.target < key : key < step.target)) place = records_.lower_bound(step.target);
  }
  return std::nullopt;
}

void ephemeral_store::walk_expired(std::uint64_t after_ms, std::uint64_t upto_ms,
                                   const std::function<void(const std::string& key, const version& newest)>& visit) const {
  auto place = forget_at_.lower_bound({after_ms + 1 + absent_kept_ms, {}});
  for (; place != forget_at_.end() && place->first <= upto_ms + absent_kept_ms; ++place) {
    const auto& [key, r] = *by_key_.at(place->second);
    if (!r.versions.back().is_tombstone) visit(key, r.versions.back());
  }
}

void ephemeral_store::walk_all(const std::function<void(const std::string& key, const version& v)>& visit) const {
  for (const auto& p : pools_)
    for (const auto* keys : {&p.absent, &p.live})
      for (auto place = keys->rbegin(); place != keys->rend(); ++place)
        for (const auto& v : (*place)->second.versions) visit((*place)->first, v);
}

void ephemeral_store::touch(std::string_view key) {
  const auto* found = find(key);
  if (found == nullptr) return;
  if (auto& live = found->of->live; found->use.in == &live) live.splice(live.begin(), live, found->use.at);
}

// --- writing ------------------------------------------------------------------------------------------------------

ephemeral_store::pool& ephemeral_store::pool_of(std::string_view key) {
  return *std::ranges::find_if(pools_, [&](const pool& p) { return key.starts_with(p.share.prefix); });
}

void ephemeral_store::put(std::string_view key, version newest) {
  records::iterator place;
  if (const auto known = by_key_.find(key); known != by_key_.end()) {
    place = known->second;
    auto& use = place->second.use;
    use.in->splice(use.in->begin(), *use.in, use.at);
  } else {
    place = records_.emplace(std::string(key), record{}).first;
    by_key_.emplace(place->first, place);
    place->second.of = &pool_of(key);
  }

  now_ms_ = std::max(now_ms_, unix_ms(newest.modified));
  auto& r = place->second;
  if (listener_ != nullptr) listener_->key_written(place->first, r.versions.empty() ? nullptr : &r.versions.back(), newest);
  if (!r.versions.empty() && r.versions.back().revision == newest.revision && r.versions.back().is_tombstone == newest.is_tombstone)
    r.versions.back() = std::move(newest);
  else
    r.versions.push_back(std::move(newest));
  trim(r, place->first, r.versions.back().revision - revisions_max + 1);
  count(place);
  schedule(place);
  for (auto& to = *r.of; evict_one(to);) {}
}

// Takes away the earlier revisions, but for the newest version and those that a list in progress still reads.
void ephemeral_store::trim(record& r, std::string_view key, std::int64_t first_kept) {
  if (r.versions.front().revision >= first_kept) return;
  std::vector<version> kept;
  kept.reserve(r.versions.size());
  for (std::size_t i = 0; i < r.versions.size(); ++i) {
    auto& v = r.versions[i];
    if (v.revision >= first_kept || i + 1 == r.versions.size() || is_seen_by_a_view(key, v, r.versions[i + 1].created))
      kept.push_back(std::move(v));
  }
  r.versions = std::move(kept);
}

bool ephemeral_store::is_seen_by_a_view(std::string_view key, const version& v, timestamp superseded) const {
  return std::any_of(views_.begin(), views_.end(), [&](const view& w) {
    return w.needs(key) && v.created <= w.visible && w.visible < superseded;
  });
}

bool ephemeral_store::is_absent(const record& r) const {
  return !r.versions.back().is_live(std::max(expired_ms_, expiry_of_dropped_ms));
}

// Also puts the key into its queues. `is_viewed`: a view needs its dead values, so they cannot make room.
void ephemeral_store::count(records::iterator place, bool is_viewed) {
  auto& r = place->second;
  const auto bare = record_overhead_bytes + 2 * place->first.size() + version_overhead_bytes;
  auto bytes = bare - version_overhead_bytes;
  for (const auto& v : r.versions) bytes += bytes_of(v);
  const bool is_gone = is_absent(r);
  const auto dead = bytes - bare - (is_gone ? 0 : r.versions.back().value.size());
  r.use.move_to(is_gone ? &r.of->absent : &r.of->live, place);
  r.history.move_to(dead == 0 ? nullptr : is_viewed ? &r.of->viewed : &r.of->with_dead, place);
  count(r, {bytes, is_viewed ? 0 : dead, is_gone ? bare : 0});
}

// The differences wrap around where they are negative.
void ephemeral_store::count(record& r, weight now) {
  const auto before = std::exchange(r.counted, now);
  const auto& share = r.of->share;
  bytes_ += now.bytes - before.bytes;
  r.of->bytes += now.bytes - before.bytes;
  r.of->absent_bytes += now.absent - before.absent;
  if (now.dead != before.dead) share.dead_values->add(now.dead - before.dead);
  if (now.absent != before.absent) share.dead_records->add(now.absent - before.absent);
  if (now.bytes > before.bytes)
    share.budget->take(now.bytes - before.bytes);
  else
    share.budget->give_back(before.bytes - now.bytes);
}

// Counts the keys of the next millisecond in which any have become absent, and returns their number.
std::size_t ephemeral_store::count_next_expiries() {
  auto place = forget_at_.lower_bound({expired_ms_ + 1 + absent_kept_ms, {}});
  if (place == forget_at_.end() || place->first > now_ms_ + absent_kept_ms) return 0;
  expired_ms_ = place->first - absent_kept_ms;
  std::size_t keys = 0;
  for (; place != forget_at_.end() && place->first == expired_ms_ + absent_kept_ms; ++place, ++keys) count(by_key_.at(place->second));
  return keys;
}

void ephemeral_store::schedule(records::iterator place) {
  auto& [key, r] = *place;
  const auto& newest = r.versions.back();
  const auto absent_ms = newest.is_tombstone ? unix_ms(newest.created) : newest.expires_at_ms;
  const auto forget_at_ms = absent_ms == 0 ? 0 : absent_ms + absent_kept_ms;
  if (r.forget_at_ms == forget_at_ms) return;
  if (r.forget_at_ms != 0) forget_at_.erase({r.forget_at_ms, key});
  r.forget_at_ms = forget_at_ms;
  if (forget_at_ms != 0) forget_at_.emplace(forget_at_ms, key);
}

void ephemeral_store::forget(records::iterator place) {
  auto& [key, r] = *place;
  if (listener_ != nullptr) listener_->key_forgotten(key, r.versions.back());
  for (auto& w : views_)
    if (w.needs(key)) w.is_broken = is_live_in(r, w.visible);
  if (r.forget_at_ms != 0) forget_at_.erase({r.forget_at_ms, key});
  r.use.move_to(nullptr, place);
  r.history.move_to(nullptr, place);
  count(r, {});
  by_key_.erase(key);
  records_.erase(place);
}

// Whether a list at this view shows the key.
bool ephemeral_store::is_live_in(const record& r, timestamp visible) {
  const auto* seen = newest_created_by(visible, r.versions);
  return seen != nullptr && seen->is_live(unix_ms(visible));
}

void ephemeral_store::drop_dead_values(records::iterator place) {
  auto& r = place->second;
  const std::string_view key = place->first;
  trim(r, key, std::numeric_limits<std::int64_t>::max());
  r.versions.shrink_to_fit();
  auto& newest = r.versions.back();
  if (is_absent(r) && !newest.value.empty() && !is_seen_by_a_view(key, newest, timestamp_at(newest.expires_at_ms))) {
    if (listener_ != nullptr) listener_->note_expiries();
    newest.value = {};
    newest.expires_at_ms = expiry_of_dropped_ms;
  }
  count(place, true);
}

// Takes one step of invariant 2. False: there is none to take.
bool ephemeral_store::evict_one(pool& from) {
  const auto& budget = *from.share.budget;
  if (budget.used() <= budget.bytes_max()) return false;
  if (!from.with_dead.empty()) {
    drop_dead_values(from.with_dead.back());
    return true;
  }
  if (count_next_expiries() != 0) return true;
  if (budget.is_over(parts_per_reserve * from.absent_bytes)) {
    forget(from.absent.back());
    return true;
  }
  // The other partitions drop what is dead at their next write or sweep.
  const auto reserve = budget.bytes_max() / parts_per_reserve;
  const auto spare = from.share.dead_values->value() + (std::max(from.share.dead_records->value(), reserve) - reserve);
  if (from.live.empty() || !budget.is_over(from.bytes) || budget.used() <= budget.bytes_max() + spare) return false;
  if (from.live.size() > 1) {
    forget(from.live.back());
    ++evictions_;
    node_evictions_->add(1);
    return true;
  }
  // One key is left, and with its history takes more than there is: memory comes before views.
  const auto last = from.live.front();
  const auto& versions = last->second.versions;
  if (versions.size() == 1) return false;
  for (auto& w : views_)
    if (w.needs(last->first) && w.visible < versions.back().created) w.is_broken = true;
  drop_dead_values(last);
  return false;
}

void ephemeral_store::sweep(std::uint64_t now_ms, std::size_t keys_max) {
  now_ms_ = std::max(now_ms_, now_ms);
  views_.remove_if([&](const view& w) { return w.used_ms + view_kept_ms < now_ms; });
  for (auto left = keys_max; left != 0 && !forget_at_.empty() && forget_at_.begin()->first <= now_ms; --left)
    forget(by_key_.at(forget_at_.begin()->second));
  for (std::size_t all = 0, keys = 1; keys != 0 && all < keys_max; all += keys) keys = count_next_expiries();
  for (auto& p : pools_) {
    // Their views may have ended or moved on.
    for (auto left = keys_max; left != 0 && !p.viewed.empty(); --left) count(p.viewed.back());
    while (evict_one(p)) {}
  }
}

void ephemeral_store::clear() {
  for (auto& [key, r] : records_) count(r, {});
  for (auto& p : pools_) p = {p.share};
  forget_at_.clear();
  by_key_.clear();
  records_.clear();
  views_.clear();
}

// --- views --------------------------------------------------------------------------------------------------------

bool ephemeral_store::keep_view(std::string_view prefix, std::string_view after, timestamp visible, std::uint64_t now_ms) {
  const auto known = std::find_if(views_.begin(), views_.end(),
                                  [&](const view& w) { return w.visible == visible && w.prefix == prefix; });
  if (known != views_.end()) {
    known->used_ms = now_ms;
    known->after = after;
    views_.splice(views_.end(), views_, known);
    return true;
  }
  if (views_.size() == views_max) {
    if (views_.front().used_ms + view_idle_ms > now_ms) return false;
    views_.pop_front();
  }
  views_.push_back({std::string(prefix), std::string(after), visible, now_ms, false});
  return true;
}

bool ephemeral_store::is_view_intact(std::string_view prefix, timestamp visible) const {
  return std::any_of(views_.begin(), views_.end(),
                     [&](const view& w) { return w.visible == visible && w.prefix == prefix && !w.is_broken; });
}

void ephemeral_store::check_invariants() const {
  std::size_t bytes = 0;
  std::size_t scheduled = 0;
  for (const auto& [key, r] : records_) {
    KAHUNA_CHECK(!r.versions.empty() && r.use.in == (is_absent(r) ? &r.of->absent : &r.of->live), key);
    KAHUNA_CHECK((r.counted.dead != 0) == (r.history.in == &r.of->with_dead), key);
    bytes += r.counted.bytes;
    scheduled += r.forget_at_ms != 0;
  }
  std::size_t queued = 0;
  for (const auto& p : pools_) {
    KAHUNA_CHECK(p.share.budget->used() >= p.bytes && p.share.dead_records->value() >= p.absent_bytes, p.share.prefix, p.bytes);
    queued += p.live.size() + p.absent.size();
  }
  KAHUNA_CHECK(queued == records_.size() && by_key_.size() == records_.size(), queued, by_key_.size(), records_.size());
  KAHUNA_CHECK(bytes == bytes_, bytes, bytes_);
  KAHUNA_CHECK(scheduled == forget_at_.size(), scheduled, forget_at_.size());
}

}  // namespace kahuna::kv
