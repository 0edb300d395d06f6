// Ranges of keys in byte order.
#pragma once

#include <string>
#include <string_view>

#include "core/base/fields.hpp"

namespace kahuna {

struct key_range {
  std::string from{};
  std::string to{};  // the first key after the range; empty: there is none

  bool contains(std::string_view key) const { return key >= from && (to.empty() || key < to); }
  bool is_one_key() const { return to.size() == from.size() + 1 && to.back() == '\0' && to.starts_with(from); }

  KAHUNA_FIELDS(key_range, from, to)
};

key_range range_of_key(std::string key);
// All keys that start with the prefix.
key_range range_of_prefix(std::string prefix);

// Returns the longest prefix that all keys of the range from `from` to `to` share; a view into `from`.
std::string_view shared_prefix(std::string_view from, std::string_view to);
inline std::string_view shared_prefix(const key_range& range) { return shared_prefix(range.from, range.to); }

}  // namespace kahuna
