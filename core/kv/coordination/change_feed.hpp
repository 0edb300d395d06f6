// The watches of a partition's keys. Owned by the leader's partition core.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/kv/coordination/ephemeral_feed.hpp"
#include "core/kv/coordination/persistent_feed.hpp"

namespace kahuna::kv {

class change_feed {
 public:
  // All must outlive it.
  change_feed(participant_host& host, partition_store& store, const replicated_transactions& transactions,
              ephemeral_space& ephemeral_keys, const participant& transactions_here, history_hold& held,
              const changes_limits& limits = {})
      : persistent_(host, store, transactions, held, limits), ephemeral_(host, ephemeral_keys, transactions_here, limits) {}

  // The replica begins to serve the partition.
  void begin(term_id term) { ephemeral_.begin(term); }
  // Refuses the waiting requests.
  void end(const error& why) {
    ephemeral_.end(why);
    persistent_.end(why);
  }

  // The same, but this replica goes on serving.
  void refuse_all(const error& why) {
    ephemeral_.refuse_all(why);
    persistent_.refuse_all(why);
  }

  // Requires a changes_request, and that this replica serves.
  void evaluate(const partition_request& request, instant now) {
    if (std::get<changes_request>(request.op).space == durability::ephemeral) return ephemeral_.evaluate(request, now);
    persistent_.evaluate(request, now);
  }
  // The entry is applied. Costs nothing without waiting requests.
  void on_applied(const write_batch& batch) {
    ephemeral_.on_applied();
    persistent_.on_applied(batch);
  }
  // To be called after entries are applied.
  void answer_due(instant now) { persistent_.answer_due(now); }
  bool has_slice() const { return persistent_.has_slice(); }
  // Like answer_due(), for ephemeral keys, after every step.
  void answer_ephemeral(instant now) { ephemeral_.answer_due(now); }
  // To be called a few times a second. `now_ms`: Unix time by the partition's clock.
  void sweep(std::uint64_t now_ms, instant now) {
    ephemeral_.sweep(now);
    persistent_.sweep(now_ms, now);
  }
  // The client disconnected or lost the right to read.
  void forget(std::uint64_t origin) {
    persistent_.forget(origin);
    ephemeral_.forget(origin);
  }

  std::size_t waiting() const { return persistent_.waiting() + ephemeral_.waiting(); }
  // Holds the history after the positions of waiting watches, since they return with those if the leader changes.
  void hold_positions() { persistent_.hold_positions(); }
  // Number of changes sent.
  std::uint64_t told() const { return persistent_.told() + ephemeral_.told(); }
  void check_invariants() const {
    persistent_.check_invariants();
    ephemeral_.check_invariants();
  }

 private:
  persistent_feed persistent_;
  ephemeral_feed ephemeral_;
};

}  // namespace kahuna::kv
