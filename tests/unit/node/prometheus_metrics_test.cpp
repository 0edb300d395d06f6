// Metrics of operations that a node answers.
#define CAF_SUITE prometheus_metrics
#include "node/monitoring/prometheus_metrics.hpp"

#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/routing/log_state.hpp"

using namespace kahuna;

namespace {

bool has(const std::string& text, const std::string& line) { return text.contains(line + '\n'); }

std::string labels_of(const std::string& operation) { return "durability=\"persistent\",operation=\"" + operation + '"'; }

struct fixture {
  void answer(const kv::operation& op, const kv::operation_response& response, std::optional<duration> took) {
    metrics.operation_answered(op.index(), kv::durability::persistent, response, took);
  }
  std::string text() const { return metrics.text({}, {}, nullptr); }

  node::prometheus_metrics metrics;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(prometheus_metrics_tests, fixture)

CAF_TEST(the duration of waiting requests is not counted) {
  answer(kv::changes_request{}, kv::changes_response{}, std::nullopt);
  answer(kv::get_request{}, kv::get_response{}, std::chrono::milliseconds(1));
  const auto all = text();
  CAF_CHECK(has(all, "kahuna_operations_total{" + labels_of("watch") + ",result=\"done\"} 1"));
  CAF_CHECK(has(all, "kahuna_operation_seconds_count{" + labels_of("watch") + "} 0"));
  CAF_CHECK(has(all, "kahuna_operation_seconds_count{" + labels_of("get") + "} 1"));
}

CAF_TEST(a lock that is busy or not held counts as not done) {
  kv::claim_response locked;
  locked.is_locked = true;
  answer(kv::claim_request{}, locked, std::nullopt);
  answer(kv::claim_request{}, kv::claim_response{}, std::nullopt);
  answer(kv::release_request{}, kv::release_response{}, std::chrono::milliseconds(1));
  const auto all = text();
  for (const std::string result : {"done", "not_done"})
    CAF_CHECK(has(all, "kahuna_operations_total{" + labels_of("lock") + ",result=\"" + result + "\"} 1"));
  CAF_CHECK(has(all, "kahuna_operations_total{" + labels_of("unlock") + ",result=\"not_done\"} 1"));
}

CAF_TEST(partitions say whether they share a log and whether they change it) {
  auto map = routing::form_cluster({{"n1", "h:1"}}, 3, 1);
  map.sharing = 2;
  node::node_reading reading;
  reading.status.leaders = {{partition_id{0}, term_id{4}, node_id{1}},
                            {partition_id{1}, term_id{4}, node_id{1}},
                            {partition_id{2}, term_id{routing::shared_term_bit + 4}, node_id{1}}};
  const auto all = metrics.text(map, {}, &reading);
  const std::vector<std::pair<int, int>> expected{{0, 0}, {0, 1}, {1, 0}};
  for (std::size_t p = 0; p < expected.size(); ++p) {
    const auto labels = "{partition=\"" + std::to_string(p) + "\"} ";
    CAF_CHECK(has(all, "kahuna_partition_shares_log" + labels + std::to_string(expected[p].first)));
    CAF_CHECK(has(all, "kahuna_partition_changes_log" + labels + std::to_string(expected[p].second)));
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
