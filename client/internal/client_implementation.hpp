// The parts of a client, for its source files: connection actors, in the client's own actor system or the program's.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "client/client_actor.hpp"
#include "client/client_channel.hpp"
#include "client/internal/answers.hpp"
#include "client/internal/blocking_call.hpp"
#include "client/internal/transaction_attempts.hpp"
#include "client/process_mark.hpp"
#include "messages/connection/broker_system.hpp"

namespace kahuna::client {

struct client::implementation : std::enable_shared_from_this<implementation> {
  struct lane {
    client_handle actor;
    std::shared_ptr<submission_queue> queue = std::make_shared<submission_queue>();
    cluster_found found;
  };

  static constexpr std::chrono::milliseconds timeout_max{60'000};

  static result<std::shared_ptr<implementation>> start(client_options options);

  // Calls `done` once, on the client's thread, when all lanes have met a node or one has failed. This object must live until
  // then.
  void meet_cluster(std::function<void(std::optional<error>)> done);

  ~implementation() { shut_down(); }

  // Called by the client's destructor. This object may live longer, held by answers under way, and an actor system must not be
  // destroyed on one of its own threads, for which it waits.
  void shut_down();
  // Ends the actors. Their handles stay valid: later requests are answered with an error.
  void close();

  // Returns the error with which a new call must end. The actors cannot be left to refuse it, because they outlive close().
  std::optional<error> why_unusable() const {
    if (made_in.is_inherited()) return inherited_error();
    return is_closing ? std::optional(closed_error()) : std::nullopt;
  }

  std::size_t choose_lane() { return next_lane.fetch_add(1, std::memory_order_relaxed) % lanes.size(); }

  void submit(submission&& s) { submit_on(choose_lane(), std::move(s)); }

  void submit_on(std::size_t number, submission&& s) {
    if (made_in.is_inherited()) return s.done(inherited_error());
    auto& lane = lanes[number];
    {
      const std::lock_guard guard(lane.queue->mutex);
      if (!is_closing && !lane.queue->is_abandoned) {
        const bool is_first = lane.queue->waiting.empty();
        lane.queue->waiting.push_back(std::move(s));
        if (is_first) caf::anon_send(lane.actor, submissions_waiting{lane.queue});
        return;
      }
    }
    s.done(closed_error());
  }

  blocking_call blocking(call_limit limit) {
    return {[this](const std::function<void()>& errand) { run_later({}, errand); }, limit};
  }
  // These two are for calls that may consist of many requests.
  template <class Answer, class Start>
  Answer wait_for_read(std::chrono::milliseconds timeout, Start&& start) {
    return blocking(call_limit::per_step(timeout, false)).wait_for<Answer>(std::forward<Start>(start));
  }
  template <class Answer, class Start>
  Answer wait_for_write(std::chrono::milliseconds timeout, Start&& start) {
    return blocking(call_limit::per_step(timeout, true)).wait_for<Answer>(std::forward<Start>(start));
  }

  template <class Request>
  result<typename Request::response_type> call(std::chrono::milliseconds timeout, Request request) {
    kv::operation op = std::move(request);
    auto waiting = blocking(call_limit::within(timeout, kv::is_write(op) || kv::is_claim(op)));
    return answer_as<typename Request::response_type>(
        waiting.wait_for<kv::operation_response>([&](auto done) { submit({std::move(op), timeout, std::move(done)}); }));
  }

  // Returns a channel over that lane. `is_view_told`: see client_core::submit().
  client_channel channel(std::size_t lane, std::chrono::milliseconds timeout, bool is_view_told = false);

  std::shared_ptr<prefix_reading> read(std::chrono::milliseconds timeout, list_query query) {
    return std::make_shared<prefix_reading>(channel(choose_lane(), timeout), std::move(query));
  }

  void submit_list(std::chrono::milliseconds timeout, list_query query, std::function<void(result<key_list>)> done) {
    if (auto why = why_unusable()) return done(std::move(*why));
    caf::anon_send(lanes[choose_lane()].actor, list_submission{std::move(query), timeout, surely_called(std::move(done))});
  }

  void submit_inspection(std::chrono::milliseconds timeout, cluster_submission asked) {
    if (auto why = why_unusable()) return asked.done(std::move(*why));
    asked.patience = std::min(timeout, asked.patience);
    asked.done = surely_called(std::move(asked.done));
    caf::anon_send(lanes.front().actor, std::move(asked));
  }

  static std::optional<error> wrong_in(const transaction_options& options);
  transaction_attempts attempts(const transaction_options& wanted);
  void begin(std::chrono::milliseconds timeout, transaction_options options, std::function<void(result<transaction>)> done);

  // Requires meet_cluster().
  void make_session();

  void run_later(std::chrono::microseconds pause, const std::function<void()>& run) {
    if (made_in.is_inherited()) return;
    auto& lane = lanes.front();
    const std::lock_guard guard(lane.queue->mutex);
    // An actor that has ended drops the errand at once. It gets a copy, so that no destructor submits a request under the lock.
    if (!is_shut_down) caf::anon_send(lane.actor, client_errand{run, pause});
  }

  const process_mark made_in{};
  client_options options;
  std::unique_ptr<messages::broker_system> own_system;  // nullptr: uses the program's
  std::vector<lane> lanes;
  std::atomic<std::size_t> next_lane{0};
  std::atomic<bool> is_ending{false};
  std::atomic<bool> is_closing{false};    // calls are refused
  std::atomic<bool> is_shut_down{false};  // so is run_later(), by which the session reports its end
  std::shared_ptr<kahuna::client::session::state> own_session;
  std::atomic<std::uint64_t> next_transaction{1};
};

}  // namespace kahuna::client
