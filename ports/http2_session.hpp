// The server's end of an HTTP/2 connection, only for gRPC: turns received bytes into calls, and answers into bytes. Has no
// socket.
//
// nghttp2 does frames, header compression and flow control. Other requests are told to use HTTP/1.1.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/memory_claim.hpp"
#include "ports/ping_pace.hpp"
#include "ports/request.hpp"
#include "ports/rpc_exchange.hpp"

struct nghttp2_session;

namespace kahuna::ports {

class http2_stream;

// The connection, as a session uses it.
class http2_carrier {
 public:
  virtual ~http2_carrier() = default;

  // Passes the call to a door. False: none takes it.
  virtual bool serve(std::shared_ptr<rpc_exchange> call) = 0;
  virtual caller from() const = 0;
  virtual std::size_t message_bytes_max() const = 0;
  // False: unread messages would take more memory than allowed. A negative number releases memory.
  virtual bool hold_bytes(std::ptrdiff_t bytes) = 0;
  // Counts calls, with their messages and unread answers; nullptr: nothing does.
  virtual std::shared_ptr<memory_budget> memory() const { return nullptr; }
  // Of the door that serve() has passed the last call to; constant text.
  virtual std::string_view door_name() const { return {}; }
  // Adds the caller's address.
  virtual void report(served_call) {}
  // Bytes are ready to be sent.
  virtual void wake() = 0;
  virtual void post(std::function<void()> what) = 0;
};

// How long a call may wait for its caller.
struct http2_times {
  std::chrono::milliseconds message_max;         // for the rest of a message, or for the first one of a call that does not last
  std::chrono::milliseconds stalled_max;         // while the caller takes nothing of the answer
  std::chrono::milliseconds stream_stalled_max;  // likewise, for a call that lasts
};

class http2_session {
 public:
  using clock = std::chrono::steady_clock;
  static constexpr std::string_view preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  static constexpr std::uint32_t streams_max = 4'096;

  // `carrier` outlives this.
  explicit http2_session(http2_carrier& carrier);
  http2_session(const http2_session&) = delete;
  http2_session& operator=(const http2_session&) = delete;
  ~http2_session();

  // False: the other side violates the protocol. The remaining output tells it so.
  bool receive(std::string_view bytes);
  // Returns the next bytes for the other side, about this many; empty: none.
  std::string take_output(std::size_t bytes);

  bool has_calls() const { return !streams_.empty(); }
  bool has_only_unfinished_head() const;
  // Ends the calls that have waited too long for their caller. To be called several times a second.
  void look(clock::time_point now, const http2_times& times);
  // Both sides have ended the connection.
  bool is_over() const;
  // Takes no new calls, and ends those that last, or has them finish (rpc_exchange::when_draining).
  void drain();
  // The connection closes, so all callers have left. Returns the last bytes for the other side: a GOAWAY frame.
  std::string close();

 private:
  friend class http2_stream;
  struct callbacks;

  void dispatch();
  void leave_all();
  // Returns false if the caller has left too many answers unread.
  bool answer_ping();

  http2_carrier& carrier_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, std::shared_ptr<http2_stream>> streams_;
  std::map<std::int32_t, std::shared_ptr<http2_stream>> touched_;  // those that received something since the last look
  std::vector<std::shared_ptr<http2_stream>> left_;                // after close()
  const std::shared_ptr<memory_budget> memory_ = share_of_reserve(carrier_.memory(), 128);
  std::size_t unread_bytes_ = 0;  // of all answers
  std::size_t taken_bytes_ = 0;   // of them, since the last progress
  clock::time_point progressed_at_{};
  std::optional<std::array<std::uint8_t, 8>> unanswered_ping_;
  ping_pace ping_pace_;
  bool is_draining_ = false;
};

}  // namespace kahuna::ports
