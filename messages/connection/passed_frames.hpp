// A client's connection between two threads of a node (docs/internals/architecture.md, "Threads").
//
// One end is the gateway. The far end is a client of the http port, or a connection thread that has the client's socket.
// Requests and replies pass as values. All other frames are rare, and pass as they would over a socket. Nothing is lost or
// reordered while both ends run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include <caf/all.hpp>

#include "messages/client_protocol.hpp"
#include "messages/connection/framed_stream.hpp"

namespace kahuna::messages {

// The far end acknowledges what it has taken after this many bytes. Fewer do not count as unread, like those in a socket.
inline constexpr std::size_t passed_window_bytes = 64 << 10;

struct encoded_frames {
  std::vector<char> bytes;
};

// From a client of the http port, before its hello.
struct stream_opened {
  caf::actor by;
  bool is_member = false;  // over a socket, it would show the node's certificate
};

struct send_progress {
  std::size_t taken_bytes = 0;   // from the gateway, since the last report
  std::size_t unsent_bytes = 0;  // for which the socket has no room
  bool has_read = true;          // the client has made room
};

struct stream_ended {
  std::optional<error> failure{};  // what was wrong with the client's input
};

struct passed_frame {
  std::uint64_t connection = 0;
  std::variant<client_requests, client_replies, encoded_frames, stream_opened, send_progress, receive_progress, stream_ended>
      what;
  std::size_t bytes = 0;  // about as many as it would have in a socket
};

// From the gateway to the actor at the far end.
struct passed_frames {
  std::vector<passed_frame> frames;
};

}  // namespace kahuna::messages

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::messages::passed_frames)
