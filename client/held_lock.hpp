// A lock as its holder sees it.
//
//   auto held = kahuna.lock("orders/writer", {.wait = 30s, .note = "10.0.0.7"});
//   if (held && held->is_sure()) store.write(row, held->token());    // the store refuses lower tokens
//
// The lock is held while the client's session lives (client/session.hpp), or for the time given in `expires`. A holder that was
// suspended for longer does not know of the loss until it checks. So the protected data must refuse lower tokens, or be written
// in a transaction that requires the lock (transaction::require).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

struct lock_options {
  std::chrono::milliseconds wait{0};  // how long to wait for the lock, first come, first served; 0: only tries
  std::string note{};                 // shown to others, such as the holder's address
  bool shared = false;                // may be held together with other shared holders
  std::uint32_t of = 0;               // not 0: a semaphore with this many places
  // Holds the lock for this time or until it is unlocked by its token, even if this program ends; 0: while the session lives.
  // For more than 10 s, the call returns only once the lock's partition knows that this program has it.
  std::chrono::milliseconds expires{0};
  // Keeps the lock closed for this time after the session's TTL or `expires`, for writes of this program still under way.
  std::chrono::milliseconds delay{0};
};

class [[nodiscard]] held_lock {
 public:
  struct state;

  explicit held_lock(std::shared_ptr<state> shared) : state_(std::move(shared)) {}
  held_lock(held_lock&&) noexcept = default;
  held_lock& operator=(held_lock&& other) noexcept;
  // Unlocks it without waiting; a lock taken with `expires` stays.
  ~held_lock();

  const std::string& name() const;
  // Greater than the tokens of all earlier holders.
  timestamp token() const;
  // Whether the lock can't have expired, and is not known to be released. Sends nothing. False: stop working; it may become
  // true again with the same token.
  bool is_sure() const;
  // Whether the lock is known to be lost. If another program has released it by its token, that is known within the session's
  // TTL.
  bool is_lost() const;
  // Waits until is_sure() is false, but at most for `timeout`. Returns is_sure().
  bool wait_while_sure(std::chrono::milliseconds timeout = std::chrono::milliseconds::max()) const;

  // `not held`: the lock was lost, or unlocked by another program. After an error the library continues to ask, and another
  // call waits for that answer.
  result<kv::release_response> unlock();
  // `done` may be empty; it runs once, on a thread of the client's, and must not block.
  void submit_unlock(std::function<void(result<kv::release_response>)> done = {});
  // Makes a lock taken with `expires` expire this long from now.
  result<kv::relock_response> relock(std::chrono::milliseconds expires);

 private:
  std::shared_ptr<state> state_;
};

}  // namespace kahuna::client
