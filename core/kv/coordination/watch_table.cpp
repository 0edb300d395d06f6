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

// nullptr: no request waits for a prefix of this length.
const watch_table::ranges_by_name* watch_table::names_of(const changes_request& asked) const {
  switch (asked.kind) {
    case watched_kind::key:
      return &keys_;
    case watched_kind::bucket:
      return &buckets_;
    case watched_kind::lock:
      return &locks_;
    case watched_kind::prefix:
      break;
  }
  const auto found = prefixes_.find(asked.name.size());
  return found == prefixes_.end() ? nullptr : &found->second;
}

watch_table::ranges_by_name* watch_table::names_of(const changes_request& asked) {
  return const_cast<ranges_by_name*>(std::as_const(*this).names_of(asked));
}

watch_table::range& watch_table::add(wait w) {
  KAHUNA_CHECK(!places_.contains(w.origin), w.origin);
  if (w.asked.kind == watched_kind::prefix) prefixes_.try_emplace(w.asked.name.size());
  auto& place = (*names_of(w.asked))[w.asked.name];
  if (!place) {
    place = std::make_unique<range>();
    place->number = next_number_++;
    place->asked = w.asked;
  }
  places_[w.origin] = place.get();
  // A delayed request may find its watch replaced: then it waits without an entry here.
  if (w.asked.watch != 0) watches_.try_emplace({w.client, w.asked.watch}, w.origin);
  ends_.emplace(w.over, w.origin);
  if (w.awaited != timestamp{}) awaiting_.emplace(w.awaited, w.origin);
  if (w.asked.after != timestamp{}) positions_.emplace(w.asked.after, w.origin);
  if (w.asked.with_extensions) ++extension_waits_;
  const auto origin = w.origin;
  place->waits.emplace(origin, std::move(w));
  return *place;
}

std::optional<watch_table::wait> watch_table::take(std::uint64_t origin) {
  const auto found = places_.find(origin);
  if (found == places_.end()) return std::nullopt;
  auto& place = *found->second;
  places_.erase(found);
  auto taken = std::move(place.waits.extract(origin).mapped());
  if (const auto watch = watches_.find({taken.client, taken.asked.watch}); watch != watches_.end() && watch->second == origin)
    watches_.erase(watch);
  ends_.erase({taken.over, origin});
  awaiting_.erase({taken.awaited, origin});
  positions_.erase({taken.asked.after, origin});
  if (taken.asked.with_extensions) --extension_waits_;
  if (!place.waits.empty()) return taken;

  due_.erase(place.number);
  unsettled_.erase(place.number);
  auto& names = *names_of(taken.asked);
  names.erase(names.find(taken.asked.name));
  if (taken.asked.kind == watched_kind::prefix && names.empty()) prefixes_.erase(taken.asked.name.size());
  return taken;
}

const watch_table::range* watch_table::find(const changes_request& asked) const {
  const auto* names = names_of(asked);
  if (names == nullptr) return nullptr;
  const auto found = names->find(asked.name);
  return found == names->end() ? nullptr : found->second.get();
}

const watch_table::wait* watch_table::find(std::uint64_t origin) const {
  const auto found = places_.find(origin);
  return found == places_.end() ? nullptr : &found->second->waits.at(origin);
}

std::optional<std::uint64_t> watch_table::waiting_for(std::uint64_t client, std::uint64_t watch) const {
  if (watch == 0) return std::nullopt;
  const auto found = watches_.find({client, watch});
  if (found == watches_.end()) return std::nullopt;
  return found->second;
}

template <class Visit>
void watch_table::visit_concerned(std::string_view key, Visit visit) const {
  if (is_empty()) return;
  const auto look_up = [&](const ranges_by_name& names, std::string_view name) {
    if (names.empty()) return true;
    const auto found = names.find(name);
    return found == names.end() || visit(*found->second);
  };
  if (is_lock_key(key)) {
    look_up(locks_, lock_name(key));
    return;
  }
  if (key.starts_with(routing::reserved_prefix)) return;
  if (!look_up(keys_, key)) return;
  if (const auto bucket = routing::bucket_of(key); !bucket.empty() && !look_up(buckets_, bucket)) return;
  for (const auto& [length, names] : prefixes_)
    if (length > key.size() || !look_up(names, key.substr(0, length))) return;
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

void watch_table::await(std::uint64_t origin, timestamp stamp) {
  auto& waiting = places_.at(origin)->waits.at(origin);
  awaiting_.erase({waiting.awaited, origin});
  waiting.awaited = stamp;
  awaiting_.emplace(stamp, origin);
}

std::vector<watch_table::end_of_wait> watch_table::take_over(instant now, instant again) {
  std::vector<end_of_wait> over;
  while (!ends_.empty() && ends_.begin()->first <= now) {
    over.push_back({ends_.begin()->second, false});
    ends_.erase(ends_.begin());
  }
  for (auto& end : over) {
    auto& ended = places_.at(end.origin)->waits.at(end.origin);
    end.is_again = std::exchange(ended.is_over, true);
    ended.over = again;
    ends_.emplace(again, end.origin);
  }
  return over;
}

void watch_table::end_by(instant latest) {
  for (const auto& [origin, of] : places_) {
    auto& waiting = of->waits.at(origin);
    if (waiting.over <= latest || waiting.asked.after == timestamp{}) continue;
    ends_.erase({waiting.over, origin});
    waiting.over = latest;
    ends_.emplace(latest, origin);
  }
}

std::vector<std::uint64_t> watch_table::origins() const {
  std::vector<std::uint64_t> all;
  all.reserve(places_.size());
  for (const auto& [origin, of] : places_) all.push_back(origin);
  return all;
}

void watch_table::check_invariants() const {
  std::size_t waits = 0;
  std::size_t ranges = 0;
  std::size_t extension_waits = 0;
  const auto check = [&](const ranges_by_name& names) {
    for (const auto& [name, of] : names) {
      KAHUNA_CHECK(!of->waits.empty(), name);
      KAHUNA_CHECK(of->changed_from == never || due_.contains(of->number) || unsettled_.contains(of->number), name);
      for (const auto& [origin, w] : of->waits) {
        KAHUNA_CHECK(w.asked.name == name && places_.at(origin) == of.get(), name, origin);
        KAHUNA_CHECK(ends_.contains({w.over, origin}), name, origin);
        if (w.asked.with_extensions) ++extension_waits;
        KAHUNA_CHECK((w.awaited != timestamp{}) == awaiting_.contains({w.awaited, origin}), name, origin);
      }
      waits += of->waits.size();
      ++ranges;
    }
  };
  check(keys_);
  check(buckets_);
  check(locks_);
  for (const auto& [length, names] : prefixes_) {
    KAHUNA_CHECK(!names.empty(), length);
    check(names);
  }
  KAHUNA_CHECK(waits == places_.size() && waits == ends_.size(), waits, places_.size(), ends_.size());
  KAHUNA_CHECK(extension_waits == extension_waits_, extension_waits, extension_waits_);
  KAHUNA_CHECK(due_.size() <= ranges && unsettled_.size() <= ranges, ranges);
  KAHUNA_CHECK(watches_.size() <= waits && awaiting_.size() <= waits, waits);
}

}  // namespace kahuna::kv
