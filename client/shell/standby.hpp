// Takes a standby cluster over, and opens it (core/api/mode_operation.hpp). All functions wait for the answers.
//
// Partition 0 is marked first and opened last. So if it is marked and others are not, its first restore was interrupted or,
// once it has reached a moment, its promotion.
#pragma once

#include <chrono>
#include <vector>

#include "client/shell/cluster_mode.hpp"

namespace kahuna::shell {

// Takes a step in partition 0, and returns the state after it.
result<kv::standby_state> take_standby_step(const mode_channel& connection, const kv::standby_order& order);

// `modes`: of all partitions.
bool is_promotion_unfinished(const std::vector<kv::mode_response>& modes);

// Opens the partitions that are still closed, and returns the moment whose state they have. Error: unavailable, if a backup is
// written only in part.
result<timestamp> open_standby(const mode_channel& connection);

// `cluster promote`. It asks the command that follows the backups to write the newest ones and to open the cluster, and waits
// for that. With `anyway`, it opens the cluster itself. Returns the moment whose state the cluster has.
result<timestamp> promote_standby(const mode_channel& connection, std::chrono::milliseconds wait, bool is_anyway);

}  // namespace kahuna::shell
