// The data of a stopped node: the newest state of each of its partitions, with all entries of its logs applied, committed or
// not.
//
// For a cluster that has permanently lost a majority (docs/operate/failures.md). Works on a copy, and reads the formats of
// every release.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/api/etcd_state.hpp"
#include "core/kv/mvcc/replicated_transactions.hpp"
#include "core/raft/raft_types.hpp"
#include "core/routing/partition_map.hpp"
#include "node/node.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/data_store.hpp"
#include "persistence/directory_copy.hpp"

namespace kahuna::node {

class stopped_node {
 public:
  struct partition {
    partition_id id;
    raft::log_position end;  // over all logs that carried it (core/replica/logs/epoch.hpp): of two replicas, the one with the
                             // higher term, then index, is the newer one
    timestamp stamp;         // of the last write
    kv::stored_transactions transactions;  // prepared but not resolved, and decided
  };

  static result<std::unique_ptr<stopped_node>, start_failure> open(const std::string& data_dir);

  node_id id() const { return identity_.node; }
  const routing::partition_map& map() const { return identity_.newest; }
  const access::access_record& access() const { return access_; }
  // The partitions that can be read from beginning to end.
  const std::vector<partition>& partitions() const { return partitions_; }
  // The others, which all further functions leave out.
  const std::vector<std::pair<partition_id, error>>& damaged() const { return damaged_; }

  // Calls `visit` for the newest version of each key, in key order over all partitions, until it returns false. Skips deleted
  // keys and the system's own. Error: data_corrupted.
  using visitor = std::function<bool(std::string_view key, const kv::version& newest)>;
  std::optional<error> read(const visitor& visit) const;

  // The keys of etcd's clients, which are all in one partition.
  struct etcd_keys {
    std::int64_t revision = 0;  // 0: they are not on this node, or there never were any
    std::vector<kv::etcd_record> records{};
  };
  result<etcd_keys> read_etcd() const;

 private:
  stopped_node(std::unique_ptr<persistence::directory_copy> copy, persistence::identity identity)
      : copy_(std::move(copy)), identity_(std::move(identity)) {}

  std::optional<start_failure> open_partitions();
  result<bool> is_held(partition_id id) const;
  // Loads the partition's transactions, and reads all of its keys once. Returns the first damage.
  std::optional<error> load(std::size_t number);

  std::unique_ptr<persistence::directory_copy> copy_;  // outlives all that reads it
  persistence::identity identity_;
  access::access_record access_;
  std::unique_ptr<persistence::data_directory> directory_;
  std::vector<partition> partitions_;
  std::vector<std::unique_ptr<persistence::data_store>> stores_;  // in the same order
  std::vector<std::pair<partition_id, error>> damaged_;
};

}  // namespace kahuna::node
