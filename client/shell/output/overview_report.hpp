// How full and how busy the cluster is, from the reports of its nodes (messages/node_report.hpp). Pure.
#pragma once

#include <vector>

#include "client/cluster_overview.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli {

// Whether a member has reported its resources. Members that are down or run an older release have not.
bool has_resources(const client::cluster_overview& overview);
std::vector<cell> resource_heading();
std::vector<cell> resource_cells(const client::member_overview& member);

// Puts nothing if the member has not reported.
void put_resources(json::value& row, const client::member_overview& member);
// Puts the field `activity`, with one number for each interval of the last hour.
void put_activity(json::value& object, const client::cluster_overview& overview);
// Puts the field `lines`, with what `status` prints above its verdict.
void put_status_lines(json::value& object, const client::cluster_overview& overview);

}  // namespace kahuna::cli
