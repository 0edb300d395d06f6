// Counts the values that one request reads, so that it loads no more of them than it can answer with.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "core/api/participant_operation.hpp"

namespace kahuna::kv {

// Of the values in one vote, unless it has only one.
inline constexpr std::size_t voted_bytes_max = 1 << 20;

// The first value always fits. Once a value does not, nothing does.
class value_room {
 public:
  // Has room for everything.
  value_room() = default;
  value_room(std::size_t bytes_max, std::size_t keys) : bytes_max_(bytes_max), keys_(std::max<std::size_t>(keys, 1)) {}

  // Counts the next value, and returns whether it fits.
  bool take(std::size_t bytes) {
    is_full_ = is_full_ || bytes > left();
    bytes_ += bytes;
    return !is_full_;
  }
  bool is_full() const { return is_full_; }
  // The size up to which the next value fits.
  std::uint32_t left() const { return bytes_ == 0 ? any_value_bytes : bounded(bytes_max_ - std::min(bytes_, bytes_max_)); }
  // The size up to which the values of all keys fit together.
  std::uint32_t share() const { return bounded(bytes_max_ / keys_); }

 private:
  static std::uint32_t bounded(std::size_t bytes) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(bytes, any_value_bytes));
  }

  std::size_t bytes_max_ = SIZE_MAX;
  std::size_t keys_ = 1;
  std::size_t bytes_ = 0;
  bool is_full_ = false;
};

}  // namespace kahuna::kv
