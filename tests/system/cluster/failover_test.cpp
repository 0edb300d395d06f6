// The node that leads most is killed under load, again and again.
#define CAF_SUITE system_failover
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <cstdlib>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/partition_probe.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

// What the product promises of the median. Most of it is waited for: until the lease of the leader that was killed is over, and those have
// had their turn who come first. The rest are votes, a first entry, and the writes that tell: that takes as long as some writes, and how
// long those take here is the machine's affair, as a sanitizer's slowness is.
constexpr double waiting_ms_max = is_sanitized ? 10'000 : 370;
constexpr double writes_in_turn = 10;

int rounds() { return is_full() ? 20 : 7; }

}  // namespace

CAF_TEST(after kill -9 of the busiest leader every partition serves again and nothing is lost) {
  cluster nodes;
  nodes.start_all_and_wait();
  partition_probe probe(nodes.endpoints());
  register_load load(nodes.endpoints());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));

  std::vector<double> times_ms, undisturbed_ms;
  for (int round = 0; round < rounds(); ++round) {
    const auto asked_at = steady_clock::now();
    const auto answered_at = probe.wait_until_all_serve(time_limit(milliseconds(20'000)));
    CAF_REQUIRE(answered_at.has_value());
    undisturbed_ms.push_back(elapsed_ms(asked_at, *answered_at));
    const int victim = nodes.busiest_leader();
    const auto seen = nodes.view(victim);
    const auto led = seen ? seen->led()[nodes.node_name(victim)] : 0;
    const auto killed_at = steady_clock::now();
    nodes.kill(victim);
    const auto served_at = probe.wait_until_all_serve(time_limit(milliseconds(20'000)));
    CAF_REQUIRE(served_at.has_value());
    times_ms.push_back(elapsed_ms(killed_at, *served_at));
    CAF_MESSAGE("killed " << nodes.node_name(victim) << ", which led " << led << " partitions: all serve again after "
                          << times_ms.back() << " ms");
    nodes.start_all_and_wait();
    // The next victim must not be needed for a quorum: the one that came back has to have what the others have.
    CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, time_limit(milliseconds(20'000))).value_or(""), "");
    CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  }
  load.stop();

  const auto counts = load.counts();
  CAF_MESSAGE(counts.writes_acknowledged << " writes acknowledged, " << counts.writes_refused << " refused, "
                                         << counts.writes_unknown << " of unknown outcome; " << counts.reads_answered
                                         << " reads answered");
  auto reader = connect_or_fail(nodes.endpoints());
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
  std::sort(times_ms.begin(), times_ms.end());
  std::sort(undisturbed_ms.begin(), undisturbed_ms.end());
  const auto median = times_ms[times_ms.size() / 2];
  const auto writing = undisturbed_ms[undisturbed_ms.size() / 2];
  CAF_MESSAGE("median of the failovers: " << median << " ms, 90th percentile " << times_ms[times_ms.size() * 9 / 10]
                                          << " ms; a write to every partition took " << writing << " ms before them");
  CAF_CHECK_LESS(median, time_limit_ms(waiting_ms_max + writes_in_turn * writing));
}
