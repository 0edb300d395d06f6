// Which log has a partition's writes, as operators are told it (docs/internals/partitions.md, "Logs and their partitions").
#pragma once

#include <cstdint>
#include <string_view>

#include "core/routing/partition_leader.hpp"
#include "core/routing/shared_logs.hpp"

namespace kahuna::routing {

enum class log_state : std::uint8_t {
  own,        // the partition's own log
  joining,    // the partition's own log, until all its voters are reached and have everything
  shared,     // another partition's log
  returning,  // another partition's log, until the partition has its own back
};

// Leaders' terms have this bit while another partition's log carries the partition (core/replica/logs/epoch.hpp).
inline constexpr std::uint64_t shared_term_bit = std::uint64_t{1} << 40;

constexpr bool is_in_shared_log(const partition_leader& known) { return (known.term.value & shared_term_bit) != 0; }

// `known`: the partition's leader. Without one, a partition in its own log counts as staying there.
inline log_state log_state_of(const partition_map& map, const partition_leader& known) {
  const bool may_share = may_share_log(map, known.partition) && known.partition.value < map.placements.size() &&
                         !is_returning(map, known.partition);
  if (is_in_shared_log(known)) return may_share ? log_state::shared : log_state::returning;
  return may_share && known.leader != no_node ? log_state::joining : log_state::own;
}

constexpr std::string_view word_of(log_state state) {
  switch (state) {
    case log_state::own:
      return "own";
    case log_state::joining:
      return "joining";
    case log_state::shared:
      return "shared";
    case log_state::returning:
      return "returning";
  }
  return "unknown";
}

}  // namespace kahuna::routing
