#include "client/internal/replica_choice.hpp"

#include <algorithm>

namespace kahuna::client {

void replica_choice::note_request(partition_id partition, bool is_follower_read) {
  if (lead_ == 0) hot_ = partition;
  lead_ = std::clamp(lead_ + (is_follower_read && partition == hot_ ? 1 : -1), 0, 2 * hot_lead);
}

node_id replica_choice::choose(const routing::partition_map& map, partition_id partition, node_id leader, client_place place,
                               bool is_alone) {
  if (reads_for_leaders_ != 0) {
    --reads_for_leaders_;
    return leader;
  }
  const auto zone_of = [&](node_id node) {
    const auto* found = routing::find_member(map, node);
    return found != nullptr ? std::string_view(found->zone) : std::string_view();
  };
  const auto zone = place.host != no_node ? zone_of(place.host) : place.zone;
  const auto is_near = [&](node_id node) { return !zone.empty() && zone_of(node) == zone; };
  const auto& voters = map.placements.at(partition.value).voters;
  const bool has_near = std::ranges::any_of(voters, is_near);
  const bool is_hot = partition == hot_ && lead_ >= hot_lead && !is_alone;
  if (!is_hot && (!has_near || is_near(leader))) return leader;
  if (std::ranges::binary_search(voters, place.host)) return place.host;
  for (;;)
    if (const auto node = voters[turn_++ % voters.size()]; !has_near || is_near(node)) return node;
}

}  // namespace kahuna::client
