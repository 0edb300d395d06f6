// All nodes' disks fill up: writes of data are refused until there is room again, and everything else is served, even after a
// restart. Skipped without the privilege to mount. disk_faults_test.cpp tests one full disk of three.
#define CAF_SUITE system_full_disk
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <thread>

#include "core/base/prng.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/cluster/small_disk.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/random_bytes.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);
constexpr milliseconds interval(100);
constexpr std::size_t disk_bytes = 256 << 20;  // of which 64 MiB are kept free; a node ends below 16 MiB
constexpr std::size_t left_on_full_disk = 40 << 20;

std::vector<std::unique_ptr<small_disk>> mount_all(cluster& nodes) {
  std::vector<std::unique_ptr<small_disk>> disks;
  for (int node = 1; node <= nodes.size(); ++node) {
    disks.push_back(small_disk::mount(nodes.data_directory(node), disk_bytes));
    if (!disks.back()) return {};
  }
  return disks;
}

bool is_read_only(client::client& writer, const std::string& key) {
  const auto answer = writer.set(set_of(key, "more"));
  return !answer && answer.error().code == errc::read_only;
}

bool takes(client::client& writer, const std::string& key) {
  const auto answer = writer.set(set_of(key, "more"));
  return answer && answer->is_set;
}

std::string value_of(client::client& reader, const std::string& key) {
  kv::get_request get;
  get.key = key;
  const auto found = reader.get(get);
  return found ? found->value.str() : std::string(to_string(found.error().code));
}

}  // namespace

CAF_TEST(full disks refuse only requests that add data and accept them again when there is room) {
  cluster nodes;
  const auto disks = mount_all(nodes);
  if (disks.empty()) return;
  nodes.start_all_and_wait();
  auto user = connect_or_fail(nodes.endpoints(), timeout);
  std::vector<std::string> keys;
  for (int i = 0; i < 40; ++i) keys.push_back("key-" + std::to_string(i));
  for (const auto& key : keys) CAF_REQUIRE(takes(user, key));
  CAF_CHECK_EQUAL(read_metrics(nodes.http_port(1)).sum("kahuna_disk_room"), 0);

  for (int node = 1; node <= nodes.size(); ++node)
    CAF_REQUIRE(eventually(timeout, [&] { return std::filesystem::exists(nodes.data_directory(node) / "reserve"); }));
  for (const auto& disk : disks) disk->fill(left_on_full_disk);
  CAF_REQUIRE(eventually(
      timeout, [&] { return std::all_of(keys.begin(), keys.end(), [&](const auto& key) { return is_read_only(user, key); }); },
      interval));
  // Two full disks of three suffice; each node checks its own.
  for (int node = 1; node <= nodes.size(); ++node)
    CAF_CHECK(eventually(timeout, [&] { return read_metrics(nodes.http_port(node)).sum("kahuna_disk_room") == 2; }, interval));
  for (const auto& key : keys) CAF_CHECK_EQUAL(value_of(user, key), "more");
  kv::delete_request erase;
  erase.key = keys.front();
  CAF_CHECK(user.erase(erase)->is_deleted);

  // Less space than a start needs: the reserved file is deleted.
  nodes.kill_all();
  for (const auto& disk : disks) disk->fill(1 << 20);
  nodes.start_all_and_wait();
  auto later = connect_or_fail(nodes.endpoints(), timeout);
  CAF_CHECK_EQUAL(value_of(later, keys.back()), "more");
  CAF_CHECK(eventually(timeout, [&] { return is_read_only(later, keys.back()); }, interval));

  for (const auto& disk : disks) disk->free_again();
  CAF_CHECK(eventually(
      timeout, [&] { return std::all_of(keys.begin(), keys.end(), [&](const auto& key) { return takes(later, key); }); },
      interval));
  for (int node = 1; node <= nodes.size(); ++node) CAF_CHECK(nodes.is_running(node));
}

CAF_TEST(a snapshot that does not fit leaves a small disk able to start) {
  cluster nodes({.node_arguments = slow_elections});
  const auto disk = small_disk::mount(nodes.data_directory(3), 120 << 20);
  if (!disk) return;
  nodes.start_all_and_wait();
  // A leader that has heard from node 3 may keep its log for 30 s, and would send no snapshot. Any other waits an election
  // timeout.
  nodes.kill_all();
  for (const int node : {1, 2}) nodes.start(node);
  auto user = connect_or_fail({nodes.endpoint(1), nodes.endpoint(2)}, timeout);
  CAF_REQUIRE(takes(user, "first"));
  std::this_thread::sleep_for(milliseconds(3'000));
  prng dice(9);
  for (int i = 0; i < 300; ++i)
    CAF_REQUIRE(user.set(set_of("blob-" + std::to_string(i), random_bytes(dice, 500'000))).has_value());
  for (int start = 0; start < 3; ++start) {
    const auto said = nodes.log(3).size();
    nodes.start(3);
    CAF_REQUIRE(eventually(timeout, [&] { return nodes.log(3).find("state=full", said) != std::string::npos; }));
    CAF_REQUIRE(!nodes.wait_for_end(3, milliseconds(3'000)).has_value());
    CAF_REQUIRE(nodes.stop(3).has_value());
  }
  CAF_CHECK_NOT_EQUAL((nodes.log(1) + nodes.log(2)).find("sending a snapshot"), std::string::npos);
  // What a start needs is free, besides the spare file.
  CAF_CHECK_GREATER(disk->free_bytes(), std::size_t{8} << 20);
  CAF_CHECK(std::filesystem::exists(nodes.data_directory(3) / "reserve"));
}
