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
    if (other.range.to > to || (other.range.to == to && !found.next_revision)) found.next_revision = other.next_revision;
    to = std::max(to, other.range.to);
    found.since = std::max(found.since, other.since);
    found.keys += other.keys;
  }
  if (is_wanted) insert(std::move(found));
  shrink();
}

const absent_ranges::run* absent_ranges::find(std::string_view key, timestamp visible, std::uint64_t now_ms) const {
  const auto found = ranges_.upper_bound(key);
  if (found == ranges_.end() || key < found->range.from) return nullptr;
  return found->since > visible || unix_ms(found->since) > now_ms ? nullptr : &*found;
}

void absent_ranges::note_written(std::string_view key, std::optional<std::int64_t> revision) {
  const auto found = ranges_.lower_bound(key);
  if (found == ranges_.end() || key < found->range.from) return;
  auto whole = take(found);
  const auto keys_after = key == whole.range.to ? 0 : whole.keys / 2;
  insert({{std::move(whole.range.from), std::string(key)}, whole.since, whole.keys - keys_after, revision});
  insert({{std::string(key) + '\x01', std::move(whole.range.to)}, whole.since, keys_after, whole.next_revision});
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

// Drops a quarter at a time, so that the search for them is rare.
void absent_ranges::shrink() {
  while (bytes_ > bytes_max_) {
    std::vector<ranges::iterator> all;
    all.reserve(ranges_.size());
    for (auto place = ranges_.begin(); place != ranges_.end(); ++place) all.push_back(place);
    const auto last = all.begin() + static_cast<std::ptrdiff_t>(all.size() / 4);
    std::ranges::nth_element(all, last, {}, [](ranges::iterator place) { return place->keys; });
    std::for_each(all.begin(), last + 1, [&](ranges::iterator place) { take(place); });
  }
}

}  // namespace kahuna::persistence
