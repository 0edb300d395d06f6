// A disk of one node fills up, or fails to sync, under load: that node hands over what it leads, or stops and says why; the others go on,
// nothing acknowledged is lost, and the node serves again when its disk does. All disks full: full_disk_test.cpp. A full disk needs the privilege to mount; is skipped with a message without it.
#define CAF_SUITE system_disk_faults
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "core/base/prng.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/random_bytes.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/cluster/small_disk.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds patience(60'000);

// What the node has said since its log had so many bytes.
std::string said_since(const cluster& nodes, int node, std::size_t bytes) { return nodes.log(node).substr(bytes); }

constexpr std::size_t disk_bytes = 192 << 20;  // of which 48 MiB are kept free; the node stops below 12 MiB

// 2 MiB, as new revisions of the same keys.
std::vector<kv::set_request> large_sets(prng* noise = nullptr) {
  constexpr std::size_t bytes = 64 << 10;
  std::vector<kv::set_request> batch;
  for (int i = 0; i < 32; ++i)
    batch.push_back(set_of("large-" + std::to_string(i), noise != nullptr ? random_bytes(*noise, bytes) : std::string(bytes, 'v')));
  return batch;
}

// Overwrites large values until the node has ended; whatever becomes of the writes meanwhile.
bool write_until_it_ends(cluster& nodes, int node) {
  auto writer = connect_or_fail(nodes.endpoints(), milliseconds(5'000));
  const auto deadline = steady_clock::now() + patience;
  while (nodes.is_running(node) && steady_clock::now() < deadline) static_cast<void>(writer.set_many(large_sets()));
  return !nodes.is_running(node);
}

// Adds data that merges can't shrink, until the node has ended. Waits for the node after each batch: otherwise the others
// would take more than its whole disk holds.
bool fill_until_it_ends(cluster& nodes, int node) {
  auto writer = connect_or_fail(nodes.endpoints(), milliseconds(5'000));
  prng dice(1);
  const auto deadline = steady_clock::now() + patience;
  while (nodes.is_running(node) && steady_clock::now() < deadline) {
    static_cast<void>(writer.set_many(large_sets(&dice)));
    static_cast<void>(nodes.wait_until_caught_up(node, patience));
  }
  return !nodes.is_running(node);
}

void check_stopped(cluster& nodes, int node, std::size_t log_bytes, int status, const std::string& reason) {
  const auto ended = nodes.wait_for_end(node, milliseconds(0));
  CAF_REQUIRE(ended.has_value());
  const auto said = said_since(nodes, node, log_bytes);
  CAF_MESSAGE(said);
  CAF_CHECK_EQUAL(ended->status, status);
  CAF_CHECK(said.find(reason) != std::string::npos);
}

// With the mended node, and without one that never failed: what was acknowledged must be there.
void check_it_is_as_good_as_any(cluster& nodes, register_load& load, int mended) {
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(mended, patience).value_or(""), "");
  CAF_CHECK(load.wait_for_answers(200, patience));
  // One of three that is full, and one that is away, leave no majority that takes data.
  CAF_CHECK(eventually(patience, [&] { return read_metrics(nodes.http_port(mended)).sum("kahuna_disk_room") < 2; }, milliseconds(100)));
  nodes.kill(mended == 1 ? 2 : 1);
  CAF_CHECK(load.wait_for_answers(200, patience));
  load.stop();
  const auto counts = load.counts();
  CAF_MESSAGE(counts.writes_acknowledged << " writes acknowledged, " << counts.writes_refused << " refused, " << counts.writes_unknown
                                         << " of unknown outcome, " << counts.reads_answered << " reads");
  auto reader = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
}

void fail_syncs(const std::string& folder, const std::vector<std::string>& options = {}) {
  const temporary_directory directory;
  const auto switched_on = directory.path() / "syncs-fail";
  cluster nodes({.node_arguments = options});
  constexpr int victim = 1;
  {
    const auto of = "/n" + std::to_string(victim) + '/' + folder + '/';
    const preload failing(KAHUNA_FAILING_SYNC, {{"FAILING_SYNC_WHILE", switched_on.string()}, {"FAILING_SYNC_OF", of}});
    nodes.start_all();
  }
  nodes.start_all_and_wait();

  register_load load(nodes.endpoints());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, patience));
  const auto log_bytes = nodes.log(victim).size();
  std::ofstream(switched_on) << "on";
  CAF_REQUIRE(write_until_it_ends(nodes, victim));
  check_stopped(nodes, victim, log_bytes, 3, "Input/output error");
  CAF_CHECK(load.wait_for_answers(200, patience));
  std::filesystem::remove(switched_on);
  check_it_is_as_good_as_any(nodes, load, victim);
}

}  // namespace

CAF_TEST(a node whose disk is full stops and the others go on and nothing is lost) {
  cluster nodes;
  constexpr int victim = 1;
  const auto disk = small_disk::mount(nodes.data_directory(victim), disk_bytes);
  if (!disk) return;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, patience));
  // The others have room for what it led, and for what is written.
  auto log_bytes = nodes.log(victim).size();
  disk->fill(40 << 20);
  CAF_CHECK(eventually(patience, [&] {
    const auto seen = nodes.view(victim);
    return seen && !seen->led().contains(nodes.node_name(victim));
  }, milliseconds(50)));
  CAF_CHECK(load.wait_for_answers(200, patience));
  CAF_REQUIRE(fill_until_it_ends(nodes, victim));
  check_stopped(nodes, victim, log_bytes, 5, "No space left on device");
  CAF_CHECK(load.wait_for_answers(200, patience));

  // Started while there is no room it lets go what it kept for that, and goes on until that is used up too.
  log_bytes = nodes.log(victim).size();
  disk->fill();
  nodes.start(victim);
  CAF_REQUIRE(fill_until_it_ends(nodes, victim));
  check_stopped(nodes, victim, log_bytes, 5, "No space left on device");

  // Then it goes again, and does not take the full disk for a damaged one (docs/internals/storage.md).
  log_bytes = nodes.log(victim).size();
  disk->fill();
  nodes.start(victim);
  CAF_REQUIRE(nodes.wait_for_end(victim, patience).has_value());
  check_stopped(nodes, victim, log_bytes, 5, "No space left on device");
  CAF_CHECK(load.wait_for_answers(200, patience));

  disk->free_again();
  check_it_is_as_good_as_any(nodes, load, victim);
}

CAF_TEST(a node with little room goes on while its data fits once it is merged) {
  cluster nodes;
  constexpr int victim = 1;
  const auto disk = small_disk::mount(nodes.data_directory(victim), disk_bytes);
  if (!disk) return;
  nodes.start_all_and_wait();
  CAF_REQUIRE(eventually(patience, [&] { return std::filesystem::exists(nodes.data_directory(victim) / "reserve"); }));
  // The values take 64 MiB in the log and again in the data, but little once they are packed.
  disk->fill(60 << 20);
  auto writer = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
  for (int batch = 0; batch < 32; ++batch) {
    const auto answers = writer.set_many(large_sets());
    CAF_REQUIRE(std::ranges::all_of(answers, [](const auto& answer) { return answer.has_value(); }));
    CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, patience).value_or(""), "");
  }
  CAF_CHECK(nodes.log(victim).find("state=full") != std::string::npos);
  CAF_CHECK(nodes.log(victim).find("state=out") == std::string::npos);
}

CAF_TEST(a node whose log does not sync stops and nothing is lost) { fail_syncs("log"); }

CAF_TEST(a node whose data does not sync stops and nothing is lost) { fail_syncs("data", own_logs); }
