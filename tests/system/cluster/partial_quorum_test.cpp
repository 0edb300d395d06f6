// Two of five nodes are lost, so that some partitions have no quorum although their former leaders still run. `status`, the
// alerts and a rescue have to say so.
#define CAF_SUITE system_partial_quorum
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

constexpr int scrape_seconds = 2;

json answer_of(const cluster& nodes, int node, const std::string& command) {
  const auto said = nodes.run_cli(node, {"--format", "json", "-e", command});
  const auto answer = json::parse(said.output, nullptr, false);
  if (!answer.is_object()) CAF_FAIL(command << ": " << said.output << said.error);
  return answer;
}

struct loss {
  std::set<int> nodes;
  std::set<int> partitions;  // that have two replicas there
  int surviving_leaders = 0;
};

// Returns the pair that takes the quorum from most partitions whose leader survives.
loss worst_loss(const cluster& nodes) {
  const auto partitions = answer_of(nodes, 1, "cluster").at("partitions");
  loss worst;
  for (int first = 1; first < nodes.size(); ++first)
    for (int second = first + 1; second <= nodes.size(); ++second) {
      loss tried{{first, second}, {}};
      const auto is_lost = [&](const json& name) { return name == nodes.node_name(first) || name == nodes.node_name(second); };
      for (int id = 0; id < std::ssize(partitions); ++id) {
        const auto& replicas = partitions[id].at("replicas");
        if (std::count_if(replicas.begin(), replicas.end(), is_lost) != 2) continue;
        tried.partitions.insert(id);
        tried.surviving_leaders += is_lost(partitions[id].at("leader")) ? 0 : 1;
      }
      if (tried.surviving_leaders > worst.surviving_leaders) worst = tried;
    }
  CAF_REQUIRE(worst.surviving_leaders > 0);
  return worst;
}

// The nodes' metrics over time, as input for promtool.
class scraper {
 public:
  int scrapes() const { return scrapes_; }

  void scrape(cluster& nodes) {
    for (int node = 1; node <= nodes.size(); ++node) {
      const auto target = R"(job="kahuna",instance=")" + nodes.node_name(node) + '"';
      series_["up{" + target + '}'][scrapes_] = nodes.is_running(node) ? 1 : 0;
      if (!nodes.is_running(node)) continue;
      for (const auto& [name, value] : read_metrics(nodes.http_port(node)).series) {
        const auto labels = name.find('{');
        if (name.contains("_bucket{")) continue;
        series_[name.substr(0, labels) + '{' + target + (labels == std::string::npos ? "}" : ',' + name.substr(labels + 1))]
               [scrapes_] = value;
      }
    }
    ++scrapes_;
  }

  json input() const {
    auto all = json::array();
    for (const auto& [name, samples] : series_) {
      std::string values;
      for (int at = 0; at < scrapes_; ++at)
        values += samples.contains(at) ? std::to_string(samples.at(at)) + ' ' : samples.contains(at - 1) ? "stale " : "_ ";
      values.pop_back();
      all.push_back({{"series", name}, {"values", values}});
    }
    return all;
  }

 private:
  std::map<std::string, std::map<int, double>> series_;
  int scrapes_ = 0;
};

// Only the alert on leaders may be critical, and for exactly these partitions.
json expected_alerts(int scrape, const std::set<int>& partitions) {
  auto samples = json::array();
  for (const auto id : partitions)
    samples.push_back(
        {{"labels", R"({alertname="KahunaPartitionWithoutLeader",partition=")" + std::to_string(id) + "\"}"}, {"value", 1}});
  return {{"eval_time", std::to_string(scrape * scrape_seconds) + "s"},
          {"expr", R"(count by (alertname, partition) (ALERTS{alertstate="firing",severity="critical"}))"},
          {"exp_samples", samples}};
}

