// Wall clocks jump, or whole machines stand still: locks last as requested, keys expire, and no read returns an old state.
#define CAF_SUITE system_clock
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>

#include "client/client.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);

// Nodes whose clocks the test can change.
class changeable_clocks {
 public:
  explicit changeable_clocks(cluster& nodes) : nodes_(nodes) {
    for (int node = 1; node <= nodes.size(); ++node) set(node, 0);
  }

  void start(int node) {
    const preload changed(KAHUNA_CHANGED_CLOCK, {{"CLOCK_AHEAD", path(node)}});
    nodes_.start(node);
  }
  void start_all() {
    for (int node = 1; node <= nodes_.size(); ++node) start(node);
    CAF_REQUIRE(nodes_.wait_ready(timeout));
    for (int node = 1; node <= nodes_.size(); ++node)
      if (!nodes_.is_running(node)) CAF_FAIL(nodes_.node_name(node) << " has exited:\n" << nodes_.log(node));
  }

  // In place: nodes have mapped the file.
  void set(int node, int seconds_ahead) {
    seconds_ahead_[node] = seconds_ahead;
    std::string text = std::to_string(seconds_ahead) + ' ' + std::to_string(missed_[node].count());
    text.resize(32, ' ');
    if (!std::filesystem::exists(path(node))) std::ofstream(path(node)) << text;
    std::fstream(path(node), std::ios::in | std::ios::out) << text;
  }
  // Returns when the node has seen the change.
  void change(int node, int seconds_ahead) {
    set(node, seconds_ahead);
    CAF_REQUIRE(eventually(timeout, [&] { return std::abs(ahead(node) - seconds_ahead) < 5; }, milliseconds(100)));
  }
  // Steady clocks continue where they stood, as after a virtual machine's migration or snapshot.
  void stop_machine(int node) {
    nodes_.pause(node);
    stopped_at_ = steady_clock::now();
  }
  void start_machine(int node) {
    missed_[node] += std::chrono::duration_cast<milliseconds>(steady_clock::now() - stopped_at_);
    set(node, seconds_ahead_[node]);
    nodes_.resume(node);
  }
  double ahead(int node) const { return read_metrics(nodes_.http_port(node)).sum("kahuna_clock_ahead_seconds"); }

 private:
  std::string path(int node) const { return (directory_.path() / std::to_string(node)).string(); }

  cluster& nodes_;
  temporary_directory directory_;
  std::map<int, int> seconds_ahead_;
  std::map<int, milliseconds> missed_;
  steady_clock::time_point stopped_at_;
};

client::client connect_to(std::vector<std::string> endpoints) {
  auto connected = client::client::connect({.endpoints = std::move(endpoints), .timeout = timeout});
  CAF_REQUIRE(connected.has_value());
  return std::move(*connected);
}

bool take(client::client& connection, const std::string& lock, const std::string& owner, std::int64_t expires_ms) {
  const auto taken =
      connection.set({.key = lock, .value = owner, .if_absent = true, .expires = std::chrono::milliseconds(expires_ms)});
  CAF_REQUIRE(taken.has_value());
  return taken->is_set;
}

bool is_held(client::client& connection, const std::string& lock) {
  const auto found = connection.get({.key = lock});
  CAF_REQUIRE(found.has_value());
  return found->is_found && found->value.view() == "holder";
}

// Enough for every partition.
constexpr int locks = 60;
std::string lock_name(int number) { return "lock-" + std::to_string(number); }

