// Small disks take more expiring values than they can hold, because the history of the shortest rule gives way. Skipped without
// the privilege to mount.
#define CAF_SUITE system_short_history
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/small_disk.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/random_bytes.hpp"

using namespace kahuna;
using namespace kahuna::testing;

CAF_TEST(sessions give way before a write is refused and the configuration keeps its history) {
  // The disks are tight below 128 MiB and full below 64 MiB. They get 200 MiB in 80 s.
  constexpr std::size_t small_disk_bytes = 256 << 20;
  constexpr int sessions = 4'000;
  cluster nodes;
  std::vector<std::unique_ptr<small_disk>> disks;
  for (int node = 1; node <= nodes.size(); ++node)
    if (!disks.emplace_back(small_disk::mount(nodes.data_directory(node), small_disk_bytes))) return;
  nodes.start_all_and_wait();
  auto user = connect_or_fail(nodes.endpoints(), milliseconds(30'000));
  const routing::set_history rule{{.rules = {{.prefix = "session:", .age_ms_max = 3'600'000, .may_give_way = true}}}};
  CAF_REQUIRE(eventually(milliseconds(30'000), [&] { return user.change_members(rule).has_value(); }));

  prng dice(5);
  std::string value(52'000, '\0');
  for (auto& byte : value) byte = static_cast<char>(dice.below(256));
  auto due = steady_clock::now();
  for (int i = 0; i < sessions; ++i) {
    if (i % 400 == 0) CAF_REQUIRE(user.set(set_of("config/limit", std::to_string(i))).has_value());
    const auto written =
        user.set({.key = "session:" + std::to_string(i), .value = value, .expires = std::chrono::milliseconds(1'000)});
    if (!written) CAF_FAIL("session " << i << ": " << written.error().message);
    // History gives way only after pauses, so time that a busy machine has lost must not be made up for in a burst.
    due = std::max(due + milliseconds(20), steady_clock::now() - milliseconds(1'000));
    std::this_thread::sleep_until(due);
    if (i != sessions * 3 / 4) continue;
    nodes.kill(nodes.busiest_leader());
    nodes.start_all_and_wait();
  }

  for (std::int64_t revision = 0; revision < sessions / 400; ++revision)
    CAF_CHECK(user.get({.key = "config/limit", .at_revision = revision})->is_found);
  CAF_CHECK(!user.get({.key = "session:0", .at_revision = 0})->is_found);
  for (int node = 1; node <= nodes.size(); ++node)
    CAF_CHECK_NOT_EQUAL(nodes.log(node).find("history given up"), std::string::npos);
}

CAF_TEST(the age in the options of a node is a promise and a longer rule gives way) {
  cluster nodes({.nodes = 1, .node_arguments = {"--history-max-age", "1h"}});
  // The disk is nearly full below 150 MiB, and full below 100 MiB. Either history would help.
  const auto disk = small_disk::mount(nodes.data_directory(1), 400 << 20);
  if (!disk) return;
  nodes.start_all_and_wait();
  auto user = connect_or_fail(nodes.endpoints(), milliseconds(30'000));
  const routing::set_history rule{{.rules = {{.prefix = "config/", .age_ms_max = 24 * 3'600'000, .may_give_way = true}}}};
  CAF_REQUIRE(eventually(milliseconds(30'000), [&] { return user.change_members(rule).has_value(); }));
  prng dice(5);
  std::string value(512 << 10, '\0');
  for (auto& byte : value) byte = static_cast<char>(dice.below(256));
  for (const auto* key : {"config/routes", "sessions/ann"})
    for (int i = 0; i < 90; ++i) CAF_REQUIRE(user.set(set_of(key, value)).has_value());
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"--timeout", "60s", "cluster", "compact"}).status, 0);
  // The node may still delete files that the compaction has replaced.
  const auto becomes_tight = [&] {
    disk->fill(135 << 20);
    return nodes.log(1).contains("state=tight");
  };
  CAF_REQUIRE(eventually(milliseconds(60'000), becomes_tight, milliseconds(200)));

  const auto is_kept = [&](const char* key) { return user.get({.key = key, .at_revision = 0})->is_found; };
  const auto has_lost = [&] { return !is_kept("config/routes") || !is_kept("sessions/ann"); };
  CAF_REQUIRE(eventually(milliseconds(90'000), has_lost, milliseconds(200)));
  CAF_CHECK(is_kept("sessions/ann"));

  const auto names_the_promise = [&] {
    disk->fill(90 << 20);
    const auto written = user.set(set_of("config/limit", "10"));
    return !written && written.error().code == errc::read_only &&
           written.error().message.contains("cluster set history-max-age");
  };
  CAF_CHECK(eventually(milliseconds(90'000), names_the_promise, milliseconds(200)));
  CAF_CHECK(is_kept("sessions/ann"));
  nodes.kill_all();
}

CAF_TEST(history gives way when a lost node and a full disk refuse writes) {
  constexpr milliseconds patience(120'000);
  cluster nodes({.node_arguments = slow_elections});
  // The disk is full below 100 MiB, and takes data again from 150 MiB.
  const auto disk = small_disk::mount(nodes.data_directory(1), 400 << 20);
  if (!disk) return;
  nodes.start_all_and_wait();
  auto user = connect_or_fail({nodes.endpoint(1), nodes.endpoint(2)}, milliseconds(30'000));
  prng dice(5);
  const auto value = random_bytes(dice, 512 << 10);
  for (int i = 0; i < 120; ++i) CAF_REQUIRE(user.set(set_of("sessions/ann", value)).has_value());
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"--timeout", "60s", "cluster", "compact"}).status, 0);
  // While this file is there, the 60 MiB of history cannot help.
  const auto other_file = nodes.data_directory(1) / "other";
  std::ofstream(other_file) << std::string(65 << 20, 'x');
  disk->fill(45 << 20);
  nodes.kill(3);

  const auto is_refused = [&] {
    const auto written = user.set(set_of("config/limit", "10"));
    return !written && written.error().message.contains("a node is down and the disk of another is full");
  };
  CAF_REQUIRE(eventually(patience, is_refused, milliseconds(500)));
  const auto says_so = [&] {
    return nodes.run_cli(2, {"status"}).output.contains("the disk of n1 is full and n3 does not answer");
  };
  CAF_CHECK(eventually(patience, says_so, milliseconds(500)));
  std::filesystem::remove(other_file);
  CAF_CHECK(eventually(patience, [&] { return user.set(set_of("config/limit", "10")).has_value(); }, milliseconds(500)));
  nodes.kill_all();
}
