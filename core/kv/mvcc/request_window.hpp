// What a partition remembers of writes, so that a retry of one gets the first answer and is not applied again: of all that
// were accepted, and of refused ones that were sent more than once (an earlier attempt may still come).
//
// Part of the replicated state: changed only by applying log entries, and the same on every replica at the same index.
// Bounded: a client's answered requests are forgotten (its floor says which), and a client that was not heard of for
// `retention` of service (served_time.hpp) is forgotten whole. A request older than that is refused before it gets here
// (partition_core), so that forgetting never lets one be applied twice.
//
// Memory holds the answers of recent clients only. Of the others it holds 16 bytes each, for forgetting them in order; their answers
// are in the store, from where why_not_recalled() brings them back. Which answers are in memory differs between replicas, and changes no result.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include "core/api/operation.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/mvcc/write_batch.hpp"

namespace kahuna::kv {

class request_window {
 public:
  static constexpr std::uint64_t retention_ms = 300'000;
  // Beyond so many clients, forgetting keeps pace with the new clients of an entry. All replicas must forget alike.
  static constexpr std::size_t few_clients = 65'536;

  // Takes a client that was stored before a restart. `is_resident`: its answers stay in memory.
  void load(client_window window, bool is_resident = true);

  // Brings the client's answers into memory, if the store has any. What follows requires that of each client that it is asked about.
  // Error: data_corrupted.
  std::optional<error> why_not_recalled(std::uint64_t client, const partition_store& store);
  // Drops all answers from memory. Requires that the store has taken all changes.
  void shed();
  // Whether some clients' answers are in the store alone.
  bool has_shed() const { return clients_.size() != by_activity_.size(); }
  // About how much memory the answers take.
  std::size_t resident_bytes() const;

  enum class verdict : std::uint8_t {
    fresh,      // not seen: evaluate it
    answered,   // judged before: `result` is its answer
    forgotten,  // below the client's floor: its answer has been heard, whoever sends it again is late
  };
  struct lookup_result {
    verdict what = verdict::fresh;
    write_result result;
  };
  lookup_result lookup(std::uint64_t client, std::uint64_t sequence) const;

  // How many results are kept of a client, those below `floor` left out: they go with its next write.
  std::size_t results_of(std::uint64_t client, std::uint64_t floor) const;
  // Of all clients in memory.
  std::size_t results() const { return results_; }
  // Whether the next entry, with this stamp and this write_batch::unserved_ms, will forget somebody.
  bool has_overdue(timestamp stamp, std::uint64_t unserved_ms = 0) const {
    return !by_activity_.empty() && unix_ms(by_activity_.begin()->first) + retention_ms + unserved_ms < unix_ms(stamp);
  }
  std::size_t clients() const { return by_activity_.size(); }
  bool has_client(std::uint64_t client) const { return clients_.contains(client); }
  // All that it remembers, as updates for an empty one.
  std::vector<window_update> as_updates() const;

  // The same for a window that is stored nowhere: that of ephemeral keys, one write at a time. Beyond `clients_max` the client
  // that was silent longest is forgotten early.
  void note(std::uint64_t client, std::uint64_t floor, const write_result& result, timestamp stamp, std::size_t clients_max,
            std::uint64_t unserved_ms = 0);
  // Whether a request that was first sent then may be one of a client that was forgotten early.
  bool may_have_forgotten(timestamp issued_at) const { return unix_ms(issued_at) < forgotten_below_ms_; }

  // Returns false if a result has replaced one with its number. That happens only at a follower, whose leader has heard of
  // format level 7 later and has forgotten the client sooner.
  bool apply(const std::vector<window_update>& updates, timestamp stamp, std::uint64_t unserved_ms = 0);

  // What apply() has changed since this was called last.
  window_changes take_changes();

 private:
  bool take(std::uint64_t client, std::uint64_t floor, const std::vector<write_result>& results, timestamp stamp);
  void forget_overdue(timestamp stamp, std::uint64_t unserved_ms, std::size_t most);
  void forget_oldest();
  void count(const client_window& window, bool is_added);

  absl::flat_hash_map<std::uint64_t, client_window> clients_;  // in an order that differs between processes
  std::size_t results_ = 0;
  std::size_t receipt_bytes_ = 0;
  absl::btree_set<std::pair<timestamp, std::uint64_t>> by_activity_;  // (last_active, client) of every client
  std::vector<std::uint64_t> changed_;                                // clients, some maybe more than once
  std::uint64_t forgotten_below_ms_ = 0;                              // Unix time
};

// Whether `result` belongs to another request than this one, which only has its number.
bool is_of_another_request(const write_result& result, request_digest digest);

// The answer of a repeated write, as the first one had it.
operation_response repeated_answer(const operation& op, const write_result& result);

}  // namespace kahuna::kv
