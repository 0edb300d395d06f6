#include "client/internal/callbacks.hpp"

#include <cstdio>
#include <exception>

namespace kahuna::client {

void report_callback_exception() noexcept {
  const auto report = [](const char* what) {
    static_cast<void>(std::fprintf(stderr, "kahuna: a callback has thrown an exception, and the client continues: %s\n", what));
  };
  try {
    throw;
  } catch (const std::exception& thrown) {
    report(thrown.what());
  } catch (...) {
    report("it is not a std::exception");
  }
}

}  // namespace kahuna::client
