// The versions of the map by which a log changes its voters or its partitions.
#define CAF_SUITE log_changes
#include "core/routing/membership/log_changes.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/routing/log_state.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

// Three nodes share one log, and a fourth has come.
struct fixture {
  fixture() {
    set_hosts(map, std::vector<partition_id>(map.partitions));
    map.members.push_back({map.next_node, "n4", "h:4"});
    ++map.next_node;
    for (partition_id p{0}; p.value < map.partitions; ++p)
      wish.leaders.push_back({p, term_id{p.value == 0 ? 1 : shared_term_bit + 1}, node_id{1}});
  }

  // Returns the numbers of the partitions that change, with an `r` for a return.
  std::string begin_step() {
    map = with_step(map, next_step(map, active_members(map)).value(), wish).value();
    std::string changing;
    for (partition_id p{0}; p.value < map.partitions; ++p)
      if (!map.placements[p.value].is_settled()) changing += std::to_string(p.value) + (is_returning(map, p) ? "r" : "");
    return changing;
  }

  std::string take_steps() {
    std::string steps;
    while (next_step(map, active_members(map))) {
      steps += begin_step() + ' ';
      map = with_settled(map, changing_partition(map).value());
      CAF_REQUIRE(is_well_formed(map));
    }
    return steps;
  }

  void replace_third() { map.members[2].state = member_state::leaving; }

  partition_map map = form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 4, 3);
  log_wish wish;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(log_changes, fixture)

CAF_TEST(a member is replaced in one step and the guests stay) {
  replace_third();
  CAF_CHECK_EQUAL(steps_left(map), 4u);
  CAF_CHECK_EQUAL(begin_step(), "0123");
  CAF_CHECK(log_state_of(map, wish.leaders[2]) == log_state::shared);
  map = with_settled(map, partition_id{0});
  CAF_CHECK_EQUAL(take_steps(), "");
  CAF_CHECK_EQUAL(map.sharing, 3u);
  for (const auto& held : map.placements) CAF_CHECK(held.voters == (std::vector{node_id{1}, node_id{2}, node_id{4}}));
}

CAF_TEST(a guest that has not joined moves by itself) {
  replace_third();
  wish.leaders[2] = {partition_id{2}, term_id{1}, no_node};
  CAF_CHECK(!with_step(map, next_step(map, active_members(map)).value(), wish));
  wish.leaders[2].leader = node_id{2};
  CAF_CHECK_EQUAL(take_steps(), "2r 013 2 ");
}

CAF_TEST(a change that was taken back returns no guest) {
  set_target(map, partition_id{0}, map.placements[0].voters);
  CAF_CHECK(!is_returning(map, partition_id{1}));
}

CAF_TEST(a further node splits off only the partitions that it gets) { CAF_CHECK_EQUAL(take_steps(), "3r 3 2r 2 1r 0 "); }

CAF_TEST(guests stay whose host is wanted) {
  const std::vector two{partition_id{0}, partition_id{0}, partition_id{2}, partition_id{2}};
  std::string returned;
  while (const auto later = with_hosts(map, two, [](const placement&) { return true; })) {
    const auto changing = changing_partition(*later);
    if (changing) returned += std::to_string(changing->value);
    map = changing ? with_settled(*later, *changing) : *later;
  }
  CAF_CHECK_EQUAL(returned, "23");
  CAF_CHECK(map.hosts == two);
}

CAF_TEST_FIXTURE_SCOPE_END()
