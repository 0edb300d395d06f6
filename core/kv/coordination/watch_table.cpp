#include "core/kv/coordination/watch_table.hpp"

#include <algorithm>

#include "core/base/check.hpp"
#include "core/routing/hash_slices.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

result<changes_response> answer_of_replaced(const changes_request& asked) {
  if (asked.after == timestamp{}) return error{errc::unavailable, "a later request of the same watch replaced this one"};
  changes_response nothing;
  nothing.upto = asked.after;
  return nothing;
}

watch_table::range& watch_table::add(wait w) {
  if (w.asked.after != timestamp{}) positions_.emplace(w.asked.after, w.origin);
  if (w.asked.with_extensions) ++extension_waits_;
  auto& place = basic_watch_table::add(std::move(w));
  if (place.number == 0) {
    place.number = next_number_++;
    place.asked = place.waits.begin()->second.asked;
  }
  return place;
}

std::optional<watch_table::wait> watch_table::take(std::uint64_t origin) {
  const auto* place = range_of(origin);
  if (place == nullptr) return std::nullopt;
  if (place->waits.size() == 1) {
    due_.erase(place->number);
    unsettled_.erase(place->number);
  }
  auto taken = basic_watch_table::take(origin);
  positions_.erase({taken->asked.after, origin});
  if (taken->asked.with_extensions) --extension_waits_;
  return taken;
}

const watch_table::range* watch_table::find(const changes_request& asked) const {
  return range_named({asked.kind, asked.name});
}

template <class Visit>
void watch_table::visit_concerned(std::string_view key, Visit visit) const {
  if (is_empty()) return;
  if (is_lock_key(key)) {
    if (auto* of = range_named({watched_kind::lock, lock_name(key)})) visit(*of);
    return;
  }
  if (key.starts_with(routing::reserved_prefix)) return;
  const auto bucket = routing::bucket_of(key);
  auto* of_bucket = bucket.empty() ? nullptr : range_named({watched_kind::bucket, bucket});
  if (of_bucket == nullptr || visit(*of_bucket)) visit_ranges_of(key, visit);
}

bool watch_table::has_watcher(std::string_view key) const {
  bool is_anyone = false;
  visit_concerned(key, [&](const range&) {
    is_anyone = true;
    return false;
  });
  return is_anyone;
}

void watch_table::note_change(std::string_view key, timestamp stamp) {
  visit_concerned(key, [&](range& of) {
    of.changed_from = std::min(of.changed_from, stamp);
    of.last_change = std::max(of.last_change, stamp);
    due_.emplace(of.number, &of);
    return true;
  });
}

void watch_table::note_unsettled(range& of, timestamp from) {
  of.changed_from = std::min(of.changed_from, from);
  unsettled_.emplace(of.number, &of);
}

void watch_table::wake_unsettled() { due_.merge(std::exchange(unsettled_, {})); }

std::vector<watch_table::range*> watch_table::take_due() {
  std::vector<range*> taken;
  taken.reserve(due_.size());
  for (const auto& [number, of] : std::exchange(due_, {})) {
    unsettled_.erase(number);
    taken.push_back(of);
  }
  return taken;
}

std::vector<watch_table::end_of_wait> watch_table::take_over(instant now, instant again) {
  std::vector<end_of_wait> over;
  for (const auto origin : over_by(now)) {
    auto& ended = wait_of(origin);
    over.push_back({origin, std::exchange(ended.is_over, true)});
    move_end(ended, again);
  }
  return over;
}

void watch_table::end_by(instant latest) {
  for (const auto origin : origins())
    if (auto& waiting = wait_of(origin); waiting.over > latest && waiting.asked.after != timestamp{}) move_end(waiting, latest);
}

void watch_table::check_invariants() const {
  std::size_t ranges = 0;
  std::size_t extension_waits = 0;
  basic_watch_table::check_invariants([&](const range& of) {
    KAHUNA_CHECK(of.changed_from == never || due_.contains(of.number) || unsettled_.contains(of.number), of.asked.name);
    for (const auto& [origin, w] : of.waits)
      if (w.asked.with_extensions) ++extension_waits;
    ++ranges;
  });
  KAHUNA_CHECK(extension_waits == extension_waits_, extension_waits, extension_waits_);
  KAHUNA_CHECK(due_.size() <= ranges && unsettled_.size() <= ranges, ranges);
}

}  // namespace kahuna::kv
