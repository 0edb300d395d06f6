#include "core/replica/logs/log_choice.hpp"

#include <algorithm>

#include "core/replica/logs/epoch.hpp"
#include "core/routing/shared_logs.hpp"

namespace kahuna::replica {

std::optional<log_move> choose_log_move(const routing::partition_map& map, node_id self,
                                        const std::vector<routing::partition_leader>& leaders, std::uint64_t turn) {
  const bool may_join = std::ranges::all_of(map.placements, &routing::placement::is_settled);
  std::vector<log_move> moves;
  for (const auto& known : leaders) {
    if (known.leader != self || known.partition == shared_log) continue;
    const auto& held = map.placements.at(known.partition.value);
    const bool may_share = routing::may_share_log(map, known.partition) && !routing::is_returning(map, known.partition);
    const bool is_sharing = is_shared_epoch(epoch_of(known.term));
    if (is_sharing && !may_share) moves.push_back({known.partition, map.version, {held.voters, {}, {}, map.version}});
    if (is_sharing || !may_share || !may_join) continue;
    const auto host = routing::host_of(map, known.partition);
    const auto led = std::ranges::find(leaders, host, &routing::partition_leader::partition);
    const bool leads_host = led != leaders.end() && led->leader == self && !is_shared_epoch(epoch_of(led->term));
    moves.push_back({known.partition, map.version, {}, leads_host ? led->term : term_id{}, host});
  }
  if (moves.empty()) return std::nullopt;
  return moves[turn % moves.size()];
}

}  // namespace kahuna::replica
