// Each metric in the dashboard and alert rules of monitoring/ is on a node's /metrics.
#define CAF_SUITE system_monitoring
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>
#include <regex>
#include <set>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"

using namespace kahuna::testing;

namespace {

const std::string folder = KAHUNA_SOURCE_DIR "/config/monitoring/";

// Of panels and variables.
std::vector<std::string> dashboard_queries() {
  std::vector<std::string> found;
  const auto dashboard = nlohmann::json::parse(read_file(folder + "grafana.json"));
  for (const auto& panel : dashboard.at("panels"))
    if (panel.contains("targets"))
      for (const auto& target : panel.at("targets")) found.push_back(target.at("expr"));
  for (const auto& variable : dashboard.at("templating").at("list"))
    if (variable.at("query").is_object()) found.push_back(variable.at("query").at("query"));
  return found;
}

std::set<std::string> families_in(const std::string& text) {
  static const std::regex name("\\b(kahuna|process)_[a-z_]+\\b");
  std::set<std::string> families;
  for (std::sregex_iterator at(text.begin(), text.end(), name), end; at != end; ++at)
    families.insert(std::regex_replace(at->str(), std::regex("_(bucket|count|sum)$"), ""));
  return families;
}

}  // namespace

CAF_TEST(every metric that the dashboard and the alerts use exists) {
  // Some node has to lead while the metrics are read.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"set", "k", "v"}).status, 0);
  // Only leaders have some of them.
  std::set<std::string> there;
  for (int node = 1; node <= nodes.size(); ++node)
    for (const auto& [family, type] : read_metrics(nodes.http_port(node)).types) there.insert(family);
  auto wanted = families_in(read_file(folder + "kahuna.rules.yml"));
  CAF_CHECK(!wanted.empty());
  std::string queries;
  for (const auto& query : dashboard_queries()) queries += query + '\n';
  const auto shown = families_in(queries);
  CAF_CHECK_GREATER(shown.size(), 20u);
  wanted.insert(shown.begin(), shown.end());
  for (const auto& family : wanted) CAF_CHECK_EQUAL(family + (there.contains(family) ? "" : " is not on /metrics"), family);
}

// tests/package/check_monitoring.py runs them with promtool.
CAF_TEST(each alert has a test) {
  const auto rules = read_file(folder + "kahuna.rules.yml"), tests = read_file(folder + "kahuna.test.yml");
  static const std::regex alert("- alert: (\\w+)");
  int alerts = 0;
  for (std::sregex_iterator at(rules.begin(), rules.end(), alert), end; at != end; ++at, ++alerts)
    CAF_CHECK_NOT_EQUAL(tests.find("alertname=\"" + at->str(1) + '"'), std::string::npos);
  CAF_CHECK_GREATER(alerts, 5);
}
