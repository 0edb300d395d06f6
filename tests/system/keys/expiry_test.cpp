// Expiry: exact at every read, the same through every node and after a failover; and what is collected afterwards.
#define CAF_SUITE system_expiry
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <condition_variable>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <thread>

#include "client/client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

client::client connect_to(std::vector<std::string> endpoints) {
  auto connected = client::client::connect({.endpoints = std::move(endpoints), .timeout = std::chrono::milliseconds(20'000)});
  CAF_REQUIRE(connected.has_value());
  return std::move(*connected);
}

// What the call must have come to.
template <class T>
T must(result<T> answered) {
  CAF_REQUIRE_EQUAL(answered ? "" : answered.error().message, "");
  return std::move(*answered);
}

kv::set_request expiring(const std::string& key, std::int64_t expires_ms, kv::durability space = kv::durability::persistent) {
  kv::set_request set;
  set.key = key;
  set.value = "v";
  set.expires = std::chrono::milliseconds(expires_ms);
  set.space = space;
  return set;
}

void fill(client::client& connection, int keys, std::int64_t expires_ms) {
  std::mutex mutex;
  std::condition_variable changed;
  int under_way = 0, failed = 0;
  for (int i = 0; i < keys; ++i) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return under_way < 1000; });
    ++under_way;
    lock.unlock();
    connection.submit(expiring("m/" + std::to_string(i % 100) + "/" + std::to_string(i), expires_ms), [&](kv::operation_response response) {
      std::lock_guard guard(mutex);
      if (std::holds_alternative<error>(response)) ++failed;
      --under_way;
      changed.notify_all();
    });
  }
  std::unique_lock lock(mutex);
  changed.wait(lock, [&] { return under_way == 0; });
  CAF_REQUIRE_EQUAL(failed, 0);
}

double metric(const cluster& nodes, int node, const std::string& name, const std::vector<std::string>& labels = {}) {
  return read_metrics(nodes.http_port(node)).sum(name, labels);
}

}  // namespace

