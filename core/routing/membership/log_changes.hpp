// The versions of the partition map that give a log other voters, or other partitions. Pure; used by membership_core.
//
// One log changes at a time. Its host and its guests get the same target, and are settled by the report of the host's leader.
// A guest that alone has a target returns to its own log: that is a split. A merge needs no target, since the leader of a
// partition joins the host that the map names.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/routing/membership/placement.hpp"
#include "core/routing/partition_leader.hpp"

namespace kahuna::routing {

// The hosts that are planned for this version of the map, in the form of set_hosts().
struct log_wish {
  std::vector<partition_id> hosts{};
  std::uint64_t version = 0;
  std::vector<partition_leader> leaders{};  // by partition; their terms tell which guests have joined their hosts
};

// Returns the host of the log that is changing, or the guest that is returning.
std::optional<partition_id> changing_partition(const partition_map& map);

// Gives the partition this target, and its guests too.
void set_target(partition_map& map, partition_id partition, const std::vector<node_id>& target);
// Requires the changing partition, whose group has committed its target.
partition_map with_settled(partition_map map, partition_id partition);
// A guest returns to its own log when it is ordered to have the voters that it has.
partition_map with_return_of(partition_map map, partition_id guest);

// Returns a guest that is known not to have joined this host. It cannot join while a voter is down, so it must not move along.
std::optional<partition_id> find_unjoined(const partition_map& map, partition_id host, const log_wish& wish);

// Begins the step, or the split that has to precede it. nullopt: it is not known yet whether the guests have joined.
std::optional<partition_map> with_step(const partition_map& map, const placement_step& step, const log_wish& wish);

// Returns the next version on the way to these hosts. The guests of unwanted hosts return first, so no partition is ever both a
// guest and a host. `may_split` says whether enough of a partition's voters could serve it in a log that begins anew.
std::optional<partition_map> with_hosts(const partition_map& map, std::vector<partition_id> wanted,
                                        const std::function<bool(const placement&)>& may_split);

}  // namespace kahuna::routing