void check_alerts(const scraper& metrics, const json& expected) {
  std::string promtool = KAHUNA_SOURCE_DIR "/build/prometheus/usr/bin/promtool";
  if (!std::filesystem::exists(promtool)) promtool = "/usr/bin/promtool";
  if (!std::filesystem::exists(promtool)) {
    CAF_MESSAGE("skipped: the alerts are not evaluated, because promtool is not installed");
    return;
  }
  const temporary_directory folder;
  const auto file = (folder.path() / "test.yml").string();
  const auto interval = std::to_string(scrape_seconds) + "s";
  const json test{{"interval", interval}, {"input_series", metrics.input()}, {"promql_expr_test", expected}};
  // JSON is YAML.
  std::ofstream(file) << json{{"rule_files", json::array({KAHUNA_SOURCE_DIR "/config/monitoring/kahuna.rules.yml"})},
                              {"evaluation_interval", interval},
                              {"tests", json::array({test})}};
  const auto judged = run({promtool, "test", "rules", file}, "", milliseconds(120'000));
  if (judged.status != 0) CAF_ERROR(judged.output << judged.error);
}

// Returns what a restore of these stopped nodes' files says.
std::string restore_rescued(const cluster& nodes, const std::vector<int>& survivors) {
  const temporary_directory folder;
  std::vector<std::string> command{"restore"};
  for (const auto node : survivors) {
    const auto& file = command.emplace_back((folder.path() / nodes.node_name(node)).string());
    const auto rescue = node_program() + " --data-dir " + nodes.data_directory(node).string() + " --rescue > " + file;
    CAF_REQUIRE_EQUAL(run({"/bin/sh", "-c", rescue}).status, 0);
  }
  command.insert(command.end(), {"without", "waiting"});
  cluster restored({.nodes = 1});
  restored.start_all_and_wait();
  const auto said = restored.run_cli(1, command);
  if (said.status != 0) CAF_ERROR(said.error);
  return said.error;
}

}  // namespace

CAF_TEST(status and the alerts and a rescue name the partitions that two of five nodes have taken along) {
  cluster nodes({.nodes = 5, .node_arguments = {"--election-timeout", "1000"}});
  nodes.start_all_and_wait();
  // Leaders stay in place once they are spread evenly.
  const auto are_spread = [&] {
    const auto seen = nodes.view(1);
    const auto led = seen && seen->has_leader_everywhere() ? seen->led() : std::map<std::string, int>();
    return led.size() == 5 && std::ranges::all_of(led, [](const auto& one) { return one.second == 3 || one.second == 4; });
  };
  CAF_REQUIRE(eventually(milliseconds(60'000), are_spread, milliseconds(100)));
  const auto lost = worst_loss(nodes);
  scraper metrics;
  metrics.scrape(nodes);
  std::vector<int> survivors;
  for (int node = 1; node <= nodes.size(); ++node) lost.nodes.contains(node) ? nodes.kill(node) : survivors.push_back(node);

  // On a busy machine, the ten seconds below may be too short for the survivors to notice.
  const auto have_noticed = [&] {
    return std::ranges::all_of(survivors, [&](int node) {
      return answer_of(nodes, node, "status").value("partitions_without_leader", 0u) == lost.partitions.size();
    });
  };
  if (!asserts_times()) CAF_CHECK(eventually(milliseconds(60'000), have_noticed, milliseconds(500)));

  // The alert waits for 30 seconds.
  const auto killed_at = std::chrono::steady_clock::now();
  while (metrics.scrapes() * scrape_seconds <= 46) {
    std::this_thread::sleep_until(killed_at + std::chrono::seconds(metrics.scrapes() * scrape_seconds));
    metrics.scrape(nodes);
    if (metrics.scrapes() * scrape_seconds <= 10) continue;
    // While a survivor stands still, further partitions rightly have no leader. No answer may ever count too few.
    const auto counts_only_lost = [&] {
      const auto status = answer_of(nodes, survivors[metrics.scrapes() % survivors.size()], "status");
      const std::size_t leaderless = status.value("partitions_without_leader", 0u);
      CAF_CHECK_EQUAL(status.value("health", ""), "impaired");
      CAF_CHECK_GREATER_OR_EQUAL(leaderless, lost.partitions.size());
      return leaderless <= lost.partitions.size();
    };
    CAF_CHECK(counts_only_lost() ||
              (!asserts_times() && eventually(milliseconds(30'000), counts_only_lost, milliseconds(200))));
  }
  check_alerts(metrics, json::array({expected_alerts(0, {}), expected_alerts(metrics.scrapes() - 1, lost.partitions)}));

  nodes.kill_all();
  std::string numbers;
  for (const auto id : lost.partitions) numbers += std::to_string(id) + ", ";
  const auto warned = restore_rescued(nodes, survivors);
  if (!warned.contains("majority of the replicas of the partitions " + numbers + "so") ||
      !warned.contains("transaction on several"))
    CAF_ERROR(warned);
  survivors.push_back(*lost.nodes.begin());
  const auto whole = restore_rescued(nodes, survivors);
  if (whole.contains("majority") || whole.contains("transaction on several")) CAF_ERROR(whole);
}
