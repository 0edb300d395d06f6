// The plan for leaders and logs, and the steps of all nodes toward it.
#define CAF_SUITE layout
#include <algorithm>
#include <set>
#include <string>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/replica/leaders/layout_driver.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"

using namespace kahuna;
using namespace kahuna::replica;
using namespace std::chrono_literals;
using routing::leader_choice;

namespace {

const node_id n1{1}, n2{2}, n3{3};
const node_report healthy{.is_ready = true, .may_share_logs = true};

void move_replicas(routing::partition_map& map) {
  while (auto step = routing::next_step(map, routing::active_members(map)))
    map.placements[step->partition.value].voters = step->replicas;
}

// Nodes that carry out each step at once. At first each partition has its own log, and is led by its first voter.
struct placed_cluster {
  explicit placed_cluster(int nodes, std::uint32_t partitions = 16, leader_choice choice = leader_choice::automatic) {
    std::vector<std::pair<std::string, std::string>> members;
    for (int i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
    map = routing::form_cluster(members, partitions, 3);
    map.leaders.choice = choice;
    move_replicas(map);
    for (partition_id p{0}; p.value < partitions; ++p)
      leaders.push_back({p, term_id{1}, map.placements[p.value].voters.front()});
    for (const auto& member : map.members) start(member.id);
  }

  void start(node_id node) {
    reports[node] = healthy;
    drivers.try_emplace(node, node, layout_options{});
  }

  void crash(node_id node) {
    reports.erase(node);
    drivers.erase(node);
    pass(250ms);
    for (const auto& known : leaders)
      if (known.leader == node) elect(known.partition, reports.begin()->first);
  }

  void elect(partition_id log, node_id node) {
    for (auto& known : leaders)
      if ((is_shared_epoch(epoch_of(known.term)) ? routing::host_of(map, known.partition) : known.partition) == log)
        known = {known.partition, known.term + 1, node};
  }

  routing::partition_map& next_map() {
    ++map.version;
    return map;
  }

  void prefer(node_id node) { next_map().leaders.zone = map.members[node.value - 1].zone = "east"; }

  layout_step step_of(node_id node) { return drivers.at(node).next_step({map, leaders, reports}, now); }

  void carry_out(const layout_step& step) {
    for (const auto& [partition, order] : step.handovers) {
      if (has_large_cache && order.kind == raft::handover_kind::optional) continue;
      ++handovers;
      elect(partition, order.to);
    }
    if (!changes_logs) return;
    if (step.wish && step.wish->hosts != map.hosts) {
      for (auto& known : leaders) known.term = term_id{known.term.value % routing::shared_term_bit};
      next_map().hosts = step.wish->hosts;
    } else if (step.move) {
      const auto host = leaders[step.move->host.value];
      leaders[step.move->partition.value] = {step.move->partition, term_in_epoch(1, host.term), host.leader};
    }
  }

  // Returns the number of handovers.
  int pass(duration time) {
    handovers = 0;
    for (const auto end = now + time; now < end; now += 250ms)
      for (const auto& [node, driver] : drivers) carry_out(step_of(node));
    return handovers;
  }

  // Returns the nodes' numbers of leaderships when they have come to rest.
  std::vector<int> settle() {
    pass(40s);
    CAF_CHECK_EQUAL(pass(10s), 0);
    return led();
  }

  std::vector<int> led() const {
    std::vector<int> counts(map.members.size());
    for (const auto& known : leaders) ++counts[known.leader.value - 1];
    return counts;
  }

  int seconds_until_led_by(node_id node) {
    int seconds = 0;
    for (; leaders.front().leader != node && seconds < 1'000; ++seconds) pass(1s);
    return seconds;
  }

  int logs() const {
    return static_cast<int>(map.hosts.empty() ? map.partitions : std::set(map.hosts.begin(), map.hosts.end()).size());
  }

  routing::partition_map map;
  std::vector<routing::partition_leader> leaders;
  std::map<node_id, node_report> reports;
  std::map<node_id, layout_driver> drivers;
  instant now{1h};
  int handovers = 0;
  bool changes_logs = true;
  bool has_large_cache = false;
};

}  // namespace

CAF_TEST(few logs carry all partitions and their leaders are even) {
  auto grown = placed_cluster(3).map;
  std::vector<std::size_t> grown_logs;
  for (int nodes = 4; nodes <= 9; ++nodes) {
    placed_cluster formed(nodes);
    const auto [least, most] = std::ranges::minmax(formed.settle());
    CAF_CHECK_LESS_OR_EQUAL(most - least, 1);
    CAF_CHECK_EQUAL(formed.logs(), nodes);

    grown.members.push_back({grown.next_node, "added" + std::to_string(nodes), "h:1"});
    ++grown.next_node;
    CAF_CHECK(!plan_layout(grown));
    move_replicas(grown);
    const auto plan = plan_layout(grown).value();
    for (const auto& member : grown.members) {
      const auto count = std::ranges::count(plan.leaders, member.id);
      CAF_CHECK(count == 16 / nodes || count == (16 + nodes - 1) / nodes);
    }
    grown_logs.push_back(std::set(plan.hosts.begin(), plan.hosts.end()).size());
  }
  CAF_CHECK_EQUAL(grown_logs, (std::vector<std::size_t>{4, 8, 8, 9, 11, 11}));
}

CAF_TEST(three nodes have one log and one leader or three of each) {
  placed_cluster three(3);
  three.elect(partition_id{0}, n2);
  CAF_CHECK_EQUAL(three.settle(), (std::vector{0, 16, 0}));
  CAF_CHECK_EQUAL(three.logs(), 1);
  three.next_map().leaders.choice = leader_choice::spread;
  CAF_CHECK_EQUAL(three.settle(), (std::vector{5, 6, 5}));
  CAF_CHECK_EQUAL(three.logs(), 3);
  three.next_map().leaders.choice = leader_choice::gather;
  CAF_CHECK_EQUAL(three.settle(), (std::vector{16, 0, 0}));
  CAF_CHECK_EQUAL(three.logs(), 1);
}

CAF_TEST(a single node has one log) {
  placed_cluster single(1);
  CAF_CHECK_EQUAL(single.settle(), std::vector{16});
  CAF_CHECK_EQUAL(single.logs(), 1);
}

CAF_TEST(a flag in the map of an earlier release does not spread the leaders) {
  auto map = placed_cluster(3).map;
  map.leaders.is_one_too_busy = true;
  CAF_CHECK(plan_layout(map).value().is_gathered());
}

CAF_TEST(leaders stay while the cluster is not calm) {
  placed_cluster three(3, 4, leader_choice::spread);
  three.changes_logs = false;
  CAF_CHECK_EQUAL(three.pass(5s), 0);
  three.reports.erase(n3);
  three.drivers.erase(n3);
  CAF_CHECK_EQUAL(three.pass(20s), 0);
  three.start(n3);
  three.leaders[0].leader = no_node;
  CAF_CHECK_EQUAL(three.pass(20s), 0);
  three.leaders[0].leader = n1;
  three.next_map().placements[1].target = {n1, n2};
  CAF_CHECK_EQUAL(three.pass(20s), 0);
  three.next_map().placements[1].target.clear();
  three.reports[n3].is_ready = false;
  CAF_CHECK_EQUAL(three.settle(), (std::vector{2, 2, 0}));
  three.reports[n3].is_ready = true;
  CAF_CHECK_EQUAL(three.settle(), (std::vector{1, 2, 1}));
  // An operator's transfer lasts long enough to be seen.
  three.elect(partition_id{0}, n2);
  CAF_CHECK_EQUAL(three.pass(5s), 0);
  CAF_CHECK_EQUAL(three.pass(1s), 1);
}

CAF_TEST(a drained node hands over everything at once) {
  const auto led_after_drain = [](leader_choice choice, bool is_n3_preferred, bool is_n3_down) {
    placed_cluster three(3, 4, choice);
    three.changes_logs = false;
    three.has_large_cache = true;
    three.elect(partition_id{2}, n2);
    if (is_n3_preferred) three.prefer(n3);
    three.pass(10s);
    if (is_n3_down) three.crash(n3);
    three.next_map().drained = {{n1, 7}};
    three.pass(250ms);
    return three.led();
  };
  CAF_CHECK_EQUAL(led_after_drain(leader_choice::gather, false, false), (std::vector{0, 4, 0}));
  CAF_CHECK_EQUAL(led_after_drain(leader_choice::spread, false, false), (std::vector{0, 2, 2}));
  for (const auto choice : {leader_choice::gather, leader_choice::spread}) {
    CAF_CHECK_EQUAL(led_after_drain(choice, true, false), (std::vector{0, 1, 3}));
    CAF_CHECK_EQUAL(led_after_drain(choice, true, true), (std::vector{0, 4, 0}));
  }
}

CAF_TEST(leaders leave a slow disk but not for a moment of slowness) {
  placed_cluster four(4);
  four.settle();
  four.reports[n1].disk = disk_verdict::slow;
  CAF_CHECK_EQUAL(four.pass(4s), 0);
  four.reports[n1] = healthy;
  CAF_CHECK_EQUAL(four.pass(10s), 0);
  four.reports[n1].disk = disk_verdict::slow;
  CAF_CHECK(four.settle().front() == 0);
  four.reports[n1] = healthy;
  CAF_CHECK_EQUAL(four.settle(), (std::vector{4, 4, 4, 4}));
  for (auto& [node, report] : four.reports) report.disk = disk_verdict::slow;
  CAF_CHECK_EQUAL(four.pass(60s), 0);
}

CAF_TEST(a large cache keeps a leader on a slow or full disk only for a while) {
  for (const bool is_full : {false, true}) {
    placed_cluster three(3);
    three.settle();
    three.has_large_cache = true;
    three.prefer(n3);
    CAF_CHECK_EQUAL(three.pass(60s), 0);
    three.reports[n1].is_disk_full = is_full;
    three.reports[n1].disk = is_full ? disk_verdict::well : disk_verdict::slow;
    CAF_CHECK_EQUAL(three.pass(20s), 0);
    CAF_CHECK_EQUAL(three.pass(1s), 1);
    CAF_CHECK_EQUAL(three.led(), (std::vector{0, 0, 16}));
  }
}

CAF_TEST(a leader that fails again and again waits longer each time) {
  for (const bool is_disk_failing : {false, true}) {
    placed_cluster three(3, 2);
    three.prefer(n3);
    three.settle();
    const auto fail = [&] {
      three.pass(1s);
      if (is_disk_failing)
        three.reports[n3].disk = disk_verdict::slow;
      else
        three.crash(n3);
      three.pass(15s);
      three.start(n3);
      return three.seconds_until_led_by(n3);
    };
    std::vector<int> waits;
    for (int failure = 0; failure < 6; ++failure) waits.push_back(fail());
    CAF_CHECK_EQUAL(waits, (std::vector{6, 16, 46, 136, 301, 301}));
    three.pass(10min);
    CAF_CHECK_EQUAL(fail(), 6);
  }
}

CAF_TEST(a restart after a drain is no failure) {
  placed_cluster three(3, 2);
  three.prefer(n3);
  three.settle();
  for (int restart = 0; restart < 3; ++restart) {
    three.next_map().drained = {{n3, 7}};
    three.pass(1s);
    three.crash(n3);
    three.start(n3);
    three.next_map().drained.clear();
    CAF_CHECK_EQUAL(three.seconds_until_led_by(n3), 6);
    three.pass(1s);
  }
}

CAF_TEST(members with different settings change the logs once) {
  placed_cluster three(3);
  for (auto& [node, report] : three.reports) report.may_share_logs = false;
  for (const bool may_share : {true, false}) {
    std::vector<int> logs;
    for (const auto node : {n1, n2, n3}) {
      three.crash(node);
      three.pass(1s);
      logs.push_back(three.logs());
      three.start(node);
      three.reports[node].may_share_logs = may_share;
      three.pass(1s);
      logs.push_back(three.logs());
    }
    CAF_CHECK_EQUAL(logs, (may_share ? std::vector{16, 16, 16, 16, 16, 1} : std::vector{1, 16, 16, 16, 16, 16}));
  }
}

CAF_TEST(a partition tries to join a log every few seconds while all voters are connected) {
  placed_cluster three(3, 2);
  three.map.sharing = 1;
  three.reports.erase(n3);
  CAF_CHECK(!three.step_of(n1).move);
  three.start(n3);
  CAF_CHECK(three.step_of(n1).move);
  three.now += 4s;
  CAF_CHECK(!three.step_of(n1).move);
  three.now += 1s;
  CAF_CHECK(three.step_of(n1).move);
}

CAF_TEST(ephemeral keys join a log only at its planned leader) {
  placed_cluster four(4);
  four.settle();
  four.leaders[5].term = term_id{1};
  for (const auto node : four.map.placements[5].voters) {
    four.leaders[1].leader = four.leaders[5].leader = node;
    const auto move = four.step_of(node).move.value();
    CAF_CHECK(move.host == partition_id{1});
    CAF_CHECK_EQUAL(move.shared_term != term_id{}, node == plan_layout(four.map).value().leaders[1]);
  }
}

CAF_TEST(leaders come to rest with any zones and disks) {
  prng dice(17);
  for (int round = 0; round < 60; ++round) {
    placed_cluster any(static_cast<int>(dice.between(3, 7)), static_cast<std::uint32_t>(dice.between(1, 12)),
                       static_cast<leader_choice>(dice.below(3)));
    auto& map = any.map;
    if (dice.chance(1, 2)) map.leaders.zone = "z0";
    for (auto& member : map.members) {
      member.zone = "z" + std::to_string(dice.below(3));
      if (dice.chance(1, 6)) any.reports[member.id].disk = disk_verdict::slow;
      if (dice.chance(1, 4)) any.reports[member.id].may_share_logs = false;
    }
    move_replicas(map);
    for (auto& known : any.leaders) known.leader = map.placements[known.partition.value].voters[dice.below(3)];
    any.settle();
    const auto is_well = [&](node_id node) { return any.reports[node].disk == disk_verdict::well; };
    const auto is_preferred = [&](node_id node) {
      return is_well(node) && map.members[node.value - 1].zone == map.leaders.zone;
    };
    for (const auto& [partition, term, leader] : any.leaders) {
      CAF_CHECK_EQUAL(is_well(leader), std::ranges::any_of(map.placements[partition.value].voters, is_well));
      CAF_CHECK_EQUAL(is_preferred(leader), std::ranges::any_of(map.placements[partition.value].voters, is_preferred));
    }
  }
}
