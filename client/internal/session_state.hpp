// Connects session_core to its client, without keeping it alive. Shared by handles of the session, its locks, and answers under
// way.
//
// Uses one connection. Its thread runs all answers and timers, one after the other; the program's calls run on the program's
// threads.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client_channel.hpp"
#include "client/held_lock.hpp"
#include "client/internal/answers.hpp"
#include "client/internal/machine.hpp"
#include "client/internal/session_core.hpp"
#include "client/process_mark.hpp"
#include "client/session.hpp"
#include "core/api/operation.hpp"

namespace kahuna::client {

std::optional<error> check_session_ttl(std::chrono::milliseconds ttl);
// Whether a request that releases something is repeated. A refused user may be admitted again, and until the session ends only
// this client releases what is attached to it.
bool is_release_retryable(const error& failure);

struct session::state : std::enable_shared_from_this<session::state> {
  state(client_channel reached, session_options wanted);

  // Calls `change` with the core, then reports news and sets the timer.
  template <class Change>
  auto with_core(Change change) {
    const std::lock_guard guard(mutex_);
    const auto now = boot_time_now();
    struct after {
      state& self;
      instant now;
      ~after() {
        self.note_certainty(now);
        self.wake(now);
      }
    } then{*this, now};
    return change(core_, now);
  }

  void set(kv::set_request request, std::function<void(result<kv::attach_response>)> done);
  void end(std::function<void(std::optional<error>)> done);
  // Ends with the client. Returns the client's last requests, which end the session at its partitions.
  std::vector<kv::operation> close();

  // `then` runs once answers from the partition are certain; false: the session has ended.
  void settle(std::uint64_t number, partition_id partition, std::function<void(bool is_current)> then);
  struct insistence {
    instant until;
    std::function<bool()> is_needed;
    // Called with each outcome; `is_last`: the request is not repeated.
    std::function<void(kv::operation_response, bool is_last)> told;
    // The time of each request, which may be sent repeatedly but is applied once; 0: the client's timeout.
    std::chrono::milliseconds timeout{0};
  };
  // Repeats the request until it is answered or finally refused, `is_needed` returns false, or the time is over. `waited`: the
  // pause before this attempt.
  void ask_until_answered(kv::operation op, insistence how, std::chrono::milliseconds waited = {});

  bool is_current(std::uint64_t number);
  timestamp cluster_now();
  void saw(timestamp stamp);
  void keep(const std::shared_ptr<kept_key::state>& key);
  // Asks three times per TTL whether the lock is still held, since anyone who knows its token can release it. Most locks are
  // released before that, and cost no request.
  void check_regularly(const std::shared_ptr<held_lock::state>& lock);

  const process_mark made_in{};
  const client_channel client;
  const std::function<void(session_certainty)> changed;

 private:
  struct settling {
    std::uint64_t number = 0;
    partition_id partition;
    std::function<void(bool)> then;
  };
  struct end_awaited {
    instant deadline;
    std::function<void(std::optional<error>)> done;
  };

  void note_certainty(instant now);
  void wake(instant now);
  void work(instant wanted);
  void send(const session_request& duty);
  void check_locks_later();

  std::mutex mutex_;
  session_core core_;
  cluster_clock clock_;
  session_certainty noted_ = session_certainty::closed;
  std::vector<session_certainty> news_;  // not reported yet
  std::vector<settling> settlings_;
  std::vector<end_awaited> ends_;
  std::vector<std::weak_ptr<kept_key::state>> kept_;
  std::vector<std::weak_ptr<held_lock::state>> checked_locks_;  // not empty: a timer is set
  std::optional<instant> wake_at_;
  bool is_closed_ = false;
};

struct kept_key::state : std::enable_shared_from_this<kept_key::state> {
  state(std::shared_ptr<session::state> session, kv::set_request wanted)
      : of_(std::move(session)), request_(std::move(wanted)) {}

  // Sets the key. `first` gets the first outcome; without it this continues until the key is set, or no longer wanted.
  void put(std::function<void(std::optional<error>)> first = {});
  void session_lost();
  void stop();

 private:
  void put_answered(const result<kv::attach_response>& answer, const std::function<void(std::optional<error>)>& first);
  void erase(std::int64_t revision, std::uint64_t number);

  const std::shared_ptr<session::state> of_;
  const kv::set_request request_;
  std::mutex mutex_;
  std::uint64_t in_session_ = 0;             // the session in which the key is set; 0: it is not set
  std::int64_t revision_ = kv::no_revision;  // set by this object
  std::chrono::milliseconds pause_{0};
  bool is_over_ = false;
};

struct held_lock::state : std::enable_shared_from_this<held_lock::state> {
  std::shared_ptr<session::state> of;
  std::string name{};
  timestamp token{};
  std::uint64_t in_session = 0;
  std::uint64_t claim = 0;
  bool is_timed = false;  // taken with `expires`, in its own session

  mutable std::mutex mutex{};
  instant sure_until{};  // of a timed lock
  instant gone_at{};     // of a timed lock: when it has expired by any clock
  bool is_let_go = false;
  bool is_lost = false;
  using unlock_owed = reply_once<result<kv::release_response>>;
  bool is_asked = false;                                // a request to unlock it is under way
  std::vector<std::shared_ptr<unlock_owed>> unlocks{};  // waiting for its answer

  // A timed lock is held for this time since `sent`.
  void hold_for(std::chrono::milliseconds time, instant sent);
  // `done` gets the first outcome, or an error after a request's timeout; may be empty. This continues to ask, and repeated
  // calls wait for the same answer.
  void unlock(std::function<void(result<kv::release_response>)> done);
  // Asks for the holders, and notes the loss if its token is not among them. False: the lock needs no more checks.
  bool check();

 private:
  void on_unlock_outcome(kv::operation_response response, bool is_last);
};

// Gives up after `options.wait`. `timeout` is that of each request; 0: the session's.
void submit_claim(const std::shared_ptr<session::state>& of, const std::string& name, const lock_options& options,
                  std::function<void(result<held_lock>)> done, std::chrono::milliseconds timeout = {});

}  // namespace kahuna::client
