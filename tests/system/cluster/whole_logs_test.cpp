// A log is the Raft group from a cluster's first second: it begins with its guests, and keeps them while its voters change.
#define CAF_SUITE system_whole_logs
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/routing/log_state.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);

std::map<std::uint32_t, std::uint64_t> terms_of(const cluster& nodes, int node) {
  const auto seen = nodes.view(node);
  CAF_REQUIRE(seen.has_value());
  std::map<std::uint32_t, std::uint64_t> terms;
  for (const auto& partition : seen->partitions) terms[partition.id] = partition.term;
  return terms;
}

std::size_t guests_in(const std::map<std::uint32_t, std::uint64_t>& terms) {
  std::size_t guests = 0;
  for (const auto& [partition, term] : terms) guests += (term & routing::shared_term_bit) != 0 ? 1 : 0;
  return guests;
}

std::string key_of(int number) { return "bucket-" + std::to_string(number) + "/key"; }

void expect_all_keys(const std::vector<std::string>& endpoints, const std::string& value) {
  auto reader = connect_or_fail(endpoints, timeout);
  for (int i = 0; i < 100; ++i) {
    const auto got = reader.get(get_of(key_of(i)));
    CAF_REQUIRE(got.has_value());
    CAF_CHECK_EQUAL(got->value.str(), value);
  }
}

void set_all_keys(const std::vector<std::string>& endpoints, const std::string& value) {
  auto writer = connect_or_fail(endpoints, timeout);
  for (int i = 0; i < 100; ++i) CAF_REQUIRE(writer.set(set_of(key_of(i), value)).has_value());
}

}  // namespace

CAF_TEST(a new cluster is ready in its planned logs) {
  for (const auto& [size, guests] : {std::pair{1, 15u}, {3, 15u}, {5, 11u}}) {
    cluster nodes({.nodes = size, .node_arguments = slow_elections});
    nodes.start_all_and_wait();
    const auto first = terms_of(nodes, 1);
    CAF_CHECK_EQUAL(guests_in(first), guests);
    CAF_CHECK(nodes.settled_terms() == first);
    // A guest that had joined its host would have had a leader of its own.
    for (int node = 1; node <= size; ++node) CAF_CHECK_EQUAL(nodes.log(node).find(" log=15 "), std::string::npos);
  }
}

CAF_TEST(replacing a follower changes no term and aborts no transaction) {
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  const auto leader = nodes.busiest_leader();
  const auto replaced = leader == 1 ? 2 : 1, staying = 6 - leader - replaced;
  const auto terms = terms_of(nodes, leader);
  set_all_keys({nodes.endpoint(leader)}, "before");
  auto teller = connect_or_fail({nodes.endpoint(leader)}, timeout);
  auto open = teller.begin({.timeout = timeout});
  CAF_REQUIRE(open.has_value());
  for (int i = 0; i < 100; ++i) CAF_REQUIRE(open->set(set_of(key_of(i), "after")).has_value());

  const auto added = nodes.add_node();
  const auto command =
      "cluster replace " + nodes.node_name(replaced) + " " + nodes.node_name(added) + "=" + nodes.endpoint(added);
  const auto told = nodes.run_cli(leader, {"--timeout", "60000", "-e", command});
  CAF_REQUIRE_EQUAL(told.status, 0);
  // The new node is to join through a member that stays.
  CAF_CHECK(told.output.find("--join " + nodes.endpoint(std::min(leader, staying))) != std::string::npos);
  CAF_CHECK(told.output.contains(" --election-timeout 3s"));
  nodes.start(added);
  CAF_REQUIRE(nodes.wait_for_end(replaced, timeout).has_value());
  const auto farewell = "127.0.0.1 is " + nodes.node_name(replaced) + ", which was removed\"";
  const auto is_named = [&] { return (nodes.log(leader) + nodes.log(staying)).contains(farewell); };
  CAF_CHECK(is_named() || (nodes.log(leader) + nodes.log(staying)).find("no member any more") == std::string::npos);
  CAF_CHECK(open->commit().has_value());
  CAF_CHECK(terms_of(nodes, leader) == terms);

  // The new member is one of every majority now.
  nodes.kill(leader);
  expect_all_keys({nodes.endpoint(added), nodes.endpoint(staying)}, "after");
  nodes.start(leader);
  CAF_REQUIRE(nodes.wait_ready(timeout));
  CAF_CHECK_EQUAL(nodes.run_cli(added, {"--timeout", "60000", "cluster", "verify"}).status, 0);
}

CAF_TEST(founders agree on their first logs although their options differ) {
  // n1 and n2 form the cluster, and n3 follows them.
  for (const int with_own_logs : {1, 3}) {
    cluster nodes;
    nodes.set_arguments(with_own_logs, own_logs);
    nodes.start(1);
    nodes.start(2);
    CAF_REQUIRE(nodes.wait_ready(timeout));
    set_all_keys(nodes.endpoints(), "first");
    nodes.start_all_and_wait();
    CAF_CHECK_NOT_EQUAL(nodes.log(3).find("starting again"), std::string::npos);
    CAF_CHECK(eventually(timeout, [&] { return guests_in(terms_of(nodes, 3)) == 0; }, milliseconds(100)));
    nodes.kill(1);
    expect_all_keys(nodes.endpoints(), "first");
  }
}

CAF_TEST(late founders follow those that serve before partition 0 has a leader) {
  cluster nodes({.nodes = 5});
  for (const int node : {3, 4, 5}) nodes.start(node);
  const auto leads_some = [&] {
    const auto seen = nodes.view(3);
    return seen && std::ranges::any_of(seen->partitions, [](const partition_view& one) { return !one.leader.empty(); });
  };
  CAF_REQUIRE(eventually(timeout, leads_some, milliseconds(50)));
  for (const int node : {1, 2}) nodes.set_arguments(node, own_logs);
  nodes.start_all_and_wait();
  set_all_keys(nodes.endpoints(), "formed");
  expect_all_keys(nodes.endpoints(), "formed");
}
