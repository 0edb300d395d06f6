// The clients' side of transactions: each transaction_request brings one step, of one operation or several, to the anchor's
// partition; a commit or rollback is the last (docs/internals/transactions.md). Each step can be repeated without harm.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/api/key_operation.hpp"
#include "core/api/redis_operation.hpp"
#include "core/api/script_operation.hpp"
#include "core/api/transaction_id.hpp"
#include "core/base/fields.hpp"
#include "core/base/variant_class.hpp"

namespace kahuna::kv {

// The numbers are on the wire: never change or reuse one.
enum class locking_mode : std::uint8_t { pessimistic = 0, optimistic = 1 };

inline constexpr std::uint32_t transaction_timeout_ms_default = 5'000;
inline constexpr std::uint32_t transaction_timeout_ms_max = 600'000;

// Reads a user's number: below 2^52 it is Unix time in ms, and means its last stamp; otherwise it is a commit timestamp.
constexpr timestamp moment_of(std::uint64_t number) {
  return timestamp{number < (std::uint64_t{1} << 52) ? (number << 16) | 0xFFFF : number};
}

// --- client and anchor --------------------------------------------------------------------------------------------

struct transaction_header {
  txn::transaction_id id;
  partition_id anchor;
  locking_mode locking = locking_mode::pessimistic;
  std::uint32_t timeout_ms = transaction_timeout_ms_default;  // from the first step to the rollback

  KAHUNA_FIELDS(transaction_header, id, anchor, locking, timeout_ms)
};

// The numbers are on the wire: never change or reuse one.
enum class lock_demand : std::uint8_t { none = 0, shared = 1, exclusive = 2 };

struct wanted_lock {
  durability space = durability::persistent;
  std::string key{};
  lock_demand lock = lock_demand::exclusive;  // shared to read it, exclusive to write it

  KAHUNA_FIELDS(wanted_lock, space, key, lock)
};

// Reads keys that the transaction will need, and locks them in the order of their names if it is pessimistic. Transactions that
// begin with this step therefore never deadlock.
struct lock_step {
  std::vector<wanted_lock> locks;  // 1 to locks_max

  KAHUNA_FIELDS(lock_step, locks)
};

inline constexpr std::size_t locks_max = 256;

// The operations allowed in several_step. The order is on the wire: append only.
class step_operation
    : public std::variant<set_request, get_request, exists_request, delete_request, extend_request, wanted_lock, add_request,
                          require_request> {
  KAHUNA_VARIANT(step_operation)
};

// Several operations in one request, done in order once all their keys are read, and locked if the transaction is pessimistic;
// each sees the earlier ones' writes. Keys of different partitions are read at the same time. An error applies to the whole
// step, of which nothing was done then; after a failed condition the others continue.
struct several_step {
  std::vector<step_operation> operations;  // 1 to operations_max; reads see the present state

  KAHUNA_FIELDS(several_step, operations)
};

inline constexpr std::size_t operations_max = 512;

// The order is on the wire: append only.
class write_request : public std::variant<set_request, delete_request, extend_request, add_request> {
  KAHUNA_VARIANT(write_request)
};

// Writes, then commits. If one of the writes is not done, nothing is committed (commit_refusal).
struct write_and_commit_step {
  std::vector<write_request> writes;  // 1 to operations_max

