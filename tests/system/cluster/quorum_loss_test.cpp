// Two nodes of three are down: nothing is acknowledged, and nothing hangs. What the third one has can be saved.
#define CAF_SUITE system_quorum_loss
#include "caf/test/unit_test.hpp"

#include <condition_variable>
#include <fstream>
#include <iterator>
#include <map>
#include <mutex>

#include "persistence/backup/backup_file.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/partition_probe.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

CAF_TEST(without a quorum every request ends by its deadline and none is acknowledged) {
  cluster nodes;
  nodes.start_all_and_wait();
  partition_probe probe(nodes.endpoints());
  CAF_REQUIRE(probe.wait_until_all_serve(time_limit(milliseconds(10'000))).has_value());
  // The survivor has led some partitions and followed in others: both kinds are asked for.
  const int survivor = nodes.busiest_leader();
  for (int node = 1; node <= nodes.size(); ++node)
    if (node != survivor) nodes.kill(node);
  // What it acknowledges under a lease that is still valid is right; the claim begins when that has run out.
  CAF_REQUIRE(eventually(
      time_limit(milliseconds(10'000)),
      [&] {
        const auto view = nodes.view(survivor);
        return view && view->led()[nodes.node_name(survivor)] == 0;
      },
      milliseconds(20)));

  constexpr milliseconds timeout(1500);
  constexpr milliseconds slack(500);
  auto client = connect_or_fail({nodes.endpoint(survivor)}, timeout);
  struct ended_request {
    kahuna::kv::operation_response response;
    double after_ms = 0;
  };
  // Asks every partition for everything; after how long the last answer came.
  const auto ask_for_everything = [&] {
    std::vector<ended_request> ended;
    std::mutex mutex;
    std::condition_variable changed;
    std::size_t asked = 0;
    for (const auto& key : probe.keys()) {
      kahuna::kv::delete_request erase;
      erase.key = key;
      kahuna::kv::get_by_bucket_request list;
      list.bucket = key;
      for (kahuna::kv::operation op : {kahuna::kv::operation(set_of(key, "lost")), kahuna::kv::operation(get_of(key)),
                                       kahuna::kv::operation(erase), kahuna::kv::operation(list)}) {
        ++asked;
        client.submit(std::move(op), [&, began = steady_clock::now()](kahuna::kv::operation_response response) {
          const std::lock_guard guard(mutex);
          ended.push_back({std::move(response), elapsed_ms(began, steady_clock::now())});
          changed.notify_one();
        });
      }
    }
    std::unique_lock lock(mutex);
    const bool have_all_ended = changed.wait_for(lock, time_limit(10 * timeout), [&] { return ended.size() == asked; });
    CAF_REQUIRE(have_all_ended);
    double latest_ms = 0;
    for (const auto& request : ended) {
      latest_ms = std::max(latest_ms, request.after_ms);
      const auto* error = std::get_if<kahuna::error>(&request.response);
      CAF_REQUIRE(error != nullptr);
      const bool is_named_rightly = error->code == kahuna::errc::unavailable || error->code == kahuna::errc::timeout;
      CAF_CHECK(is_named_rightly);
      if (!is_named_rightly) CAF_MESSAGE(kahuna::to_string(error->code) << ": " << error->message);
    }
    CAF_MESSAGE(ended.size() << " requests, the last ended after " << latest_ms << " ms, of " << timeout.count()
                             << " ms given");
    return latest_ms;
  };
  // A client that has to wait for the processor is late, but not every time.
  const auto is_in_time = [&] { return ask_for_everything() <= static_cast<double>(time_limit(timeout + slack).count()); };
  CAF_CHECK(is_in_time() || is_in_time() || is_in_time());

  const auto cli = nodes.run_impatient_cli(survivor, {"--format", "json", "--timeout", "1000"}, "set a \"1\"\n");
  CAF_CHECK_EQUAL(cli.status, 1);
  CAF_CHECK(cli.output.find("\"status\":\"error\"") != std::string::npos);
  CAF_CHECK(cli.elapsed < time_limit(milliseconds(5000)));

  nodes.start_all_and_wait();
  CAF_CHECK(probe.wait_until_all_serve(time_limit(milliseconds(10'000))).has_value());
}

namespace {

// Has one node lead everything: then it has every write that was acknowledged.
void have_all_led_by(cluster& nodes, int node) {
  CAF_REQUIRE(eventually(
      milliseconds(60'000),
      [&] {
        nodes.run_cli(node, {"cluster", "transfer-leader", "0", nodes.node_name(node)});
        const auto seen = nodes.view(node);
        return seen && seen->led()[nodes.node_name(node)] == static_cast<int>(seen->partitions.size());
      },
      milliseconds(200)));
}

run_result rescue(const cluster& nodes, int node, const std::string& file, const std::string& environment = "") {
  return run({"/bin/sh", "-c",
              environment + node_program() + " --data-dir " + nodes.data_directory(node).string() + " --rescue > " + file});
}

// How many keys of the load have an older value in the file than the last one that was acknowledged.
int count_lost(const register_load& load, const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  kahuna::backup::file_reader reader(
      [&]() -> kahuna::result<std::string> { return std::string(std::istreambuf_iterator<char>(in), {}); });
  CAF_REQUIRE(reader.read_head().has_value());
  std::map<std::string, std::int64_t> saved;
  for (auto line = reader.next(); line && *line; line = reader.next())
    if (const auto* key = std::get_if<kahuna::backup::key_record>(&**line)) saved[key->key] = std::stoll(key->value.str());
  int lost = 0;
  for (const auto& key : load.keys()) {
    std::int64_t last = absent_value;
    for (const auto& write : load.history(key).writes)
      if (write.outcome == write_outcome::acknowledged) last = std::max(last, write.value);
    lost += last != absent_value && (!saved.contains(key) || saved.at(key) < last) ? 1 : 0;
  }
  return lost;
}

}  // namespace

CAF_TEST(every write that a survivor had is saved when the others are destroyed under load) {
  // The survivor has to stay the leader.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  have_all_led_by(nodes, 3);
  register_load load(nodes.endpoints(), {.timeout = milliseconds(1'000)});
  load.start();
  CAF_REQUIRE(load.wait_for_answers(2'000, milliseconds(30'000)));
  nodes.kill(1);
  nodes.kill(2);
  load.stop();
  const auto file = (nodes.directory() / "n3.rescue").string();
  const auto refused = rescue(nodes, 3, file);
  CAF_CHECK_EQUAL(refused.status, 2);
  CAF_CHECK(refused.error.find("a node runs on it; stop it first") != std::string::npos);
  nodes.kill(3);

  const auto saved = rescue(nodes, 3, file);
  if (saved.status != 0) CAF_ERROR(saved.error);
  CAF_MESSAGE(saved.error);
  CAF_CHECK_EQUAL(count_lost(load, file), 0);
  // The end of the log counts: without it the last writes are missing.
  if (const auto hooks = test_hooks_or_skip()) {
    const auto without_tail = (nodes.directory() / "without-tail.rescue").string();
    rescue(nodes, 3, without_tail, "KAHUNA_PLANTED_BUG=rescue.tail_left_out ");
    CAF_CHECK_GREATER(count_lost(load, without_tail), 0);
  }
  cluster formed({.nodes = 1});
  formed.start_all_and_wait();
  const auto restored = formed.run_cli(1, {"restore", file, "by", "prefix", "register-", "yes"});
  if (restored.status != 0) CAF_ERROR(restored.output << restored.error);
  CAF_CHECK(restored.error.find("16 partitions from " + file) != std::string::npos);
  auto formed_reader = connect_or_fail(formed.endpoints());
  int acknowledged = 0;
  for (const auto& key : load.keys()) {
    std::int64_t last = absent_value;
    for (const auto& write : load.history(key).writes)
      if (write.outcome == write_outcome::acknowledged) last = std::max(last, write.value), ++acknowledged;
    const auto found = formed_reader.get(get_of(key));
    CAF_REQUIRE(found.has_value());
    CAF_CHECK_GREATER_OR_EQUAL(register_value(*found), last);
  }
  CAF_CHECK_GREATER(acknowledged, 100);
  // The directory is as it was: with another one the node serves on.
  CAF_CHECK(!std::filesystem::exists(nodes.data_directory(3) / "rescue"));
  nodes.start_all_and_wait();
  auto reader = connect_or_fail(nodes.endpoints());
  for (const auto& complaint : load.violations(reader)) CAF_ERROR(complaint);
}
