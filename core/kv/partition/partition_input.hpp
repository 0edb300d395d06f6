#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "core/base/time.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/raft/raft_input.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::kv {

// --- inputs -------------------------------------------------------------------------------------------------------

// To be evaluated in order. `stamp`: fresh from the node's clock.
struct operations {
  std::vector<partition_request> requests;
  timestamp stamp;
};

// To be applied in order.
struct committed_entries {
  std::vector<raft::log_entry> entries;
};

// Starts bounded background work, a few times a second: removing expired keys, evicting, collecting old versions.
struct sweep {
  timestamp stamp;
  routing::history_setting history{};  // set by operators; the partition's own options apply where it has no value
};

// Continues long work, if partition_core::has_slice(). `stamp`: fresh from the node's clock.
struct next_slice {
  timestamp stamp;
};

// Drops waiting requests whose clients disconnected or lost the right to an answer.
struct gone_requesters {
  std::vector<std::uint64_t> origins;
};

// raft::role_change and raft::handover are those of the log, in the partition's own terms and indexes.
// routing::partition_room: whether the replicas' disks have room for more.
using partition_input = std::variant<operations, committed_entries, sweep, raft::role_change, raft::handover,
                                     routing::partition_room, gone_requesters, next_slice>;

// --- outputs ------------------------------------------------------------------------------------------------------

struct partition_ready {
  // To be encoded as one entry each, and proposed in this term and order.
  term_id proposal_term;
  std::vector<std::shared_ptr<const write_batch>> proposals;
  // Missing if nothing was applied.
  std::optional<log_index> applied;
  // May be sent at once.
  std::vector<partition_reply> replies;
  manager_news manager;
  // For whole_transaction_runner. A transaction that has waited here may be anchored at another partition of the log.
  std::vector<partition_request> whole;
  // To be run on other threads. The end of each is reported by partition_core::take_fetched().
  std::vector<fetch_order> fetches;

  bool is_empty() const {
    return proposals.empty() && !applied && replies.empty() && manager.is_empty() && whole.empty() && fetches.empty();
  }
};

}  // namespace kahuna::kv
