// The HTTP server on the network thread of its own actor system. That system also has the clients, whose answers therefore
// arrive on the server's thread without a wake-up.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "core/base/event_log.hpp"
#include "messages/connection/listener.hpp"
#include "web/door.hpp"
#include "web/executor.hpp"
#include "web/server.hpp"

namespace caf {
class actor_system;
}

namespace kahuna::web {

class web_system {
 public:
  static constexpr std::chrono::milliseconds drain_time_max{1'000};

  // `events` must outlive this.
  web_system(std::size_t workers, event_log& events);
  web_system(const web_system&) = delete;
  web_system& operator=(const web_system&) = delete;
  // Finishes current answers within drain_time_max. Doors and their clients end on the server's thread.
  ~web_system();

  caf::actor_system& actors();
  executor& thread();

  // Call it once. The port is served when this returns.
  void serve(std::vector<messages::listener> listening, server_options options, std::vector<std::unique_ptr<door>> doors);
  // Adds a port with another protocol, after serve().
  void serve_also(std::vector<messages::listener> listening, conversation_maker converse);

 private:
  struct implementation;
  std::unique_ptr<implementation> implementation_;
};

}  // namespace kahuna::web
