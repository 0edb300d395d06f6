#define CAF_SUITE readiness
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/routing/membership/placement.hpp"
#include "core/routing/membership/readiness.hpp"
#include "core/routing/membership/replica_census.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

partition_map of(std::uint32_t nodes, std::uint32_t partitions, std::uint32_t factor = 3) {
  std::vector<std::pair<std::string, std::string>> members;
  for (std::uint32_t i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
  return form_cluster(std::move(members), partitions, factor);
}

// A node of a healthy cluster, which the test then changes.
struct fixture {
  explicit fixture(partition_map known, std::uint32_t number, bool is_new = false)
      : map(std::move(known)), self(number), judged(self, is_new) {
    for (const auto& m : map.members)
      if (m.id != self) connected.insert(m.id);
  }

  readiness_verdict judge() {
    std::vector<own_replica> replicas;
    for (std::uint32_t p = 0; p < map.partitions; ++p) {
      const auto& voters = map.placements[p].voters;
      if (std::binary_search(voters.begin(), voters.end(), self))
        replicas.push_back({partition_id{p}, !learning.contains(partition_id{p}), !late.contains(partition_id{p})});
    }
    const missing_leaders missing{relayed, leaderless};
    return judged.judge({map, missing, replicas, connected, unreached, has_been_reached});
  }
  std::string reason() {
    const auto verdict = judge();
    CAF_CHECK_EQUAL(verdict.is_ready, verdict.reason.empty());
    return verdict.reason;
  }
  void lose(std::uint32_t node, const std::string& why) {
    connected.erase(node_id{node});
    unreached[node_id{node}] = why;
  }

  partition_map map;
  node_id self;
  readiness judged;
  std::set<partition_id> relayed, leaderless, late, learning;
  std::set<node_id> connected;
  std::map<node_id, std::string> unreached;
  bool has_been_reached = true;
};

}  // namespace

CAF_TEST(a node without a leader names the nodes that it waits for) {
  fixture n(of(3, 4), 1);
  CAF_CHECK_EQUAL(n.reason(), "");
  n.leaderless = {partition_id{2}};
  CAF_CHECK_EQUAL(n.reason(), "a partition hosted here has no leader: an election is under way");
  n.has_been_reached = false;
  CAF_CHECK_EQUAL(
      n.reason(),
      "a partition hosted here has no leader: the other members look for this node at h:1 and have not reached it; if it is "
      "elsewhere, say so with --advertise");
  n.lose(2, "h:2: Connection refused");
  n.connected.erase(node_id{3});
  CAF_CHECK_EQUAL(n.reason(), "a partition hosted here has no leader; waits for n2 (h:2: Connection refused), n3 (h:3)");
  n.leaderless.clear();
  CAF_CHECK_EQUAL(n.reason(), "");
}

CAF_TEST(a partition that is elsewhere is not waited for) {
  fixture n(of(5, 5), 1);
  for (std::uint32_t p = 0; p < 5; ++p)
    if (const auto& voters = n.map.placements[p].voters; !std::binary_search(voters.begin(), voters.end(), n.self))
      n.leaderless.insert(partition_id{p});
  CAF_REQUIRE_EQUAL(n.leaderless.size(), 2u);
  CAF_CHECK_EQUAL(n.reason(), "");
}

CAF_TEST(a restarted member is ready once it has caught up and stays so under load) {
  fixture n(of(3, 4), 2);
  n.late = {partition_id{0}, partition_id{1}};
  CAF_CHECK_EQUAL(n.reason(), "2 partitions of this node have not caught up yet");
  n.late = {partition_id{1}};
  CAF_CHECK_EQUAL(n.reason(), "1 partition of this node has not caught up yet");
  n.late.clear();
  CAF_CHECK_EQUAL(n.reason(), "");
  n.late = {partition_id{0}};
  CAF_CHECK_EQUAL(n.reason(), "");
}

