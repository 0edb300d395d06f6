// A node creates replicas that the map assigns to it, and drops one once the partition has settled without it.
#define CAF_SUITE hosting
#include "core/replica/hosting.hpp"

#include <string>
#include <utility>

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3}, n4{4};

// Two partitions; the second stays on n1, n2 and n3.
routing::partition_map map_of(std::uint64_t version, routing::placement first) {
  auto map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}, {"n4", "h:4"}}, 2, 3);
  map.version = version;
  map.placements = {std::move(first), {{n1, n2, n3}, {}}};
  return map;
}

// "+0 -1 =7": create partition 0, drop 1; version 7 is done.
std::string print(const replica::hosting::steps& steps) {
  std::string text;
  for (const auto& step : steps.begin) text += (step.is_made ? " +" : " -") + std::to_string(step.partition.value);
  if (steps.settled) text += " =" + std::to_string(*steps.settled);
  return text.empty() ? text : text.substr(1);
}

}  // namespace

CAF_TEST(a replica is made when it is to become a voter) {
  replica::hosting here(n4, map_of(1, {{n1, n2, n3}, {}}), {});
  CAF_CHECK_EQUAL(print(here.compare()), "=1");
  CAF_CHECK(here.take_map(map_of(2, {{n1, n2, n3}, {n2, n3, n4}})));
  CAF_CHECK_EQUAL(print(here.compare()), "+0");
  // Until that is recorded nothing else is done or settled.
  CAF_CHECK_EQUAL(print(here.compare()), "");
  here.on_recorded(partition_id{0}, true);
  CAF_CHECK_EQUAL(print(here.compare()), "=2");
  CAF_CHECK_EQUAL(print(here.compare()), "");
}

CAF_TEST(a replica is dropped when its group has agreed and not before) {
  replica::hosting here(n1, map_of(1, {{n1, n2, n3}, {}}), {partition_id{0}, partition_id{1}});
  here.take_map(map_of(2, {{n1, n2, n3}, {n2, n3, n4}}));
  CAF_CHECK_EQUAL(print(here.compare()), "=2");
  here.take_map(map_of(3, {{n2, n3, n4}, {}}));
  CAF_CHECK_EQUAL(print(here.compare()), "-0");
  // Assigned again while being dropped, it is created anew.
  here.take_map(map_of(4, {{n2, n3, n4}, {n1, n2, n3}}));
  CAF_CHECK_EQUAL(print(here.compare()), "");
  here.on_recorded(partition_id{0}, false);
  CAF_CHECK_EQUAL(print(here.compare()), "+0");
}

CAF_TEST(a replica that is to be dropped is kept during the next change) {
  replica::hosting here(n1, map_of(1, {{n1, n2, n3}, {}}), {partition_id{0}, partition_id{1}});
  // The versions in between were missed.
  here.take_map(map_of(5, {{n2, n3, n4}, {n2, n3}}));
  CAF_CHECK_EQUAL(print(here.compare()), "=5");
  here.take_map(map_of(6, {{n2, n3}, {}}));
  CAF_CHECK_EQUAL(print(here.compare()), "-0");
}

CAF_TEST(an older map changes nothing) {
  replica::hosting here(n1, map_of(3, {{n1, n2, n3}, {}}), {partition_id{0}, partition_id{1}});
  CAF_CHECK(!here.take_map(map_of(3, {{n2, n3, n4}, {}})));
  CAF_CHECK(!here.take_map(map_of(2, {{n2, n3, n4}, {}})));
  CAF_CHECK_EQUAL(print(here.compare()), "=3");
}
