// How the nodes agree on the horizon of a pressed rule.
#define CAF_SUITE history_horizon
#include "core/routing/history_horizon.hpp"

#include <utility>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

constexpr std::uint64_t horizon_hour = 3'600'000;

// One node's view of a rule that is pressed in two partitions.
struct horizon_fixture {
  static horizon_report oldest(std::uint64_t hours) { return {"", 0, hours * horizon_hour, 0, 1, 1}; }
  static horizon_report sweeping(std::uint64_t hours) { return {"", hours * horizon_hour, 0, 1}; }
  static horizon_report swept(std::uint64_t hours, std::uint64_t removed_bytes, std::uint64_t history_bytes) {
    return {"", hours * horizon_hour, 0, 0, 1, 1, removed_bytes, history_bytes};
  }

  // Returns the horizon in hours.
  double at(int seconds, const std::vector<horizon_report>& reports) {
    node.step(pressed, reports, instant(std::chrono::seconds(seconds)));
    return static_cast<double>(node.kept_ms("")) / horizon_hour;
  }

  history_horizons node;
  std::map<std::string, std::size_t> pressed{{"", 2}};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(history_horizon_tests, horizon_fixture)

CAF_TEST(the first horizon is half the age of the oldest history in any partition) {
  CAF_CHECK_EQUAL(at(0, {oldest(2)}), 0);
  CAF_CHECK_EQUAL(at(1, {oldest(2), oldest(64)}), 32);
}

CAF_TEST(the pause begins when all have swept and is skipped if all together have lost little) {
  CAF_CHECK_EQUAL(at(0, {swept(32, 0, 2), sweeping(32)}), 32);
  CAF_CHECK_EQUAL(at(100, {swept(32, 0, 2), sweeping(32)}), 32);
  const std::vector much{swept(32, 0, 2), swept(32, 500, 900)};
  CAF_CHECK_EQUAL(at(101, much), 32);
  CAF_CHECK_EQUAL(at(105, much), 32);
  CAF_CHECK_EQUAL(at(106, much), 16);
  // Reports on an earlier horizon say nothing.
  CAF_CHECK_EQUAL(at(500, much), 16);
  CAF_CHECK_EQUAL(at(501, {swept(16, 2, 2), swept(16, 0, 400)}), 8);
}

CAF_TEST(a partition that does not report delays the others by the pause) {
  CAF_CHECK_EQUAL(at(0, {swept(32, 0, 2)}), 32);
  CAF_CHECK_EQUAL(at(4, {swept(32, 0, 2)}), 32);
  CAF_CHECK_EQUAL(at(5, {swept(32, 0, 2)}), 16);
  // While no partition sweeps, the horizon stays.
  CAF_CHECK_EQUAL(at(6, {}), 16);
  CAF_CHECK_EQUAL(at(900, {}), 16);
}

CAF_TEST(a restarted node takes the horizon of the others) {
  at(0, {oldest(2), oldest(64)});
  const auto told = node.sum_up({});
  node = {};
  CAF_CHECK_EQUAL(at(1, {told.at(0), oldest(2), oldest(32)}), 32);
}

CAF_TEST(a disk that wavers around a mark causes no further halving) {
  at(0, {oldest(2), oldest(64)});
  const auto pressure = std::exchange(pressed, {});
  at(1, {});
  pressed = pressure;
  CAF_CHECK_EQUAL(at(2, {swept(32, 0, 2), swept(32, 0, 400)}), 32);
  CAF_CHECK_EQUAL(at(32, {swept(32, 0, 2), swept(32, 0, 400)}), 16);
  pressed.clear();
  at(33, {});
  CAF_CHECK_EQUAL(at(63, {}), 0);
  CAF_CHECK(node.is_idle());
}

CAF_TEST_FIXTURE_SCOPE_END()
