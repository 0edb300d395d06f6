// The manager's part in a transaction that came in one request and could not be run in one turn (whole_transaction.hpp).
//
// Its keys are read and locked as those of any step. Then it runs, a long script in slices, and commits with its answer as the
// receipt. It commits that receipt also if it has thrown or was refused: no other attempt can be applied after this answer.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/txn/kept_answer.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"

namespace kahuna::kv {

bool transaction_manager_core::begin_whole(transaction& t) {
  const whole_limits limits{options_.bounds, options_.written_bytes_max, options_.answered_bytes_max, t.commands_max};
  t.whole = std::make_unique<whole_transaction>(t.step, limits, t.clock_lag_ms);
  // Its abort is then recorded in the log: a copy of the request that is run in one turn would not learn of it otherwise.
  if (t.whole->may_write()) t.commit_identity.attempt = std::max(t.commit_identity.attempt, 2u);
  if (!t.whole->has_ended()) return count_whole(t);
  // An invalid script is invalid for every attempt.
  auto invalid = t.whole->take_answer();
  answer(t, invalid);
  abort(t, "its script is invalid", false, std::move(invalid));
  return false;
}

bool transaction_manager_core::count_whole(transaction& t) {
  const auto bytes = t.whole->kept_bytes();
  if (bytes > t.whole_bytes && !may_keep(t, bytes - t.whole_bytes)) return false;
  kept_bytes_ = kept_bytes_ - t.whole_bytes + bytes;
  t.whole_bytes = bytes;
  return true;
}

void transaction_manager_core::run_whole(transaction& t, std::uint64_t& steps) {
  const auto written_before = t.written_bytes;
  const auto* needed = t.whole->run(t, stamp_, steps);
  kept_bytes_ = kept_bytes_ - written_before + t.written_bytes;
  if (!count_whole(t)) return;
  if (t.whole->has_ended()) return commit_whole(t);
  if (needed == nullptr) {
    KAHUNA_SOMETIMES("transaction.script_yields");
    t.is_runnable = true;
    return running_.push_back(t.header.id);
  }
  std::visit(
      [&]<class Request>(const Request& request) {
        if constexpr (std::is_same_v<Request, get_by_bucket_request>)
          run_list(t, request);
        else if constexpr (std::is_same_v<Request, get_request>)
          read_history(t, request);
        else if constexpr (std::is_same_v<Request, exists_request>)
          ask_history(t, request.key, request);
      },
      *needed);
}

// The script continues in a later turn, since an answer may come at once, any number of times.
void transaction_manager_core::take_read_of_whole(transaction& t, operation_response response) {
  t.whole->take(std::move(response));
  t.is_runnable = true;
  running_.push_back(t.header.id);
}

// The scripts share one slice. Each counts for some steps, so that a turn is short however many there are.
void transaction_manager_core::continue_scripts() {
  auto steps = script_slice_steps;
  for (auto left = running_.size(); left != 0 && steps != 0; --left) {
    const auto found = transactions_.find(running_.front());
    running_.pop_front();
    if (found == transactions_.end() || !std::exchange(found->second.is_runnable, false)) continue;
    run_whole(found->second, steps);
    steps -= std::min(steps, script_steps_at_once);
  }
}

void transaction_manager_core::commit_whole(transaction& t) {
  auto& outcome = t.outcome.emplace(t.whole->take_answer());
  if (t.whole->may_write() && (t.has_writes() || !KAHUNA_PLANTED("transaction.refused_whole_not_kept")))
    t.commit_identity.receipt = receipt_of(options_.receipts, outcome);
  t.whole.reset();
  const auto bytes = payload_bytes(outcome);
  kept_bytes_ = kept_bytes_ - t.whole_bytes + bytes;
  t.whole_bytes = bytes;
  start_commit(t);
}

}  // namespace kahuna::kv
