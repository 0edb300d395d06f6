// Data of all releases opens completely, a cluster of the previous release is upgraded node by node under load, and its clients
// work with a new cluster. The last two need the programs that scripts/released builds. tests/migration opens whole clusters.
#define CAF_SUITE system_upgrade
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <fstream>
#include <future>
#include <optional>

#include "client/client.hpp"
#include "core/base/format_level.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/released_programs.hpp"
#include "tests/support/loads/append_load.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna::testing;

namespace {

// Answers end with their time.
std::string without_time(std::string answer) {
  while (!answer.empty() && answer.back() == '\n') answer.pop_back();
  return answer.substr(0, answer.rfind(' '));
}

bool has_level(cluster& nodes, int node, int level) {
  const auto said = nodes.run_cli(node, {"--status", "--format", "json"});
  return said.output.find("\"format_level\":" + std::to_string(level) + ",") != std::string::npos;
}

bool reaches_level(cluster& nodes, int node, int level) {
  return eventually(milliseconds(20'000), [&] { return has_level(nodes, node, level); }, milliseconds(200));
}

// Restarts the node with another program, and waits until it has caught up.
void replace_program(cluster& nodes, int node, const std::string& program) {
  CAF_REQUIRE(nodes.stop(node).has_value());
  nodes.set_program(node, program);
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, milliseconds(20'000)).value_or(""), "");
}

// A lock, a session's key and a watch of one client. They last while nodes come and go.
class lasting_claims {
 public:
  explicit lasting_claims(const std::vector<std::string>& endpoints)
      : client_(connect_or_fail(endpoints, milliseconds(20'000))),
        counts_(client_.watch({.key = "count", .with_state = true})) {}

  void take() {
    auto held = client_.lock("lasting");
    CAF_REQUIRE(held.has_value());
    lock_.emplace(std::move(*held));
    CAF_REQUIRE(client_.session().set(set_of("attached", "here")).has_value());
  }

  void check() {
    const auto count = std::to_string(++count_);
    CAF_REQUIRE(client_.set(set_of("count", count)).has_value());
    expected_ += count + ' ';
    const auto batch = counts_.sync();
    CAF_REQUIRE(batch.has_value());
    for (const auto& change : batch->changes) told_ += change.value.str() + ' ';
    CAF_CHECK_EQUAL(told_, expected_);
    const auto attached = client_.get(get_of("attached"));
    CAF_CHECK(attached && attached->is_found);
    const auto holders = client_.holders("lasting");
    CAF_REQUIRE(holders.has_value());
    CAF_REQUIRE_EQUAL(holders->holders.size(), 1u);
    CAF_CHECK(holders->holders[0].token == lock_->token());
    CAF_CHECK(lock_->is_sure());
  }

 private:
  kahuna::client::client client_;
  kahuna::client::watch counts_;
  std::optional<kahuna::client::held_lock> lock_;
  int count_ = 0;
  std::string expected_;
  std::string told_;
};

void check_golden_data(int level, int questions = 15) {
  cluster nodes({1});
  const auto target = nodes.data_directory(1);
  std::filesystem::create_directories(target);
  const auto golden_folder = KAHUNA_SOURCE_DIR "/tests/golden/level-" + std::to_string(level);
  const auto unpacked =
      run({"/bin/tar", "-xzf", golden_folder + "/data.tar.gz", "--strip-components=1", "-C", target.string()});
  CAF_REQUIRE_EQUAL(unpacked.status, 0);
  // It was formed on another port.
  nodes.set_arguments(1, {"--advertise", nodes.endpoint(1)});
  nodes.start_all_and_wait();
  std::ifstream golden(golden_folder + "/answers.txt");
  std::string line, command, expected;
  int asked = 0;
  const auto ask = [&] {
    if (command.empty()) return;
    CAF_CHECK_EQUAL(command + '\n' + without_time(nodes.run_cli(1, {}, command + '\n').output), command + '\n' + expected);
    ++asked;
  };
  while (std::getline(golden, line)) {
    if (line.rfind("  ", 0) == 0) {
      // Releases up to level 8 had other words for this.
      if (const auto at = line.find(" comes in by "); at != std::string::npos) line.replace(at, 6, " logs");
      expected += (expected.empty() ? "" : "\n") + line.substr(2);
      continue;
    }
    ask();
    command = line;
    expected.clear();
  }
  ask();
  CAF_CHECK_EQUAL(asked, questions);
}

void check_upgrade(int level) {
  const auto old = released_programs(level);
  if (old.empty()) return;
  const auto old_node = old + "/kahuna-node";
  cluster nodes;
  for (int node = 1; node <= 3; ++node) nodes.set_program(node, old_node);
  nodes.start_all_and_wait();
  CAF_REQUIRE(reaches_level(nodes, 1, level));
  register_load load(nodes.endpoints());
  lasting_claims claims(nodes.endpoints());
  claims.take();
  load.start();
  const auto serves = [&] {
    CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
    claims.check();
  };
  serves();

  replace_program(nodes, 1, "");
  serves();
  // A new node leads old followers.
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"-e", "cluster transfer-leader 3 n1"}).status, 0);
  serves();
  replace_program(nodes, 2, "");
  serves();
  // Back to the released program, which one node still runs.
  replace_program(nodes, 1, old_node);
  serves();
  CAF_CHECK(has_level(nodes, 2, level));
  replace_program(nodes, 1, "");
  // A retry at another release gets the answer of the first attempt.
  for (const int first : {1, 3}) {
    const auto key = "retried/" + std::to_string(first);
    const auto order = "-H 'Kahuna-Request: client=a" + std::to_string(first) +
                       R"(, number=1' -d '{"operations":[{"op":"add","key":")" + key +
                       R"(","value":1}]}' h/v1/transaction?timeout=60s)";
    const auto answer = curl(nodes.http_port(first), order);
    CAF_CHECK_EQUAL(answer.status, 200);
    CAF_CHECK_EQUAL(curl(nodes.http_port(4 - first), order).body, answer.body);
    CAF_CHECK_EQUAL(curl(nodes.http_port(2), "h/v1/keys/" + key).body, "1");
  }
  // Members change, and leaders die, in the mixed state.
  const int added = nodes.add_node();
  CAF_CHECK_EQUAL(nodes.run_cli(2, {"-e", "cluster add n4=" + nodes.endpoint(added)}).status, 0);
  nodes.start_all_and_wait();
  serves();
  nodes.kill(nodes.busiest_leader());
  nodes.start_all_and_wait();
  serves();
  replace_program(nodes, 3, "");
  serves();