CAF_TEST(a key is there until its moment and not after it) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto connection = connect_to(nodes.endpoints());
  // Expiry goes by the cluster's time, which every later operation is stamped with.
  const auto cluster_ms = [&] { return unix_ms(must(connection.read_clock())); };
  for (const auto space : {kv::durability::persistent, kv::durability::ephemeral}) {
    int live = 0, gone = 0;
    // More than 20 where the disk is so slow that a key is gone when its write is answered.
    for (int i = 0; i < 20 || (live <= 20 && i < 400); ++i) {
      const auto key = "exact/" + std::to_string(i);
      const auto before = cluster_ms();
      CAF_REQUIRE(connection.set(expiring(key, 60, space)).has_value());
      const auto after = cluster_ms();
      for (bool is_there = true; is_there;) {
        const auto asked = cluster_ms();
        const auto answer = connection.exists({key, space});
        const auto answered = cluster_ms();
        CAF_REQUIRE(answer.has_value());
        is_there = answer->is_found;
        // What was asked after the last moment must not find it, what was answered
        // before the first must.
        if (asked > after + 60) CAF_CHECK(!answer->is_found);
        if (answered < before + 60) CAF_CHECK(answer->is_found);
        answer->is_found ? ++live : ++gone;
        if (answer->is_found) {
          CAF_CHECK_GREATER_OR_EQUAL(answer->expires_at_ms, before + 60);
          CAF_CHECK_LESS_OR_EQUAL(answer->expires_at_ms, after + 60);
        }
      }
    }
    CAF_MESSAGE(live << " times there, " << gone << " times gone");
    CAF_CHECK_GREATER(live, 20);

    // Extending moves the moment, 0 removes it, and setting without one removes it too.
    // A machine that is held up lets the first moment pass before the key is extended: then it is set once more.
    const auto set_and_extend = [&](const std::string& key, std::int64_t expires_ms) {
      CAF_REQUIRE(connection.set(expiring(key, 150, space)).has_value());
      return must(connection.extend({.key = key, .space = space, .expires = std::chrono::milliseconds(expires_ms)})).is_extended;
    };
    CAF_CHECK(eventually(milliseconds(30'000), [&] { return set_and_extend("longer", 3'600'000); }));
    CAF_CHECK(eventually(milliseconds(30'000), [&] { return set_and_extend("for-ever", 0); }));
    CAF_REQUIRE(connection.set(expiring("shorter", 3'600'000, space)).has_value());
    CAF_CHECK(must(connection.extend({.key = "shorter", .space = space, .expires = std::chrono::milliseconds(1)})).is_extended);
    CAF_REQUIRE(connection.set(expiring("set-again", 150, space)).has_value());
    CAF_CHECK(must(connection.set(expiring("set-again", 0, space))).is_set);
    CAF_REQUIRE(connection.set(expiring("witness", 151, space)).has_value());
    CAF_REQUIRE(eventually(milliseconds(30'000), [&] { return !must(connection.exists({"witness", space})).is_found; }));
    CAF_CHECK(must(connection.exists({"longer", space})).is_found);
    CAF_CHECK(must(connection.exists({"for-ever", space})).is_found);
    CAF_CHECK(must(connection.exists({"set-again", space})).is_found);
    CAF_CHECK_EQUAL(+must(connection.exists({"for-ever", space})).expires_at_ms, 0u);
    CAF_CHECK(!must(connection.exists({"shorter", space})).is_found);
  }
}

CAF_TEST(what one reader saw expired nobody sees live again whoever leads) {
  cluster nodes;
  nodes.start_all_and_wait();
  constexpr int keys = 400;
  auto writer = connect_to(nodes.endpoints());
  // Expiries spread over four seconds, in which leaders are killed.
  for (int i = 0; i < keys; ++i) CAF_REQUIRE(writer.set(expiring("s" + std::to_string(i), 1000 + 10 * i)).has_value());
  // The moment before which nobody had seen the key expired, and after which somebody had.
  std::vector<std::atomic<bool>> is_seen_expired(keys);
  std::atomic<bool> is_over{false};
  std::atomic<int> reads{0}, resurrections{0};
  std::vector<std::thread> readers;
  for (int r = 0; r < 3; ++r)
    readers.emplace_back([&, r] {
      auto reader = client::client::connect({.endpoints = nodes.endpoints(), .timeout = std::chrono::milliseconds(20'000)});
      if (!reader) return;
      while (!is_over)
        for (int i = r; i < keys && !is_over; ++i) {
          const bool was_expired = is_seen_expired[static_cast<std::size_t>(i)];
          const auto answer = reader->get({"s" + std::to_string(i), kv::durability::persistent, std::nullopt});
          if (!answer) continue;
          ++reads;
          if (!answer->is_found) is_seen_expired[static_cast<std::size_t>(i)] = true;
          if (answer->is_found && was_expired) ++resurrections;
          pause_briefly(milliseconds(1));
        }
    });
  for (int round = 0; round < 2; ++round) {
    const auto victim = nodes.busiest_leader();
    nodes.kill(victim);
    CAF_CHECK(eventually(milliseconds(60'000), [&] {
      const auto view = nodes.view(victim % 3 + 1);
      return view && view->has_leader_everywhere();
    }));
    nodes.start(victim);
    CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  }
  const auto all_seen = [&] { return std::all_of(is_seen_expired.begin(), is_seen_expired.end(), [](const auto& seen) { return seen.load(); }); };
  CAF_CHECK(eventually(milliseconds(60'000), all_seen));
  const auto reads_then = reads.load();
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return reads > reads_then + 3 * keys; }));
  is_over = true;
  for (auto& reader : readers) reader.join();
  CAF_MESSAGE(reads << " reads");
  CAF_CHECK_EQUAL(resurrections.load(), 0);
}

CAF_TEST(history gives way where it has an age and where its revisions are limited) {
  // A move to the shared log would count as a change of leader, after which all history is held for minutes.
  // Old versions stay for 15 s whatever the limits are: both clusters are waited for at once.
  cluster counted({.nodes = 1, .node_arguments = {"--history-max-revisions", "3", "--logs", "own"}});
  counted.start_all_and_wait();
  auto counting = connect_to(counted.endpoints());
  for (int i = 0; i < 10; ++i) CAF_REQUIRE(counting.set(expiring("k", 0)).has_value());
  const auto has = [&](std::int64_t revision) { return must(counting.get({"k", kv::durability::persistent, revision})).is_found; };
  CAF_CHECK(has(0));

  // Expired keys give back memory and disk.
  const int keys = is_full() ? 1'000'000 : 50'000;
  cluster nodes({.nodes = 1, .node_arguments = {"--history-max-age", "1000ms", "--logs", "own"}});
  nodes.start_all_and_wait();
  auto connection = connect_to(nodes.endpoints());
  CAF_REQUIRE(connection.set(expiring("m/7/stays", 0)).has_value());
  const auto memory = [&] { return metric(nodes, 1, "process_resident_memory_bytes") / 1048576; };
  const auto before = memory();
  std::vector<double> collected;
  // What stays after the first round are caches and buffers of bounded size: the second round must find room in them.
  const int rounds = is_full() ? 2 : 1;
  for (int round = 1; round <= rounds; ++round) {
    fill(connection, keys, 1000);
    const auto filled = memory();
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return metric(nodes, 1, "kahuna_versions_collected_total") >= round * keys; }, milliseconds(250)));
    CAF_CHECK(eventually(milliseconds(30'000), [&] { return memory() < filled || !is_full(); }, milliseconds(500)));
    collected.push_back(memory());
    CAF_MESSAGE("MiB resident: " << before << " before, " << filled << " filled, " << collected.back() << " collected; on disk "
                                 << metric(nodes, 1, "kahuna_disk_bytes", {"store=\"data\""}) / 1048576);
    if (round == 1) CAF_CHECK_LESS(metric(nodes, 1, "kahuna_disk_bytes"), 200e6);
  }
  CAF_CHECK(!must(connection.get({"m/7/7", kv::durability::persistent, 0})).is_found);
  CAF_CHECK_EQUAL(+must(connection.set(expiring("m/7/7", 0))).revision, 0);
  CAF_CHECK(must(connection.get({"m/7/stays", kv::durability::persistent, std::nullopt})).is_found);
  CAF_CHECK_EQUAL(+must(connection.get_by_bucket("m/7")).items.size(), 2u);
  if (is_full()) {
    CAF_CHECK_LESS(collected.back(), collected.front() + 30);
    CAF_CHECK_LESS(collected.front(), before + 200e6 / 1048576);
    CAF_CHECK_LESS(metric(nodes, 1, "kahuna_disk_bytes", {"store=\"data\""}), 20e6);
  }

  // Only so many revisions stay.
  CAF_CHECK(eventually(milliseconds(40'000), [&] { return !has(6); }, milliseconds(100)));
  for (int r = 0; r < 10; ++r) CAF_CHECK_EQUAL(has(r), r >= 7);
  CAF_CHECK_EQUAL(+must(counting.set(expiring("k", 0))).revision, 10);
  // The shell lists the changes that are left.
  const auto history = counted.run_cli(1, {"history", "k"});
  CAF_CHECK_EQUAL(history.error, "");
  CAF_CHECK(history.output.find("r10 ") != std::string::npos && history.output.find("r6 ") == std::string::npos);
}
