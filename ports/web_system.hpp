// The threads of the HTTP server. Each is the network thread of an actor system of its own. That system also has the thread's
// clients, whose answers therefore arrive without a wake-up. A connection stays on one thread, and the threads share the
// workers.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

#include "core/base/event_log.hpp"
#include "messages/connection/listener.hpp"
#include "ports/door.hpp"
#include "ports/executor.hpp"
#include "ports/server.hpp"

namespace caf {
class actor_system;
}

namespace kahuna::messages {
struct hosting_node;
}

namespace kahuna::ports {

class web_system {
 public:
  static constexpr std::chrono::milliseconds drain_time_max{1'000};

  // `events` must outlive this.
  web_system(std::size_t workers, event_log& events, std::size_t threads = 1,
             const std::shared_ptr<const messages::hosting_node>& host = nullptr);
  web_system(const web_system&) = delete;
  web_system& operator=(const web_system&) = delete;
  // Finishes current answers within drain_time_max. Doors and their clients end on the server's thread.
  ~web_system();

  caf::actor_system& actors(std::size_t index = 0);
  executor& thread(std::size_t index = 0);

  using doors = std::vector<std::unique_ptr<door>>;
  // Call one of these once, with doors for each thread. The port is served when this returns.
  void serve(const std::vector<messages::listener>& listening, const server_options& options, doors only);
  void serve(const std::vector<messages::listener>& listening, const server_options& options, std::vector<doors> each);
  // Adds a port with another protocol, after serve().
  void serve_also(const std::vector<messages::listener>& listening, std::vector<conversation_maker> each);

  // Takes no further connections, and returns once the current answers are sent, or at the deadline.
  void drain(std::chrono::steady_clock::time_point deadline);

 private:
  struct server_thread;

  event_log& events_;
  server_group group_;
  std::vector<std::unique_ptr<server_thread>> threads_;
};

}  // namespace kahuna::ports
