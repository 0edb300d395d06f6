// Reads, decrypts, decodes and writes the sockets of clients that the gateway has let in, on a thread of its own.
//
// It decides nothing. The gateway judges each frame, and enforces the limits on time and memory by what this actor reports
// (messages/connection/passed_frames.hpp).
#pragma once

#include <cstdint>
#include <memory>

#include <caf/all.hpp>

#include "messages/connection/gateway_inbox.hpp"

namespace kahuna::actors {

struct handed_socket {
  std::uint64_t connection = 0;
  int socket = -1;                                  // the receiver owns it
  std::shared_ptr<messages::framed_stream> stream;  // likewise
};

// `system` must have no other actors, because this one waits while the inbox is full. It takes handed_socket, passed_frames and
// stop.
caf::actor spawn_connection_thread(caf::actor_system& system, std::shared_ptr<messages::gateway_inbox> gateway);

}  // namespace kahuna::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::handed_socket)
