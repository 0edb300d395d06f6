// The checker finds each wrong way to assign numbers.
#define CAF_SUITE counter_checker
#include "caf/test/unit_test.hpp"

#include "tests/checkers/counter_checker.hpp"

using namespace kahuna::testing;

namespace {

bool finds_in_counter(const counter_history& history, std::int64_t last, const std::string& what) {
  const auto verdict = find_violation(history, last);
  CAF_MESSAGE(verdict.value_or("nothing"));
  return verdict && verdict->contains(what);
}

}  // namespace

CAF_TEST(numbers that rise without a gap are accepted) {
  CAF_CHECK(!find_violation(counter_history{}, 0));
  // Concurrent additions may be answered in any order.
  CAF_CHECK(!find_violation(counter_history{{{1, 0, 10}, {3, 5, 20}, {2, 6, 30}}, 0}, 3));
}

CAF_TEST(an addition without an answer may have been counted) {
  CAF_CHECK(!find_violation(counter_history{{{1, 0, 10}}, 1}, 1));
  CAF_CHECK(!find_violation(counter_history{{{1, 0, 10}}, 1}, 2));
  CAF_CHECK(finds_in_counter({{{1, 0, 10}}, 1}, 3, "in no answer"));
}

CAF_TEST(a number given twice is found) { CAF_CHECK(finds_in_counter({{{1, 0, 10}, {1, 0, 10}}, 0}, 2, "twice")); }

CAF_TEST(a retry that counts twice is found) { CAF_CHECK(finds_in_counter({{{1, 0, 10}, {3, 11, 20}}, 0}, 3, "in no answer")); }

CAF_TEST(a number that the counter never had is found) { CAF_CHECK(finds_in_counter({{{2, 0, 10}}, 1}, 1, "ends at 1")); }

CAF_TEST(a later request that gets a lower number is found) {
  CAF_CHECK(finds_in_counter({{{2, 0, 10}, {1, 11, 20}}, 0}, 2, "began after"));
  CAF_CHECK(finds_in_counter({{{2, 0, 10}, {3, 0, 30}, {1, 11, 20}}, 0}, 3, "began after"));
}
