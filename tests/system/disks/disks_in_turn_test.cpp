// All disks of a cluster are replaced, each once the previous node is ready.
#define CAF_SUITE system_disks_in_turn
#include "caf/test/unit_test.hpp"

#include <filesystem>
#include <nlohmann/json.hpp>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

constexpr milliseconds timeout(60'000);

json seen_by(const cluster& nodes, int node) {
  const auto answer = http_get(nodes.http_port(node), "/v1/cluster", timeout);
  return answer ? json::parse(answer->body, nullptr, false) : json();
}

}  // namespace

CAF_TEST(three disks are replaced in turn and nothing is lost) {
  cluster nodes;
  nodes.start_all_and_wait();
  register_load_options options;
  options.timeout = timeout;  // outlasts elections on a busy machine
  register_load load(nodes.endpoints(), options);
  load.start();
  CAF_REQUIRE(load.wait_for_answers(500, timeout));
  for (int node = 1; node <= 3; ++node) {
    nodes.kill(node);
    std::filesystem::remove_all(nodes.data_directory(node));
    nodes.set_arguments(node, {"--rejoin"});
    const auto began = steady_clock::now();
    nodes.start(node);
    if (!eventually(
            timeout, [&] { return !nodes.is_running(node) || nodes.is_ready(node); }, milliseconds(20)) ||
        !nodes.is_running(node))
      CAF_FAIL(nodes.node_name(node) << " is not ready: " << nodes.log(node));
    CAF_MESSAGE(nodes.node_name(node) << " is ready after " << elapsed_ms(began, steady_clock::now()) << " ms");
    // Its new member has replaced the former one everywhere.
    const auto seen = seen_by(nodes, node);
    CAF_REQUIRE_EQUAL(seen["members"].size(), 3u);
    for (const auto& partition : seen["partitions"])
      CAF_CHECK(partition["replicas"].dump().find(nodes.node_name(node)) != std::string::npos);
  }
  CAF_REQUIRE(load.wait_for_answers(500, timeout));
  load.stop();
  CAF_CHECK_EQUAL(load.counts().writes_refused + load.counts().reads_failed, 0u);
  auto reader = connect_or_fail(nodes.endpoints(), timeout);
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
}

CAF_TEST(a node that is not ready names the nodes that it waits for) {
  cluster nodes;
  nodes.start(1);
  const auto said = [&] {
    const auto answer = http_get(nodes.http_port(1), "/ready", milliseconds(2000));
    return answer ? std::to_string(answer->status) + " " + answer->body : "nothing";
  };
  const auto expected = "503 a partition hosted here has no leader; waits for n2 (" + nodes.endpoint(2) +
                        ": Connection refused), n3 (" + nodes.endpoint(3) + ": Connection refused)\n";
  std::string last;
  CAF_CHECK(eventually(timeout, [&] { return (last = said()) == expected; }));
  CAF_CHECK_EQUAL(last, expected);
  CAF_CHECK(eventually(timeout, [&] {
    return nodes.log(1).contains("not ready reason=\"a partition hosted here has no leader; waits for n2 (");
  }));
  nodes.start(2);
  CAF_CHECK(eventually(timeout, [&] { return said() == "200 ready\n"; }));
}
