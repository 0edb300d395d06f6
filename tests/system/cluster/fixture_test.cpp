// The cluster of the system tests explains why it did not start.
#define CAF_SUITE system_fixture
#include "caf/test/unit_test.hpp"

#include <filesystem>
#include <stdexcept>
#include <string>

#include "core/base/check.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"

using namespace kahuna::testing;

namespace {

// Returns the message with which the start fails, or "".
std::string failure_of_start(cluster& nodes) {
  std::string failure;
  kahuna::set_check_handler([](const char*, int, const char*, const std::string& values) { throw std::runtime_error(values); });
  try {
    nodes.start_all_and_wait();
  } catch (const std::runtime_error& failed) {
    failure = failed.what();
  }
  kahuna::set_check_handler(nullptr);
  return failure;
}

}  // namespace

CAF_TEST(a start fails with the log of a node that has exited) {
  for (const int count : {1, 3}) {
    cluster nodes({.nodes = count});
    nodes.set_arguments(count, {"--no-such-option"});
    const auto failure = failure_of_start(nodes);
    CAF_CHECK(failure.contains("a node has exited"));
    CAF_CHECK(failure.find(nodes.node_name(count) + " (ended)") != std::string::npos);
    CAF_CHECK(failure.contains("no-such-option"));
  }
}

CAF_TEST(the log of a node outlasts its cluster) {
  const temporary_directory kept;
  const environment_setting logs("KAHUNA_TEST_LOGS", kept.path().string());
  std::string written;
  {
    cluster nodes({.nodes = 1});
    nodes.start_all_and_wait();
    nodes.kill(1);
    written = nodes.log(1);
  }
  CAF_REQUIRE(!written.empty() && !std::filesystem::is_empty(kept.path()));
  CAF_CHECK_EQUAL(read_file(std::filesystem::directory_iterator(kept.path())->path()), written);
}
