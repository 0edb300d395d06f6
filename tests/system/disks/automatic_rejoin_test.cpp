// Data of one node is damaged: under load it gives it up and rejoins by itself, and nothing acknowledged is lost. It stays as
// it is if the others can't do without its data, or if that is damaged again.
#define CAF_SUITE system_automatic_rejoin
#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/flip_bits.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using namespace std::string_literals;
namespace fs = std::filesystem;

namespace {

constexpr milliseconds timeout(60'000);
constexpr int victim = 2;

// In the first block of each table of a family, whose name is among the table's properties.
int damage_tables(const fs::path& data, const std::string& family) {
  int tables = 0;
  for (const auto& entry : fs::directory_iterator(data)) {
    if (entry.path().extension() != ".sst") continue;
    if (read_file(entry.path().string()).find("name" + family) == std::string::npos) continue;
    flip_bits(entry.path(), 8);
    ++tables;
  }
  return tables;
}

void write_some(cluster& nodes) {
  auto writer = connect_or_fail(nodes.endpoints(), timeout);
  for (int i = 0; i < 100; ++i) CAF_REQUIRE(writer.set(set_of("key-" + std::to_string(i), "value")).has_value());
}

// With data in its tables, not in its log alone.
void stop_flushed(cluster& nodes, int node) { CAF_REQUIRE(nodes.stop(node).has_value()); }

bool has_said(const cluster& nodes, const std::string& what, std::size_t since = 0) {
  return nodes.log(victim).find(what, since) != std::string::npos;
}

std::string last_line(const std::string& text) {
  const auto end = text.find_last_not_of('\n') + 1;
  const auto before = end == 0 ? std::string::npos : text.rfind('\n', end - 1);
  return text.substr(before + 1, end - before - 1);
}

void await_new_data(cluster& nodes) {
  const auto is_replaced = [&] { return has_said(nodes, "damaged data replaced"); };
  eventually(timeout, [&] { return is_replaced() || !nodes.is_running(victim); }, milliseconds(20));
  if (!is_replaced()) CAF_FAIL(nodes.log(victim));
}

// By the view of another node, each partition has three replicas, and the victim one of them.
bool is_whole_again(const cluster& nodes) {
  const auto answer = http_get(nodes.http_port(1), "/v1/cluster", time_limit(milliseconds(2000)));
  if (!answer) return false;
  const auto seen = nlohmann::json::parse(answer->body, nullptr, false);
  if (!seen.is_object() || seen["members"].size() != 3) return false;
  return std::all_of(seen["partitions"].begin(), seen["partitions"].end(), [&](const auto& partition) {
    return partition["replicas"].size() == 3 && partition["replicas"].dump().find(nodes.node_name(victim)) != std::string::npos;
  });
}

void heal_under_load(const std::string& logs) {
  cluster nodes({.node_arguments = {"--logs", logs}});
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(500, timeout));
  stop_flushed(nodes, victim);
  CAF_REQUIRE(load.wait_for_answers(200, timeout));
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "window"), 0);

  const auto began = steady_clock::now();
  nodes.start(victim);
  await_new_data(nodes);
  CAF_MESSAGE(nodes.node_name(victim) << " is whole again after " << elapsed_ms(began, steady_clock::now()) << " ms");
  CAF_CHECK(has_said(nodes, "rejoining"));
  CAF_CHECK(eventually(time_limit(milliseconds(0)), [&] { return is_whole_again(nodes); }, milliseconds(50)));
  CAF_CHECK(!fs::exists(nodes.data_directory(victim) / "damaged"));
  CAF_CHECK(load.wait_for_answers(200, timeout));
  // Its new data counts.
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, timeout).value_or(""), "");
  nodes.kill(1);
  CAF_CHECK(load.wait_for_answers(500, timeout));
  load.stop();
  auto reader = connect_or_fail({nodes.endpoint(2), nodes.endpoint(3)}, milliseconds(20'000));
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");

  // Damaged again so soon, it keeps its data, and ends if that does not open.
  nodes.start(1);
  CAF_REQUIRE(nodes.wait_ready(timeout));
  stop_flushed(nodes, victim);
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "window"), 0);
  const auto said = nodes.log(victim).size();
  nodes.start(victim);
  CAF_CHECK(eventually(timeout, [&] { return has_said(nodes, "replace the disk", said) || !nodes.is_running(victim); }));
  CAF_CHECK(!fs::exists(nodes.data_directory(victim) / "damaged"));
}

}  // namespace

CAF_TEST(a node with a damaged record rejoins by itself) { heal_under_load("own"); }

CAF_TEST(a node with a damaged record of a shared log rejoins by itself) { heal_under_load("shared"); }

CAF_TEST(a leader that meets a damaged record rejoins by itself) {
  // In a shared log, followers read the same block: it also says which partitions have left.
  cluster nodes({.node_arguments = own_logs});
  nodes.start_all_and_wait();
  write_some(nodes);
  // While the node is stopped: a running one may have the blocks in memory, and would not read them again.
  stop_flushed(nodes, victim);
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "default"), 0);
  nodes.start(victim);
  // Its first table begins with partition 0, whose leader reads it at once.
  const auto leads = [&] { return nodes.run_cli(1, {"cluster", "transfer-leader", "0", nodes.node_name(victim)}).status == 0; };
  CAF_CHECK(eventually(timeout, leads, milliseconds(100)));
  await_new_data(nodes);
  CAF_CHECK(eventually(time_limit(milliseconds(0)), [&] { return is_whole_again(nodes); }, milliseconds(50)));
}

CAF_TEST(a node whose data does not open rejoins by itself) {
  cluster nodes;
  nodes.start_all_and_wait();
  write_some(nodes);
  stop_flushed(nodes, victim);
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "meta"), 0);
  nodes.start(victim);
  await_new_data(nodes);
  CAF_CHECK(eventually(time_limit(milliseconds(0)), [&] { return is_whole_again(nodes); }, milliseconds(50)));

  // Damaged again so soon, it ends.
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, timeout).value_or(""), "");
  stop_flushed(nodes, victim);
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "meta"), 0);
  nodes.start(victim);
  const auto end = nodes.wait_for_end(victim, timeout);
  CAF_REQUIRE(end.has_value());
  CAF_CHECK_EQUAL(end->status, 4);
  const auto last = last_line(nodes.log(victim));
  CAF_MESSAGE(last);
  for (const auto& part :
       {"kahuna-node: " + nodes.data_directory(victim).string() + "/data: Corruption: ", "replaced less than an hour before"s,
        "check or replace the disk, then start the node with an empty directory and --rejoin"s})
    CAF_CHECK(last.contains(part));
}

CAF_TEST(a node with damaged data does not rejoin while the others need it) {
  cluster nodes;
  nodes.start_all_and_wait();
  write_some(nodes);
  stop_flushed(nodes, victim);
  CAF_REQUIRE_GREATER(damage_tables(nodes.data_directory(victim) / "data", "window"), 0);
  nodes.kill(3);
  nodes.start(victim);
  CAF_CHECK(eventually(timeout, [&] { return has_said(nodes, "n3 not ready"); }));
  CAF_CHECK(nodes.is_running(victim));
  CAF_CHECK(!fs::exists(nodes.data_directory(victim) / "damaged"));
  nodes.start(3);
  await_new_data(nodes);
}
