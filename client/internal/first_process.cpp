#include "client/internal/first_process.hpp"

#include <unistd.h>

#include <csignal>
#include <initializer_list>

namespace kahuna::client {

void end_by_signals_as_first_process() {
  if (::getpid() != 1) return;
  for (const int number : {SIGTERM, SIGINT, SIGHUP})
    if (std::signal(number, [](int raised) { ::_exit(128 + raised); }) == SIG_IGN) std::signal(number, SIG_IGN);
}

}  // namespace kahuna::client
