// Sets of keys that consist of several ranges. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "core/base/key_range.hpp"

namespace kahuna {

// The ranges rise, none is empty, and no two overlap or touch.
using range_set = std::vector<key_range>;

// The removed ranges may overlap, as long as their beginnings rise.
range_set difference_of(const range_set& kept, const range_set& removed);
range_set intersection_of(const range_set& one, const range_set& other);
range_set union_of(const range_set& one, const range_set& other);

bool is_among(const range_set& ranges, std::string_view key);

}  // namespace kahuna
