// Faults in the choice of leaders, planted on purpose (core/base/test_hooks/planted_bug.hpp), are detected.
#define CAF_SUITE planted_leaders
#include "caf/test/unit_test.hpp"
#include "tests/support/planted_bugs.hpp"
#include "tests/unit/core/routing/drain_rounds.hpp"

using namespace kahuna::testing;

CAF_TEST(a second drain that costs a majority is detected) { expect_caught("drain.permitted_twice", 20, run_drains); }
