// The request window of a partition, overlaid with the answers in its leader's proposals, and the checkpoints that store it.
//
// Invariants:
//   1. The result of a write is in the overlay from its proposal until its entry is applied, and in the window afterwards.
//   2. The overlay is empty on a replica that does not lead.
//   3. A client's oldest open write always has room, since its answer raises the floor below which everything is forgotten.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_set>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "core/kv/mvcc/key_space.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/mvcc/request_window.hpp"
#include "core/kv/mvcc/served_time.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/txn/partition_request.hpp"

namespace kahuna::kv {

class kept_answers {
 public:
  struct proposed {
    proposal_number proposal = 0;
    write_result result;
  };

  // Both must outlive it.
  kept_answers(const partition_options& options, partition_store& store) : options_(options), store_(store) {}

  // These bring what the store has into memory: all clients as far as they fit, one client, or those of a batch.
  std::optional<error> load();
  std::optional<error> why_not_recalled(std::uint64_t client) { return window_.why_not_recalled(client, store_); }
  std::optional<error> why_not_recalled(const write_batch& batch);

  const request_window& window() const { return window_; }
  // nullptr: no proposal has the result of this request.
  const proposed* find_proposed(const partition_request& request) const;
  bool has_proposed() const { return !overlay_.empty(); }
  // Whether `window`, which is this one or that of the ephemeral keys, can remember the request's answer.
  bool has_room(const request_window& window, const partition_request& request, timestamp now) const;

  // Puts the result into the open batch, and returns the bytes of its receipt.
  std::size_t propose(const partition_request& request, const write_result& result, write_batch& batch,
                      proposal_number proposal);
  // Returns false if the window already had one of the results.
  bool apply(const write_batch& batch, timestamp stamp);
  void on_proposal_applied(const write_batch& batch);
  void drop_overlay();

  // The window forgets by the time in which the partition has served.
  void on_serving(timestamp now) { served_.note(unix_ms(now)); }
  std::uint64_t unserved_ms(timestamp stamp) const;

  // Counts an entry that the store has applied, and makes a checkpoint if one is due and not deferred.
  void on_entry_stored();
  void checkpoint();
  bool wants_checkpoint() const;
  void defer_checkpoints(bool are_deferred) { are_checkpoints_deferred_ = are_deferred; }

 private:
  const partition_options& options_;
  partition_store& store_;
  request_window window_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, proposed> overlay_;  // by client and sequence
  std::unordered_set<std::uint64_t> new_clients_;                                   // whose first write is in the overlay
  served_time served_{request_window::retention_ms};
  std::uint32_t entries_since_checkpoint_ = 0;
  bool are_checkpoints_deferred_ = false;
};

}  // namespace kahuna::kv
