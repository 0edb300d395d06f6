// Kahuna has no use for CAF's logger, which takes a lock several times in each turn of an actor, to note whose turn it is.
#pragma once

#include <caf/logger.hpp>

namespace kahuna::messages {

// Not for the threads of a program's own actor system.
inline void turn_off_logger_of_this_thread() { caf::logger::set_current_actor_system(nullptr); }

// CAF turns the logger on whenever a thread spawns an actor. If it was off, this turns it off again at the end of the scope.
class logger_guard {
 public:
  logger_guard() = default;
  ~logger_guard() {
    if (was_off_) turn_off_logger_of_this_thread();
  }
  logger_guard(const logger_guard&) = delete;
  logger_guard& operator=(const logger_guard&) = delete;

 private:
  const bool was_off_ = caf::logger::current_logger() == nullptr;
};

}  // namespace kahuna::messages
