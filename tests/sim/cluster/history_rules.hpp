// The rules of history in a simulated cluster. Leaders hear of a change at once.
#pragma once

#include <string_view>

#include "core/base/prng.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::testing {

// Each drawn setting keeps the history of these keys for ever, unless the disks are nearly full.
inline constexpr std::string_view protected_prefix = "t1/";

// Only the keys of watching clients get an age limit, because the other checkers expect that revisions never start again.
inline routing::history_setting draw_history_rules(prng& dice) {
  routing::history_setting drawn{.may_give_way = true};
  if (dice.chance(1, 2)) drawn.revisions_max = 0;
  for (const std::string_view prefix : {"r0", "t", "t0/k0", "t1/", "w", "w/k0"}) {
    if (prefix == protected_prefix)
      drawn.rules.push_back({std::string(prefix)});
    else if (dice.chance(1, 2))
      drawn.rules.push_back(
          {std::string(prefix), dice.below(3), prefix.starts_with('w') ? dice.below(2) * dice.between(1, 18'000) : 0});
  }
  for (auto& rule : drawn.rules) rule.may_give_way = true;
  return drawn;
}

}  // namespace kahuna::testing
