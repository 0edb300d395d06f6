// What the log of a partition has built on one replica: keys, kept answers, transactions, sessions and the mode.
//
// Owned by the partition core. On a leader, `persistent`, `kept` and `modes` are overlaid with what it has proposed.
//
// Invariants:
//   1. Everything here reflects the entries up to applied_index(), and the partition's clock is not behind their stamps.
//   2. While is_storing_ahead(), the store also has some versions of the next entry, so nothing may be read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "core/kv/mvcc/history_hold.hpp"
#include "core/kv/mvcc/persistent_space.hpp"
#include "core/kv/mvcc/replicated_transactions.hpp"
#include "core/kv/mvcc/session_table.hpp"
#include "core/kv/partition/kept_answers.hpp"
#include "core/kv/partition/mode_keeper.hpp"
#include "core/kv/partition/parts/partition_context.hpp"

namespace kahuna::kv {

class partition_contents {
 public:
  // The context must outlive it. What its store holds is taken as applied.
  explicit partition_contents(partition_context& context);
  // Reads what is kept in memory from the store. Error: data_corrupted.
  std::optional<error> load();

  log_index applied_index() const { return applied_index_; }
  // `is_serving`: the batch was evaluated against the present request window, so none of its results can be there yet.
  void apply(log_index index, const write_batch& batch, bool is_serving);

  // The batch of the next entry, if that is being stored in slices; otherwise nullptr.
  const std::shared_ptr<const write_batch>& batch_ahead() const { return ahead_.batch; }
  bool is_storing_ahead() const { return ahead_.batch != nullptr; }
  // Stores the next slice of the next entry's batch. Returns true once applying that entry is no long step.
  bool store_ahead(std::shared_ptr<const write_batch> batch);

  // Every modification up to this stamp is applied here, and no other will come: not by what is on its way, nor by a promise,
  // nor by a later leader. It rises, and is the same on every replica that has applied as much.
  timestamp settled_stamp() const;
  // `window` is that of `kept`, or that of the ephemeral keys.
  std::optional<error> why_window_is_full(const request_window& window, const partition_request& request) const;
  mode_response answer_of_mode(const mode_record& record) const;

  history_hold held;
  persistent_space persistent;
  kept_answers kept;
  replicated_transactions transactions;
  session_table sessions;
  mode_keeper modes;

 private:
  struct entry_ahead {
    std::shared_ptr<const write_batch> batch{};
    std::size_t versions_stored = 0;  // its removals, and then its mutations
  };

  partition_context& context_;
  log_index applied_index_;
  entry_ahead ahead_;
};

}  // namespace kahuna::kv
