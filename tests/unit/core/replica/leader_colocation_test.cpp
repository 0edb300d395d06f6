#define CAF_SUITE leader_colocation
#include "core/replica/leaders/leader_colocation.hpp"

#include <algorithm>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/replica/leaders/leader_load.hpp"
#include "tests/unit/core/replica/steady_load.hpp"

using namespace kahuna;
using namespace kahuna::replica;
using routing::leader_choice;

namespace {

const node_id n1{1}, n2{2}, n3{3};

// Three nodes that hold everything, each on a machine of its own.
routing::partition_map three_machines(std::uint32_t partitions = 8) {
  auto map = routing::form_cluster({{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}}, partitions, 3);
  map.level = map.noted_level = 5;
  return map;
}

std::vector<routing::partition_leader> led_by(const std::vector<node_id>& nodes) {
  std::vector<routing::partition_leader> leaders;
  for (const auto node : nodes) leaders.push_back({partition_id{static_cast<std::uint32_t>(leaders.size())}, term_id{1}, node});
  return leaders;
}

// Lets each node hand over the leaderships that it should, until none has any to hand over.
void gather(const routing::partition_map& map, std::vector<routing::partition_leader>& leaders,
            const std::map<node_id, disk_verdict>& disks = {}) {
  std::uint64_t turn = 0;
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    for (const auto& m : map.members)
      if (const auto chosen = choose_handover(map, m.id, leaders, turn++, disks)) {
        CAF_CHECK(leaders[chosen->partition.value].leader == m.id);
        leaders[chosen->partition.value].leader = chosen->to;
        has_moved = true;
        CAF_REQUIRE_LESS(turn, 200u);
      }
  }
}

bool all_led_by(const std::vector<routing::partition_leader>& leaders, node_id node) {
  return std::all_of(leaders.begin(), leaders.end(), [&](const auto& entry) { return entry.leader == node; });
}

}  // namespace

CAF_TEST(all leaders move to the node that leads partition zero) {
  auto leaders = led_by({n2, n1, n1, n3, n3, n1, n2, n1});
  gather(three_machines(), leaders);
  CAF_CHECK(all_led_by(leaders, n2));
}

CAF_TEST(a node that is drained or has a bad disk leads nothing) {
  auto leaders = led_by({n2, n1, n1, n3, n3, n1, n2, n1});
  gather(three_machines(), leaders, {{n2, disk_verdict::slow}});
  CAF_CHECK(all_led_by(leaders, n1));
  auto map = three_machines();
  map.drained = {{n1, 7}};
  gather(map, leaders);
  CAF_CHECK(all_led_by(leaders, n2));
}

CAF_TEST(leaders gather only where one node can lead all) {
  CAF_CHECK(is_gathering(three_machines()));
  auto older = three_machines();
  older.level = 4;
  CAF_CHECK(!is_gathering(older));
  auto moving = three_machines();
  moving.placements[3].target = {n1, n2};
  CAF_CHECK(!is_gathering(moving));
  auto more = routing::form_cluster({{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}, {"n4", "d:1"}}, 8, 3);
  more.level = more.noted_level = 5;
  CAF_CHECK(!is_gathering(more));
  auto alone = routing::form_cluster({{"n1", "a:1"}}, 8, 1);
  alone.level = alone.noted_level = 5;
  CAF_CHECK(!is_gathering(alone));
}

CAF_TEST(where one node is too busy leaders spread unless all share its machine or operators choose) {
  auto map = three_machines();
  CAF_CHECK(depends_on_load(map));
  map.leaders.is_one_too_busy = true;
  CAF_CHECK(!is_gathering(map));
  map.leaders.choice = leader_choice::gather;
  CAF_CHECK(is_gathering(map));
  CAF_CHECK(!depends_on_load(map));
  map.leaders = {leader_choice::spread, false};
  CAF_CHECK(!is_gathering(map));
  map.leaders = {leader_choice::automatic, true};
  for (auto& m : map.members) m.address = "h:" + std::to_string(m.id.value);
  CAF_CHECK(is_gathering(map));
  CAF_CHECK(!depends_on_load(map));
}

