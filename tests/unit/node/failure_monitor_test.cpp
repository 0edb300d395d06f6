// The bounds on the series and the lines that callers' errors make.
#define CAF_SUITE failure_monitor
#include "node/monitoring/failure_monitor.hpp"

#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace std::chrono_literals;

namespace {

struct monitor_fixture : event_log {
  void write(severity, std::string_view, std::initializer_list<event_field> fields) override {
    auto& line = lines.emplace_back();
    for (const auto& field : fields) line += field.value + ';';
  }
  bool has_series(const std::string& command, int count) const {
    const auto line = "{command=\"" + command + R"(",door="etcd",reason="unimplemented"} )" + std::to_string(count) + '\n';
    return metrics.text({}, {}, nullptr).contains(line);
  }
  void call(const std::string& path, bool is_callers_text) {
    monitor.count({"etcd", {}, path, "unimplemented", is_callers_text}, now);
  }

  std::vector<std::string> lines;
  instant now{1h};
  node::prometheus_metrics metrics;
  actors::shared_load_meter load;
  node::failure_monitor monitor{metrics, load, *this};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(failure_monitor_tests, monitor_fixture)

CAF_TEST(callers choose only a few names) {
  call("/a\nb", true);
  call('/' + std::string(80, 'a'), true);
  CAF_CHECK(has_series("unknown", 2));
  for (int i = 0; i < 100; ++i) call("/m" + std::to_string(i % 50), true);
  call("/served", false);
  CAF_CHECK(has_series("/m31", 2));
  CAF_CHECK(has_series("unknown", 2 + 2 * 18));
  CAF_CHECK(has_series("/served", 1));
  CAF_CHECK_EQUAL(load.take_errors(), 103u);
  CAF_CHECK_EQUAL(load.take_errors(), 0u);
}

CAF_TEST(each kind of error gets its turn in the log) {
  const auto call_all = [&] {
    for (int i = 0; i < 30; ++i) call("/m" + std::to_string(i % 15), false);
  };
  call_all();
  CAF_CHECK_EQUAL(lines.size(), 10u);
  now += 1min;
  call_all();
  CAF_REQUIRE_EQUAL(lines.size(), 15u);
  CAF_CHECK_EQUAL(lines.back(), "etcd;/m14;unimplemented;3;");
  now += 9min;
  call_all();
  CAF_CHECK_EQUAL(lines.size(), 25u);
}

CAF_TEST_FIXTURE_SCOPE_END()
