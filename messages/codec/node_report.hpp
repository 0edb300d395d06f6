// A node's figures for the overview of the cluster, and how they travel (docs/internals/wire_format.md, "Reports").
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/api/load_report.hpp"
#include "core/base/activity.hpp"
#include "core/base/fields.hpp"
#include "core/base/format_level.hpp"

namespace kahuna::messages {

inline constexpr format_level format_level_of_reports = 8;

struct node_resources {
  // Of the file system that has the data directory. Both are 0 if they are unknown.
  std::uint64_t disk_bytes = 0;
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t memory_bytes = 0;      // resident
  std::uint64_t memory_bytes_max = 0;  // the budget; 0: there is none
  std::uint64_t uptime_ms = 0;

  KAHUNA_FIELDS(node_resources, disk_bytes, disk_free_bytes, memory_bytes, memory_bytes_max, uptime_ms)
};

// It names no key, user or address, so the right `observe` is enough to see it.
struct node_report {
  node_resources resources{};            // only for clients
  activity_series activity{};            // for clients, and for a node that has just connected
  std::vector<activity_share> shares{};  // only for nodes

  KAHUNA_FIELDS(node_report, resources, activity, shares)
};

// Returns the report as the field `load` of a cluster_reply.
kv::load_report pack_report(const node_report& report);
// nullopt: the field has no report that this program can read.
std::optional<node_report> unpack_report(const std::optional<kv::load_report>& load);

}  // namespace kahuna::messages
