// A gRPC call, and how to answer it. Belongs to the server's thread (executor.hpp).
//
// Invariants:
//   - It ends once, by end() or by its last owner's destructor. Calls after that do nothing.
// - After the caller has left, all functions do nothing.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/shared_bytes.hpp"
#include "ports/request.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports {

class rpc_exchange {
 public:
  explicit rpc_exchange(request asked) : asked_(std::move(asked)) {}
  rpc_exchange(const rpc_exchange&) = delete;
  rpc_exchange& operator=(const rpc_exchange&) = delete;
  virtual ~rpc_exchange() { asked_.head.wipe("Authorization"); }

  // Without a body: listen() passes the messages.
  const request& asked() const { return asked_; }

  virtual call_record& record() { return record_; }
  // The bytes of all answers on this call's connection that the caller has not taken.
  virtual std::size_t unread_bytes() const { return 0; }

  // Passes the messages in order, then nullopt after the last one. Those received already are passed at once. `take` is dropped
  // when the call has ended, so it may own the exchange. An empty function: messages wait for the next listen().
  virtual void listen(std::function<void(std::optional<std::string>)> take) = 0;

  // Sends the answer's head before its first message, for callers that wait for it.
  virtual void begin() = 0;
  // `taken` runs when the next message may be sent; not before this returns.
  virtual void send(std::string message, std::function<void()> taken = {}) = 0;
  // Begins a message that is too long to be held. Its parts must add up to `bytes`, unless the call ends with an error.
  virtual void begin_message(std::size_t bytes) = 0;
  virtual void send_part(std::string part, std::function<void()> taken) = 0;
  // Sends the only message and ends with success, with one write to the socket instead of two.
  virtual void answer(std::string message) {
    send(std::move(message));
    end(0);
  }
  // The same for a long message, whose parts need not be joined.
  virtual void answer_in_parts(std::vector<shared_bytes> parts) = 0;
  // Makes end() tell the caller how long to wait before it repeats the call.
  virtual void ask_for_pause(std::chrono::milliseconds) {}
  // `code`: gRPC's, 0 for success.
  virtual void end(int code, std::string_view text = {}) = 0;

  // `left` runs once if the caller cancels the call or hangs up before the call has ended. Dropped like `take`.
  virtual void when_left(std::function<void()> left) = 0;
  // For a lasting call, which would otherwise be ended at once when its connection drains. `finish` runs once instead, and has
  // to end the call as soon as the requests under way are answered. It must not own the exchange.
  virtual void when_draining(std::function<void()> /*finish*/) {}

 private:
  request asked_;
  call_record record_;
};

}  // namespace kahuna::ports
