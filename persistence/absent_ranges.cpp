#include "persistence/absent_ranges.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace kahuna::persistence {

namespace {

std::size_t bytes_of(const key_range& range) {
  constexpr std::size_t node_bytes = 144;
  return node_bytes + range.from.size() + range.to.size();
}

}  // namespace

void absent_ranges::add(run found) {
  auto& [from, to] = found.range;
  bool is_wanted = found.keys >= keys_min_;
  for (auto next = ranges_.lower_bound(from); next != ranges_.end() && next->range.from <= to; is_wanted = true) {
    auto other = take(next++);
    from = std::min(from, other.range.from);
    if (other.range.to > to || (other.range.to == to && !found.next)) found.next = other.next;
    to = std::max(to, other.range.to);
    found.since = std::max(found.since, other.since);
    found.keys += other.keys;
  }
  if (is_wanted) insert(std::move(found));
  shrink();
}

const absent_ranges::run* absent_ranges::find(std::string_view key, timestamp visible, std::uint64_t now_ms) {
  auto found = ranges_.upper_bound(key);
  if (found == ranges_.end() || key < found->range.from) return nullptr;
  found = grow(found, std::min({applied_ms_, unix_ms(visible), now_ms}));
  return found->since > visible || unix_ms(found->since) > now_ms ? nullptr : &*found;
}

void absent_ranges::note_written(std::string_view key, std::optional<value> written) {
  const auto found = ranges_.lower_bound(key);
  if (found == ranges_.end() || key < found->range.from) return;
  auto whole = take(found);
  const auto keys_after = key == whole.range.to ? 0 : whole.keys / 2;
  insert({{std::move(whole.range.from), std::string(key)}, whole.since, whole.keys - keys_after, written});
  insert({{std::string(key) + '\x01', std::move(whole.range.to)}, whole.since, keys_after, whole.next});
  shrink();
}

void absent_ranges::clear() {
  ranges_.clear();
  bytes_ = 0;
}

void absent_ranges::insert(run one) {
  if (one.range.from >= one.range.to) return;
  bytes_ += bytes_of(one.range);
  ranges_.insert(std::move(one));
}

absent_ranges::run absent_ranges::take(ranges::iterator place) {
  auto one = std::move(ranges_.extract(place).value());
  bytes_ -= bytes_of(one.range);
  return one;
}

// Extends the range over the keys at its end that have expired by then, and over the ranges after them.
absent_ranges::ranges::iterator absent_ranges::grow(ranges::iterator place, std::uint64_t upto_ms) {
  while (place->next && place->next->absent_from_ms <= upto_ms) {
    auto one = take(place++);
    one.since = std::max(one.since, timestamp_at(one.next->absent_from_ms));
    one.range.to += '\x01';
    one.next.reset();
    ++one.keys;
    if (place != ranges_.end() && place->range.from == one.range.to) {
      auto other = take(place++);
      one = {{std::move(one.range.from), std::move(other.range.to)},
             std::max(one.since, other.since),
             one.keys + other.keys,
             other.next};
    }
    insert(std::move(one));
    --place;
  }
  return place;
}

// Joining ranges loses nothing, so it comes first. Frees much at a time, so that these passes are rare.
void absent_ranges::shrink() {
  if (bytes_ <= bytes_max_) return;
  for (auto place = ranges_.begin(); place != ranges_.end(); ++place) place = grow(place, applied_ms_);
  while (bytes_ > bytes_max_ / 8 * 7) {
    std::vector<ranges::iterator> all;
    all.reserve(ranges_.size());
    for (auto place = ranges_.begin(); place != ranges_.end(); ++place) all.push_back(place);
    const auto last = all.begin() + static_cast<std::ptrdiff_t>(all.size() / 4);
    std::ranges::nth_element(all, last, {}, [](ranges::iterator place) { return place->keys; });
    std::for_each(all.begin(), last + 1, [&](ranges::iterator place) { take(place); });
  }
}

}  // namespace kahuna::persistence
