// Assertions on times and rates. They hold only on an idle machine, so only `scripts/test timing` makes them. A suite that
// uses these functions gets the label `timing`.
#pragma once

#include <chrono>
#include <cstdlib>

namespace kahuna::testing {

// Whether the test has the machine to itself. An assertion on a rate, on CPU time or on the absence of elections depends on
// this.
inline bool asserts_times() { return std::getenv("KAHUNA_TIMING") != nullptr; }

// An upper bound on an elapsed time, for an assertion or for eventually(). On a shared machine it only detects a call that
// hangs.
inline std::chrono::milliseconds time_limit(std::chrono::milliseconds promised) {
  return asserts_times() ? promised : promised + std::chrono::seconds(30);
}

inline double time_limit_ms(double promised) { return promised + static_cast<double>(time_limit({}).count()); }

}  // namespace kahuna::testing