CAF_TEST(partitions of a drained node get the leaders that the setting asks for) {
  auto map = three_machines(4);
  map.drained = {{n1, 7}};
  const auto leaders = led_by({n1, n1, n2, n1});
  const auto to = [&](const std::set<node_id>& connected) {
    std::vector<node_id> nodes;
    for (const auto& chosen : choose_successors(map, n1, leaders, connected, {})) nodes.push_back(chosen.to);
    return nodes;
  };
  CAF_CHECK((to({n2, n3}) == std::vector{n2, n2, n2}));
  map.leaders.choice = leader_choice::spread;
  CAF_CHECK((to({n2, n3}) == std::vector{n3, n2, n3}));
  CAF_CHECK((to({n3}) == std::vector{n3, n3, n3}));
  CAF_CHECK(to({}).empty());
}

CAF_TEST(one node is too busy after ten seconds and calm after ten minutes) {
  using std::chrono::seconds;
  leader_load load;
  const auto at = [&](int second, std::uint32_t busiest, std::uint32_t other, bool is_one_too_busy) {
    return load.look({{n1, busiest}, {n2, other}}, is_one_too_busy, instant(seconds(second)));
  };
  CAF_CHECK(!at(0, 71, 0, false));
  CAF_CHECK(!at(9, 100, 0, false));
  CAF_CHECK(!at(10, 70, 0, false));
  CAF_CHECK(!at(11, 71, 0, false));
  CAF_CHECK(at(21, 71, 0, false) == true);
  CAF_CHECK(!at(22, 25, 24, true));
  CAF_CHECK(!at(621, 25, 24, true));
  CAF_CHECK(at(622, 25, 24, true) == false);
  // Together they would be too much for one.
  CAF_CHECK(!at(623, 25, 25, true));
  CAF_CHECK(!at(2000, 25, 25, true));
}

CAF_TEST(under a steady load leaders stop moving) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) CAF_CHECK_EQUAL(kahuna::testing::run_steady_load(seed), "");
}

CAF_TEST(leaders do not spread while many transactions span partitions) {
  // Returns the seconds at which the answer changes in an hour of heavy load.
  const auto changes = [](bool is_spread, std::uint64_t percent_min, std::uint64_t percent_max) {
    prng dice(3);
    leader_load load;
    std::vector<int> seconds;
    for (int second = 0; second < 3600; ++second) {
      const auto percent = dice.between(percent_min, percent_max);
      const auto changed = load.look({{n1, 100}}, is_spread, instant(std::chrono::seconds(second)), percent);
      if (changed) seconds.push_back(second);
      is_spread = changed.value_or(is_spread);
    }
    return seconds;
  };
  CAF_CHECK(changes(false, 0, 9) == std::vector{10});
  CAF_CHECK(changes(false, 10, 10).empty());
  CAF_CHECK(changes(true, 14, 14).empty());
  CAF_CHECK(changes(true, 15, 100) == std::vector{30});
  for (std::uint64_t percent = 0; percent < 20; ++percent)
    for (const bool is_spread : {false, true}) CAF_CHECK(changes(is_spread, percent, percent + 5).size() <= 1);
}

CAF_TEST(leaders gather in the preferred zone while it has an able node) {
  auto map = three_machines(4);
  map.leaders.zone = map.members[2].zone = "east";
  CAF_CHECK(!depends_on_load(map));
  auto leaders = led_by({n1, n1, n2, n1});
  gather(map, leaders);
  CAF_CHECK(all_led_by(leaders, n3));
  gather(map, leaders, {{n3, disk_verdict::slow}});
  CAF_CHECK(all_led_by(leaders, n1));
  map.members[1].zone = "east";
  CAF_CHECK(depends_on_load(map));
  map.drained = {{n2, 7}};
  gather(map, leaders);
  CAF_CHECK(all_led_by(leaders, n3));
}

CAF_TEST(a drained node hands over to the preferred zone unless that is down) {
  auto map = three_machines(2);
  map.leaders.zone = map.members[2].zone = "east";
  map.drained = {{n1, 7}};
  for (const auto choice : {leader_choice::gather, leader_choice::spread}) {
    map.leaders.choice = choice;
    CAF_CHECK(choose_successors(map, n1, led_by({n1, n3}), {n2, n3}, {}).at(0).to == n3);
    CAF_CHECK(choose_successors(map, n1, led_by({n1, n2}), {n2}, {}).at(0).to == n2);
  }
}
