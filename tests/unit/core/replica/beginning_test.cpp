// The logs in which the replicas of founders and of added nodes begin.
#define CAF_SUITE beginning
#include "core/replica/beginning.hpp"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/replica/hosting.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/shared_logs.hpp"

using namespace kahuna;
using namespace kahuna::replica;

namespace {

routing::partition_map formed(int nodes) {
  std::vector<std::pair<std::string, std::string>> members;
  for (int i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
  return routing::form_cluster(members, 16, 3);
}

// The shared log of three nodes is to have n4 in place of n3.
routing::partition_map with_replacement() {
  auto map = formed_as_planned(formed(3));
  map.members.push_back({map.next_node, "n4", "h:4"});
  ++map.next_node;
  for (auto& held : map.placements) held.target = {node_id{1}, node_id{2}, node_id{4}};
  return map;
}

}  // namespace

// Founders of later releases have to agree with these.
CAF_TEST(the first logs and leaders of a cluster never change) {
  for (const int nodes : {1, 3})
    CAF_CHECK(routing::hosts_of(formed_as_planned(formed(nodes))) == std::vector<partition_id>(16));
  const auto map = formed_as_planned(formed(5));
  const founding first(formed(5), true);
  std::set<node_id> leaders;
  for (partition_id p{0}; p.value < 16; ++p) {
    CAF_CHECK_EQUAL(routing::host_of(map, p).value, p.value % 5);
    const auto own = first.of(map.placements[p.value].voters.front(), p).value();
    CAF_CHECK(own.host == (p.value < 5 ? std::nullopt : std::optional(routing::host_of(map, p))));
    if (!own.host) CAF_CHECK(leaders.insert(own.first_leader).second && own.first_leader == plan_layout(map)->leaders[p.value]);
  }
  CAF_CHECK(!first.of(node_id{5}, partition_id{0}));
  CAF_CHECK(!founding(formed(3), false).of(node_id{1}, partition_id{1})->host);
}

CAF_TEST(only a store without entries begins as a guest) {
  const auto guest = founding(formed(5), true).of(node_id{2}, partition_id{6}).value();
  const auto start = guest.start_of_store({}).value();
  CAF_CHECK(has_begun_as_guest(start) && is_shared_epoch(epoch_of(start.at.index)) && host_in(start) == partition_id{1});
  CAF_CHECK(!guest.start_of_store(log_index{1}));
}

CAF_TEST(a founder without a leader follows nodes that have come further and otherwise the older way) {
  const auto older = formed(3);
  const auto planned = formed_as_planned(older);
  const auto led = [](routing::partition_map map) {
    ++map.version;
    return map;
  };
  CAF_CHECK(formation_rank(planned, true) < formation_rank(older, true));
  CAF_CHECK(formation_rank(older, true) < formation_rank(planned, false));
  CAF_CHECK(formation_rank(older, false) < formation_rank(led(planned), true));
}

CAF_TEST(a node that gets a whole log waits for its snapshot with all guests) {
  const auto map = with_replacement();
  CAF_CHECK(beginning_of_added(map, node_id{4}, partition_id{0}).needs_snapshot);
  CAF_CHECK(beginning_of_added(map, node_id{4}, partition_id{9}).host == partition_id{0});
  CAF_CHECK(!beginning_of_added(map, node_id{2}, partition_id{0}).needs_snapshot);
  CAF_CHECK(!beginning_of_added(map, node_id{2}, partition_id{9}).host);
  const auto steps = hosting(node_id{4}, map, {}).compare();
  CAF_REQUIRE_EQUAL(steps.begin.size(), 16u);
  CAF_CHECK_EQUAL(steps.begin.back().partition, partition_id{0});
}
