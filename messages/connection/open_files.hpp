// Limits on the files and connections of a process, and the handling of connections beyond them.
#pragma once

#include <cstddef>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::messages {

std::size_t open_files_max();

// Raises the limit as far as allowed, and returns it. Services start with 1,024 for programs with select(2), and should raise
// it themselves (systemd.exec(5), LimitNOFILE).
std::size_t raise_open_files_max();

// Accepts connections, and closes those for which there is no descriptor: `kept_free` ones are left to others, such as the
// files of a store. No connection is left waiting, because the multiplexer would report it again and again.
class connection_taker {
 public:
  explicit connection_taker(std::size_t kept_free);

  struct taken {
    int socket = -1;  // non-blocking, owned by the caller; -1: none, or closed
    bool was_closed = false;
  };
  taken take(int listening);

 private:
  int numbers_end_;
  owned_descriptor spare_;  // closed for a moment to accept a connection without another free descriptor
};

}  // namespace kahuna::messages