CAF_TEST(a node that lost its data is ready when its former member is removed) {
  auto map = of(3, 4);
  map.members.push_back({node_id{4}, "n2", "h:2", "", member_state::joining, {}});
  map.next_node = node_id{5};
  map.members[1].state = member_state::leaving;
  map.members[1].waits_for = node_id{4};
  fixture n(map, 4, true);
  // Not ready without a replica.
  CAF_CHECK_EQUAL(n.reason(), "the cluster has not admitted this node yet");
  n.lose(3, "h:3: Connection refused");
  CAF_CHECK_EQUAL(n.reason(), "the cluster has not admitted this node yet; waits for n3 (h:3: Connection refused)");
  n.connected.insert(node_id{3});
  n.map.members[3].state = member_state::active;
  CAF_CHECK_EQUAL(n.reason(), "this node takes the place of n2 (number 2), which still counts in 4 partitions");
  n.learning = {partition_id{3}};
  const std::vector<node_id> voters{node_id{1}, node_id{3}, node_id{4}};
  for (std::uint32_t p = 0; p < 4; ++p) {
    n.map.placements[p].voters = voters;
    ++n.map.version;
    CAF_CHECK(!n.judge().is_ready);
  }
  n.map.members.erase(n.map.members.begin() + 1);
  CAF_CHECK_EQUAL(n.reason(), "1 partition of this node has not caught up yet");
  n.learning.clear();
  CAF_CHECK_EQUAL(n.reason(), "");
  // From now on moves for balance do not matter.
  n.map.placements[0].target = {node_id{1}, node_id{3}};
  CAF_CHECK_EQUAL(n.reason(), "");
  // After a restart in the middle it only knows the map.
  auto halfway = map;
  halfway.members[3].state = member_state::active;
  fixture again(halfway, 4, false);
  CAF_CHECK(!again.judge().is_ready);
}

CAF_TEST(an added node is ready when it has its share or there is none for it) {
  auto map = of(5, 5);
  map.members.push_back({node_id{6}, "n6", "h:6", "", member_state::active, {}});
  map.next_node = node_id{7};
  fixture n(map, 6, true);
  CAF_CHECK_EQUAL(n.reason(), "this node does not hold its share yet");
  // As the driver continues.
  std::set<node_id> all = active_members(n.map);
  for (auto step = next_step(n.map, all); step; step = next_step(n.map, all)) {
    CAF_CHECK(!n.judge().is_ready);
    auto& held = n.map.placements[step->partition.value];
    held.target = step->replicas;
    ++n.map.version;
    CAF_CHECK(!n.judge().is_ready || !std::binary_search(held.target.begin(), held.target.end(), n.self));
    held.voters = std::exchange(held.target, {});
    ++n.map.version;
  }
  CAF_CHECK_EQUAL(n.reason(), "");
  CAF_CHECK(replica_counts(n.map)[n.self] >= 2);

  // One partition with three replicas elsewhere leaves nothing for this node.
  auto small = of(3, 1);
  small.members.push_back({node_id{4}, "n4", "h:4", "", member_state::active, {}});
  small.next_node = node_id{5};
  CAF_CHECK_EQUAL(fixture(small, 4, true).reason(), "");

  // Balancing waits while a member is down, perhaps for long.
  fixture held_up(map, 6, true);
  held_up.lose(3, "h:3: Connection refused");
  CAF_CHECK_EQUAL(held_up.reason(), "");
}

CAF_TEST(waiting for further replicas is planned but hides no voter that is behind) {
  auto map = of(3, 4, 4);
  map.replication_factor = 4;
  map.members.push_back({node_id{4}, "n4", "h:4", "", member_state::active, {}});
  map.next_node = node_id{5};
  fixture n(map, 4, true);
  CAF_CHECK(is_planned_wait(n.reason()));
  n.map.placements[0].voters.push_back(n.self);
  n.late = {partition_id{0}};
  CAF_CHECK_EQUAL(n.reason(), "1 partition of this node has not caught up yet");
  CAF_CHECK(!is_planned_wait(n.reason()));
  n.late.clear();
  n.map.members[1].state = member_state::leaving;
  n.map.members[1].waits_for = n.self;
  CAF_CHECK(n.reason().starts_with("this node takes the place of n2") && is_planned_wait(n.reason()));
  // The cluster takes a node in at once, unless something is wrong.
  n.map.members[3].state = member_state::joining;
  CAF_CHECK(!is_planned_wait(n.reason()));
}

