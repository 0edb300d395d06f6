#include "tests/sim/cluster/event_trace.hpp"

#include <algorithm>

namespace kahuna::testing {

std::string first_difference(const event_trace& one, const event_trace& other) {
  const auto is_same = [](const traced_event& a, const traced_event& b) { return a.digest == b.digest; };
  const auto [in_one, in_other] = std::mismatch(one.begin(), one.end(), other.begin(), other.end(), is_same);
  if (in_one == one.end() && in_other == other.end()) return "";
  const auto describe = [](const event_trace& trace, event_trace::const_iterator place) {
    if (place == trace.end()) return std::string("it is missing");
    return "it happens at " + std::to_string(place->at_us) + " us and was scheduled by " + place->scheduled_by.file + ':' +
           std::to_string(place->scheduled_by.line);
  };
  return "event " + std::to_string(in_one - one.begin() + 1) + " differs: in the first run " + describe(one, in_one) +
         ", and in the second run " + describe(other, in_other);
}

}  // namespace kahuna::testing
