#include "actors/gateway/handshaker_actor.hpp"

#include "actors/fatal.hpp"

namespace kahuna::actors {

caf::behavior handshaker_actor(caf::event_based_actor* self, std::monostate) {
  die_on_exceptions(self);
  return {
      [=](greeting& step) {
        if (step.asker.expired()) return;
        step.failure = step.channel->open(step.received, [&](std::string_view said) { step.said += said; });
        step.received.clear();
        // Also after a failure, to tell the peer.
        step.channel->seal({}, step.to_socket);
        self->send(caf::actor_cast<caf::actor>(self->current_sender()), std::move(step));
      },
      [=](const stop&) { self->quit(); },
  };
}

}  // namespace kahuna::actors
