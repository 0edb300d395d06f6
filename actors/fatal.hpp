// What an actor does when it cannot go on: it takes the process with it.
//
// An exception that escapes a handler would silently take one partition out of a living node, and a node whose disk
// failed may not be trusted with another word. The peers have what was acknowledged.
#pragma once

#include <string>

#include <caf/all.hpp>

#include "core/base/errc.hpp"

namespace kahuna::actors {

// Exit statuses of a node that stops itself (docs/operate/running.md).
enum class fatal_status : int { refused = 2, failed = 3, damaged = 4, out_of_room = 5 };

// Of a write that a store could not do. A disk that is full before the node has stopped in order has not failed: what was synced is there.
fatal_status status_of(const error& failure);
fatal_status status_of(const std::exception& failure);

// Prints one line to standard error and ends the process at once, without unwinding anything.
[[noreturn]] void die(fatal_status status, const std::string& message);

template <class Self>
void die_on_exceptions(Self* self) {
  self->set_exception_handler([](std::exception_ptr& pointer) -> caf::error {
    try {
      std::rethrow_exception(pointer);
    } catch (const std::exception& e) {
      die(status_of(e), std::string("an actor has thrown an exception: ") + e.what());
    } catch (...) {
      die(fatal_status::failed, "an actor has thrown an exception of an unknown type");
    }
    return {};
  });
}

}  // namespace kahuna::actors
