// A request as it reaches a partition's leader, its reply, and what the partition tells its transaction manager.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/api/request_summary.hpp"
#include "core/base/time.hpp"
#include "core/kv/mvcc/write_batch.hpp"

namespace kahuna::kv {

// What a client's request is known by, so that it is applied once however often it comes.
struct request_identity {
  std::uint64_t client = 0;
  std::uint64_t sequence = 0;  // unique within the client
  std::uint32_t attempt = 1;  // how often the client has sent it, this time included
  std::uint64_t floor = 0;    // below it the client waits for no answer that the partition keeps (has_kept_answer)
  timestamp issued_at;        // when the client first sent it, by its estimate of the cluster's clock
  request_digest digest = 0;  // set by the partition when the request arrives
  shared_bytes receipt{};     // of a commit_with_receipt or a whole transaction: kept with the answer
  bool is_whole = false;      // set by the manager: the receipt is the answer (kept_answer.hpp)
};

// A client's operation as it reaches the replica that should lead its partition.
struct partition_request : request_identity {
  std::uint64_t origin = 0;  // of the asker; comes back with the reply. See is_from_manager()
  term_id term;               // of an ephemeral write: of the leadership that it is meant for; no other takes it
  operation op;
  bool is_internal = false;  // the system's own: may touch reserved names
  instant deadline{};        // the client does not wait any longer then; instant{}: unknown
  std::uint64_t lost_at_ms = 0;  // Unix time at which the user last lost a right: a transaction whose first step came before is aborted
  // Of a whole transaction, set by the partition.
  std::int64_t clock_lag_ms = 0;  // see paused_clock.hpp
  std::uint32_t waits = 0;        // how often it has waited for another transaction; of any request
  std::uint8_t misses = 0;        // how often it has waited for a fetch; of any request
  bool may_promise = false;       // only the logs of its keys have kept it from running in one turn
  std::size_t commands_max = redis_commands_max;  // a pipeline ends after so many
  // Of a read that a follower may answer. The last two are set from the leader's read_point.
  bool is_for_follower = false;
  log_index read_index{};
  timestamp read_stamp{};
  std::optional<request_cost> cost{};  // from its summary; the admission queue computes one that is missing
};

// Whether a repetition of the request is to get the answer that is kept of it.
inline bool has_kept_answer(const partition_request& request) {
  return has_kept_answer(request.op) && request.sequence != 0 && request.floor <= request.sequence;
}

// What the partition's own transaction manager asks has this bit in its origin; what the gateway asks does not.
inline constexpr std::uint64_t manager_origin = std::uint64_t{1} << 63;
constexpr bool is_from_manager(std::uint64_t origin) { return (origin & manager_origin) != 0; }

// Both are Unix times, of which 0 means never.
constexpr void lower_expiry(std::uint64_t& bound, std::uint64_t to) {
  if (to != 0 && (bound == 0 || to < bound)) bound = to;
}

// A transaction's commits at several partitions, which are one log entry or none. The anchor's comes first, and is answered;
// `pending`: they can't be one entry, and nothing was done.
struct joint_commit {
  std::vector<partition_request> parts;
};

// A request to the leader of a partition, which may be on another node.
struct remote_request {
  std::uint64_t token = 0;  // comes back with the answer
  operation op;
  std::uint32_t budget_ms = 0;
};

struct partition_reply {
  std::uint64_t origin = 0;
  operation_response response;
  instant evaluated_at{};  // instant{}: it did not wait for a quorum afterwards
};

// What the partition's transaction manager is told and asked, in this order.
struct manager_news {
  // This replica serves its partition in this term from now on, with these decisions to be told to their participants; or, with
  // no term, it does not any more, and nothing that was coordinated here goes on.
  struct leadership {
    term_id term;
    std::vector<transaction_record> records;
  };
  std::vector<leadership> changes;
  // Steps of transactions that are anchored here, and questions about such transactions: to be answered by the manager.
  std::vector<partition_request> requests;
  // Transactions of which somebody waits to know the outcome; those that an older one waits for are to end soon.
  struct question {
    txn::transaction_id id;
    term_id term;
    partition_id anchor;
    transaction_query what;
  };
  std::vector<question> questions;
  // To what the manager has asked of this partition.
  std::vector<partition_reply> replies;

  bool is_empty() const { return changes.empty() && requests.empty() && questions.empty() && replies.empty(); }
};

}  // namespace kahuna::kv
