// Ends the forked child of a test that has several threads. The child lacks those threads, so LeakSanitizer would report the
// memory to which only they refer. test_main.cpp passes the flag on to LeakSanitizer.
#pragma once

#include <cstdlib>

namespace kahuna::testing {

inline bool skips_leak_check = false;

// Runs all other handlers of exit(), and ends with the status 0.
[[noreturn]] inline void exit_without_leak_check() {
  skips_leak_check = true;
  std::exit(0);
}

}  // namespace kahuna::testing
