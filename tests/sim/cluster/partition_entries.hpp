// Divides an entry of a log into the entries that the cores of its partitions get.
#pragma once

#include <string>
#include <vector>

#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/joint_entry.hpp"

namespace kahuna::replica {

struct partition_entry {
  partition_id partition;
  raft::log_entry entry;
};

// Leaves out leaves and copies of ephemeral keys, and returns nothing if the log's entry is damaged.
inline std::vector<partition_entry> entries_of(partition_id log, const raft::log_entry& entry) {
  std::vector<partition_entry> entries;
  if (entry.kind != raft::entry_kind::command || is_leave(entry.payload.view()) || is_copy(entry.payload.view()))
    return entries;
  if (!is_joint(entry.payload.view())) {
    entries.push_back({log, entry});
    return entries;
  }
  const auto parts = parts_of(entry.payload.view());
  if (!parts) return entries;
  for (const auto& part : *parts) {
    if (is_leave(part.payload)) continue;
    const bool is_own = part.partition == log;
    entries.push_back({part.partition,
                       {is_own ? entry.term : term_in_epoch(epoch_of(part.index), entry.term),
                        is_own ? entry.index : part.index, entry.kind, shared_bytes(std::string(part.payload))}});
  }
  return entries;
}

}  // namespace kahuna::replica
