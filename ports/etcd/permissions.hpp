// Translates between etcd's permissions and Kahuna's grants. Pure.
//
// A role of etcd has one permission for each range. Those on a key, a prefix or all keys are one or two grants here.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/access/access_command.hpp"
#include "ports/etcd/status.hpp"
#include "ports/etcd/user_messages.hpp"

namespace kahuna::ports::etcd {

// Leaves out the grants on buckets and on the cluster.
std::vector<permission> permissions_of(const access::role& role);

// Returns the commands, in order, after which the role has this permission on the range, or why there are none. `type` nullopt:
// the permission is revoked.
std::variant<std::vector<access::access_command>, status> commands_to_permit(const access::role& role, const std::string& key,
                                                                             const std::string& range_end,
                                                                             std::optional<permission_type> type);

}  // namespace kahuna::ports::etcd
