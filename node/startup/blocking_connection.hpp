// A connection to a node before there is an actor that could own one: what a node that starts asks of others. Blocks, until a deadline.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "messages/connection/framed_stream.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "messages/security/credentials.hpp"

namespace kahuna::node {

class blocking_connection {
 public:
  using clock = std::chrono::steady_clock;

  // To HOST:PORT. Whatever comes of it is seen by is_open(). `patience` is for all that follows once its addresses are there: looking up a name
  // has a time of its own. With credentials TLS is spoken.
  blocking_connection(const std::string& address, clock::duration patience, std::shared_ptr<const security::credentials> own = nullptr);
  ~blocking_connection();
  blocking_connection(const blocking_connection&) = delete;
  blocking_connection& operator=(const blocking_connection&) = delete;

  // Why the other side is not believed, or refuses this one's certificate.
  const std::optional<error>& failure() const { return stream_.failure(); }

  bool is_open() const { return descriptor_ >= 0; }

  // False: it was not sent whole.
  template <class Body>
  bool send(messages::frame_kind kind, const Body& body) {
    stream_.append(kind, body);
    return flush();
  }

  // What the welcome named: from now on frames are written at this level.
  void speak(format_level level) { stream_.speak(level); }

  // The next frame, whose body is good until the next call; nothing: the deadline has passed, the connection broke, or what came is none.
  std::optional<messages::frame> receive();

 private:
  bool flush();

  clock::time_point deadline_;
  owned_descriptor descriptor_;
  messages::framed_stream stream_{messages::frame_bytes_max(0)};
};

}  // namespace kahuna::node
