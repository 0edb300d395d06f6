#define CAF_SUITE zones
#include "core/routing/membership/zones.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

partition_map with_first_in(const std::string& zone) {
  auto map = form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 1, 2);
  map.members[0].zone = zone;
  return map;
}

// The zone, followed by "!" if it is not the given one.
std::string chosen(const partition_map& map, std::uint32_t self, const std::string& given, const std::string& former = "") {
  const auto choice = choose_zone(map, node_id{self}, given, former);
  return choice.zone + (choice.is_as_given ? "" : "!");
}

}  // namespace

CAF_TEST(a member leaves its zone only if that is named as the former one) {
  const auto map = with_first_in("east");
  CAF_CHECK_EQUAL(chosen(map, 1, "East"), "east");
  CAF_CHECK_EQUAL(chosen(map, 1, ""), "east!");
  CAF_CHECK_EQUAL(chosen(map, 1, "eats"), "east!");
  CAF_CHECK_EQUAL(chosen(map, 1, "west", "north"), "east!");
  CAF_CHECK_EQUAL(chosen(map, 1, "west", "EAST"), "west");
  CAF_CHECK_EQUAL(chosen(map, 1, "", "east"), "");
  CAF_CHECK_EQUAL(chosen(map, 2, "west"), "west");
  CAF_CHECK_EQUAL(chosen(map, 2, ""), "");
}

CAF_TEST(a node that rejoins keeps its zone and a replacement does not inherit it) {
  auto map = with_first_in("east");
  map.members[0].state = member_state::leaving;
  map.members[0].waits_for = node_id{3};
  map.members.push_back({node_id{3}, "n1", "h:1", "", member_state::joining});
  CAF_CHECK_EQUAL(chosen(map, 3, ""), "east!");
  map.members.back().name = "n3";
  CAF_CHECK_EQUAL(chosen(map, 3, "west"), "west");
}

CAF_TEST(a zone has one spelling) {
  auto map = with_first_in("east");
  map.members[1].zone = "East";
  const std::string loud = "EAST", other = "West";
  CAF_CHECK_EQUAL(spelling_of_zone(map, loud), "east");
  CAF_CHECK_EQUAL(spelling_of_zone(map, other), "West");
  map.leaders.zone = "East";
  CAF_CHECK_EQUAL(spelling_of_zone(map, loud), "East");
}
