// Transactions. Each uses one connection, and is run again after a lost conflict.
#include <atomic>
#include <chrono>
#include <mutex>
#include <thread>
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "client/internal/machine.hpp"
#include "core/base/prng.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::client {

namespace {

timestamp wall_clock() { return timestamp_at(unix_now_ms()); }

// A partition waits for a moment at most this far ahead of its clock.
constexpr std::uint64_t moment_ahead_ms_max = 500;

}  // namespace

std::optional<error> client::implementation::wrong_in(const transaction_options& options) {
  if (options.timeout < std::chrono::milliseconds(1) ||
      options.timeout > std::chrono::milliseconds(kv::transaction_timeout_ms_max))
    return error{errc::invalid_argument,
                 "a transaction's timeout is 1 to " + std::to_string(kv::transaction_timeout_ms_max) + " ms"};
  return std::nullopt;
}

transaction_attempts client::implementation::attempts(const transaction_options& wanted) {
  const auto now = wall_clock();
  return transaction_attempts(wanted, now, prng(now.value ^ next_transaction.load()));
}

void client::submit_begin(transaction_options options, std::function<void(result<transaction>)> done) {
  if (auto wrong = implementation::wrong_in(options)) return done(std::move(*wrong));
  implementation_->begin(timeout_, options, std::move(done));
}

void client::implementation::begin(std::chrono::milliseconds timeout, transaction_options options,
                                   std::function<void(result<transaction>)> done) {
  if (auto why = why_unusable()) return done(std::move(*why));
  const auto way = channel(choose_lane(), timeout);
  const auto number = next_transaction.fetch_add(1);
  const auto began_at = options.began_at != timestamp{} ? options.began_at : wall_clock();
  if (options.is_as_of_now && options.as_of == timestamp{})
    return read_clocks(way, [way, options, number, done](result<timestamp> now) mutable {
      if (!now) return done(now.error());
      options.as_of = *now;
      done(transaction(way, options, *now, number));
    });
  if (unix_ms(options.as_of) <= unix_ms(wall_clock())) return done(transaction(way, options, began_at, number));
  // If the cluster's clock has not reached the moment either, all reads would be refused.
  read_clocks(way, [way, options, began_at, number, done](result<timestamp> now) {
    if (now && unix_ms(options.as_of) > unix_ms(*now) + moment_ahead_ms_max)
      return done(error{errc::invalid_argument, "that moment is in the future; begin as of now to read the present state"});
    done(transaction(way, options, began_at, number));
  });
}

result<transaction> client::begin(transaction_options options) {
  return implementation_->wait_for_read<result<transaction>>(timeout_,
                                                             [&](auto done) { submit_begin(options, std::move(done)); });
}

result<timestamp> client::read_clock() { return read_clock_for(key_range{}); }

result<timestamp> client::read_clock_for(const std::optional<key_range>& keys) {
  return implementation_->wait_for_read<result<timestamp>>(timeout_, [&](auto done) {
    if (auto why = implementation_->why_unusable()) return done(std::move(*why));
    read_clocks(implementation_->channel(implementation_->choose_lane(), timeout_), std::move(done), keys);
  });
}

