// Calls the program's functions. An exception must not reach the client's actor, which it would end with all its requests.
#pragma once

#include <utility>

namespace kahuna::client {

// Writes the exception that is being handled to standard error.
void report_callback_exception() noexcept;

// Returns false if the function has thrown an exception, which is reported.
template <class Function, class... Arguments>
bool call_back(Function&& function, Arguments&&... arguments) noexcept {
  try {
    std::forward<Function>(function)(std::forward<Arguments>(arguments)...);
    return true;
  } catch (...) {
    report_callback_exception();
    return false;
  }
}

}  // namespace kahuna::client
