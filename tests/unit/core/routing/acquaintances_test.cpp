#define CAF_SUITE acquaintances
#include "caf/test/unit_test.hpp"

#include "core/routing/membership/acquaintances.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3}, n4{4};

partition_map of(std::uint32_t members) {
  std::vector<std::pair<std::string, std::string>> named;
  for (std::uint32_t i = 1; i <= members; ++i) named.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
  return form_cluster(std::move(named), 4, 3);
}

// One of three members, with its data directory.
struct founder : acquaintances {
  founder(node_id number, std::uint64_t incarnation) : acquaintances(number, incarnation), id(number) { on_map(formed()); }
  static partition_map formed() { return of(3); }
  const node_id id;
};

// One that has no data.
struct new_founder : founder {
  new_founder(node_id number, std::uint64_t incarnation, std::uint32_t members = 3) : founder(number, incarnation) {
    on_map(of(members));
    wait_for_others();
  }
};

// Exchanges their knowledge. Returns false if they disagree, and learn nothing.
bool meet(founder& a, founder& b) {
  const auto of_a = a.all(), of_b = b.all();
  const bool agrees = !a.find_contradiction(b.id, of_b);
  CAF_CHECK_EQUAL(!b.find_contradiction(a.id, of_a), agrees);
  if (!agrees) return false;
  a.learn(b.id, of_b);
  b.learn(a.id, of_a);
  a.on_known_by(b.id);
  b.on_known_by(a.id);
  return true;
}

}  // namespace

CAF_TEST(a node of a former cluster is recognized also by one that it never met) {
  founder old_1(n1, 10), old_2(n2, 20);
  CAF_REQUIRE(meet(old_1, old_2));
  // n1 loses its disk, and forms the cluster again with n3.
  founder new_1(n1, 11), new_3(n3, 30);
  CAF_REQUIRE(meet(new_1, new_3));
  CAF_CHECK(!meet(old_2, new_3));
  CAF_CHECK(!meet(old_2, new_1));
  CAF_CHECK(old_2.find_contradiction(n3, new_3.all()) == n1);
  CAF_CHECK_EQUAL(old_2.name_of(n1), "n1");
  // Nothing of it is remembered, so it may return with a new directory.
  founder new_2(n2, 21);
  CAF_CHECK(meet(new_2, new_3));
  CAF_CHECK(meet(new_2, new_1));
}

CAF_TEST(a node passes on which nodes others have met) {
  founder one(n1, 10), two(n2, 20), three(n3, 30), lost(n1, 11);
  CAF_REQUIRE(meet(one, two));
  CAF_REQUIRE(meet(two, three));
  CAF_CHECK(three.has_met(n1));
  // If the new node met the old cluster first, the node without its disk stays out.
  CAF_CHECK(!meet(lost, three));
  CAF_CHECK(lost.find_contradiction(n3, three.all()) == n1);
}

CAF_TEST(new acquaintances are returned once to be stored) {
  founder one(n1, 10);
  const std::vector<acquaintance> told{{n2, 20}, {n3, 30}};
  CAF_CHECK(one.learn(n2, told) == told);
  CAF_CHECK(one.learn(n2, told).empty());
  const std::vector<acquaintance> all{{n1, 10}, {n2, 20}, {n3, 30}};
  CAF_CHECK(one.all() == all);
}

CAF_TEST(only members that were removed by both maps may be known differently) {
  founder two(n2, 20), three(n3, 30);
  two.learn(n1, {{n1, 10}});
  three.learn(n1, {{n1, 11}});
  auto later = founder::formed();
  later.members.erase(later.members.begin());
  later.members.push_back({n4, "n1", "h:1"});
  later.next_node = node_id{5};
  two.on_map(later);
  // Node 3 may be of a cluster formed again.
  CAF_CHECK(!meet(two, three));
  three.on_map(later);
  CAF_CHECK(meet(two, three));
  CAF_CHECK((two.all().front() == acquaintance{n1, 10, true}));
}

CAF_TEST(two of three new founders form a cluster and the third needs both) {
  new_founder one(n1, 10), two(n2, 20), three(n3, 30);
  CAF_CHECK(!one.takes_part());
  CAF_REQUIRE(meet(one, two));
  CAF_CHECK(one.takes_part() && two.takes_part());
  CAF_REQUIRE(meet(two, three));
  CAF_CHECK(!three.takes_part());
  CAF_CHECK(three.awaited() == std::set{n1});
  CAF_REQUIRE(meet(three, one));
  CAF_CHECK(three.takes_part());
}

CAF_TEST(a founder that lost its disk does not vote with members that never met it) {
  founder one(n1, 10), two(n2, 20);
  CAF_REQUIRE(meet(one, two));
  // With n2 alone n3 waits. Had it voted, n1 would not know.
  new_founder first(n3, 30);
  CAF_REQUIRE(meet(first, two));
  CAF_CHECK(!first.takes_part());
  new_founder second(n3, 31);
  CAF_REQUIRE(meet(second, one));
  CAF_CHECK(!second.takes_part());
  CAF_CHECK(!second.waits_in_vain());
  CAF_CHECK(!meet(second, two));
  second.on_refused_by(n2);
  CAF_CHECK(second.waits_in_vain());
  // n1 and n2 know n3 by different directories, neither of which has voted.
  CAF_CHECK(meet(one, two));
}

