// A client of one node that speaks its protocol itself, in clear text or over TLS: no retries, no other node, nothing hidden.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/connection/frame.hpp"
#include "messages/security/tls_channel.hpp"
#include "tests/support/socket.hpp"

namespace kahuna::testing {

// A frame's bytes: header, kind and the body's encoding.
template <class Body>
std::string frame_bytes(messages::frame_kind kind, const Body& body) {
  std::vector<char> bytes;
  messages::append_frame(bytes, kind, body);
  return {bytes.begin(), bytes.end()};
}

// Any bytes as a frame with a right length.
std::string frame_of_bytes(std::uint8_t kind, std::string_view body);

// The hello of a client that no node has met before.
messages::hello client_hello(std::uint64_t client_id);

// Whether it is no answer, but a young cluster: it still evens its leaders out, and not every node knows yet that all know the
// operation. Who asks again under the same sequence number hears what became of it, and nothing is applied twice.
bool is_to_be_asked_again(const kv::operation_response& response);

struct raw_frame {
  messages::frame_kind kind;
  std::string body;
};

class wire_client {
 public:
  explicit wire_client(int port) : socket_(port) {}
  // Over TLS, with what is in the folder. Ends the test where that can't be used.
  wire_client(int port, const std::string& certs, const std::string& host = "127.0.0.1");
  wire_client(int port, std::shared_ptr<const security::credentials> own, const std::string& host = "127.0.0.1");

  bool is_open() const { return socket_.is_open(); }
  // Of a client in clear text: to say what is no frame.
  tcp_socket& socket() { return socket_; }
  // Why TLS does not go on; "" where it does.
  const std::string& failure() const { return failure_; }

  // False where the connection is gone.
  bool say(std::string_view bytes);
  template <class Body>
  bool say(messages::frame_kind kind, const Body& body) {
    return say(frame_bytes(kind, body));
  }
  // The next frame of any kind; nothing where none comes within `patience`.
  std::optional<raw_frame> hear(milliseconds patience);
  // Whether the node hangs up within `patience`; what it says before that is dropped.
  bool is_closed_within(milliseconds patience);

  // Says hello and waits for the answer; nothing where the node refuses or says nothing within `patience`.
  std::optional<messages::welcome> shake_hands(std::uint64_t client_id, milliseconds patience = milliseconds(10'000));

  // Sends one operation under this sequence number; false where the connection is gone.
  bool send(std::uint64_t sequence, kv::operation op, milliseconds budget);

  // The next reply that arrives, whatever else arrives before it; nothing where none does within `patience`.
  std::optional<messages::client_reply> receive(milliseconds patience);

  // The answer to one operation, asked again while is_to_be_asked_again() and `patience` lasts; nothing where none comes.
  std::optional<kv::operation_response> ask(std::uint64_t sequence, const kv::operation& op, milliseconds patience);

  // By the welcome, and what came since.
  const routing::partition_map& map() const { return map_; }
  timestamp observed() const { return observed_; }

 private:
  std::optional<std::string> receive_bytes(std::size_t count, steady_clock::time_point deadline);
  std::optional<raw_frame> receive_frame(steady_clock::time_point deadline);
  void take_leaders(const std::string& body);

  tcp_socket socket_;
  std::unique_ptr<security::tls_channel> tls_;  // nullptr: in clear text
  std::string said_;                            // by the node over TLS, and not taken yet
  std::string failure_;
  std::optional<std::uint32_t> awaited_bytes_;  // of a frame whose header has come
  timestamp observed_;
  routing::partition_map map_;
  std::map<partition_id, term_id> terms_;  // of the leaders that the node has told of
  std::vector<messages::client_reply> replies_;  // that came together with one that was given out
};

}  // namespace kahuna::testing