void check_locks(client::client& connection) {
  for (int i = 0; i < locks; ++i) {
    if (take(connection, lock_name(i), "thief", 120'000)) CAF_ERROR(lock_name(i) << " was given away");
    if (!is_held(connection, lock_name(i))) CAF_ERROR(lock_name(i) << " is not its holder's any more");
  }
}

// Locks expire by real time.
void check_expiry(client::client& connection, const std::string& name) {
  const auto began = steady_clock::now();
  for (int i = 0; i < locks; ++i) CAF_CHECK(take(connection, name + std::to_string(i), "holder", 1'000));
  for (int i = 0; i < locks; ++i)
    CAF_CHECK(eventually(
        time_limit(milliseconds(3'000)), [&] { return !is_held(connection, name + std::to_string(i)); }, milliseconds(20)));
  CAF_CHECK_GREATER_OR_EQUAL(elapsed_ms(began, steady_clock::now()), 900.0);
}

}  // namespace

CAF_TEST(locks stay with their holders when one clock jumps and when it is put right) {
  cluster nodes({.node_arguments = own_logs});
  changeable_clocks clocks(nodes);
  clocks.start_all();
  nodes.spread_leaders();
  auto connection = connect_to(nodes.endpoints());
  for (int i = 0; i < locks; ++i) CAF_REQUIRE(take(connection, lock_name(i), "holder", 600'000));

  clocks.change(2, 900);
  check_locks(connection);
  check_expiry(connection, "ahead-");
  CAF_CHECK(eventually(timeout, [&] { return nodes.log(2).contains("clock is off"); }));
  CAF_CHECK(nodes.log(1).find("clock is off") == std::string::npos);

  // It restarts with the wrong clock, and leads again.
  nodes.kill(2);
  clocks.start(2);
  CAF_REQUIRE(nodes.wait_ready(timeout));
  const auto leads = [&] { return read_metrics(nodes.http_port(2)).sum("kahuna_raft_is_leader") > 0; };
  CAF_REQUIRE(eventually(timeout, leads, milliseconds(200)));
  check_locks(connection);
  CAF_CHECK_GREATER(clocks.ahead(2), 895.0);

  clocks.change(2, 0);
  check_locks(connection);
  check_expiry(connection, "right-");
  clocks.change(2, -3'600);
  check_locks(connection);
  check_expiry(connection, "behind-");
}

CAF_TEST(a lone node whose log is from a clock that was ahead lets keys expire) {
  cluster nodes({.nodes = 1});
  changeable_clocks clocks(nodes);
  clocks.set(1, 3'600);
  clocks.start_all();
  {
    auto connection = connect_to(nodes.endpoints());
    for (int i = 0; i < locks; ++i) CAF_REQUIRE(take(connection, lock_name(i), "holder", 600'000));
  }
  CAF_REQUIRE(nodes.stop(1).has_value());
  clocks.set(1, 0);
  clocks.start_all();
  auto connection = connect_to(nodes.endpoints());
  check_locks(connection);
  check_expiry(connection, "right-");
}

CAF_TEST(what expired while the whole cluster was down is gone) {
  cluster nodes;
  changeable_clocks clocks(nodes);
  clocks.start_all();
  {
    auto connection = connect_to(nodes.endpoints());
    for (int i = 0; i < locks; ++i) CAF_REQUIRE(take(connection, lock_name(i), "holder", 600'000));
  }
  for (int node = 1; node <= 3; ++node) CAF_REQUIRE(nodes.stop(node).has_value());
  // An hour later, by all clocks but one.
  clocks.set(1, 3'600);
  clocks.set(2, 7'200);
  clocks.set(3, 3'600);
  clocks.start_all();
  auto connection = connect_to(nodes.endpoints());
  for (int i = 0; i < locks; ++i) CAF_CHECK(!is_held(connection, lock_name(i)));
  check_expiry(connection, "later-");
  CAF_CHECK_LESS(std::abs(clocks.ahead(1)) * 1'000, time_limit_ms(1'000));
  CAF_CHECK_GREATER(clocks.ahead(2), 3'590.0);
}

CAF_TEST(a leader whose machine was paused returns no outdated answers) {
  cluster nodes({.node_arguments = {"--partitions", "1"}});
  changeable_clocks clocks(nodes);
  clocks.start_all();
  const kv::get_request question{.key = "address"};
  auto connection = connect_to(nodes.endpoints());
  for (int round = 1; round <= 3; ++round) {
    CAF_REQUIRE(connection.set({.key = "address", .value = "old"}).has_value());
    const int leader = nodes.busiest_leader();
    wire_client reader(nodes.port(leader));
    CAF_REQUIRE(reader.shake_hands(static_cast<std::uint64_t>(round)));

    clocks.stop_machine(leader);
    // Another node leads by now.
    CAF_REQUIRE(connection.set({.key = "address", .value = "new"}).has_value());
    constexpr int reads = 300;
    for (int i = 1; i <= reads; ++i) CAF_REQUIRE(reader.send(static_cast<std::uint64_t>(i), question, timeout));
    clocks.start_machine(leader);

    int stale = 0;
    for (int i = 1; i <= reads; ++i) {
      const auto reply = reader.receive(timeout);
      CAF_REQUIRE(reply.has_value());
      const auto* read = std::get_if<kv::get_response>(&reply->response);
      if (read != nullptr && read->value.view() != "new") ++stale;
    }
    CAF_CHECK_EQUAL(stale, 0);
    CAF_REQUIRE(nodes.wait_ready(timeout));
  }
}

CAF_TEST(an import judges expiries by the time of the cluster) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  const temporary_directory directory;
  std::ofstream(directory.path() / "ahead") << "600" << std::string(29, ' ');
  const auto in_five_minutes =
      std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count() + 300'000;
  const auto imported =
      run({"/usr/bin/env", "LD_PRELOAD=" KAHUNA_CHANGED_CLOCK, "CLOCK_AHEAD=" + (directory.path() / "ahead").string(),
           "ASAN_OPTIONS=verify_asan_link_order=0", cli_program(), "-c", nodes.endpoint(1), "import"},
          "{\"key\":\"k\",\"value\":\"1\",\"expires\":" + std::to_string(in_five_minutes) + "}\n");
  CAF_CHECK_EQUAL(imported.error, "kahuna-cli: 1 key imported\n");
  auto connection = connect_to(nodes.endpoints());
  const auto found = connection.get({.key = "k"});
  CAF_REQUIRE(found.has_value());
  CAF_CHECK(found->is_found);
  CAF_CHECK_LESS(std::abs(static_cast<double>(found->expires_at_ms) - static_cast<double>(in_five_minutes)), 20'000.0);
}

CAF_TEST(backups stay complete when the clock jumps ahead and is put right) {
  cluster nodes({.nodes = 1, .node_arguments = {"--partitions", "2"}});
  changeable_clocks clocks(nodes);
  clocks.start_all();
  const temporary_directory folder;
  const auto archive = folder.path().string();
  int keys = 0;
  // Returns the moment of the backup.
  const auto back_up = [&] {
    CAF_CHECK_EQUAL(nodes.run_cli(1, {"set", "k" + std::to_string(++keys), "v"}).status, 0);
    const auto saved = nodes.run_cli(1, {"--timeout", "20s", "backup", archive, "full", "1ms", "keep", "1h"});
    if (saved.status != 0) CAF_FAIL(saved.error);
    return std::stoull(saved.error.substr(saved.error.find("as of ") + 6));
  };
  const auto first = back_up();
  back_up();
  clocks.set(1, 86'400);
  nodes.kill(1);
  clocks.start_all();
  back_up();
  // The cluster's clock does not go back, so the next moments may be in the same millisecond.
  clocks.set(1, 0);
  for (int round = 0; round < 4; ++round) back_up();
  const auto verified = nodes.run_cli(1, {"backup", "verify", archive});
  if (verified.status != 0) CAF_ERROR(verified.error);
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"backup", "show", archive}).error, "kahuna-cli: 7 keys\n");
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"backup", "show", archive, "as", "of", std::to_string(first)}).error,
                  "kahuna-cli: 1 key\n");
}

// To the nodes, that restart looks just like an outage of ten minutes.
CAF_TEST(retries by HTTP are applied once after a restart that corrects all clocks) {
  cluster nodes({3, {"--partitions", "2", "--election-timeout", "3000"}});
  changeable_clocks clocks(nodes);
  for (int node = 1; node <= 3; ++node) clocks.set(node, -600);
  clocks.start_all();
  nodes.settled_terms();
  const auto ask = [&](const std::string& request) { return curl(nodes.http_port(1), request); };
  const auto opened = ask(R"(-d '{"operations":[{"op":"add","key":"n/steps","value":1}],"commit":false}' h/v1/transaction)");
  const auto token = nlohmann::json::parse(opened.body).at("transaction").dump();
  const std::vector<std::string> requests{
      R"(-d '{"operations":[],"transaction":)" + token + "}' h/v1/transaction", "-X PATCH 'h/v1/keys/n/single?add=1'",
      R"(-d '{"operations":[{"op":"add","key":"n/whole","value":1}]}' h/v1/transaction)",
      R"(-d '{"script":"LET n = GET @key IF n == null THEN LET n = 0 END SET @key n + 1","parameters":{"key":"n/script"}}' h/v1/script)"};
  const auto try_all = [&](const std::string& further) {
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const auto answer = ask("-H 'Kahuna-Request: client=a, number=" + std::to_string(i + 1) + further + "' " + requests[i]);
      if (answer.status != 200) CAF_ERROR(requests[i] << further << ": " << answer.body);
    }
  };
  try_all("");
  // The second restart shows that the entries of an election forget nobody either.
  for (const std::string further : {", try=2", ", try=3, age=5000"}) {
    nodes.kill_all();
    for (int node = 1; node <= 3; ++node) clocks.set(node, 0);
    clocks.start_all();
    // A node that leads nothing may not know the cluster's time yet, and must not take these new writes for old ones.
    for (int i = 0; i < 9; ++i)
      CAF_CHECK_EQUAL(curl(nodes.http_port(1 + i % 3), "-X PUT -d 1 h/v1/keys/other-" + std::to_string(i)).status, 200);
    try_all(further);
    for (const std::string key : {"steps", "single", "whole", "script"})
      CAF_CHECK_EQUAL(key + ask("h/v1/keys/n/" + key).body, key + '1');
  }
}
