// A transaction over two partitions, of which the anchor's or the other one's leader dies at each step of the commit in turn, as by
// kill -9 (core/base/test_hooks/fault_point.hpp): it is done wholly or not at all, its client is told nothing wrong, and what it held is
// free again at once.
#define CAF_SUITE system_transaction_fault_points
#include "caf/test/unit_test.hpp"

#include <cmath>
#include <future>
#include <optional>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/cluster/partition_probe.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

// From the kill until both keys can be written again: a new leader, and a question to it. What nobody decided would be held for as
// long as the transaction may take, which is much longer.
constexpr int free_ms_max = 20'000;
constexpr milliseconds transaction_timeout(120'000);


struct two_partitions {
  std::uint32_t anchor = 0;
  std::uint32_t other = 0;
};

// One led by the first of these nodes, and one led by the second; nothing where one of them leads nothing.
std::optional<two_partitions> find_led_by(const cluster& nodes, int first, int second) {
  const auto view = nodes.view(1);
  std::optional<std::uint32_t> anchor, other;
  if (!view) return std::nullopt;
  for (const auto& partition : view->partitions) {
    if (partition.leader == nodes.node_name(first) && !anchor) anchor = partition.id;
    if (partition.leader == nodes.node_name(second) && !other) other = partition.id;
  }
  return anchor && other ? std::optional(two_partitions{*anchor, *other}) : std::nullopt;
}

// A node that leads nothing at the start gets its share soon. Until all have theirs, what was found may be moved at any moment.
two_partitions led_by(cluster& nodes, int first, int second) {
  nodes.spread_leaders();
  nodes.settled_terms();
  const auto found = find_led_by(nodes, first, second);
  CAF_REQUIRE(found.has_value());
  return *found;
}

// Node 2 dies at the point: as the anchor's leader, or as the other partition's.
void die_at(const std::string& point, bool is_coordinator) {
  const environment_setting soon("KAHUNA_PLACING_PAUSE_MS", "1000");
  // So that nobody else comes to lead what it was chosen for, also where all of them have to wait for the processor.
  cluster nodes({.node_arguments = {"--election-timeout", "2000", "--logs", "own", "--partitions", "3"}});
  {
    const environment_setting deadly("KAHUNA_FAULT_POINT", point);
    nodes.start(2);
  }
  nodes.start_all_and_wait();
  const auto partitions = is_coordinator ? led_by(nodes, 2, 3) : led_by(nodes, 3, 2);
  partition_probe probe(nodes.endpoints());
  const auto& anchored = probe.keys()[partitions.anchor];
  const auto& other = probe.keys()[partitions.other];

  auto client = connect_or_fail({nodes.endpoint(1)}, milliseconds(10'000));
  auto t = client.begin({.timeout = transaction_timeout});
  CAF_REQUIRE(t.has_value());
  for (const auto& key : {anchored, other}) CAF_REQUIRE(t->set(set_of(key, "new")).has_value());
  auto committed = std::async(std::launch::async, [&] { return t->commit(); });
  CAF_REQUIRE(eventually(milliseconds(30'000), [&] { return !nodes.is_running(2); }));
  const auto died = steady_clock::now();
  // A coordinator that lives goes on meanwhile, until it has an answer.
  if (!is_coordinator) committed.wait();

  auto reader = connect_or_fail({nodes.endpoint(1), nodes.endpoint(3)}, milliseconds(60'000));
  const auto one = reader.get(get_of(anchored));
  const auto two = reader.get(get_of(other));
  CAF_REQUIRE(one.has_value() && two.has_value());
  const bool is_done = one->is_found && one->value == "new";
  CAF_CHECK_EQUAL(two->is_found && two->value == "new", is_done);
  for (const auto& key : {anchored, other}) CAF_CHECK(reader.set(set_of(key, "next")).has_value());
  const auto took = std::lround(elapsed_ms(died, steady_clock::now()));
  CAF_CHECK(took < time_limit(milliseconds(free_ms_max)).count());

  const auto told = committed.get();
  CAF_MESSAGE(point << ": " << (is_done ? "committed" : "aborted") << ", the client was told "
                    << (told ? "committed" : std::string(to_string(told.error().code))) << ", both keys were free after " << took << " ms");
  if (told)
    CAF_CHECK(is_done);
  else if (!is_outcome_unknown(told.error().code))
    CAF_CHECK(!is_done);
}


}  // namespace

CAF_TEST(the coordinators node dies at each step of a commit) {
  const auto hooks = test_hooks_or_skip();
  if (!hooks) return;
  for (const auto* point : {"votes_asked", "promised", "commit_received", "commit_proposed", "commit_applied", "decided", "all_told"})
    die_at("transaction." + std::string(point), true);
}

CAF_TEST(a participants node dies at each step of a commit) {
  const auto hooks = test_hooks_or_skip();
  if (!hooks) return;
  for (const auto* point : {"promise_proposed", "promise_applied", "resolution_proposed", "resolution_applied"})
    die_at("transaction." + std::string(point), false);
}
