// What nodes report of themselves counts only as long as it can still be true.
#define CAF_SUITE member_reports
#include "core/routing/membership/member_reports.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::routing;
using std::chrono::seconds;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3}, stranger{9};
constexpr instant now{seconds(100)};
constexpr duration moment{1};

struct fixture {
  const partition_map map = form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 1, 3);
  member_reports reports{n1};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(member_reports_tests, fixture)

CAF_TEST(a silent member counts as answering for a while after it was last reached) {
  reports.on_reachable({{n2, stranger}}, now - seconds(50));
  reports.on_reachable({}, now);
  reports.on_reachable({}, now + seconds(5));
  CAF_CHECK(reports.is_reachable(n1) && !reports.is_reachable(n2));
  CAF_CHECK(reports.answering(map, seconds(10), now + seconds(10) - moment) == std::set({n1, n2}));
  CAF_CHECK(reports.answering(map, seconds(10), now + seconds(10)) == std::set({n1}));
}

CAF_TEST(the state of a node is dropped when it falls silent) {
  for (const auto node : {n1, n2, n3}) reports.on_state({node, 7, false}, now);
  reports.on_reachable({{n3}}, now);
  CAF_CHECK(reports.state_of(n2) == nullptr && !reports.is_late(n2, {}, now + seconds(1)));
  for (const auto node : {n1, n3}) {
    CAF_REQUIRE(reports.state_of(node) != nullptr);
    CAF_CHECK_EQUAL(reports.state_of(node)->start, 7u);
    CAF_CHECK(reports.is_late(node, {}, now + seconds(1)));
  }
}

CAF_TEST(a node is late from its first such report until it is ready) {
  reports.on_state({n2, 1, false}, now);
  reports.on_state({n2, 1, false}, now + seconds(9));
  CAF_CHECK(!reports.is_late(n2, seconds(10), now + seconds(10)));
  CAF_CHECK(reports.is_late(n2, seconds(10), now + seconds(10) + moment));
  reports.on_state({n2, 1, true}, now + seconds(11));
  CAF_CHECK(!reports.is_late(n2, seconds(10), now + seconds(11)));
}

CAF_TEST(a delayed report does not lower the settled version) {
  CAF_CHECK(!reports.is_settled(n2, 0));
  reports.on_settled({n2, 5});
  reports.on_settled({n2, 4});
  CAF_CHECK(reports.is_settled(n2, 5) && !reports.is_settled(n2, 6));
}

CAF_TEST(an address counts until it expires or an unusable one replaces it) {
  reports.on_address({n2, "other:2"}, now);
  CAF_REQUIRE(reports.address_of(n2, now + address_told_for) != nullptr);
  CAF_CHECK_EQUAL(*reports.address_of(n2, now), "other:2");
  CAF_CHECK(reports.address_of(n2, now + address_told_for + moment) == nullptr);
  reports.on_address({n2, ""}, now);
  CAF_CHECK(reports.address_of(n2, now) == nullptr);
}

CAF_TEST(a reported zone replaces the one in the map even if it is empty) {
  const member known{n2, "n2", "h:2", "east"};
  CAF_CHECK_EQUAL(reports.zone_of(known), "east");
  reports.on_zone({n2, ""});
  CAF_CHECK_EQUAL(reports.zone_of(known), "");
}

CAF_TEST(a member that was never met is unknown until it is reached) {
  reports.on_reachable({{n2}, {{n2, format_level_max}}, {n2, n3}}, now);
  CAF_CHECK(!reports.is_unknown(n2) && reports.is_unknown(n3));
  CAF_REQUIRE(reports.level_of(n2) != nullptr);
  CAF_CHECK(*reports.level_of(n2) == format_level_max && reports.level_of(n3) == nullptr);
}

CAF_TEST_FIXTURE_SCOPE_END()
