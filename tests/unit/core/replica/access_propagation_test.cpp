// A change of rights is answered when every connected node applies it.
#define CAF_SUITE access_propagation
#include "core/replica/access_propagation.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

constexpr node_id n2{2};
constexpr node_id n3{3};

struct fixture {
  replica::access_propagation spread;
  instant now{std::chrono::hours(1)};
  const std::set<node_id> others{n2, n3};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(access_spread_tests, fixture)

CAF_TEST(the answer waits for all nodes that are reached) {
  spread.wait_for(7, 5, now);
  spread.on_own(5);
  spread.hear(n2, 5, now);
  spread.hear(n3, 4, now);
  CAF_CHECK(spread.take_settled(others, others, now).empty());
  spread.hear(n3, 6, now);
  const auto settled = spread.take_settled(others, others, now);
  CAF_REQUIRE_EQUAL(settled.size(), 1u);
  CAF_CHECK_EQUAL(settled[0].token, 7u);
  CAF_CHECK(settled[0].not_reached.empty());
  CAF_CHECK(spread.take_settled(others, others, now).empty());
}

CAF_TEST(the answer waits also for this node itself) {
  spread.wait_for(7, 5, now);
  spread.hear(n2, 5, now);
  spread.hear(n3, 5, now);
  CAF_CHECK(spread.take_settled(others, others, now).empty());
}

CAF_TEST(a node that is not reached is not waited for and is named) {
  spread.wait_for(7, 5, now);
  spread.on_own(5);
  spread.hear(n2, 5, now);
  const auto settled = spread.take_settled(others, {n2}, now);
  CAF_REQUIRE_EQUAL(settled.size(), 1u);
  CAF_CHECK(settled[0].not_reached == std::vector{n3});
}

CAF_TEST(the answer waits for a second at most) {
  spread.wait_for(7, 5, now);
  spread.on_own(5);
  spread.hear(n2, 5, now);
  CAF_CHECK(spread.take_settled(others, others, now + std::chrono::milliseconds(999)).empty());
  const auto settled = spread.take_settled(others, others, now + std::chrono::seconds(1));
  CAF_REQUIRE_EQUAL(settled.size(), 1u);
  CAF_CHECK(settled[0].not_reached == std::vector{n3});
}

CAF_TEST(the version of a node does not count after its connection was lost) {
  spread.on_own(5);
  spread.hear(n2, 5, now);
  CAF_CHECK(spread.is_followed(5, {n2}));
  spread.lose(n2);
  CAF_CHECK(!spread.is_followed(5, {n2}));
}

CAF_TEST(a node that can not tell its version is not waited for) {
  spread.on_own(5);
  spread.hear(n2, 5, now);
  spread.hear(n3, 4, now);
  CAF_CHECK(spread.telling(others, now + std::chrono::milliseconds(2999)) == others);
  now += std::chrono::seconds(3);
  spread.hear(n2, 5, now);
  CAF_CHECK(!spread.is_followed(5, others));
  CAF_CHECK(spread.telling(others, now) == std::set{n2});
  CAF_CHECK(spread.is_followed(5, spread.telling(others, now)));
  // A node that reports an old version is waited for.
  spread.hear(n3, 4, now);
  CAF_CHECK(!spread.is_followed(5, spread.telling(others, now)));
}

CAF_TEST(two of five nodes are not enough to compare versions) {
  const std::set<node_id> four{n2, n3, node_id{4}, node_id{5}};
  spread.compare(n2);
  spread.compare(n2);
  spread.compare(node_id{9});  // not a member
  CAF_CHECK(!spread.has_compared(four));
  CAF_CHECK(spread.has_compared(others));
  spread.compare(n3);
  CAF_CHECK(spread.has_compared(four));
}

CAF_TEST(silence is noticed after ten seconds) {
  const auto began = now;
  CAF_CHECK(!spread.is_silent(began, now + std::chrono::seconds(9)));
  CAF_CHECK(spread.is_silent(began, now + std::chrono::seconds(10)));
  spread.hear(n2, 0, now + std::chrono::seconds(8));
  CAF_CHECK(!spread.is_silent(began, now + std::chrono::seconds(17)));
  CAF_CHECK(spread.is_silent(began, now + std::chrono::seconds(18)));
}

CAF_TEST_FIXTURE_SCOPE_END()
