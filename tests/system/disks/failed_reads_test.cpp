// The kernel fails the reads of intact files. Only a lasting error of the disk counts as damage.
#define CAF_SUITE system_failed_reads
#include <cerrno>
#include <fstream>
#include <future>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds reading_patience(60'000);
constexpr int key_count = 80;

// A single node whose keys are in table files, and do not fit in its caches.
class unreliable_node {
 public:
  explicit unreliable_node(const std::string& file_check_interval = "0")
      : nodes({.nodes = 1, .node_arguments = {"--memory", "256MiB", "--file-check-interval", file_check_interval}}) {
    std::ofstream(order_) << "0    ";
    nodes.start_all_and_wait();
    auto writer = connect_or_fail(nodes.endpoints(), reading_patience);
    for (int i = 0; i < key_count; ++i) CAF_REQUIRE(writer.set(set_of("cold/" + std::to_string(i), value)).has_value());
    CAF_REQUIRE(nodes.stop(1).has_value());
  }

  void start(const std::string& failing_files) {
    const preload library(
        KAHUNA_SLOW_READS,
        {{"SLOW_READS", order_.string()}, {"FAILING_READS_OF", failing_files}, {"FAILED_READS", tally_.string()}});
    nodes.start(1);
  }
  void fail_with(int code) const { std::fstream(order_, std::ios::in | std::ios::out) << std::to_string(-code) + "  "; }
  // Fails at least one read, and any that follow at once.
  template <class Begin>
  void fail_briefly(int code, const Begin& begin) const {
    const auto before = read_file(tally_).size();
    fail_with(code);
    begin();
    CAF_CHECK(eventually(reading_patience, [&] { return read_file(tally_).size() > before; }));
    std::this_thread::sleep_for(milliseconds(200));
    fail_with(0);
  }
  // Returns the code of the first error, or "intact".
  std::string read_all(milliseconds timeout = reading_patience) const {
    auto reader = connect_or_fail(nodes.endpoints(), timeout);
    for (int i = 0; i < key_count; ++i) {
      const auto found = reader.get(get_of("cold/" + std::to_string(i)));
      if (!found) return std::string(to_string(found.error().code));
      if (found->value.view() != value) return "another value";
    }
    return "intact";
  }
  bool has_found_damage() const {
    const auto metrics = http_get(nodes.http_port(1), "/metrics", reading_patience);
    CAF_REQUIRE(metrics.has_value());
    return !metrics->body.contains("\nkahuna_data_damaged 0");
  }

  const std::string value = std::string(512 << 10, 'v');
  cluster nodes;

 private:
  const std::filesystem::path order_ = nodes.directory() / "order";
  const std::filesystem::path tally_ = nodes.directory() / "failed";
};

}  // namespace

CAF_TEST(a passing error only delays a read and a lasting error of the disk is damage) {
  unreliable_node node;
  node.start(".sst");
  CAF_REQUIRE(node.nodes.wait_ready(reading_patience));
  for (const int code : {ENOMEM, EIO}) {
    std::future<std::string> answer;
    node.fail_briefly(code, [&] { answer = std::async(std::launch::async, [&] { return node.read_all(); }); });
    CAF_CHECK_EQUAL(answer.get(), "intact");
    CAF_CHECK(!node.has_found_damage());
  }
  node.fail_with(EIO);
  CAF_CHECK_EQUAL(node.read_all(), "data_corrupted");
  CAF_CHECK(node.has_found_damage());
}

CAF_TEST(a node that stays short of memory exits and keeps its data) {
  unreliable_node node;
  node.start(".sst");
  CAF_REQUIRE(node.nodes.wait_ready(reading_patience));
  node.fail_with(ENOMEM);
  CAF_CHECK_NOT_EQUAL(node.read_all(milliseconds(35'000)), "data_corrupted");
  const auto ended = node.nodes.wait_for_end(1, reading_patience);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 3);
  CAF_CHECK(node.nodes.log(1).contains("can't be read: Cannot allocate memory"));
  node.nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(node.read_all(), "intact");
}

CAF_TEST(a start and the background check outlast a passing error) {
  unreliable_node node("100ms");
  for (const std::string file : {"/identity", "/newest-map", "/log.synced", ".sst"}) {
    CAF_MESSAGE(file);
    if (node.nodes.is_running(1)) CAF_REQUIRE(node.nodes.stop(1).has_value());
    node.fail_briefly(ENOMEM, [&] { node.start(file); });
    CAF_REQUIRE(eventually(reading_patience, [&] { return !node.nodes.is_running(1) || node.nodes.is_ready(1); }));
    if (!node.nodes.is_running(1)) CAF_FAIL(node.nodes.log(1));
  }
  node.fail_briefly(EIO, [] {});
  CAF_CHECK_EQUAL(node.read_all(), "intact");
  CAF_CHECK(!node.has_found_damage());
}