void client::submit_clock_of(std::span<const std::string> keys, kv::durability space,
                             std::function<void(result<timestamp>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  read_clocks_of(implementation_->channel(implementation_->choose_lane(), timeout_), keys, space, std::move(done));
}

// Each new attempt first locks the keys that earlier ones touched.
result<kv::commit_response> client::run_transaction(const std::function<std::optional<error>(transaction&)>& body,
                                                    transaction_options options) {
  if (auto wrong = implementation::wrong_in(options)) return *wrong;
  const auto deadline = std::chrono::steady_clock::now() + timeout_;
  auto attempts = implementation_->attempts(options);
  for (;;) {
    auto begun = begin(attempts.options());
    if (!begun) return begun.error();
    transaction& attempt = *begun;
    auto failure = attempts.locks().empty() ? std::nullopt : attempt.lock(attempts.locks());
    if (!failure) failure = body(attempt);
    if (!failure) {
      auto committed = attempt.commit();
      if (committed) return committed;
      failure = committed.error();
    }
    if (failure->code != errc::aborted || attempt.refusal()) return *failure;
    const auto pause = attempts.lost(attempt.touched());
    if (std::chrono::steady_clock::now() + pause >= deadline) return *failure;
    std::this_thread::sleep_for(pause);
  }
}

// The attempts of one submit_transaction(). Owned by the callback that continues it. If the client ends and destroys the
// callback, the destructor answers.
struct client::running_transaction : std::enable_shared_from_this<running_transaction> {
  running_transaction(std::shared_ptr<implementation> of, transaction_options options)
      : owner(std::move(of)), attempts(owner->attempts(options)) {}
  running_transaction(const running_transaction&) = delete;
  running_transaction& operator=(const running_transaction&) = delete;
  ~running_transaction() {
    if (done) finish(closed_error());
  }

  // A transaction as of now gets a new moment for each attempt.
  void begin_attempt() {
    owner->begin(timeout, attempts.options(), [self = shared_from_this()](result<transaction> begun) {
      if (!begun) return self->finish(begun.error());
      self->attempt.emplace(std::move(*begun));
      self->run_attempt();
    });
  }

  void run_attempt() {
    auto self = shared_from_this();
    ++attempt_number;
    const auto run_body = [self] {
      const auto ended = [self, number = self->attempt_number.load()](std::optional<error> failure) {
        if (number == self->attempt_number && !self->is_body_over.exchange(true)) self->body_ended(std::move(failure));
      };
      if (!call_back(self->body, *self->attempt, ended))
        ended(error{errc::invalid_argument, "the transaction's body has thrown an exception, so nothing was committed"});
    };
    is_body_over = false;
    if (attempts.locks().empty()) return run_body();
    attempt->submit(kv::lock_step{attempts.locks()}, [self, run_body](kv::operation_response response) {
      if (auto* failure = std::get_if<error>(&response)) return self->on_outcome(std::move(*failure));
      run_body();
    });
  }

  void body_ended(std::optional<error> failure) {
    if (failure) return on_outcome(std::move(*failure));
    attempt->submit(kv::commit_step{}, [self = shared_from_this()](kv::operation_response response) {
      if (const auto* refusal = std::get_if<kv::commit_refusal>(&response)) return self->finish(error_of(*refusal));
      self->on_outcome(answer_as<kv::commit_response>(std::move(response)));
    });
  }

  void on_outcome(result<kv::commit_response> outcome) {
    if (outcome || outcome.error().code != errc::aborted) return finish(std::move(outcome));
    const auto pause = attempts.lost(attempt->touched());
    if (std::chrono::steady_clock::now() + pause >= deadline) return finish(std::move(outcome));
    owner->run_later(pause, [self = shared_from_this()] { self->begin_attempt(); });
  }

  void finish(result<kv::commit_response> outcome) { call_back(std::exchange(done, nullptr), std::move(outcome)); }

  std::shared_ptr<implementation> owner;
  transaction_attempts attempts;
  std::chrono::milliseconds timeout{0};
  std::chrono::steady_clock::time_point deadline;
  std::function<void(transaction&, attempt_ended)> body;
  std::function<void(result<kv::commit_response>)> done;
  std::optional<transaction> attempt;
  // A body may throw on the caller's thread while the answer to one of its steps ends it on the client's.
  std::atomic<std::uint64_t> attempt_number{0};
  std::atomic<bool> is_body_over{false};
};

void client::submit_transaction(std::function<void(transaction&, attempt_ended)> body, transaction_options options,
                                std::function<void(result<kv::commit_response>)> done) {
  if (auto wrong = implementation::wrong_in(options)) return done(std::move(*wrong));
  auto running = std::make_shared<running_transaction>(implementation_, options);
  running->timeout = timeout_;
  running->deadline = std::chrono::steady_clock::now() + timeout_;
  running->body = std::move(body);
  running->done = std::move(done);
  running->begin_attempt();
}

}  // namespace kahuna::client
