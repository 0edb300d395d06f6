// Runs transactions that came in one request, each in one go and without locks (docs/internals/transactions.md).
//
// Made by the driver of a log for one turn. A transaction is evaluated on the applied state and the writes under way, as a
// single write is, so the next one on the same keys follows at once. Whatever does not fit goes to the anchor's transaction
// manager.
//
// Invariants:
//   1. nothing is read that another transaction has promised to write, and nothing is written that another one has locked.
//   2. all parts of a transaction have one stamp, above all that their partitions have given out, and are in their open
//      batches. The driver proposes these as one entry.
//   3. an answer leaves when that entry is applied. Only an answer that was computed from applied state alone, by a transaction
//      without writes, leaves as that of a read does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "core/kv/txn/partition_request.hpp"
#include "core/kv/txn/transaction_counts.hpp"

namespace kahuna::kv {

class partition_core;
class whole_transaction;
struct lacked_reads;
struct working_set;

class whole_transaction_runner {
 public:
  // Returns a partition of this log; nullptr: it is elsewhere.
  using finder = std::function<partition_core*(partition_id)>;

  // `stamp` is fresh from the node's clock. Requires that no partition has an open batch.
  whole_transaction_runner(finder find, timestamp stamp, instant now);

  // Takes a request of partition_ready::whole. False: its anchor is not in this log, and the driver has to refuse it.
  bool run(partition_request request);

  // Whether the turn has taken a few milliseconds. Further requests are for the next one.
  bool is_spent() const;

  // About how much was added to open batches since take_written().
  std::size_t written_bytes() const { return written_bytes_; }
  // Returns the partitions whose open batches have to be proposed as one entry.
  std::set<partition_id> take_written();

  const transaction_counts& ended() const { return ended_; }

 private:
  using parts = std::map<partition_id, partition_core*>;

  // False: the manager has to run it, and nothing was done.
  bool try_to_run(partition_core& anchor, partition_request& request);
  std::size_t commands_to_run(const partition_core& anchor, const transaction_step& step) const;
  bool find_parts(const partition_core& anchor, const whole_transaction& whole, working_set& keys, parts& all) const;
  static lacked_reads load(const partition_core& anchor, const whole_transaction& whole, const working_set& keys,
                           const parts& all);
  bool pass_others(partition_request& request, const working_set& keys, const parts& all) const;
  enum class reading : std::uint8_t { applied, needs_entry, unfit };
  static reading read(const whole_transaction& whole, working_set& keys, const parts& all, timestamp stamp);
  void write(const working_set& keys, const parts& all, timestamp stamp);

  finder find_;
  timestamp stamp_;
  instant now_;
  std::size_t work_ = 0;
  std::set<partition_id> written_;
  std::size_t written_bytes_ = 0;
  transaction_counts ended_;
};

}  // namespace kahuna::kv
