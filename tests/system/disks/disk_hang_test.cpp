// One node's disk hangs: its syncs do not return. Others take over its leaderships; it reports the problem, and returns when
// the disk answers.
#define CAF_SUITE system_disk_hang
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);
constexpr milliseconds interval(100);
constexpr milliseconds served_within(5'000);
constexpr milliseconds ends_within(7'000);  // 4 s on an idle machine

class hanging_cluster {
 public:
  explicit hanging_cluster(int count, const std::vector<std::string>& options = {})
      : nodes({.nodes = count, .node_arguments = options}),
        library_(KAHUNA_FAILING_SYNC, {{"HANGING_SYNC_WHILE", switch_path().string()}}) {
    nodes.start_all_and_wait();
    // The first writes to a store make its column families, and the partition's thread waits for those syncs.
    auto writer = connect_or_fail(nodes.endpoints(), timeout);
    for (int i = 0; i < 64; ++i) CAF_REQUIRE(writer.set(set_of("first", std::string(32 << 10, 'x'))).has_value());
    for (int node = 1; node <= count; ++node) CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, timeout).value_or(""), "");
  }

  void hang(int node) { hang_paths_with('/' + nodes.node_name(node) + '/'); }
  void hang_all() { hang_paths_with("/"); }
  void hang_flushes() { hang_paths_with("/data/"); }
  void hang_flushes(int node) { hang_paths_with('/' + nodes.node_name(node) + "/data/"); }
  void answer() { std::filesystem::remove(switch_path()); }

 private:
  std::filesystem::path switch_path() const { return directory_.path() / "syncs-hang"; }
  void hang_paths_with(const std::string& part) {
    const auto written = directory_.path() / "next";
    std::ofstream(written) << part;
    std::filesystem::rename(written, switch_path());
  }

  temporary_directory directory_;

 public:
  cluster nodes;

 private:
  preload library_;
};

// Almost surely reaches every partition.
std::vector<kv::set_request> writes_everywhere() {
  std::vector<kv::set_request> all;
  for (int i = 0; i < 128; ++i) all.push_back(set_of("bucket-" + std::to_string(i) + "/key", "value"));
  return all;
}

std::string failures_of(client::client& writer) {
  std::string failures;
  for (const auto& answer : writer.set_many(writes_everywhere()))
    if (!answer) failures += answer.error().message + '\n';
  return failures;
}

double disk_wait_seconds(const cluster& nodes, int node) {
  return read_metrics(nodes.http_port(node)).sum("kahuna_disk_wait_seconds");
}

