// Kahuna has no use for CAF's logger, which takes a lock several times in each turn of an actor, to note whose turn it is.
#pragma once

#include <caf/logger.hpp>

namespace kahuna::messages {

// Not for the threads of a program's own actor system.
inline void turn_off_logger_of_this_thread() { caf::logger::set_current_actor_system(nullptr); }

}  // namespace kahuna::messages