CAF_TEST(an incarnation that has voted replaces one that has not voted) {
  founder one(n1, 10), two(n2, 20), three(n3, 30);
  new_founder lost(n3, 31);
  CAF_REQUIRE(meet(two, three));
  CAF_REQUIRE(meet(one, lost));
  CAF_CHECK((one.all().back() == acquaintance{n3, 31, false, true}));
  CAF_CHECK(meet(one, two));
  CAF_CHECK((one.all().back() == acquaintance{n3, 30}));
  CAF_CHECK(!meet(one, lost));
  CAF_CHECK(meet(one, three));
}

CAF_TEST(only one of two directories of a founder can join the others) {
  constexpr std::uint32_t all = 5;
  // By bits: which of the others meet the first directory, and which the second.
  for (std::uint32_t early = 0; early < 16; ++early)
    for (std::uint32_t late = 0; late < 16; ++late) {
      std::vector<founder> others;
      for (std::uint32_t i = 2; i <= all; ++i) others.emplace_back(node_id{i}, 10 * i).on_map(of(all));
      // They have formed the cluster.
      for (auto& a : others)
        for (auto& b : others)
          if (a.id < b.id) CAF_REQUIRE(meet(a, b));
      new_founder first(n1, 10, all), second(n1, 11, all);
      for (std::uint32_t i = 0; i < others.size(); ++i)
        if ((early >> i & 1) != 0) CAF_REQUIRE(meet(first, others[i]));
      for (std::uint32_t i = 0; i < others.size(); ++i)
        if ((late >> i & 1) != 0) meet(second, others[i]);
      CAF_CHECK(!first.takes_part() || !second.takes_part());
    }
}

CAF_TEST(a list with a repeated number or without an incarnation is malformed) {
  CAF_CHECK(is_well_formed(std::vector<acquaintance>{}));
  CAF_CHECK(is_well_formed(std::vector<acquaintance>{{n1, 1}, {n3, 1}}));
  CAF_CHECK(!is_well_formed(std::vector<acquaintance>{{n1, 1}, {n1, 2}}));
  CAF_CHECK(!is_well_formed(std::vector<acquaintance>{{n3, 1}, {n1, 1}}));
  CAF_CHECK(!is_well_formed(std::vector<acquaintance>{{node_id{0}, 1}}));
  CAF_CHECK(!is_well_formed(std::vector<acquaintance>{{n1, 0}}));
}

namespace {

// A founder that has lost its disk, and has formed a cluster of so many members again.
acquaintances formed_again(std::uint32_t members) {
  acquaintances node(n1, 11);
  node.on_map(of(members));
  return node;
}

// What the members of the first cluster report.
std::vector<acquaintance> first_cluster(std::uint32_t members) {
  std::vector<acquaintance> told;
  for (std::uint32_t i = 1; i <= members; ++i) told.push_back({node_id{i}, std::uint64_t{10} * i});
  return told;
}

}  // namespace

CAF_TEST(a node stops when most of a grown cluster claims it) {
  auto alone = formed_again(1);
  CAF_CHECK(!alone.on_claim(n2, first_cluster(3)));
  CAF_CHECK(!alone.on_claim(n2, first_cluster(3)));
  CAF_CHECK(alone.on_claim(n3, first_cluster(3)));
  // One of two members has no quorum, and may be left over from before a restore.
  CAF_CHECK(!formed_again(1).on_claim(n2, first_cluster(2)));

  auto of_three = formed_again(3);
  for (const auto node : {n3, n4}) CAF_CHECK(!of_three.on_claim(node, first_cluster(5)));
  CAF_CHECK(of_three.on_claim(node_id{5}, first_cluster(5)));

  // It had rejoined as member 4, and member 5 was removed.
  auto changed = first_cluster(5);
  changed[0].is_removed = changed[4].is_removed = true;
  auto again = formed_again(1);
  CAF_CHECK(!again.on_claim(n2, changed));
  CAF_CHECK(again.on_claim(n3, changed));
}

CAF_TEST(the founders give way to half of a grown cluster) {
  for (const std::uint32_t founders : {1, 3}) {
    auto again = formed_again(founders);
    CAF_CHECK(!again.on_claim(n4, first_cluster(4)));
    CAF_CHECK(again.on_claim(n3, first_cluster(4)));
  }
}

CAF_TEST(one added member stops a founder that still waits) {
  auto waiting = formed_again(3);
  waiting.wait_for_others();
  // The cluster has grown before this founder's first start, or has met only a directory that never voted.
  auto unmet = first_cluster(5), provisional = first_cluster(5);
  unmet.erase(unmet.begin());
  provisional[0].is_waiting = true;
  for (const auto& told : {unmet, provisional}) CAF_CHECK(!waiting.on_claim(n4, told));
  CAF_CHECK(!waiting.on_claim(n3, first_cluster(5)));
  CAF_CHECK(waiting.on_claim(n4, first_cluster(5)));
}

CAF_TEST(a claim stops no node whose own members could judge it or that it is not about) {
  auto of_three = formed_again(3);
  for (const auto node : {n2, n3}) CAF_CHECK(!of_three.on_claim(node, first_cluster(3)));
  auto agreeing = first_cluster(3), provisional = first_cluster(3);
  agreeing[0].incarnation = 11;
  provisional[0].is_waiting = true;
  for (const auto& told : {agreeing, provisional}) {
    auto alone = formed_again(1);
    for (const auto node : {n2, n3}) CAF_CHECK(!alone.on_claim(node, told));
  }
}
