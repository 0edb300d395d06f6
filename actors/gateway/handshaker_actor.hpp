// Does the handshakes of accepted connections one after the other, on its own thread: each takes about a millisecond, and a
// thousand on the network's thread would delay heartbeats beyond an election timeout. OpenSSL 3.0 is no faster with several
// threads.
#pragma once

#include <utility>

#include <caf/all.hpp>
#include <variant>

#include "actors/gateway/accepted_channel.hpp"
#include "actors/interfaces.hpp"

namespace kahuna::actors {

// Sends each greeting back after one more step, unless its sender is gone. Ended by stop. client/internal/client_beat.cpp
// explains the empty argument.
caf::behavior handshaker_actor(caf::event_based_actor* self, std::monostate);

// Members' machines go first, so that many clients can't keep a cluster from forming.
template <class Asker>
void ask_handshaker(Asker* asker, const caf::actor& handshaker, greeting step) {
  if (step.is_urgent)
    asker->template send<caf::message_priority::high>(handshaker, std::move(step));
  else
    asker->send(handshaker, std::move(step));
}

}  // namespace kahuna::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::greeting)
