// Leaders of real nodes move to the preferred zone.
#define CAF_SUITE system_leader_placement
#include <set>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/environment_setting.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr std::uint32_t placed_partitions = 9;
constexpr milliseconds placing_patience(60'000);
constexpr milliseconds placing_interval(100);

cluster_options placing_options() {
  return {.node_arguments = {"--partitions", std::to_string(placed_partitions), "--election-timeout", "1500"}};
}

// Waits until exactly these nodes lead, as node 1 sees it.
bool comes_to_be_led_by(const cluster& nodes, const std::set<std::string>& wanted) {
  const auto is_so = [&] {
    std::set<std::string> leaders;
    if (const auto seen = nodes.view(1))
      for (const auto& partition : seen->partitions) leaders.insert(partition.leader);
    return leaders == wanted;
  };
  return eventually(placing_patience, is_so, placing_interval);
}

}  // namespace

CAF_TEST(the leader of partition 0 records its own zone) {
  cluster nodes({.nodes = 1, .node_arguments = {"--zone", "east"}});
  nodes.start_all_and_wait();
  const auto is_accepted = [&] { return nodes.run_cli(1, {"cluster", "set", "leader-zone", "east"}).status == 0; };
  CAF_CHECK(eventually(placing_patience, is_accepted, placing_interval));
}

CAF_TEST(leaders are in the preferred zone while it is up) {
  const environment_setting soon("KAHUNA_PLACING_PAUSE_MS", "1000");
  cluster nodes(placing_options());
  for (const int node : {1, 2, 3}) nodes.set_arguments(node, {"--zone", node == 3 ? "east" : "west"});
  nodes.start_all_and_wait();
  const auto prefer = [&](const std::string& zone) { return nodes.run_cli(1, {"cluster", "set", "leader-zone", zone}); };
  CAF_REQUIRE(eventually(placing_patience, [&] { return prefer("east").status == 0; }, placing_interval));
  CAF_CHECK(prefer("north").output.contains("no member is in that zone"));
  CAF_REQUIRE(comes_to_be_led_by(nodes, {"n3"}));

  nodes.kill(3);
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"--timeout", "60s", "-e", "set a 1"}).status, 0);
  nodes.start_all_and_wait();
  CAF_REQUIRE(comes_to_be_led_by(nodes, {"n3"}));

  CAF_REQUIRE_EQUAL(prefer("west").status, 0);
  nodes.spread_leaders();
  CAF_REQUIRE(comes_to_be_led_by(nodes, {"n1", "n2"}));
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"-e", "cluster drain n2 wait 60s"}).status, 0);
  CAF_REQUIRE(comes_to_be_led_by(nodes, {"n1"}));
  CAF_REQUIRE_EQUAL(prefer("off").status, 0);
  CAF_CHECK(comes_to_be_led_by(nodes, {"n1", "n3"}));
}

CAF_TEST(a zone has one spelling and a node leaves it only after a confirmation) {
  cluster nodes(placing_options());
  for (const int node : {1, 2, 3}) nodes.set_arguments(node, {"--zone", node == 1 ? "west" : node == 2 ? "east" : "East"});
  std::string status;
  const auto comes_to_say = [&](const std::string& words) {
    const auto says_so = [&] { return (status = nodes.run_cli(1, {"status"}).output).contains(words); };
    if (!eventually(placing_patience, says_so, placing_interval)) CAF_FAIL(words << " is not in " << status);
  };
  const auto restart_with = [&](std::vector<std::string> arguments) {
    CAF_REQUIRE(nodes.stop(1).has_value());
    nodes.set_arguments(1, std::move(arguments));
    nodes.start_all_and_wait();
  };
  nodes.start_all_and_wait();
  comes_to_say("ast (n2, n3), west (n1); ");
  comes_to_say("ast must not fail");

  restart_with({});
  CAF_CHECK(nodes.log(1).contains("--zone is missing, so the node stays in zone west"));
  comes_to_say("healthy");
  comes_to_say("west (n1)");
  restart_with({"--zone", "north"});
  comes_to_say("degraded: n1: --zone is north, but the node stays in zone west");
  comes_to_say("west (n1)");
  restart_with({"--zone", "north", "--former-zone", "west"});
  comes_to_say("north (n1)");
  comes_to_say("healthy");
}
