// A key's newest version for a reader that wants its value only up to a size, or not at all.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/api/version.hpp"

namespace kahuna::kv {

struct bounded_version {
  std::optional<version> newest{};
  std::uint32_t omitted_bytes = 0;  // not 0: `newest` lacks its value, which has this size

  std::size_t held_bytes() const { return newest ? newest->value.size() : 0; }
  // Whether it has all that a reader with this bound wants.
  bool serves(std::uint32_t value_bytes_max) const { return omitted_bytes == 0 || omitted_bytes > value_bytes_max; }

  void omit_above(std::uint32_t value_bytes_max) {
    if (!newest || newest->value.size() <= value_bytes_max) return;
    omitted_bytes = static_cast<std::uint32_t>(newest->value.size());
    newest->value = {};
  }
};

}  // namespace kahuna::kv
