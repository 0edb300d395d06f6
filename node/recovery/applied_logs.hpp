// Applies all logs of a node to its stores, for a rescue.
//
// Also applies entries that were never committed: this node does not know which of them reached a majority, and an acknowledged
// one must not be lost.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/raft/raft_types.hpp"
#include "core/replica/logs/log_driver.hpp"
#include "persistence/data_store.hpp"
#include "persistence/raft_log_store.hpp"

namespace kahuna::node {

class applied_logs {
 public:
  // `logs` and the stores outlive it.
  explicit applied_logs(const persistence::raft_log_store& logs) : logs_(&logs) {}

  void add(partition_id id, persistence::data_store& store);
  // Error: data_corrupted.
  std::optional<error> apply();

  // Returns the partition's position over all logs that carried it (core/replica/logs/epoch.hpp): of two replicas, the one with
  // the higher term, then index, is the newer one.
  //
  // A move between logs counts only if entries follow it: it may never have been committed, and other nodes may have continued
  // in the old log.
  raft::log_position end_of(partition_id id) const;

 private:
  using positions = std::map<partition_id, raft::log_position>;

  replica::carried_partition carried(partition_id id);
  partition_id log_of(partition_id id) const;
  void carry(replica::moving_partition moving);
  void take(replica::driver_outputs outputs);
  void take(replica::driver_outputs outputs, const positions& before);
  void bring_awaited(partition_id log, positions& before);
  std::optional<error> apply(partition_id log);
  positions positions_in(term_id term) const;

  const persistence::raft_log_store* logs_;
  std::map<partition_id, persistence::data_store*> stores_;
  std::map<partition_id, std::unique_ptr<replica::log_driver>> drivers_;
  std::map<partition_id, raft::log_position> ends_;
  std::map<partition_id, raft::log_position> left_at_;  // of partitions that have changed their log here
  std::vector<partition_id> returned_;                  // to their own logs, which begin again
};

}  // namespace kahuna::node
