// Answers watches of a partition's persistent keys and locks, from the list of changes (partition_store::walk_changes).
//
// Invariants, besides those of watch_feed:
//   1. only applied changes are sent, so no later leader contradicts them, and answers need no lease. Only the first answer of
//      a watch "from now on" is confirmed like a read, to follow everything acknowledged.
//   2. no open promise below the stamp of an answer writes in its range, or has read a key there that expired since.
//   3. the list has all expiries in the watched range, also of versions older than the list.
//   4. each request of a watch holds the history after its position, as a read of a past moment does. The program's
//      own position is often older, since a port passes positions on only with changes and heartbeats.
#pragma once

#include "core/kv/coordination/watch_feed.hpp"
#include "core/kv/mvcc/history_hold.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/mvcc/replicated_transactions.hpp"

namespace kahuna::kv {

class persistent_feed final : public watch_feed {
 public:
  // All must outlive it.
  persistent_feed(participant_host& host, partition_store& store, const replicated_transactions& transactions,
                  history_hold& held, const changes_limits& limits)
      : watch_feed(host, limits), store_(store), transactions_(transactions), held_(held) {}

  // These functions are as in change_feed.
  void end(const error& why);
  void on_applied(const write_batch& batch);
  void answer_due(instant now);
  void sweep(std::uint64_t now_ms, instant now);
  void hold_positions();
  using watch_feed::check_invariants;

 private:
  early_answer judge(const changes_request& asked) override;
  timestamp newest() const override { return store_.applied_stamp(); }
  timestamp resolved(const changes_request& range) const override;
  timestamp kept_after(const changes_request& range) const override { return changes_kept_after(store_, range); }
  result<changes_response> page(const changes_request& range, timestamp after, timestamp upto) const override;
  timestamp position(timestamp at_least) override;
  duration wait_max() const override;
  result<changes_response> first_answer(const watch_table::wait& of, timestamp reached) const override;
  void send(std::uint64_t origin, changes_response response, instant now) override;

  void hold(const changes_request& range, timestamp position) const;
  timestamp close(timestamp stamp);
  void note_expiries();
  bool is_expiry_ahead(std::uint64_t now_ms);

  partition_store& store_;
  const replicated_transactions& transactions_;
  history_hold& held_;
  timestamp expiries_noted_{};  // expiries up to here are noted in the table
  timestamp closing_{};         // not 0: the stamp of a proposed entry, perhaps not applied yet
  bool is_collected_ = false;   // versions were collected, so waits are short
};

}  // namespace kahuna::kv
