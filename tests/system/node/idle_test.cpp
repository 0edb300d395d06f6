// A cluster with nothing to do costs next to nothing.
#define CAF_SUITE system_idle
#include "caf/test/unit_test.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

constexpr milliseconds measured_time(10'000);
constexpr double share_max = is_sanitized ? 0.30 : 0.05;  // of one core, per node, where `calls_ms` is what it was then

// CPU time of calls to the kernel, of which most of an idle node's consists, where that share was found to be enough.
constexpr double calls_ms = 380;

// How many times as long they take here; 1 where they are faster.
double slowness() {
  const auto used_ms = [] {
    timespec used{};
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return static_cast<double>(used.tv_sec) * 1e3 + static_cast<double>(used.tv_nsec) / 1e6;
  };
  int ends[2];
  CAF_REQUIRE_EQUAL(::pipe(ends), 0);
  const auto before = used_ms();
  char byte = 0;
  for (int i = 0; i < 100'000; ++i) {
    pollfd waiting{ends[0], POLLIN, 0};
    if (::write(ends[1], &byte, 1) != 1 || ::poll(&waiting, 1, -1) != 1 || ::read(ends[0], &byte, 1) != 1) CAF_FAIL("a pipe that fails");
  }
  const auto took = used_ms() - before;
  ::close(ends[0]);
  ::close(ends[1]);
  return std::max(1.0, took / calls_ms);
}

}  // namespace

CAF_TEST(three idle nodes with 16 partitions use less than a twentieth of a core each) {
  cluster nodes;
  nodes.start_all_and_wait();

  // Beside other tests the same work takes more CPU time. A busy loop would still exceed twice the share.
  const double share_here = share_max * slowness() * (asserts_times() || is_sanitized ? 1 : 2);
  CAF_MESSAGE("at most " << share_here * 100 << " % on a machine as fast as this one");
  std::vector<milliseconds> before;
  for (int node = 1; node <= nodes.size(); ++node) before.push_back(cpu_time(nodes.process_id(node)));
  const auto began = steady_clock::now();
  eventually(2 * measured_time, [&] { return steady_clock::now() - began >= measured_time; }, milliseconds(100));
  const double passed_ms = elapsed_ms(began, steady_clock::now());
  for (int node = 1; node <= nodes.size(); ++node) {
    const auto used = cpu_time(nodes.process_id(node)) - before[static_cast<std::size_t>(node - 1)];
    const double share = static_cast<double>(used.count()) / passed_ms;
    CAF_MESSAGE(nodes.node_name(node) << " used " << share * 100 << " % of a core, "
                                      << resident_bytes(nodes.process_id(node)) / 1'000'000 << " MB resident");
    CAF_CHECK(share < share_here);
  }
}
