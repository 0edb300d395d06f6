#include "core/replica/leaders/leader_load.hpp"

#include <algorithm>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::replica {

std::optional<bool> leader_load::look(const std::map<node_id, std::uint32_t>& busy_percent, bool is_one_too_busy, instant now,
                                      std::uint64_t spanning_percent) {
  std::uint32_t busiest = 0;
  std::uint32_t together = 0;
  for (const auto& [node, percent] : busy_percent) {
    busiest = std::max(busiest, percent);
    together += percent;
  }
  if (KAHUNA_PLANTED("leaders.loads_not_added")) together = busiest;
  if (last_ != is_one_too_busy) since_.reset();
  last_ = is_one_too_busy;
  const auto has_lasted = [&](bool holds, std::optional<instant>& since, duration time) {
    if (holds && !since) since = now;
    const bool is_due = holds && now - *since >= time;
    if (!holds || is_due) since.reset();
    return is_due;
  };
  if (has_lasted(is_one_too_busy && spanning_percent >= many_spanning_percent, spanning_since_, many_spanning_for))
    return false;
  const bool is_other =
      is_one_too_busy ? together < calm_percent : busiest > too_busy_percent && spanning_percent < few_spanning_percent;
  if (!has_lasted(is_other, since_, is_one_too_busy ? calm_for : too_busy_for)) return std::nullopt;
  return !is_one_too_busy;
}

}  // namespace kahuna::replica
