// The leaders and hosts of clusters with more nodes than replicas.
#define CAF_SUITE leader_plan
#include "core/replica/leaders/leader_plan.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "caf/test/unit_test.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/log_choice.hpp"
#include "core/routing/membership/placement.hpp"

using namespace kahuna;
using namespace kahuna::replica;

namespace {

struct planned_cluster {
  explicit planned_cluster(int nodes) {
    std::vector<std::pair<std::string, std::string>> members;
    for (int i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
    map = routing::form_cluster(members, 16, 3);
    map.level = map.noted_level = routing::format_level_of_hosts;
    regroup();
  }

  void add_node() {
    map.members.push_back({map.next_node, "added" + std::to_string(map.next_node.value), "h:1"});
    ++map.next_node;
    CAF_CHECK(plan_leaders(map).empty());
    regroup();
  }

  // Each log is then led by its first voter.
  void regroup() {
    while (auto step = routing::next_step(map, routing::active_members(map)))
      map.placements[step->partition.value].voters = step->replicas;
    for (const auto& member : map.members) may_share.emplace(member.id, true);
    map.hosts = choice.look(map, may_share, hot, now).value();
    CAF_REQUIRE(routing::is_well_formed(map));
    leaders.clear();
    for (partition_id p{0}; p.value < map.partitions; ++p) {
      CAF_CHECK(map.placements[p.value].voters == map.placements[routing::host_of(map, p).value].voters);
      leaders.push_back(
          {p, term_in_epoch(routing::may_share_log(map, p) ? 1 : 0, term_id{1}), map.placements[p.value].voters.front()});
    }
  }

  // Makes all handovers, and returns the nodes' numbers of leaderships.
  std::vector<int> led() {
    for (std::uint64_t turn = 0; turn < 50; ++turn)
      for (const auto& member : map.members)
        if (const auto chosen = choose_handover(map, member.id, leaders, turn, disks, hot)) {
          CAF_REQUIRE_LESS(turn, 40u);
          for (auto& entry : leaders)
            if (routing::host_of(map, entry.partition) == chosen->partition) entry.leader = chosen->to;
        }
    std::vector<int> counts(map.members.size());
    for (const auto& entry : leaders) ++counts[entry.leader.value - 1];
    return counts;
  }

  int logs() const { return map.hosts.empty() ? 16 : static_cast<int>(std::set(map.hosts.begin(), map.hosts.end()).size()); }

  routing::partition_map map;
  std::vector<routing::partition_leader> leaders;
  std::map<node_id, bool> may_share;
  std::map<node_id, disk_verdict> disks;
  hot_partitions hot;
  host_choice choice;
  instant now{};
};

}  // namespace

CAF_TEST(few logs carry all partitions and their leaders are even) {
  planned_cluster grown(3);
  CAF_CHECK(grown.map.hosts.empty());
  std::vector<int> formed_logs, grown_logs;
  for (int nodes = 4; nodes <= 9; ++nodes) {
    planned_cluster formed(nodes);
    grown.add_node();
    for (auto* cluster : {&formed, &grown}) {
      const auto [least, most] = std::ranges::minmax(cluster->led());
      CAF_CHECK_LESS_OR_EQUAL(most - least, 1);
    }
    formed_logs.push_back(formed.logs());
    grown_logs.push_back(grown.logs());
  }
  CAF_CHECK_EQUAL(formed_logs, (std::vector{4, 5, 6, 7, 8, 9}));
  CAF_CHECK_EQUAL(grown_logs, (std::vector{4, 8, 8, 9, 11, 11}));
}

CAF_TEST(one node with the option for own logs prevents shared ones) {
  planned_cluster four(4);
  four.may_share[node_id{2}] = false;
  four.regroup();
  CAF_CHECK(four.map.hosts.empty());
}

CAF_TEST(hot partitions of one log are separated until they have long been calm) {
  planned_cluster four(4);
  four.hot = {{partition_id{5}, 1'000}, {partition_id{9}, 1'000}, {partition_id{2}, 1'000}};
  four.regroup();
  four.led();
  CAF_CHECK_EQUAL((std::set{four.leaders[2].leader, four.leaders[5].leader, four.leaders[9].leader}).size(), 3u);
  four.hot.clear();
  four.regroup();
  CAF_CHECK_EQUAL(four.logs(), 5);
  four.now += host_choice::apart_for;
  four.regroup();
  CAF_CHECK_EQUAL(four.logs(), 4);
}

CAF_TEST(logs leave a slow disk and keep to the preferred zone) {
  planned_cluster four(4);
  four.disks[node_id{1}] = disk_verdict::slow;
  CAF_CHECK(four.led().front() == 0);
  four.disks.clear();
  CAF_CHECK_EQUAL(four.led(), (std::vector{4, 4, 4, 4}));
  four.map.leaders.zone = four.map.members[3].zone = "a";
  four.regroup();
  CAF_CHECK(four.led().back() == 12);
}

CAF_TEST(ephemeral keys join a log only at its planned leader) {
  planned_cluster four(4);
  four.leaders[5].term = term_id{1};
  for (const auto node : four.map.placements[5].voters) {
    four.leaders[1].leader = four.leaders[5].leader = node;
    const auto move = choose_log_move(four.map, node, four.leaders, 0).value();
    CAF_CHECK(move.host == partition_id{1});
    CAF_CHECK_EQUAL(move.shared_term != term_id{}, node == plan_leaders(four.map)[1]);
  }
}
