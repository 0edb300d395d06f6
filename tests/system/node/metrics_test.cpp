// /metrics: what a node says of itself is well-formed, there from the start, and true.
#define CAF_SUITE system_metrics
#include "caf/test/unit_test.hpp"

#include <future>
#include <regex>

#include "client/client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/cluster/metrics_page.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);

client::client connect_to(const std::string& endpoint) {
  auto connected = client::client::connect({.endpoints = {endpoint}, .timeout = timeout, .connect_timeout = timeout});
  CAF_REQUIRE(connected.has_value());
  return std::move(*connected);
}

// Each look reads whole pages of metrics, so it is not repeated often.
template <class Predicate>
bool soon(Predicate holds) {
  return eventually(timeout, holds, milliseconds(100));
}

// Over all nodes: which of them a client asks is the leaders' matter.
double sum(const cluster& nodes, const std::string& name, const std::vector<std::string>& labels = {}) {
  double total = 0;
  for (int node = 1; node <= nodes.size(); ++node) total += read_metrics(nodes.http_port(node)).sum(name, labels);
  return total;
}

}  // namespace

CAF_TEST(what was asked is counted by kind and durability and result) {
  // A change of leader loses ephemeral keys, and makes the client repeat requests.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes.endpoint(1));
  const auto answered = [&](const std::string& operation, const std::string& durability, const std::string& result) {
    return sum(nodes, "kahuna_operations_total",
               {"operation=\"" + operation + "\"", "durability=\"" + durability + "\"", "result=\"" + result + "\""});
  };
  for (int i = 0; i < 30; ++i) CAF_REQUIRE(kahuna.set({.key = "m/" + std::to_string(i), .value = "v"}).has_value());
  for (int i = 0; i < 7; ++i) CAF_REQUIRE(kahuna.set({.key = "m/1", .value = "v", .if_absent = true}).has_value());
  for (int i = 0; i < 5; ++i)
    CAF_REQUIRE(kahuna.set({.key = "e/" + std::to_string(i), .value = "v", .space = kv::durability::ephemeral}).has_value());
  for (int i = 0; i < 4; ++i) CAF_REQUIRE(kahuna.get({.key = "m/1"}).has_value());
  for (int i = 0; i < 3; ++i) CAF_REQUIRE(kahuna.get({.key = "not/there"}).has_value());
  CAF_REQUIRE(kahuna.get_by_bucket("m").has_value());

  CAF_CHECK_EQUAL(answered("set", "persistent", "done"), 30.0);
  CAF_CHECK_EQUAL(answered("set", "persistent", "not_done"), 7.0);
  CAF_CHECK_EQUAL(answered("set", "ephemeral", "done"), 5.0);
  CAF_CHECK_EQUAL(answered("get", "persistent", "done"), 4.0);
  CAF_CHECK_EQUAL(answered("get", "persistent", "not_done"), 3.0);
  CAF_CHECK_EQUAL(answered("get_by_bucket", "persistent", "done"), 1.0);

  // Each answered operation is in its histogram, also one that another node was to be asked for, and no write took no time.
  for (const std::string operation : {"operation=\"set\"", "operation=\"get\""}) {
    const auto all = sum(nodes, "kahuna_operations_total", {operation, "durability=\"persistent\""});
    CAF_CHECK_EQUAL(sum(nodes, "kahuna_operation_seconds_count", {operation, "durability=\"persistent\""}), all);
    CAF_CHECK_EQUAL(sum(nodes, "kahuna_operation_seconds_bucket", {operation, "durability=\"persistent\"", "le=\"+Inf\""}), all);
  }
  CAF_CHECK_GREATER(sum(nodes, "kahuna_operation_seconds_sum", {"operation=\"set\"", "durability=\"persistent\""}), 30 * 20e-6);

  // 30 sets one after the other are 30 syncs on a majority at least.
  CAF_CHECK_GREATER_OR_EQUAL(sum(nodes, "kahuna_log_sync_seconds_count"), 60.0);
  CAF_CHECK_GREATER_OR_EQUAL(sum(nodes, "kahuna_raft_append_entries_sum"), 30.0);
  CAF_CHECK_EQUAL(sum(nodes, "kahuna_ephemeral_keys"), 5.0);
  CAF_CHECK_GREATER(sum(nodes, "kahuna_ephemeral_bytes"), 0.0);
  CAF_CHECK_GREATER(sum(nodes, "kahuna_cache_hits_total"), 0.0);
  CAF_CHECK_GREATER(sum(nodes, "kahuna_disk_bytes", {"store=\"log\""}), 0.0);
  CAF_CHECK_GREATER(sum(nodes, "kahuna_mailbox_depth_count", {"actor=\"raft_peer\""}), 0.0);
  CAF_CHECK_GREATER(sum(nodes, "process_resident_memory_bytes"), 3e6);
  CAF_CHECK_GREATER(sum(nodes, "process_open_fds"), 30.0);
  const auto started = read_metrics(nodes.http_port(1)).sum("process_start_time_seconds");
  const auto uptime = std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count() - started;
  CAF_CHECK(uptime > 0 && uptime < 360);
  CAF_CHECK_EQUAL(read_metrics(nodes.http_port(1)).sum("process_start_time_seconds"), started);
}

