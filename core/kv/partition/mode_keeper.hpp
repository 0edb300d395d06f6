// The mode of one replica of a partition (core/api/mode_operation.hpp), and its part in a verification.
//
// Invariants:
//   1. While the replica serves, current() is the newest record, whether applied or only proposed. Otherwise it is the open
//   mode.
//   2. A digest covers exactly the entries up to the one that asks for it. A replica that cannot ensure this makes none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "core/kv/mvcc/mode_record.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/partition/partition_figures.hpp"
#include "core/kv/txn/partition_request.hpp"

namespace kahuna::kv {

// The answer to all clients but the guest. Requires a mode that has one.
error refusal_of_others(const mode_record& record);

class mode_keeper {
 public:
  // The store must outlive it.
  explicit mode_keeper(partition_store& store);

  // Reads the record when the replica begins to serve. Error: data_corrupted.
  std::optional<error> begin();
  void end() { current_ = {}; }
  const mode_record& current() const { return current_; }
  void on_proposed(mode_record next) { current_ = std::move(next); }

  // Refuses all other clients while the mode has a guest.
  std::optional<error> why_not_served(const partition_request& request) const;
  // Refuses a write of persistent keys. Ask it only about a request that was not done before.
  std::optional<error> why_not_written(const partition_request& request) const;

  // Follows the record on every replica, and begins the verification that the entry asks for.
  void on_applied(const write_batch& batch);
  // Whether a digest is being computed, and its last step has ended.
  bool wants_step() const { return digested_ != nullptr && awaited_ == 0; }
  // Returns an order that adds as much to the digest as a step of the history's sweep reads. Requires wants_step().
  fetch_order order_step(std::uint64_t number);
  // Takes the result of the step, if the order was for one. Error: data_corrupted.
  std::optional<error> on_fetched(std::uint64_t number);
  // An unfinished digest is forgotten, so the client begins another verification.
  void stop_verifying();

  void report(partition_figures& figures, bool is_serving, timestamp now) const;

 private:
  struct digest_work;

  partition_store& store_;
  mode_record current_;
  mode_record applied_;
  std::int64_t revision_found_ = no_revision;  // of the record that the store had at the start
  replica_digest digest_;
  std::shared_ptr<digest_work> digested_;  // while the digest is being computed
  std::uint64_t awaited_ = 0;              // the order that has `digested_` to itself
};

}  // namespace kahuna::kv
