#include "cli/transfer/redis/copy_comparison.hpp"

#include <algorithm>
#include <utility>

#include "core/routing/hash_slices.hpp"

namespace kahuna::cli {

namespace {

// The clocks of Redis, of this machine and of the cluster drift apart during an import.
constexpr std::uint64_t expiry_tolerance_ms = 1000;

}  // namespace

void copy_comparison::add_copy(std::string_view key, std::string_view value, std::uint64_t expires_at_ms) {
  copies_.push_back({routing::stable_hash(key), routing::stable_hash(value), expires_at_ms});
}

void copy_comparison::add_original(std::string_view key, std::string_view value, std::uint64_t earliest_expiry_ms) {
  if (!std::exchange(is_sorted_, true)) std::ranges::sort(copies_, {}, &digest::key);
  const auto wanted = routing::stable_hash(key);
  const auto copy = std::ranges::lower_bound(copies_, wanted, {}, &digest::key);
  const bool has_copy = copy != copies_.end() && copy->key == wanted;
  if (has_copy && std::exchange(copy->has_original, true)) return;
  const bool is_equal = has_copy && copy->value == routing::stable_hash(value) &&
                        (copy->expires_at_ms == 0) == (earliest_expiry_ms == 0) &&
                        copy->expires_at_ms + expiry_tolerance_ms >= earliest_expiry_ms;
  ++(is_equal ? equal_ : different_);
}

std::uint64_t copy_comparison::other_count(std::uint64_t now_ms) const {
  return static_cast<std::uint64_t>(std::ranges::count_if(copies_, [&](const digest& copy) {
    return !copy.has_original && (copy.expires_at_ms == 0 || copy.expires_at_ms > now_ms + expiry_tolerance_ms);
  }));
}

}  // namespace kahuna::cli
