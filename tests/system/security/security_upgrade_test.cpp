// An open cluster is secured node by node under load, unnoticed by clients.
//
// With the programs that scripts/released builds, it also secures clusters as they are upgraded, and tests TLS between
// releases.
#define CAF_SUITE system_security_upgrade
#include "caf/test/unit_test.hpp"

#include <filesystem>

#include "tests/support/cluster/certificates.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/released_programs.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(15'000);

void restart(cluster& nodes, int node) {
  const auto ended = nodes.stop(node);
  CAF_REQUIRE(ended.has_value());
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, milliseconds(20'000)).value_or(""), "");
}

// `released`: folder of the nodes' first programs; "": today's.
void secure_in_three_steps(const std::string& released) {
  const certificates ours;
  const std::string admin = ours.user("admin");
  cluster nodes;
  if (!released.empty())
    for (int node = 1; node <= 3; ++node) nodes.set_program(node, released + "/kahuna-node");
  nodes.start_all_and_wait();
  // A stranger keeps her rights, so secured nodes name her.
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"-e", "user add eve", "-e", "grant admin to eve"}).status, 0);
  register_load open_load(nodes.endpoints(), {.clients = 4, .timeout = timeout, .key_prefix = "open-"});
  open_load.start();
  CAF_REQUIRE(open_load.wait_for_answers(200, timeout));

  // First step: certificates for the nodes.
  for (int node = 1; node <= 3; ++node) {
    nodes.set_program(node, "");
    nodes.secure(node, ours, {"--also-plain"});
    restart(nodes, node);
    CAF_REQUIRE(open_load.wait_for_answers(200, timeout));
  }

  // Second step: clients use certificates.
  register_load secured_load(nodes.endpoints(), {.clients = 4, .timeout = timeout, .key_prefix = "secured-", .certs = admin});
  secured_load.start();
  CAF_REQUIRE(secured_load.wait_for_answers(200, timeout));
  CAF_CHECK_EQUAL(open_load.end_undisturbed(nodes.endpoints()), "");

  // Third step: all clients have certificates.
  const std::string named = "administrators=\"admin, eve\"";
  for (int node = 1; node <= 3; ++node) CAF_CHECK(nodes.log(node).find(named) == std::string::npos);
  for (int node = 1; node <= 3; ++node) {
    nodes.secure(node, ours);
    restart(nodes, node);
    CAF_REQUIRE(secured_load.wait_for_answers(200, timeout));
  }
  CAF_CHECK_EQUAL(secured_load.end_undisturbed(nodes.endpoints()), "");
  for (int node = 1; node <= 3; ++node) {
    // Answered after the node has compared its users.
    CAF_CHECK_EQUAL(nodes.run_cli(node, {"--get", "open-0-0"}).status, 0);
    CAF_CHECK(nodes.log(node).contains(named));
  }
  const auto refused = run({cli_program(), "-c", nodes.endpoint(1), "--get", "open-0-0"});
  CAF_MESSAGE(refused.error);
  CAF_CHECK_NOT_EQUAL(refused.status, 0);
  CAF_CHECK(refused.error.contains("give --certs"));
}

void check_secured_mixture(int level) {
  const auto released = released_programs(level);
  if (released.empty()) return;
  const certificates ours;
  const std::string admin = ours.user("admin"), large(900'000, 'x');
  cluster nodes;
  for (const int node : {1, 2}) nodes.set_program(node, released + "/kahuna-node");
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), {.clients = 4, .timeout = timeout, .certs = admin});
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, timeout));

  // Each client asks each node, also for others' keys, in frames of many records.
  const auto ask_all = [&](const std::string& program) {
    for (int node = 1; node <= 3; ++node)
      for (const std::string key : {"a", "b", "c"}) {
        const std::vector<std::string> asking{program, "--certs", admin, "-c", nodes.endpoint(node)};
        const auto ask = [&](std::vector<std::string> words, const std::string& input) {
          words.insert(words.begin(), asking.begin(), asking.end());
          return run(words, input);
        };
        const auto written = ask({"--set", key, "--value", "-"}, large);
        if (written.status != 0) CAF_ERROR(program << " at node " << node << ": " << written.error);
        CAF_CHECK(ask({"--raw", "--get", key}, "").output.starts_with(large));
      }
  };
  for (const auto& program : {cli_program(), released + "/kahuna-cli"}) ask_all(program);
  for (const int node : {1, 2}) {
    nodes.set_program(node, "");
    restart(nodes, node);
    CAF_REQUIRE(load.wait_for_answers(200, timeout));
  }
  ask_all(released + "/kahuna-cli");
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
  for (int node = 1; node <= 3; ++node)
    for (const std::string trouble : {"malformed input", "no TLS with it"})
      CAF_CHECK(nodes.log(node).find(trouble) == std::string::npos);
}

}  // namespace

CAF_TEST(an open cluster is secured in three steps under load) { secure_in_three_steps(""); }

CAF_TEST(secured data is served openly only with consent) {
  const certificates ours;
  cluster nodes;
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"--timeout", "30s", "set", "salary", "confidential"}).status, 0);
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.set_arguments(1, {});
  nodes.start(1);
  const auto refused = nodes.wait_for_end(1, timeout);
  CAF_REQUIRE(refused.has_value());
  CAF_CHECK_EQUAL(refused->status, 2);
  CAF_CHECK(nodes.log(1).contains("holds the data of a secured cluster, but --certs is missing"));

  nodes.secure(1, ours, {"--also-plain"});
  nodes.start_all_and_wait();
  for (const int node : {2, 3}) {
    nodes.secure(node, ours, {"--also-plain"});
    restart(nodes, node);
  }
  for (const int node : {1, 2, 3}) {
    nodes.set_arguments(node, {"--insecure"});
    restart(nodes, node);
  }
  CAF_CHECK_EQUAL(run({cli_program(), "-c", nodes.endpoint(1), "--timeout", "30s", "get", "salary", "--raw"}).output,
                  "confidential");
}

CAF_TEST(an open cluster of the previous release is secured as it is upgraded) {
  if (const auto released = released_programs(last_released_level()); !released.empty()) secure_in_three_steps(released);
}

CAF_TEST(secured programs of the previous release and of today understand each other) {
  check_secured_mixture(last_released_level());
}
