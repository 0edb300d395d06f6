// Runs transactions over the partitions of one log, so that each takes one entry (docs/internals/transactions.md).
//
// Made by the driver of a log for one turn. A transaction that came in one request is run in one go and without locks. It is
// evaluated on the applied state and the writes under way, as a single write is, so the next one on the same keys follows at
// once. Whatever does not fit goes to the anchor's transaction manager. Of a transaction that a manager has run, only the
// commit is done here.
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
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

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
  // Takes what all partitions of the log owe, and proposes the open batches of the named ones as one entry.
  using proposer = std::function<void(const std::set<partition_id>&)>;

  // `stamp` is fresh from the node's clock. Requires that no partition has an open batch.
  whole_transaction_runner(finder find, proposer propose, timestamp stamp, instant now);

  // Commits and proposes these transactions. Returns the answers for the managers of those that cannot be one entry. The
  // requests that have waited for their locks are evaluated afterwards, and may leave open batches.
  std::vector<std::pair<partition_id, manager_news>> commit_jointly(std::vector<joint_commit> transactions);

  // Takes a request of partition_ready::whole. False: its anchor is not in this log, and the driver has to refuse it.
  bool run(partition_request request);

  // Whether the turn has taken a few milliseconds. Further requests are for the next one.
  bool is_spent() const;

  // Proposes what was written since the last entry. It must be called after the last run().
  void propose();

  const transaction_counts& ended() const { return ended_; }

 private:
  using parts = std::map<partition_id, partition_core*>;

  // Returns why the parts cannot be one entry; nothing is written then.
  std::optional<std::string> commit(joint_commit& wanted);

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
  proposer propose_;
  timestamp stamp_;
  instant now_;
  std::size_t work_ = 0;
  std::set<partition_id> written_;  // these have parts in the next entry
  std::size_t written_bytes_ = 0;   // about the size of those parts
  transaction_counts ended_;
};

}  // namespace kahuna::kv
