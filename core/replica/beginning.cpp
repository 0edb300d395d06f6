#include "core/replica/beginning.hpp"

#include <utility>

#include "core/base/sorted_nodes.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/shared_logs.hpp"

namespace kahuna::replica {

namespace {

// A partition that joins a log from its own has a term here.
constexpr raft::log_position first_of_guest{begin_of_epoch(1), {}};

}  // namespace

routing::partition_map formed_as_planned(routing::partition_map formed) {
  formed.is_formed_as_planned = true;
  routing::set_hosts(formed, plan_layout(formed).value_or(layout{}).hosts);
  return formed;
}

std::optional<raft::log_start> beginning::start_of_store(log_index applied) const {
  if (!host || applied != log_index{}) return std::nullopt;
  return raft::log_start{first_of_guest, hosted_by(*host)};
}

raft::raft_options beginning::applied_to(raft::raft_options options) const {
  options.first_leader = first_leader;
  options.begins_with_snapshot = needs_snapshot;
  return options;
}

bool has_begun_as_guest(const raft::log_start& start) { return start.at == first_of_guest; }

founding::founding(const routing::partition_map& formed, bool is_as_planned)
    : map_(is_as_planned ? formed_as_planned(formed) : formed) {
  if (is_as_planned) plan_ = plan_layout(map_).value_or(layout{});
}

std::optional<beginning> founding::of(node_id self, partition_id partition) const {
  const auto& voters = map_.placements.at(partition.value).voters;
  if (!holds(voters, self)) return std::nullopt;
  beginning first{.founders = {voters, {}, {}}};
  if (map_.is_formed_as_planned && routing::may_share_log(map_, partition))
    first.host = routing::host_of(map_, partition);
  else if (!plan_.is_gathered())
    first.first_leader = plan_.leaders[partition.value];
  return first;
}

beginning beginning_of_added(const routing::partition_map& map, node_id self, partition_id partition) {
  if (holds(map.placements.at(partition.value).voters, self) || routing::is_returning(map, partition)) return {};
  if (routing::may_share_log(map, partition)) return {.host = routing::host_of(map, partition)};
  return {.needs_snapshot = !routing::guests_of(map, partition).empty()};
}

}  // namespace kahuna::replica
