// Changes keys of a cluster to another state: that of a former moment (`undo`), or of a backup.
//
// The differences are shown first. Each key is written only if it has not changed since then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "client/client.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::cli {

// A key, the keys of a bucket, or those with a prefix.
struct key_selection {
  kv::watched_kind kind = kv::watched_kind::prefix;
  std::string name{};
  kv::durability space = kv::durability::persistent;  // or that of etcd's clients

  friend bool operator==(const key_selection&, const key_selection&) = default;
};

// The maximum of differences; 0: no limit.
struct change_limits {
  std::size_t keys = 0;
  std::size_t bytes = 0;
  result_meter* meter = nullptr;  // claims their memory
};

struct change_plan {
  key_selection range;
  timestamp wanted{};       // the moment to restore; 0: a backup's
  timestamp compared_at{};  // the cluster was read as of this moment
  std::vector<backup::difference> differences{};
  std::uint64_t compared = 0;     // keys
  std::uint64_t of_sessions = 0;  // keys of sessions, which stay unchanged
};

// Returns the keys of a range as of a moment. The client must outlive the source.
backup::key_source state_of(client::client& connection, const key_selection& range, timestamp moment);

// Compares a range of the cluster, as of `compared_at` (0: now), with another state of it. Waits for the answers. Errors:
// invalid_argument (more differences than the limits allow), those of reading.
result<change_plan> plan_changes(client::client& connection, const key_selection& range, const backup::key_source& wanted,
                                 timestamp compared_at = {}, const change_limits& limits = {});
// The same with a former moment of the cluster.
result<change_plan> plan_undo(client::client& connection, const key_selection& range, timestamp moment,
                              timestamp compared_at = {}, const change_limits& limits = {});

struct change_result {
  std::uint64_t written = 0;  // keys
  bool is_stopped = false;    // a key has changed since it was compared, so its transaction wrote nothing
};

// Writes the differences, in as few transactions as possible. Transactions committed before an error stay.
result<change_result> write_changes(client::client& connection, const change_plan& plan);
// The number of transactions needed.
std::size_t transactions_for(const change_plan& plan);

// Returns the command that restores a range to a moment: "undo by prefix a as of 117669005913030658".
std::string undo_command_for(const key_selection& range, timestamp moment);

}  // namespace kahuna::cli
