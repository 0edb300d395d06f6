#include "core/kv/mvcc/version_cache.hpp"

#include <utility>

namespace kahuna::kv {

namespace {

// The list's node, the places in the table, and the block that the value is counted in.
constexpr std::size_t overhead_bytes = 240;

}  // namespace

const bounded_version* version_cache::find(std::string_view key, cache_owner owner, bool is_use) {
  const auto found = by_key_.find(name{key, owner});
  if (found == by_key_.end()) return nullptr;
  (*found)->is_used |= is_use;
  return &(*found)->newest;
}

void version_cache::put(std::string_view key, bounded_version newest, cache_owner owner) {
  const auto bytes = static_cast<std::uint32_t>(key.size() + newest.held_bytes() + overhead_bytes);
  if (bytes > bytes_max_) return drop(key, owner);
  if (bytes_of_.size() <= owner.partition) bytes_of_.resize(owner.partition + 1);
  bytes_of_[owner.partition] += bytes;
  if (const auto found = by_key_.find(name{key, owner}); found != by_key_.end()) {
    auto& place = **found;
    bytes_of_[owner.partition] -= place.bytes;
    bytes_ = bytes_ - place.bytes + bytes;
    place.bytes = bytes;
    place.newest = std::move(newest);
    place.is_used = true;
    return shrink_to(bytes_max_);
  }
  shrink_to(bytes_max_ - bytes);
  newest_first_.push_front({std::string(key), std::move(newest), owner, bytes});
  by_key_.insert(newest_first_.begin());
  bytes_ += bytes;
}

void version_cache::drop(std::string_view key, cache_owner owner) {
  if (by_key_.empty()) return;
  if (const auto found = by_key_.find(name{key, owner}); found != by_key_.end()) erase(*found);
}

// Second chances are bounded, so that no single call walks a whole cache whose items are all in use.
void version_cache::shrink_to(std::size_t bytes) {
  constexpr int chances_max = 64;
  for (int chances = 0; bytes_ > bytes;) {
    const auto oldest = std::prev(newest_first_.end());
    if (std::exchange(oldest->is_used, false) && ++chances <= chances_max)
      newest_first_.splice(newest_first_.begin(), newest_first_, oldest);
    else
      erase(oldest);
  }
}

void version_cache::erase(items::iterator place) {
  bytes_ -= place->bytes;
  bytes_of_[place->owner.partition] -= place->bytes;
  by_key_.erase(place);
  newest_first_.erase(place);
}

}  // namespace kahuna::kv
