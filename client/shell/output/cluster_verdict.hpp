// The facts from which `status` judges a cluster. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client/cluster_overview.hpp"
#include "client/shell/output/cluster_report.hpp"

namespace kahuna::shell {

std::size_t partitions_without_leader(const client::cluster_overview& overview);
// Whether a partition has no leader, and no planned change explains that.
bool has_lost_leader(const client::cluster_overview& overview);
// The names of the members that should answer, and do not.
std::vector<std::string> down_members(const client::cluster_overview& overview);
// Returns one warning for each trouble: "n2: the disk is full: …".
std::vector<cell> troubles_of(const client::cluster_overview& overview);
// "": the cluster does not move.
std::string move_of(const client::cluster_overview& overview);
bool is_restoring(const client::cluster_overview& overview);
// Whether the cluster is a standby that can be promoted once it has written its present backup.
bool is_working_standby(const client::cluster_overview& overview);

}  // namespace kahuna::shell
