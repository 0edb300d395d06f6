// How full and how busy the cluster is, from the reports of its nodes (messages/node_report.hpp), and how far its changes
// have come. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/cluster_overview.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

// Whether a member has reported its resources. Members that are down have not.
bool has_resources(const client::cluster_overview& overview);
std::vector<cell> resource_heading();
std::vector<cell> resource_cells(const client::member_overview& member);

// Puts nothing if the member has not reported.
void put_resources(json::value& row, const client::member_overview& member);
// Puts the field `activity`, with one number for each interval of the last hour.
void put_activity(json::value& object, const client::cluster_overview& overview);
// "12 of 48 replicas up to date, 1 being copied, 3200 entries behind, 23MiB received".
std::string describe_progress(const client::member_progress& progress);
// Puts the fields `partitions_to_move`, `catching_up` and `building_index` of `status`, unless they are empty.
void put_progress(json::value& object, const client::cluster_overview& overview);
// Adds `progress` to the object's `members`, and `being_copied_to` to its `partitions`, unless they are empty.
void put_progress_of_rows(json::value& object, const client::cluster_overview& overview);
// Puts the field `lines`, with what `status` prints above its verdict.
void put_status_lines(json::value& object, const client::cluster_overview& overview);

}  // namespace kahuna::shell
