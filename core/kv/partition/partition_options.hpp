// The settings of one replica of a partition (partition_core.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "core/api/receipt_codec.hpp"
#include "core/api/validation.hpp"
#include "core/base/memory_budget.hpp"
#include "core/kv/mvcc/ephemeral_memory.hpp"
#include "core/kv/mvcc/history_hold.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

class node_cache;

struct partition_options {
  limits bounds;
  node_id self{};                       // of this replica; etcd's clients are told it
  std::shared_ptr<node_cache> cache{};  // nullptr: the partition has a small one of its own
  // Requests that wait here for their entry, their read or the no-op, and the bytes in them; beyond it: overloaded. One
  // alone may be larger.
  std::size_t pending_requests_max = 16'384;
  std::size_t pending_bytes_max = 32 << 20;
  // What the large ones among them may take, shared with the node's other partitions; nullptr: there is no further bound.
  std::shared_ptr<memory_budget> request_budget{};
  std::size_t batch_bytes_max = 1 << 20;     // of one log entry, unless one operation alone is larger
  std::size_t window_clients_max = 1 << 22;  // clients that the request window remembers
  std::size_t window_bytes_max = 2 << 20;    // of their answers in memory after a checkpoint; the store has the others
  std::size_t ephemeral_window_clients_max = 65'536;
  std::size_t window_results_per_client_max = 4096;
  std::size_t window_results_max = 1 << 20;  // of all clients in memory
  // Entries from one checkpoint to the next: how far was applied, and the request window, are given to the store then. A
  // restart applies at most as many again, beside what the store had not written out.
  std::uint32_t checkpoint_entries = 1024;
  history_limits history;
  duration history_held_for = history_hold::held_for_default;  // for reads as of a moment
  // What ephemeral keys may take, shared with the node's other partitions.
  ephemeral_memory ephemeral_budget = std::make_shared<local_memory_budget>(std::size_t{256} << 20, 1);
  // Of the cluster, if the driver runs partition_ready::whole. Otherwise the manager gets all transactions.
  std::optional<routing::hash_slices> slices{};
  receipt_codec receipts{};  // needed for those transactions
  // Work on more keys is done in slices of so many, between which other partitions and the network have their turns.
  std::size_t slice_keys = 1'024;
};

}  // namespace kahuna::kv