  KAHUNA_FIELDS(write_and_commit_step, writes)
};

struct commit_step {
  friend bool operator==(const commit_step&, const commit_step&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// Commits, and has the anchor keep `receipt` under the request's identity, even if nothing is written. If a commit is known under
// that identity, this transaction is rolled back instead, and the answer has the first commit's timestamp and receipt. So a server
// can run a caller's transaction again for each retry, and at most one run commits (ports/api/transactions.cpp).
struct commit_with_receipt {
  shared_bytes receipt;  // 1 to receipt_bytes_max; the cluster does not read it

  KAHUNA_FIELDS(commit_with_receipt, receipt)
};

inline constexpr std::size_t receipt_bytes_max = 17 << 10;

// A whole transaction in one request, so always step 1. The operations are done in order, and each sees the earlier ones' writes. If
// one of the writes is not done, nothing is committed. Deleting an absent key counts as done, unless the deletion has a condition.
struct run_and_commit_step {
  std::vector<step_operation> operations;  // as in several_step

  KAHUNA_FIELDS(run_and_commit_step, operations)
};

struct rollback_step {
  friend bool operator==(const rollback_step&, const rollback_step&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// The order is on the wire: append only.
class transaction_step
    : public std::variant<set_request, get_request, exists_request, delete_request, extend_request, get_by_bucket_request,
                          commit_step, rollback_step, lock_step, several_step, write_and_commit_step, add_request,
                          require_request, commit_with_receipt, run_and_commit_step, script_step, redis_step> {
  KAHUNA_VARIANT(transaction_step)
};

// A whole transaction with at most this many keys can run in one turn of its leader, without locks.
inline constexpr std::size_t runner_keys_max = 64;

// Whether the step is a whole transaction (docs/internals/transactions.md, "A transaction in one request").
inline bool is_whole(const transaction_step& step) {
  return std::holds_alternative<run_and_commit_step>(step) || std::holds_alternative<script_step>(step) ||
         std::holds_alternative<redis_step>(step);
}

inline bool is_commit(const transaction_step& step) {
  return std::holds_alternative<commit_step>(step) || std::holds_alternative<write_and_commit_step>(step) ||
         std::holds_alternative<commit_with_receipt>(step) || is_whole(step);
}

// Whether it reads history: a fixed revision, or as of a moment. Such a read locks nothing and is not validated.
template <class Request>
bool is_of_history([[maybe_unused]] const Request& request) {
  bool is_of_history = false;
  if constexpr (requires { request.at_revision; }) is_of_history = request.at_revision.has_value();
  if constexpr (requires { request.as_of; }) is_of_history = is_of_history || request.as_of != timestamp{};
  return is_of_history;
}

// The lock that an operation takes on its key in a pessimistic transaction.
template <class Request>
lock_demand demand_of([[maybe_unused]] const Request& request) {
  if constexpr (std::is_same_v<Request, require_request>)
    return lock_demand::none;  // the next holder need not wait for a stopped one, whose commit fails because its lock is lost
  else if constexpr (requires { request.as_of; })
    return lock_demand::shared;
  else if constexpr (requires { request.lock; })
    return request.lock;
  else if constexpr (std::is_same_v<Request, redis_key>)
    return request.is_written ? lock_demand::exclusive : lock_demand::shared;
  else
    return lock_demand::exclusive;
}

// Calls `visit` with each operation of the step that names a key, in order. For those of a script, see script_names.hpp.
template <class Visit>
void for_each_keyed(const transaction_step& step, Visit visit) {
  std::visit(
      [&](const auto& s) {
        if constexpr (requires { s.locks; })
          for (const auto& lock : s.locks) visit(lock);
        else if constexpr (requires { s.operations; })
          for (const auto& operation : s.operations) std::visit(visit, operation);
        else if constexpr (requires { s.writes; })
          for (const auto& write : s.writes) std::visit(visit, write);
        else if constexpr (requires { s.keys; })
          for (const auto& key : s.keys) visit(key);
        else if constexpr (requires { s.key; })
          visit(s);
      },
      step);
}

// A step of a transaction. Number 1 begins it; a repeated step gets the same answer, and another step under its number is refused.
// The answer is that of the operation, several_response, commit_response, commit_refusal, rollback_response, lock_response,
// run_and_commit_response, script_response, redis_response, or an error; `aborted` if the transaction is over.
// A rollback is accepted under any number.
struct transaction_request {
  static constexpr operation_row row{.name = "transaction"};

  transaction_header transaction;
  std::uint32_t number = 1;  // rises by one from step to step
  std::uint64_t heard = 0;   // digest of all earlier answers (answer_digest.hpp): only their coordinator can continue
  transaction_step step;

  KAHUNA_FIELDS(transaction_request, transaction, number, heard, step)
};

struct commit_response {
  timestamp modified;  // the commit timestamp; without writes: a moment at which everything read was true
  shared_bytes receipt{};  // to a repeated commit_with_receipt: the first one's. Empty: this transaction has committed

  friend bool operator==(const commit_response&, const commit_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& modified;
    if (class_version >= 1) archive& receipt;
  }
};

struct lock_response {
  friend bool operator==(const lock_response&, const lock_response&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// The answer types of step_operation; that of require_request is lock_response. The order is on the wire: append only.
class step_answer
    : public std::variant<set_response, get_response, exists_response, delete_response, extend_response, lock_response,
                          add_response> {
  KAHUNA_VARIANT(step_answer)
};

struct several_response {
  std::vector<step_answer> answers;  // one for each operation, in order

  KAHUNA_FIELDS(several_response, answers)
};

// The answer to a commit of which one write was not done: its condition failed, or there was nothing to extend. (Deleting an
// absent key counts as done.) Nothing is committed, and the transaction is over.
struct commit_refusal {
  static constexpr bool is_done() { return false; }

  std::uint32_t write = 0;  // index of the write, from 0
  step_answer answer;

  KAHUNA_FIELDS(commit_refusal, write, answer)
};

struct run_and_commit_response {
  bool is_done() const { return !refused; }

  timestamp modified{};                    // as in commit_response; 0 if a write was refused
  std::optional<std::uint32_t> refused{};  // the index of the first write that was not done; nothing is committed then
  std::vector<step_answer> answers{};      // one for each operation, also after a refused one
  // This answers a repeated request, and the first answer was too long to be kept: `answers` is empty.
  bool are_answers_omitted = false;

  KAHUNA_FIELDS(run_and_commit_response, modified, refused, answers, are_answers_omitted)
};

struct rollback_response {
  friend bool operator==(const rollback_response&, const rollback_response&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// Reads the clock of a partition's leader: everything acknowledged there before has a stamp at or below the answer.
struct read_clock_request {
  using response_type = struct clock_response;
  static constexpr operation_row row{.name = "read_clock"};

  partition_id partition;
  // The nodes keep the history of these keys for reads as of the answer.
  std::optional<key_range> held = key_range{};

  friend bool operator==(const read_clock_request&, const read_clock_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & partition;
    if (class_version >= 1) archive & held;
  }
};

struct clock_response {
  timestamp now;

  KAHUNA_FIELDS(clock_response, now)
};

}  // namespace kahuna::kv