  CAF_CHECK(reaches_level(nodes, 1, kahuna::format_level_max));
  serves();
  // Locks and sessions work, and their results survive a restart.
  const auto together =
      nodes.run_cli(2, {}, "lock upgraded ex 1m note new\nset upgraded/1 here session\nget upgraded/1\nholders upgraded\n");
  CAF_CHECK_EQUAL(together.status, 0);
  CAF_CHECK(together.output.contains("r0 here"));
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.start_all_and_wait();
  const auto after = nodes.run_cli(3, {}, "holders upgraded\nget upgraded/1\nwatch by prefix upgraded state for 500ms\n");
  CAF_CHECK(after.output.contains(" new\n"));
  CAF_CHECK(after.output.contains("r-1 not found"));
  CAF_CHECK(after.output.contains("0 events"));
  serves();
  // Released clients still work.
  const auto asked = run({old + "/kahuna-cli", "-c", nodes.endpoint(3), "--timeout", "5000"},
                         "set released \"client\"\nget released\ndelete released\n");
  CAF_CHECK_EQUAL(asked.status, 0);
  CAF_CHECK(asked.output.contains("r0 client"));
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.set_program(1, old_node);
  nodes.start(1);
  // A released node starts only if it has the cluster's level.
  if (level == kahuna::format_level_max) {
    CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
    serves();
    CAF_REQUIRE(nodes.stop(1).has_value());
  } else {
    const auto refused = nodes.wait_for_end(1, milliseconds(10'000));
    CAF_REQUIRE(refused.has_value());
    CAF_CHECK_EQUAL(refused->status, 2);
    CAF_CHECK(nodes.log(1).contains("start that version"));
  }
  nodes.set_program(1, "");
  nodes.start_all_and_wait();
  serves();
  // Each of three nodes holds all data, so the partitions share one log.
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"-e", "cluster remove n4"}).status, 0);
  const auto shares = [&] { return nodes.run_cli(1, {"--status"}).output.contains("one for all partitions"); };
  CAF_CHECK(eventually(milliseconds(60'000), shares, milliseconds(200)));
  serves();

  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}

constexpr int counters = 8;

// Adds 2 to each counter through each node, by transactions of one request that conflict with each other.
void count_through_each_node(const cluster& nodes) {
  std::string commands;
  for (int i = 0; i < counters; ++i)
    commands += "atomic 'add counter-" + std::to_string(i) + " 1' 'add counter-" + std::to_string((i + 1) % counters) + " 1'\n";
  std::vector<std::future<run_result>> shells;
  for (int node = 1; node <= nodes.size(); ++node)
    shells.push_back(
        std::async(std::launch::async, [&, node] { return nodes.run_cli(node, {"--timeout", "20000"}, commands); }));
  for (auto& shell : shells)
    if (const auto done = shell.get(); done.status != 0) CAF_ERROR(done.output << done.error);
}

// These fail if a client and the nodes place keys differently.
void check_released_client(int level) {
  const auto old = released_programs(level);
  if (old.empty()) return;
  cluster nodes({3, {"--partitions", "7"}});
  nodes.start_all_and_wait();
  CAF_REQUIRE(reaches_level(nodes, 1, kahuna::format_level_max));
  const auto ask = [&](const std::string& input) {
    return run({old + "/kahuna-cli", "-c", nodes.endpoint(1), "--timeout", "5000"}, input);
  };
  std::string writes, reads;
  for (int i = 0; i < 40; ++i) {
    const auto n = std::to_string(i);
    writes += "set key-" + n + " \"v" + n + "\"\neset key-" + n + " \"e" + n + "\"\nset b" + n + "/k \"w" + n + "\"\n";
    reads += "get key-" + n + "\neget key-" + n + "\nget by bucket b" + n + "\n";
  }
  CAF_CHECK_EQUAL(ask(writes).status, 0);
  const auto read = ask(reads);
  CAF_CHECK_EQUAL(read.status, 0);
  for (int i = 0; i < 40; ++i) {
    const auto n = std::to_string(i);
    for (const auto& line : {"r0 v" + n + ' ', "r0 e" + n + ' ', "r0 b" + n + "/k w" + n + '\n'})
      CAF_CHECK(read.output.contains(line));
  }
  CAF_CHECK(ask("scan by prefix key-\n").output.contains("40 keys"));
  CAF_CHECK(ask("begin\nset key-1 \"in both\"\nset key-2 \"in both\"\ncommit\n").status == 0);
  CAF_CHECK(ask("get key-2\n").output.contains("r1 in both"));
  // Today's clients see the same keys, each once.
  CAF_CHECK(nodes.run_cli(2, {}, "scan by prefix key-\n").output.contains("40 keys"));
  // Many at a time, over several connections: data about a partition is applied to that partition.
  for (const std::string workload : {"mixed", "eset", "cas", "transfer"}) {
    const auto loaded =
        run({old + "/kahuna-bench", "-c", nodes.endpoints().front(), "--workload", workload, "--concurrency", "32",
             "--duration", "1", "--warmup", "0", "--key-space", "200", "--connections", "2", "--format", "json"});
    CAF_CHECK_EQUAL(loaded.status, 0);
    CAF_CHECK(loaded.output.contains("\"errors\":{}"));
    CAF_MESSAGE(workload << ": " << loaded.output);
  }

  // Steps are repeated at the next leader, which compares their digests and those of their answers.
  std::string counting;
  for (int i = 0; i < 200; ++i) counting += "add plain 1\natomic 'add whole 1' 'get plain'\n";
  const std::vector<std::string> patient{old + "/kahuna-cli", "-c", nodes.endpoint(1) + ',' + nodes.endpoint(2), "--timeout",
                                         "60000"};
  std::atomic<bool> is_over{false};
  int rounds = 0;
  auto failures = std::async(std::launch::async, [&] {
    std::string errors;
    for (; !is_over; ++rounds)
      if (const auto counted = run(patient, counting); counted.status != 0) errors += counted.output + counted.error;
    return errors;
  });
  for (int times = 0; times < 3; ++times) {
    nodes.kill(nodes.busiest_leader());
    nodes.start_all_and_wait();
  }
  is_over = true;
  CAF_CHECK_EQUAL(failures.get(), "");
  const auto steps = run(patient, "begin\nexists plain\nget whole\nget by bucket b1\nadd plain 1\nadd whole 1\ncommit\n");
  CAF_CHECK_EQUAL(steps.status, 0);
  for (const std::string key : {"plain", "whole"})
    CAF_CHECK_EQUAL(std::stoi(nodes.run_cli(1, {"--raw", "--get", key}).output), 200 * rounds + 1);
}

// Five nodes with three replicas have several leaders and logs, so coordinators and participants of different releases meet.
void check_upgrade_of_five_nodes(int level) {
  const auto old = released_programs(level);
  if (old.empty()) return;
  cluster nodes({5});
  for (int node = 1; node <= nodes.size(); ++node) nodes.set_program(node, old + "/kahuna-node");
  nodes.start_all_and_wait();
  CAF_REQUIRE(reaches_level(nodes, 1, level));
  register_load registers(nodes.endpoints(), {.clients = 5, .timeout = milliseconds(20'000)});
  append_load transactions(nodes.endpoints(), {.clients = 5});
  lasting_claims claims(nodes.endpoints());
  claims.take();
  registers.start();
  transactions.start();
  auto reader = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
  int count = 0;
  const auto serves = [&] {
    CAF_REQUIRE(registers.wait_for_answers(200, milliseconds(30'000)));
    CAF_REQUIRE(transactions.wait_for_commits(20, milliseconds(30'000)));
    claims.check();
    count_through_each_node(nodes);
    count += 2 * nodes.size();
    const auto listed = nodes.run_cli(1, {"--timeout", "20000"}, "scan by prefix counter-\n").output;
    for (int i = 0; i < counters; ++i)
      if (listed.find("counter-" + std::to_string(i) + ' ' + std::to_string(count) + '\n') == std::string::npos)
        CAF_FAIL("each counter should be " << count << ":\n" << listed);
  };
  serves();
  for (int node = 1; node <= 5; ++node) {
    CAF_CHECK(has_level(nodes, node, level));
    // Partitions are moving while the last node is upgraded, and while the level rises.
    if (node == 5) {
      const int added = nodes.add_node();
      CAF_CHECK_EQUAL(nodes.run_cli(1, {"-e", "cluster add n6=" + nodes.endpoint(added)}).status, 0);
      nodes.start(added);
    }
    replace_program(nodes, node, "");
    serves();
    if (node != 3) continue;
    nodes.kill(nodes.busiest_leader());
    nodes.start_all_and_wait();
    serves();
  }
  CAF_CHECK(reaches_level(nodes, 1, kahuna::format_level_max));
  serves();
  transactions.stop();
  CAF_CHECK_EQUAL(transactions.violation(reader), "");
  CAF_CHECK_EQUAL(registers.end_undisturbed(nodes.endpoints()), "");
  // A replica that is moving to the added node cannot be compared.
  CAF_REQUIRE(eventually(milliseconds(120'000), [&] {
    const auto status = nodes.run_cli(1, {"--format", "json", "status"});
    return status.status == 0 && !status.output.contains("partitions_to_move");
  }));
  const auto verified = nodes.run_cli(1, {"--timeout", "20000", "cluster", "verify"});
  if (verified.status != 0) CAF_ERROR(verified.output << verified.error);
}

}  // namespace

CAF_TEST(data directories of released programs open without loss) {
  check_golden_data(1);
  check_golden_data(2);
  check_golden_data(3);
  check_golden_data(4, 18);
  check_golden_data(5, 20);
  check_golden_data(6, 23);
  check_golden_data(7, 24);
  check_golden_data(8, 26);
  check_golden_data(9, 29);
}

CAF_TEST(a cluster of the previous release is upgraded node by node under load) { check_upgrade(last_released_level()); }
CAF_TEST(five nodes of the previous release are upgraded node by node under load) {
  check_upgrade_of_five_nodes(last_released_level());
}
CAF_TEST(founders of the previous release form a cluster with a newer one that was started first) {
  const auto old = released_programs(last_released_level());
  if (old.empty()) return;
  for (const std::string logs : {"shared", "own"}) {
    cluster nodes({3, {"--logs", logs}});
    nodes.start(1);
    CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return nodes.view(1).has_value(); }));
    for (const int node : {2, 3}) nodes.set_program(node, old + "/kahuna-node");
    nodes.start_all_and_wait();
    CAF_CHECK(reaches_level(nodes, 1, last_released_level()));
    CAF_CHECK_EQUAL(nodes.run_cli(1, {"set", "formed", "together"}).status, 0);
    CAF_CHECK(nodes.run_cli(1, {"--format", "json", "status"}).output.contains("redis0:"));
  }
}
CAF_TEST(clients of the previous release work with a new cluster) { check_released_client(last_released_level()); }
