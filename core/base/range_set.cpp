#include "core/base/range_set.hpp"

#include <algorithm>
#include <utility>

namespace kahuna {

range_set difference_of(const range_set& kept, const range_set& removed) {
  range_set rest;
  for (auto range : kept) {
    bool has_rest = true;
    for (const auto& cut : removed) {
      if (!cut.to.empty() && cut.to <= range.from) continue;
      if (!range.to.empty() && range.to <= cut.from) break;
      if (range.from < cut.from) rest.push_back({range.from, cut.from});
      has_rest = !cut.to.empty() && range.contains(cut.to);
      if (!has_rest) break;
      range.from = cut.to;
    }
    if (has_rest) rest.push_back(std::move(range));
  }
  return rest;
}

range_set intersection_of(const range_set& one, const range_set& other) {
  return difference_of(one, difference_of(one, other));
}

range_set union_of(const range_set& one, const range_set& other) {
  const range_set all{key_range{}};
  return difference_of(all, difference_of(difference_of(all, one), other));
}

bool is_among(const range_set& ranges, std::string_view key) {
  return std::ranges::any_of(ranges, [&](const key_range& range) { return range.contains(key); });
}

}  // namespace kahuna
