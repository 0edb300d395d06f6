// The original's calls that begin and end a transaction, and that lock within it.
#include <algorithm>
#include <chrono>
#include <utility>

#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

step_done answering_with(key_outcome success, answered<plain_answer> done) {
  return [success, done = std::move(done)](const kv::operation_response& response) {
    const auto* failure = std::get_if<error>(&response);
    done(failure != nullptr ? refused<plain_answer>(*failure) : plain_answer{{success}});
  };
}

void run_step(const backend_pointer& cluster, const stamp& id, kv::transaction_step step, key_outcome success,
              answered<plain_answer> done) {
  submit_step(cluster, id, std::move(step), {}, answering_with(success, std::move(done)));
}

// Its receiver looks only at whether it is an error.
kv::operation_response response_for(const std::optional<error>& failure) {
  return failure ? kv::operation_response(*failure) : kv::rollback_response{};
}

void grant(const backend_pointer& cluster, const stamp& id, key_outcome success, const answered<plain_answer>& done) {
  cluster->with_transactions([name = transaction_name{cluster->user_name(), id}](
                                 open_transactions& all, const step_done& then) { then(response_for(all.why_not_open(name))); },
                             answering_with(success, done));
}

}  // namespace

void submit_step(const backend_pointer& cluster, const stamp& id, kv::transaction_step step, operation_id operation,
                 step_done done) {
  cluster->with_transactions(
      [name = transaction_name{cluster->user_name(), id}, step = std::move(step), operation](
          open_transactions& all, const step_done& then) mutable { all.submit(name, std::move(step), operation, then); },
      std::move(done));
}

// As in the original, a timeout that is too long is shortened.
void serve_start(const backend_pointer& cluster, start_request asked, answered<start_answer> done) {
  if (asked.mode != locking::pessimistic && asked.mode != locking::optimistic)
    return done(refused<start_answer>(key_outcome::invalid, "lockingType: expected 0 (pessimistic) or 1 (optimistic)"));
  client::transaction_options options;
  if (asked.mode == locking::optimistic) options.locking = kv::locking_mode::optimistic;
  if (asked.timeout_ms > 0)
    options.timeout = std::chrono::milliseconds(std::min<std::int64_t>(asked.timeout_ms, kv::transaction_timeout_ms_max));
  cluster->begin(options, [cluster, timeout = options.timeout, as_of = moment_of(asked.as_of),
                           done = std::move(done)](result<step_sender> begun) {
    if (!begun) return done(refused<start_answer>(begun.error()));
    const start_answer answer{{key_outcome::set}, draw_stamp()};
    cluster->with_transactions(
        [name = transaction_name{cluster->user_name(), answer.transaction}, send = std::move(*begun), timeout, as_of](
            open_transactions& all, const step_done& then) { then(response_for(all.add(name, send, timeout, as_of))); },
        [answer, done](const kv::operation_response& added) {
          const auto* failure = std::get_if<error>(&added);
          done(failure != nullptr ? refused<start_answer>(*failure) : answer);
        });
  });
}

void serve_commit(const backend_pointer& cluster, end_request asked, answered<plain_answer> done) {
  run_step(cluster, asked.transaction, kv::commit_step{}, key_outcome::committed, std::move(done));
}

void serve_rollback(const backend_pointer& cluster, end_request asked, answered<plain_answer> done) {
  run_step(cluster, asked.transaction, kv::rollback_step{}, key_outcome::rolled_back, std::move(done));
}

void serve_lock_key(const backend_pointer& cluster, key_lock_request asked, answered<plain_answer> done) {
  if (auto why = refusal_of<plain_answer>(asked)) return done(std::move(*why));
  kv::lock_step step{{{space_of(asked.space), std::move(asked.key.value), kv::lock_demand::exclusive}}};
  run_step(cluster, asked.transaction, std::move(step), key_outcome::locked, std::move(done));
}

// The list that follows locks its bucket, and the commit validates it.
void serve_lock_keys(const backend_pointer& cluster, within_transaction asked, answered<plain_answer> done) {
  grant(cluster, asked.transaction, key_outcome::locked, done);
}

// Locks are held until the transaction ends.
void serve_release(const backend_pointer& cluster, within_transaction asked, answered<plain_answer> done) {
  grant(cluster, asked.transaction, key_outcome::unlocked, done);
}

}  // namespace kahuna::ports::original