CAF_TEST(the page is well formed and shows the replicas of the node) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes.endpoint(1));
  CAF_REQUIRE(kahuna.set({.key = "k", .value = "v"}).has_value());
  for (int node = 1; node <= 3; ++node) {
    const auto page = read_metrics(nodes.http_port(node));
    CAF_CHECK(page.defects.empty());
    for (const auto& defect : page.defects) CAF_MESSAGE(defect);
    for (const auto& [family, type] : page.types) CAF_CHECK(page.helped.contains(family) && (type == "counter" || type == "gauge" || type == "histogram"));
  }
  // Ready are nodes that know all leaders: some of them, and the client, may still be about to connect to others.
  const auto holds = [&](int node) {
    const auto page = read_metrics(nodes.http_port(node));
    return page.sum("kahuna_raft_has_leader") == 16 && page.sum("kahuna_peer_alive") == 3 &&
           page.sum("kahuna_connections", {"role=\"node\""}) == 2 && page.sum("kahuna_connections", {"role=\"client\""}) == 1;
  };
  for (int node = 1; node <= 3; ++node) CAF_CHECK(soon([&] { return holds(node); }));
  CAF_CHECK(soon([&] { return sum(nodes, "kahuna_raft_is_leader") == 16; }));
}

CAF_TEST(transactions that ended are counted and who waits for them is seen) {
  // A transaction ends with the leader that has its locks.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes.endpoint(1));
  auto other = connect_to(nodes.endpoint(2));
  {
    auto t = kahuna.begin({.timeout = timeout});
    CAF_REQUIRE(t.has_value());
    CAF_REQUIRE(t->set({.key = "k", .value = "v"}).has_value());
    auto waits = std::async(std::launch::async, [&] { return other.set({.key = "k", .value = "w"}).has_value(); });
    CAF_CHECK(soon([&] { return sum(nodes, "kahuna_lock_waiters") == 1; }));
    CAF_CHECK_EQUAL(sum(nodes, "kahuna_lock_holders"), 1.0);
    CAF_CHECK(t->commit().has_value());
    CAF_CHECK(waits.get());
  }
  auto rolled_back = kahuna.begin({.timeout = timeout});
  CAF_REQUIRE(rolled_back.has_value());
  CAF_REQUIRE(rolled_back->set({.key = "k", .value = "x"}).has_value());
  CAF_CHECK(!rolled_back->rollback());
  CAF_CHECK(soon([&] {
    return sum(nodes, "kahuna_transactions_total", {"result=\"committed\""}) == 1 &&
           sum(nodes, "kahuna_commits_total", {"kind=\"one_partition\""}) == 1 && sum(nodes, "kahuna_commits_total") == 1 &&
           sum(nodes, "kahuna_transactions_total", {"result=\"aborted\""}) == 1 && sum(nodes, "kahuna_lock_holders") == 0;
  }));
}

CAF_TEST(each change of leader is logged with its reason) {
  // Leaders must change only when the test stops a node.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  const auto is_logged = [&](const std::string& event, const std::string& reason) {
    const std::regex line(event + R"( log=\d+ term=\d+ reason=")" + reason);
    return eventually(timeout, [&] { return std::regex_search(nodes.log(1) + nodes.log(2) + nodes.log(3), line); }, milliseconds(100));
  };
  CAF_CHECK(is_logged("leadership gained", "the log had no leader"));
  const auto first = nodes.busiest_leader();
  CAF_REQUIRE(nodes.stop(first));
  CAF_CHECK(is_logged("leadership lost", "it has handed over"));
  CAF_CHECK(is_logged("leadership gained", "the former leader handed over"));
  const auto second = nodes.busiest_leader();
  nodes.kill(6 - first - second);
  CAF_CHECK(is_logged("leadership lost", "no majority answered"));
}

CAF_TEST(a lost node shows in the figures that the operator is told to watch) {
  cluster nodes({.node_arguments = {"--logs", "own", "--election-timeout", "1000"}});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes.endpoint(1));
  // Only a node that leads something is missed as a leader: one that was late to the elections gets its share soon.
  nodes.spread_leaders();
  CAF_REQUIRE(soon([&] { return read_metrics(nodes.http_port(3)).sum("kahuna_raft_is_leader") > 0; }));
  const double changes = read_metrics(nodes.http_port(1)).sum("kahuna_leader_changes_total");
  nodes.kill(3);
  // A write to every partition, so that the lost follower falls behind each leader.
  for (int i = 0; i < 200; ++i) CAF_REQUIRE(kahuna.set({.key = "k" + std::to_string(i), .value = "v"}).has_value());
  CAF_CHECK(soon([&] {
    const auto page = read_metrics(nodes.http_port(1));
    return page.sum("kahuna_peer_alive", {"node=\"n3\""}) == 0 && page.sum("kahuna_peer_alive") == 2 &&
           page.sum("kahuna_raft_has_leader") == 16 && page.sum("kahuna_leader_changes_total") > changes;
  }));
  // The leaders say it, whichever of the two these are.
  double missing_entries = 0;
  for (const int node : {1, 2})
    missing_entries += read_metrics(nodes.http_port(node)).sum("kahuna_raft_follower_lag_entries", {"follower=\"n3\""});
  CAF_CHECK_GREATER(missing_entries, 0.0);
  nodes.start_all_and_wait();
  CAF_CHECK(soon([&] {
    double lag = 0;
    for (int node = 1; node <= 3; ++node) lag += read_metrics(nodes.http_port(node)).sum("kahuna_raft_follower_lag_entries");
    return lag == 0 && read_metrics(nodes.http_port(1)).sum("kahuna_peer_alive") == 3;
  }));
}
