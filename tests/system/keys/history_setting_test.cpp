// The cluster's history setting overrides all nodes' options, also after restarts and changes of leaders.
#define CAF_SUITE system_history_setting
#include <algorithm>
#include <atomic>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "client/client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/eventually.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);  // old versions stay for 15 s under any limit
constexpr int partitions = 4;
constexpr int keys = 12;  // some for every partition and every leader

class overwritten_cluster : public cluster {
 public:
  overwritten_cluster()
      : cluster({.node_arguments = {"--partitions", std::to_string(partitions), "--history-max-revisions", "6"}}) {}

  client::client connect() const {
    auto connected = client::client::connect({.endpoints = endpoints(), .timeout = std::chrono::milliseconds(20'000)});
    CAF_REQUIRE(connected.has_value());
    return std::move(*connected);
  }

  nlohmann::json order(int at, const std::string& command) const {
    const auto said = run_cli(at, {"--timeout", "20000", "--format", "json", "-e", command});
    return nlohmann::json::parse(said.output, nullptr, false);
  }

  void set_revisions(int most) const {
    const auto set = order(2, "cluster set history-max-revisions " + std::to_string(most));
    CAF_CHECK_EQUAL(set.value("status", ""), "set");
    CAF_CHECK_EQUAL(set.value("history_max_revisions", 0), most);
  }

  void overwrite(int times) {
    auto connection = connect();
    for (int i = 0; i < keys * times; ++i) {
      const auto written = connection.set({.key = "k" + std::to_string(i % keys), .value = "v"});
      CAF_REQUIRE(written.has_value());
      newest_ = written->revision;
    }
  }

  // Whether each key ends with this many revisions, and never has fewer.
  bool comes_to_keep(std::int64_t revisions) {
    auto connection = connect();
    const auto has = [&](int key, std::int64_t revision) {
      const auto read = connection.get({"k" + std::to_string(key), kv::durability::persistent, revision});
      CAF_REQUIRE(read.has_value());
      return read->is_found;
    };
    for (int key = 0; key < keys; ++key) {
      if (!eventually(timeout, [&] { return !has(key, newest_ - revisions); }, milliseconds(100))) return false;
      for (auto revision = newest_; revision > newest_ - revisions; --revision)
        if (!has(key, revision)) return false;
    }
    return true;
  }

 private:
  std::int64_t newest_ = -1;
};

}  // namespace

CAF_TEST(a setting of the cluster overrides the options of its nodes) {
  // Otherwise new leaders would keep everything for three minutes.
  const auto hooks = test_hooks_or_skip();
  if (!hooks) return;
  const environment_setting briefly("KAHUNA_HISTORY_HELD_MS", "1000");
  // Two clusters share the wait of 15 s. This one is restarted, and changes leaders.
  overwritten_cluster restarted;
  restarted.start_all_and_wait();
  restarted.overwrite(1);
  restarted.set_revisions(3);
  restarted.kill_all();
  restarted.start_all_and_wait();
  for (int node = 1; node <= restarted.size(); ++node)
    CAF_CHECK_EQUAL(restarted.order(node, "cluster set").value("history_max_revisions", 0), 3);
  restarted.kill(restarted.busiest_leader());
  restarted.overwrite(8);

  overwritten_cluster nodes;
  nodes.start_all_and_wait();
  nodes.overwrite(10);
  // Without a setting, each node's options apply.
  CAF_CHECK(nodes.comes_to_keep(6));
  CAF_CHECK(!nodes.order(1, "cluster set").contains("history_max_revisions"));
  nodes.set_revisions(3);
  CAF_CHECK(nodes.comes_to_keep(3));

  CAF_CHECK(restarted.comes_to_keep(3));
}

CAF_TEST(history shows the kept revisions of absent keys) {
  // The first leader of a log of its own does not wait before it removes history.
  cluster nodes({.nodes = 1, .node_arguments = {"--partitions", "1", "--logs", "own", "--history-max-revisions", "3"}});
  nodes.start_all_and_wait();
  const auto ask = [&](const std::string& command) {
    return nlohmann::json::parse(nodes.run_cli(1, {"--timeout", "20000", "--format", "json", "-e", command}).output);
  };
  const auto set = [&](const std::string& key, int times) {
    for (int i = 0; i < times; ++i) CAF_REQUIRE_EQUAL(ask("set " + key + " v").value("status", ""), "set");
  };
  set("deleted", 9);
  ask("delete deleted");
  set("expired", 2);
  ask("extend expired 1ms");
  set("busy", 5);
  CAF_REQUIRE(eventually(timeout, [&] { return ask("get busy at 0").value("status", "") == "not found"; }, milliseconds(200)));
  const auto revisions = [&](const std::string& words) {
    std::string all;
    for (const auto& item : ask("history " + words).value("items", nlohmann::json::array()))
      if (item.value("status", "") == "set") all += item["revision"].dump();
    return all;
  };
  CAF_CHECK_EQUAL(revisions("deleted"), "876");
  CAF_CHECK_EQUAL(revisions("deleted limit 2"), "87");
  CAF_CHECK_EQUAL(revisions("deleted before 8"), "76");
  CAF_CHECK_EQUAL(revisions("deleted before 100"), "876");
  CAF_CHECK_EQUAL(revisions("expired"), "10");
  CAF_CHECK_EQUAL(revisions("unknown"), "");
  // Their deletions are no longer listed, so the last value must not pass for the present one.
  for (const std::string key : {"deleted", "expired"})
    CAF_CHECK(nodes.run_cli(1, {"history", key}).error.starts_with("-- " + key + " does not exist now"));
  for (const std::string words : {"busy", "unknown", "deleted before 8"}) CAF_CHECK(!ask("history " + words).contains("note"));
}

CAF_TEST(a reader of one prefix does not keep the history of another rule) {
  const environment_setting as_usual("KAHUNA_HISTORY_HELD_MS", std::nullopt);
  cluster nodes({.nodes = 1, .node_arguments = {"--partitions", "1", "--logs", "own"}});
  nodes.start_all_and_wait();
  const auto ask = [&](const std::string& command) {
    return nlohmann::json::parse(nodes.run_cli(1, {"--timeout", "20000", "--format", "json", "-e", command}).output);
  };
  for (const std::string prefix : {"config/", "config/inner/", "sessions/"})
    CAF_REQUIRE(
        eventually(timeout, [&] { return ask("cluster set history " + prefix + " 15s").value("status", "") == "set"; }));
  ask("set config/inner/limit old");
  const std::string moment = ask("set sessions/ann old")["modified"];
  // The partition knows the rules once it counts the bytes under them.
  const auto is_counted = [&] { return ask("status")["history_usage"].dump().contains("sessions/"); };
  CAF_REQUIRE(eventually(timeout, is_counted, milliseconds(200)));
  CAF_REQUIRE_EQUAL(ask("scan by prefix config/ as of " + moment)["items"].size(), 1u);
  for (const std::string read : {"get config/limit", "exists config/limit", "scan by prefix conf", "undo by prefix config/"})
    CAF_CHECK_NOT_EQUAL(ask(read + " as of " + moment).value("status", ""), "error");
  CAF_CHECK_EQUAL(ask("count config/").value("count", 0), 1);
  ask("set config/inner/limit new");
  ask("set sessions/ann new");
  const auto is_gone = [&] { return ask("get sessions/ann at 0").value("status", "") == "not found"; };
  CAF_CHECK(eventually(timeout, is_gone, milliseconds(200)));
  CAF_CHECK_EQUAL(ask("get config/inner/limit as of " + moment).value("value", ""), "old");
}

CAF_TEST(a slow read is complete although nearly no history is kept) {
  const environment_setting as_usual("KAHUNA_HISTORY_HELD_MS", std::nullopt);
  cluster nodes({.nodes = 1, .node_arguments = {"--partitions", "4", "--history-max-revisions", "1"}});
  nodes.start_all_and_wait();
  auto connected = client::client::connect({.endpoints = nodes.endpoints(), .timeout = std::chrono::milliseconds(30'000)});
  CAF_REQUIRE(connected.has_value());
  auto& kahuna = *connected;
  // Several pages of each partition.
  constexpr int large = 60;
  std::vector<kv::set_request> sets;
  for (int i = 0; i < large; ++i)
    sets.push_back({.key = "large/" + std::to_string(i) + "/k", .value = std::string(300'000, 'v')});
  for (const auto& set : kahuna.set_many(std::move(sets))) CAF_REQUIRE(set.has_value());
  // Overwrites some keys of each partition all the time.
  std::atomic<bool> is_over{false};
  std::thread overwriting([&] {
    for (int i = 0; !is_over; ++i) {
      static_cast<void>(kahuna.set({.key = "hot/" + std::to_string(i % 16) + "/k", .value = std::to_string(i)}));
      pause_briefly(milliseconds(20));
    }
  });

  const auto exported = kahuna.read_prefix("", {.is_as_of_now = true});
  auto mirrored = kahuna.watch({.prefix = "", .with_state = true});
  auto begun = kahuna.begin({.is_as_of_now = true});
  CAF_REQUIRE(begun.has_value());
  int read = 0, told = 0, resets = 0;
  bool is_all_read = false, is_state_told = false;
  const auto began = steady_clock::now();
  // Longer than history stays without a reader.
  for (int step = 0; step < 40 || !is_all_read || !is_state_told; ++step) {
    if (steady_clock::now() < began + std::chrono::milliseconds(500) * std::min(step, 40)) pause_briefly(milliseconds(500));
    if (!is_all_read && step % 12 == 0) {
      std::promise<result<std::vector<kv::listed_key>>> batch;
      exported->next([&](result<std::vector<kv::listed_key>> next) { batch.set_value(std::move(next)); });
      const auto next = batch.get_future().get();
      if (!next) CAF_FAIL(next.error().message);
      for (const auto& item : *next) read += item.key.starts_with("large/") ? 1 : 0;
      is_all_read = next->empty();
    }
    if (!is_state_told && step % 12 == 6) {
      const auto batch = mirrored.next();
      if (!batch) CAF_FAIL(batch.error().message);
      resets += batch->is_reset ? 1 : 0;
      for (const auto& change : batch->changes)
        told += change.kind == kv::change_kind::present && change.key.starts_with("large/") ? 1 : 0;
      is_state_told = !batch->position.stamps.empty();
    }
  }
  CAF_CHECK_EQUAL(read, large);
  CAF_CHECK_EQUAL(told, large);
  CAF_CHECK_EQUAL(resets, 0);
  for (int i = 0; i < 16; ++i) {
    const auto hot = begun->get({.key = "hot/" + std::to_string(i) + "/k"});
    if (!hot) CAF_ERROR(hot.error().message);
  }
  is_over = true;
  overwriting.join();
}
