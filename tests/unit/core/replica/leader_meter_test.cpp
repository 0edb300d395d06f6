#define CAF_SUITE leader_meter
#include "core/replica/leaders/leader_meter.hpp"

#include <algorithm>
#include <set>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::replica;

namespace {

// Three nodes that count requests, report them and hand over. At first, the first node leads partitions 0, 3 and 6.
struct metered_cluster {
  static constexpr std::uint32_t partitions = 9;

  routing::partition_map map = routing::form_cluster({{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}}, partitions, 3);
  std::vector<routing::partition_leader> leaders;
  std::vector<leader_meter> meters{3, leader_meter(partitions)};
  prng dice{5};
  instant now{};

  metered_cluster() {
    for (std::uint32_t p = 0; p < partitions; ++p) leaders.push_back({partition_id{p}, term_id{1}, node_id{1 + p % 3}});
  }

  // `rates` are the requests of each partition in a second, and vary by a fifth. Returns the number of handovers.
  int run(int seconds, const std::vector<std::uint64_t>& rates, const kv::operation& op = kv::set_request{}) {
    int handovers = 0;
    for (int second = 0; second < seconds; ++second) {
      now += std::chrono::seconds(1);
      for (std::uint32_t p = 0; p < rates.size(); ++p)
        for (auto left = rates[p] * dice.between(80, 120) / 100; left > 0; --left)
          meters[leaders[p].leader.value - 1].count(map, partition_id{p}, op);
      for (const auto& member : map.members) handovers += tick(member.id) ? 1 : 0;
    }
    return handovers;
  }

  bool tick(node_id node) {
    auto& meter = meters[node.value - 1];
    const auto chosen = choose_handover(map, node, leaders, dice.next(), {}, meter.hot());
    meter.look(node, leaders, now);
    for (auto& other : meters) other.take(node, meter.report(), leaders);
    if (chosen) leaders[chosen->partition.value].leader = chosen->to;
    return chosen.has_value();
  }
};

}  // namespace

CAF_TEST(hot partitions are separated and the numbers of leaderships stay even) {
  metered_cluster c;
  c.run(40, {600, 20, 20, 600, 20, 20, 600});
  CAF_CHECK_EQUAL((std::set{c.leaders[0].leader, c.leaders[3].leader, c.leaders[6].leader}).size(), 3u);
  for (const auto& member : c.map.members)
    CAF_CHECK_EQUAL(std::ranges::count(c.leaders, member.id, &routing::partition_leader::leader), 3);
  CAF_CHECK_EQUAL(c.run(60, {}), 0);
  for (const auto& meter : c.meters) CAF_CHECK(meter.hot().empty());
}

CAF_TEST(a light or even load or one hot partition moves no leader) {
  CAF_CHECK_EQUAL(metered_cluster().run(30, {250, 0, 0, 250, 0, 0, 250}), 0);
  CAF_CHECK_EQUAL(metered_cluster().run(10, std::vector<std::uint64_t>(9, 4000)), 0);
  CAF_CHECK_EQUAL(metered_cluster().run(30, {2000}), 0);
}

CAF_TEST(leaders come to rest under a steady load with noise) {
  prng dice(9);
  for (int round = 0; round < 12; ++round) {
    metered_cluster c;
    std::vector<std::uint64_t> rates(metered_cluster::partitions);
    for (auto& rate : rates) rate = dice.below(dice.chance(1, 2) ? 900 : 100);
    c.run(100, rates);
    CAF_CHECK_EQUAL(c.run(100, rates), 0);
  }
}

CAF_TEST(a request spans partitions if it names a key outside the anchor) {
  const auto spans = [](kv::transaction_step step) {
    metered_cluster c;
    const auto anchor = routing::partition_of_key(c.map, "a/1");
    CAF_REQUIRE(anchor != routing::partition_of_key(c.map, "b/1"));
    c.run(5, {1000}, kv::transaction_request{{{}, anchor}, 1, 0, std::move(step)});
    const auto& report = c.meters[0].report();
    const auto percent = 100 * report.spanning / report.requests;
    CAF_CHECK(percent == 0 || (percent > 85 && percent < 115));
    return percent != 0;
  };
  const kv::get_request near{.key = "a/2"}, far{.key = "b/1"};
  CAF_CHECK(!spans(near));
  CAF_CHECK(spans(far));
  CAF_CHECK(!spans(kv::run_and_commit_step{{near, near}}));
  CAF_CHECK(spans(kv::run_and_commit_step{{far, near}}));
  CAF_CHECK(!spans(kv::get_by_bucket_request{.bucket = "a"}));
  CAF_CHECK(spans(kv::get_by_bucket_request{.bucket = "b"}));
  CAF_CHECK(!spans(kv::script_step{"SET `a/1` 1 GET BY BUCKET `a`"}));
  CAF_CHECK(spans(kv::script_step{"SET `a/1` 1 SET `b/1` 2"}));
}

CAF_TEST(only the leader is believed about a partition) {
  metered_cluster c;
  const routing::leader_report heard{
      0, 0, {{partition_id{1}, 5, true}, {partition_id{2}, 6, true}, {partition_id{900}, 7, true}}};
  c.meters[0].take(node_id{2}, heard, c.leaders);
  CAF_CHECK((c.meters[0].hot() == hot_partitions{{partition_id{1}, 5}}));
}
