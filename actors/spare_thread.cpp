#include "actors/spare_thread.hpp"

#include <pthread.h>

#include <chrono>

#include <caf/io/network/default_multiplexer.hpp>

#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

namespace {

// The default interval of heartbeats. Checking more often would add to the work of an idle node.
constexpr std::chrono::milliseconds check_interval{50};
// The spare thread must not block in the kernel's poll, because the network's thread waits for it when the turn has ended.
constexpr std::chrono::milliseconds poll_interval{1};

}  // namespace

std::jthread start_spare_thread(caf::actor_system& system) {
  auto* const turns = messages::shared_turns_of(system);
  if (turns == nullptr) return {};
  auto& network = dynamic_cast<caf::io::network::default_multiplexer&>(system.middleman().backend());
  return std::jthread([turns, &network](const std::stop_token& stopping) {
    ::pthread_setname_np(::pthread_self(), "spare");
    const auto poll = [&] {
      network.handle_internal_events();
      network.poll_once(false);
    };
    while (!stopping.stop_requested())
      std::this_thread::sleep_for(turns->stand_in(&network, poll) ? poll_interval : check_interval);
  });
}

}  // namespace kahuna::actors