// Returns once a write has waited for two seconds, and a disk is the reason.
void write_until_blocked(const cluster& nodes) {
  auto impatient = connect_or_fail(nodes.endpoints(), milliseconds(2'000));
  const std::string value(32 << 10, 'x');
  int written = 0;
  CAF_REQUIRE(eventually(timeout, [&] {
    while (impatient.set(set_of("key" + std::to_string(written), value)).has_value()) CAF_REQUIRE_LESS(++written, 10'000);
    return std::max({disk_wait_seconds(nodes, 1), disk_wait_seconds(nodes, 2), disk_wait_seconds(nodes, 3)}) > 1.0;
  }));
}

// On a busy machine a write may time out before it is sent.
void write_until_it_waits(const cluster& nodes, int node, client::client& impatient) {
  CAF_REQUIRE(eventually(timeout, [&] {
    CAF_CHECK(!impatient.set(set_of("key", "newer")).has_value());
    return disk_wait_seconds(nodes, node) > 0;
  }));
}

std::string ready_text(const cluster& nodes, int node) {
  const auto answer = http_get(nodes.http_port(node), "/ready", milliseconds(2'000));
  return answer ? std::to_string(answer->status) + ' ' + answer->body : "no answer";
}

}  // namespace

CAF_TEST(others lead while the disk of a leader hangs and it takes part again when the disk answers) {
  hanging_cluster c(3);
  auto& nodes = c.nodes;
  auto writer = connect_or_fail(nodes.endpoints(), time_limit(served_within));
  CAF_REQUIRE_EQUAL(failures_of(writer), "");
  const int victim = nodes.busiest_leader();
  const int other = victim == 1 ? 2 : 1;

  c.hang(victim);
  const auto began = steady_clock::now();
  CAF_CHECK_EQUAL(failures_of(writer), "");
  CAF_MESSAGE("written everywhere after " << elapsed_ms(began, steady_clock::now()) << " ms");

  CAF_CHECK(eventually(timeout, [&] { return ready_text(nodes, victim).starts_with("503 the disk hangs"); }, interval));
  const auto metrics = read_metrics(nodes.http_port(victim));
  CAF_CHECK_EQUAL(metrics.sum("kahuna_disk_hanging"), 1.0);
  CAF_CHECK_GREATER(metrics.sum("kahuna_disk_wait_seconds"), 0.9);
  CAF_CHECK(eventually(timeout, [&] { return nodes.log(victim).contains("disk hangs"); }));
  const auto says_status = [&] {
    const auto said = nodes.run_cli(other, {"--status"}).output;
    return said.find(nodes.node_name(victim) + ": the disk hangs") != std::string::npos;
  };
  CAF_CHECK(eventually(timeout, says_status, interval));
  const auto leads_nothing = [&] {
    const auto seen = nodes.view(other);
    return seen && seen->has_leader_everywhere() && !seen->led().contains(nodes.node_name(victim));
  };
  CAF_CHECK(eventually(timeout, leads_nothing, interval));

  c.answer();
  CAF_CHECK(eventually(timeout, [&] { return nodes.is_ready(victim); }));
  CAF_CHECK(
      eventually(timeout, [&] { return read_metrics(nodes.http_port(victim)).sum("kahuna_disk_hanging") == 0; }, interval));
  CAF_CHECK(eventually(timeout, [&] { return nodes.log(victim).contains("disk answers again"); }));
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, timeout).value_or(""), "");
  // Without another node a majority needs this one.
  nodes.kill(other);
  CAF_CHECK_EQUAL(failures_of(writer), "");
}

CAF_TEST(the leaders stay when all disks stall together and theirs recovers a little later) {
  hanging_cluster c(3, slow_elections);
  auto& nodes = c.nodes;
  const auto terms = nodes.settled_terms();
  const int leader = nodes.busiest_leader();
  auto impatient = connect_or_fail(nodes.endpoints(), milliseconds(1'000));

  c.hang_all();
  write_until_it_waits(nodes, leader, impatient);
  CAF_REQUIRE(eventually(timeout, [&] { return nodes.log(leader).contains("disk hangs"); }));
  c.hang(leader);
  std::this_thread::sleep_for(milliseconds(700));
  c.answer();

  auto writer = connect_or_fail(nodes.endpoints(), timeout);
  CAF_CHECK_EQUAL(failures_of(writer), "");
  CAF_CHECK(nodes.settled_terms() == terms);
}

CAF_TEST(heartbeats go on while the storage engines block writes) {
  hanging_cluster c(3, {"--memory", "256MiB"});
  auto& nodes = c.nodes;
  const auto is_blocked = [&](int node) { return nodes.log(node).contains("disk hangs"); };
  const auto count_silences = [&] {
    const auto logs = nodes.log(1) + nodes.log(2) + nodes.log(3);
    const std::string words = "connection is silent";
    int count = 0;
    for (auto at = logs.find(words); at != std::string::npos; at = logs.find(words, at + 1)) ++count;
    return count;
  };
  const int silences_at_first = count_silences();

  c.hang_flushes();
  write_until_blocked(nodes);
  CAF_REQUIRE(eventually(timeout, [&] { return is_blocked(1) || is_blocked(2) || is_blocked(3); }));
  // A node that a busy machine pauses is silent too, but unlike a blocked one it comes back while the flushes still hang.
  const auto stay_connected = [&] {
    const int before = count_silences();
    std::this_thread::sleep_for(milliseconds(4'000));
    const auto sees_all = [&](int node) { return read_metrics(nodes.http_port(node)).sum("kahuna_peer_alive") == 3; };
    return sees_all(1) && sees_all(2) && sees_all(3) && count_silences() == before;
  };
  CAF_CHECK(eventually(milliseconds(20'000), stay_connected));
  c.answer();

  auto writer = connect_or_fail(nodes.endpoints(), timeout);
  CAF_CHECK_EQUAL(failures_of(writer), "");
  if (asserts_times()) CAF_CHECK_EQUAL(count_silences(), silences_at_first);
}

CAF_TEST(a leader stays while its flushes lag and hands over when they hang) {
  // With this election timeout a sync hangs after 9 s, and a write that waits for a flush after 13 s.
  hanging_cluster c(3, {"--memory", "256MiB", "--partitions", "1", "--election-timeout", "3000"});
  auto& nodes = c.nodes;
  auto writer = connect_or_fail(nodes.endpoints(), timeout);
  const auto terms = nodes.settled_terms();
  const int leader = nodes.busiest_leader();

  c.hang_flushes(leader);
  write_until_blocked(nodes);
  CAF_REQUIRE(eventually(timeout, [&] { return disk_wait_seconds(nodes, leader) > 9.2; }, interval));
  const auto metrics = read_metrics(nodes.http_port(leader));
  CAF_CHECK(metrics.sum("kahuna_disk_hanging") == 0 || metrics.sum("kahuna_disk_wait_seconds") >= 13);
  if (asserts_times()) CAF_CHECK_EQUAL(nodes.log(leader).find("disk hangs"), std::string::npos);

  CAF_CHECK_EQUAL(failures_of(writer), "");
  CAF_CHECK_NOT_EQUAL(nodes.log(leader).find("disk hangs"), std::string::npos);
  c.answer();
  CAF_CHECK(nodes.settled_terms() != terms);
}

CAF_TEST(a node can be stopped while its disk hangs and while it starts on such a disk) {
  hanging_cluster c(3);
  auto& nodes = c.nodes;
  auto writer = connect_or_fail(nodes.endpoints(), time_limit(served_within));
  c.hang(2);
  CAF_CHECK_EQUAL(failures_of(writer), "");
  auto ended = nodes.stop(2, time_limit(ends_within));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);
  CAF_CHECK(!ended->was_signalled);

  nodes.start(2);
  CAF_REQUIRE(eventually(timeout, [&] { return http_get(nodes.http_port(2), "/health", milliseconds(1'000)).has_value(); }));
  CAF_CHECK(!nodes.is_ready(2));
  ended = nodes.stop(2, time_limit(ends_within));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);

  c.answer();
  nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(nodes.wait_until_caught_up(2, timeout).value_or(""), "");
}

CAF_TEST(a lone node serves writes again when its disk responds) {
  hanging_cluster c(1);
  auto reader = connect_or_fail(c.nodes.endpoints(), timeout);
  CAF_REQUIRE(reader.set(set_of("key", "value")).has_value());
  c.hang(1);
  auto impatient = connect_or_fail(c.nodes.endpoints(), milliseconds(300));
  write_until_it_waits(c.nodes, 1, impatient);
  CAF_CHECK(eventually(timeout, [&] { return ready_text(c.nodes, 1).starts_with("503 the disk hangs"); }, interval));
  const auto got = reader.get(get_of("key"));
  CAF_CHECK(got && got->value.view() == "value");
  c.answer();
  CAF_CHECK(reader.set(set_of("key", "newest")).has_value());
  CAF_CHECK(eventually(timeout, [&] { return c.nodes.is_ready(1); }));
}
