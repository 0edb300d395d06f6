// The protocol of a connection to a port other than the http port. It turns received bytes into bytes to send, and has no
// socket. The server provides TLS, timeouts, places and memory, as it does for HTTP. Only on the server's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ports/request.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports {

// The connection, as a conversation uses it.
class conversation_carrier {
 public:
  virtual ~conversation_carrier() = default;

  virtual caller known_caller() = 0;
  // Sets the memory that unanswered requests take. False: that is more than allowed.
  virtual bool hold_body(std::size_t bytes) = 0;
  // Adds the caller's address.
  virtual void report(served_call call) = 0;
  // Has take_output() called, now or when the caller has read enough.
  virtual void wake() = 0;
};

class conversation {
 public:
  enum class state : std::uint8_t {
    idle,
    receiving,  // a request has begun to arrive
    serving,
    over,  // the connection closes once its output is sent
  };

  virtual ~conversation() = default;

  virtual bool wants_bytes() const = 0;
  virtual void receive(std::string_view bytes) = 0;
  // Serves what has arrived, and returns the next bytes for the caller; empty: there are none now.
  virtual std::string take_output() = 0;
  // Whether it has output that the caller has not asked for. One sender can then stall all such connections at once, so they
  // take output only while the kernel has all the earlier.
  virtual bool is_pushing() const = 0;
  virtual state now() const = 0;
  // Whether the caller is known, so that its connection may stay while it is idle.
  virtual bool may_idle() const = 0;

  // Ends at the next point at which the caller loses nothing: all that has arrived is answered, and no transaction is open.
  virtual void dismiss() = 0;
  // Begins no further request, and tells the caller the reason, if one is given.
  virtual void end(std::string_view reason) = 0;
  // The connection has closed, and the carrier must not be used any more.
  virtual void detach() = 0;
};

using conversation_maker = std::function<std::shared_ptr<conversation>(conversation_carrier&)>;

}  // namespace kahuna::ports
