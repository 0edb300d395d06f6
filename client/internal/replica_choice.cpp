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
  const auto near = static_cast<std::uint64_t>(std::ranges::count_if(voters, is_near));
  const bool is_hot = partition == hot_ && lead_ >= hot_lead && !is_alone;
  if (!is_hot && (near == 0 || is_near(leader))) return leader;
  if (std::ranges::binary_search(voters, place.host)) return place.host;
  if (near == 0) return voters[turn_++ / run_length % voters.size()];
  auto skipped = turn_++ / run_length % near;
  return *std::ranges::find_if(voters, [&](node_id node) { return is_near(node) && skipped-- == 0; });
}

}  // namespace kahuna::client
