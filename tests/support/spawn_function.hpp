// Starts an actor from a function that takes at most the actor's own pointer. It gets an argument that it ignores, for the
// reason that client/internal/client_beat.cpp gives.
#pragma once

#include <caf/actor_system.hpp>
#include <functional>
#include <variant>

namespace kahuna::testing {

template <class Function>
auto spawn_function(caf::actor_system& system, Function function) {
  return [&]<class Behavior, class... Self>(std::function<Behavior(Self...)> start) {
    return system.spawn([start](Self... self, std::monostate) -> Behavior { return start(self...); }, std::monostate{});
  }(std::function(std::move(function)));
}

}  // namespace kahuna::testing
