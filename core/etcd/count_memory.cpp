#include "core/etcd/count_memory.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace kahuna::etcd {

namespace {

constexpr std::size_t rests_max = 32;
// Each new or deleted key is compared with all of them.
constexpr std::size_t followed_max = 128;
constexpr std::size_t remembered_bytes_max = 16 << 10;  // of one range

bool is_remembered(const key_range& range) { return range.from.size() + range.to.size() <= remembered_bytes_max; }

}  // namespace

std::optional<std::int64_t> count_memory::find(std::int64_t revision, const key_range& range) const {
  for (const auto& rest : rests_)
    if (rest.revision == revision && rest.range == range) return rest.count;
  if (revision != revision_) return std::nullopt;
  for (const auto& one : followed_)
    if (one.count && one.range == range) return *one.count + one.keys_added;
  return std::nullopt;
}

void count_memory::note_rest(std::int64_t revision, key_range rest, std::int64_t count) {
  if (!is_remembered(rest)) return;
  if (rests_.size() == rests_max) rests_.pop_front();
  rests_.push_back({revision, std::move(rest), count});
}

void count_memory::note_issued(std::string place) {
  if (place.size() > remembered_bytes_max) return;
  if (issued_.size() == rests_max) issued_.pop_front();
  issued_.push_back(std::move(place));
}

bool count_memory::take_issued(const std::string& place) {
  const auto found = std::ranges::find(issued_, place);
  if (found == issued_.end()) return false;
  issued_.erase(found);
  return true;
}

void count_memory::begin_counting(std::int64_t revision, const key_range& range) {
  if (revision != revision_ || !is_remembered(range)) return;
  if (followed_.size() == followed_max) followed_.pop_front();
  followed_.push_back({revision, range});
}

void count_memory::finish_counting(std::int64_t revision, const key_range& range, std::int64_t count) {
  const auto is_of_range = [&](const counted_range& one) { return one.range == range; };
  const auto found =
      std::ranges::find_if(followed_, [&](const auto& one) { return one.revision == revision && is_of_range(one); });
  if (found == followed_.end()) return;
  auto counted = *found;
  counted.count = count;
  std::erase_if(followed_, is_of_range);
  followed_.push_back(std::move(counted));
}

void count_memory::note_change(std::string_view key, int keys_added) {
  for (auto& one : followed_)
    if (one.range.contains(key)) one.keys_added += keys_added;
}

}  // namespace kahuna::etcd
