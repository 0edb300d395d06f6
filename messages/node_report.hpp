// A node's figures for the overview of the cluster (docs/internals/wire_format.md, "Reports").
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/activity.hpp"
#include "core/base/fields.hpp"

namespace kahuna::messages {

struct node_resources {
  // Of the file system that has the data directory, without the space that it reserves for root. Both are 0 if it is unknown.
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
  activity_series activity{};            // for clients that ask, and for a node that has just connected
  std::vector<activity_share> shares{};  // only to the nodes

  KAHUNA_FIELDS(node_report, resources, activity, shares)
};

}  // namespace kahuna::messages
