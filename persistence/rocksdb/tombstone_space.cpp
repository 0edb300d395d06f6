#include "persistence/rocksdb/tombstone_space.hpp"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

namespace kahuna::persistence {

namespace {

// Merging is worthwhile if one byte in this many is erased.
constexpr std::uint64_t share = 4;
constexpr std::uint64_t share_when_pressed = 32;

}  // namespace

void tombstone_space::add(parts_by_prefix& parts, const part& erased) {
  const auto [found, is_new] = parts.try_emplace(erased.range.from.substr(0, prefix_bytes), erased);
  if (is_new) return;
  auto& sum = found->second;
  sum.range.from = std::min(sum.range.from, erased.range.from);
  sum.range.to = std::max(sum.range.to, erased.range.to);
  sum.bytes += erased.bytes;
  sum.first = std::min(sum.first, erased.first);
  sum.last = std::max(sum.last, erased.last);
}

void tombstone_space::note(key_range range, std::uint64_t bytes, instant now) {
  if (bytes != 0) add(views_.empty() ? parts_ : views_.rbegin()->second, {std::move(range), bytes, now, now});
}

std::uint64_t tombstone_space::open_view() { return views_.try_emplace(++last_view_).first->first; }

void tombstone_space::close_view(std::uint64_t number) {
  const auto view = views_.find(number);
  auto& heir = view == views_.begin() ? parts_ : std::prev(view)->second;
  for (const auto& [prefix, erased] : view->second) add(heir, erased);
  views_.erase(view);
}

bool tombstone_space::is_due(const part& p, const measure& bytes_of, merging what, instant now) {
  const bool has_waited = what == merging::at_once || now - p.last >= rest || now - p.first >= timeout;
  // A short disk cannot wait for the end of a removal that may never end.
  if (p.bytes < bytes_min || (!has_waited && what == merging::where_due)) return false;
  return p.bytes * (what == merging::where_due || !has_waited ? share : share_when_pressed) >=
         bytes_of(range_of_prefix(p.range.from.substr(0, prefix_bytes)));
}

bool tombstone_space::has_due(const measure& bytes_of, merging what, instant now) const {
  return std::any_of(parts_.begin(), parts_.end(),
                     [&](const auto& entry) { return is_due(entry.second, bytes_of, what, now); });
}

std::vector<tombstone_space::part> tombstone_space::take_due(const measure& bytes_of, merging what, instant now) {
  std::vector<part> due;
  if (!has_due(bytes_of, what, now)) return due;
  const measure half_of = [&](const key_range& range) { return bytes_of(range) / 2; };
  for (auto entry = parts_.begin(); entry != parts_.end();) {
    if (!is_due(entry->second, half_of, what, now + timeout)) {
      ++entry;
      continue;
    }
    due.push_back(std::move(entry->second));
    entry = parts_.erase(entry);
  }
  return due;
}

std::uint64_t tombstone_space::bytes() const {
  return std::accumulate(parts_.begin(), parts_.end(), std::uint64_t{0},
                         [](std::uint64_t sum, const auto& entry) { return sum + entry.second.bytes; });
}

}  // namespace kahuna::persistence
