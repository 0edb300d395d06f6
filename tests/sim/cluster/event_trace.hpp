// The events of a simulated run, by which two runs of one seed are compared.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kahuna::testing {

// A default argument of this type names the place of the call.
struct code_place {
  code_place(const char* in_file = __builtin_FILE(), int at_line = __builtin_LINE()) : file(in_file), line(at_line) {}

  const char* file;
  int line;
};

struct traced_event {
  std::int64_t at_us = 0;
  code_place scheduled_by;
  std::uint64_t digest = 0;  // of the run, up to the end of this event
};

using event_trace = std::vector<traced_event>;

// Describes the first event in which the traces differ, or returns "" if they are equal.
std::string first_difference(const event_trace& one, const event_trace& other);

}  // namespace kahuna::testing