CAF_TEST(a node that is cut off from a leader stays ready if it has a relay) {
  fixture n(of(3, 4), 1);
  n.lose(2, "h:2: the connection is silent");
  n.relayed = n.late = {partition_id{2}};
  CAF_CHECK_EQUAL(n.reason(), "a partition hosted here has no leader; waits for n2 (h:2: the connection is silent)");
  n.late.clear();
  CAF_CHECK_EQUAL(n.reason(), "");
  CAF_CHECK_EQUAL(n.judge().detour,
                  "cut off from the leader of 1 partition, whose requests go through other nodes; waits for n2 (h:2: the "
                  "connection is silent)");
  n.relayed.clear();
  CAF_CHECK_EQUAL(n.judge().detour, "");
}

CAF_TEST(a node is stranded only after an election and only if another node may do better) {
  using namespace std::chrono_literals;
  const auto map = of(3, 4);
  const std::set<node_id> others{node_id{2}, node_id{3}}, second{node_id{2}};
  const auto is_stranded = [&](const std::set<node_id>& connected, const std::set<node_id>& ready, duration after,
                               duration election_timeout = 300ms) {
    const auto one = find_missing_leaders(map, node_id{1}, {{partition_id{2}, term_id{1}, no_node}}, connected, ready);
    strand_watch watch;
    CAF_CHECK(!watch.look(map, one, connected, election_timeout, instant(1h)));
    const bool verdict = watch.look(map, one, connected, election_timeout, instant(1h) + after);
    // The next election has its own time.
    CAF_CHECK(!watch.look(map, {}, connected, election_timeout, instant(2h)));
    CAF_CHECK(!watch.look(map, one, connected, election_timeout, instant(3h)));
    return verdict;
  };
  CAF_CHECK(!is_stranded({}, {}, 1900ms));
  CAF_CHECK(is_stranded({}, {}, 2s));
  CAF_CHECK(!is_stranded({}, {}, 8s, 3s));
  CAF_CHECK(is_stranded({}, {}, 9s, 3s));
  // Only the link to the leader is cut.
  CAF_CHECK(!is_stranded(second, second, 1min));
  // No node has a leader of this partition.
  CAF_CHECK(!is_stranded(others, {}, 1min));
  CAF_CHECK(!is_stranded(second, {}, 1min));
}

CAF_TEST(one foreign node at the address of a member does not outvote this node) {
  const auto is_out = [](const partition_map& map, std::set<std::uint32_t> refusing, bool is_about_self = false) {
    std::set<node_id> nodes;
    for (const auto number : refusing) nodes.insert(node_id{number});
    return is_outvoted(map, node_id{1}, nodes, is_about_self);
  };
  const auto three = of(3, 4);
  CAF_CHECK(!is_out(three, {}));
  CAF_CHECK(!is_out(three, {2}));
  CAF_CHECK(!is_out(three, {2}, true));
  CAF_CHECK(is_out(three, {2, 3}));
  CAF_CHECK(!is_out(of(2, 4), {2}));
  CAF_CHECK(is_out(of(2, 4), {2}, true));
  CAF_CHECK(!is_out(of(5, 4), {2, 3}));
  CAF_CHECK(is_out(of(5, 4), {2, 3, 4}));
  // Members that are joining do not count.
  auto alone = of(1, 4);
  for (std::uint32_t i = 2; i <= 4; ++i)
    alone.members.push_back({node_id{i}, "n" + std::to_string(i), "h:" + std::to_string(i), "", member_state::joining, {}});
  CAF_CHECK(!is_out(alone, {2, 3, 4}, true));
}

CAF_TEST(nodes of a new cluster wait for its first map for a limited time) {
  const instant start{std::chrono::seconds(100)};
  formation_wait wait;
  CAF_CHECK(wait.holds(true, false, true, start));
  CAF_CHECK(wait.holds(true, false, true, start + formation_wait::timeout - std::chrono::milliseconds(1)));
  CAF_CHECK(wait.holds(true, true, false, start + std::chrono::seconds(1)));
  CAF_CHECK(!wait.holds(true, true, true, start + std::chrono::seconds(1)));
  CAF_CHECK(!wait.holds(true, false, true, start + formation_wait::timeout));
  // A node that joins a cluster of old programs, or starts again, does not wait.
  CAF_CHECK(!formation_wait().holds(false, false, true, start));
}
