// Runs a transaction that came in one request, on a working set: a list of operations, a script, or Redis's commands.
//
// Pure. The transaction manager drives it under locks. The leader of a log drives it in one turn
// (core/kv/partition/whole_transaction_runner.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/api/validation.hpp"
#include "core/kv/txn/working_set.hpp"
#include "core/script/machine.hpp"

namespace kahuna::redis {
class evaluation;
}

namespace kahuna::kv {

struct whole_limits {
  limits bounds{};
  std::size_t written_bytes_max = bounds.transaction_bytes_max();
  std::size_t answered_bytes_max = bounds.transaction_bytes_max();
  std::size_t commands_max = redis_commands_max;  // a pipeline ends after so many
};

// A script may take this many steps as soon as its keys are there, however many others are running.
inline constexpr std::uint64_t script_steps_at_once = 500;
// A longer one continues in slices of this many steps.
inline constexpr std::uint64_t script_slice_steps = 10'000;

class whole_transaction {
 public:
  // Requires is_whole(step). `clock_lag_ms` is added to each lifetime (core/kv/coordination/paused_clock.hpp). A script that is
  // invalid has ended at once.
  whole_transaction(const transaction_step& step, whole_limits limits, std::int64_t clock_lag_ms);
  ~whole_transaction();

  // The keys that the working set must have, and what it needs of each.
  const wanted_keys& wanted() const { return wanted_; }
  // Returns how much a returned value adds to the answer at least, and the error if that is too large.
  std::size_t answered_bytes_of(const shared_bytes& value) const;
  error answer_too_large() const;
  // The buckets whose present keys it may read. The lock is exclusive if it may also write one of those keys.
  const std::map<key_name, lock_demand>& wanted_buckets() const { return wanted_buckets_; }
  // Whether it has a write among its statements. Its answer is kept then, whether or not that write is reached or done.
  bool may_write() const { return may_write_; }
  // Whether it may read buckets or history, which no working set has.
  bool reads_beyond_keys() const { return reads_beyond_keys_; }

  // Runs until it has ended, or has used up `steps`, which it lowers. Returns a read of a bucket or of history, if it needs
  // one; take() gets the answer. If it ends without committing, `keys` has no writes.
  const script::request* run(working_set& keys, timestamp& stamp, std::uint64_t& steps);
  void take(operation_response answered);

  bool has_ended() const { return answer_.has_value(); }
  // Requires has_ended(). Returns the answer without its commit timestamp (kept_answer.hpp).
  operation_response take_answer();

  std::size_t kept_bytes() const;

 private:
  template <class Request>
  result<step_answer> evaluate(working_set& keys, const Request& request, timestamp& stamp) const;
  operation_response run_operations(working_set& keys, timestamp& stamp) const;
  const script::request* run_script(working_set& keys, timestamp& stamp, std::uint64_t& steps);
  template <class Request>
  script::answer evaluate_for_script(working_set& keys, const Request& request, timestamp& stamp) const;
  void run_redis(working_set& keys, timestamp stamp, std::uint64_t& steps);

  whole_limits limits_;
  std::int64_t clock_lag_ms_ = 0;
  std::vector<step_operation> operations_;
  std::optional<script::machine> machine_;
  std::unique_ptr<redis::evaluation> redis_;
  timestamp redis_began_{};  // the start of the millisecond at which its keys were judged
  wanted_keys wanted_;
  std::map<key_name, lock_demand> wanted_buckets_;
  bool may_write_ = false;
  bool reads_beyond_keys_ = false;
  bool has_begun_ = false;
  std::optional<operation_response> answer_;
};

}  // namespace kahuna::kv
