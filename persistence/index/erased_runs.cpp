#include "persistence/index/erased_runs.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kahuna::persistence {

void erased_runs::add(key_range found) {
  if (found.from >= found.to) return;
  auto next = ends_.upper_bound(found.to);
  while (next != ends_.begin() && std::prev(next)->second >= found.from) {
    const auto joined = ends_.extract(std::prev(next));
    found.from = std::min(found.from, joined.key());
    found.to = std::max(found.to, joined.mapped());
  }
  if (ends_.size() >= ranges_max) ends_.clear();
  ends_.emplace(std::move(found.from), std::move(found.to));
}

void erased_runs::note_written(std::string_view stored) {
  const auto next = ends_.upper_bound(stored);
  if (next == ends_.begin() || std::prev(next)->second <= stored) return;
  auto split = ends_.extract(std::prev(next));
  const std::string bound(stored.substr(0, stored.size() - 1));
  // Each key of a rising series would leave another range, and these must not displace the others.
  if (2 * ends_.size() < ranges_max) add({bound + '\x01', std::move(split.mapped())});
  add({std::move(split.key()), bound});
}

bool erased_runs::narrow(key_range& keys, bool is_at_end) const {
  const auto next = is_at_end ? ends_.lower_bound(keys.to) : ends_.upper_bound(keys.from);
  if (next == ends_.begin()) return false;
  const auto& [from, to] = *std::prev(next);
  if (is_at_end ? to < keys.to : to <= keys.from) return false;
  is_at_end ? keys.to.assign(from) : keys.from.assign(to);
  return true;
}

}  // namespace kahuna::persistence
