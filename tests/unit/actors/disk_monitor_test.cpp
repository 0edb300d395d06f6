// When the log waits for merges, and when a disk counts as out of space.
#define CAF_SUITE disk_monitor
#include "actors/disk/disk_monitor.hpp"

#include <cstdint>
#include <memory>
#include <string>

#include "actors/disk/monitored_log_device.hpp"
#include "caf/test/unit_test.hpp"
#include "persistence/memory_store.hpp"
#include "persistence/raft_log_store.hpp"

using namespace kahuna;
using routing::disk_room;

namespace {

constexpr std::uint64_t mib = 1 << 20;

// A disk of 4 GiB: full below 512 MiB, out below 128 MiB.
struct watched_disk {
  std::uint64_t free_mib = 4000;
  bool is_merging = false;
  std::uint64_t returned_mib = 0;  // by a merge that ends just before the stores are asked
  actors::disk_monitor watch{[this] { return persistence::disk_space{free_mib * mib, 4096 * mib}; },
                             [this] {
                               free_mib += returned_mib;
                               return is_merging;
                             },
                             0};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(disk_monitor_tests, watched_disk)

CAF_TEST(the log waits for merges only on a full disk and after a 32nd of the reserve) {
  auto log = persistence::raft_log_store::open(std::make_shared<persistence::memory_store>(), nullptr,
                                               [](const error& e) { CAF_FAIL(e.message); });
  CAF_REQUIRE(log.has_value());
  int waits = 0;
  actors::monitored_log_device device(std::move(*log), &watch, [&] { ++waits; });
  const auto waits_during = [&](int entries_mib) {
    raft::log_write write;
    write.entries.push_back({.term = term_id{1}, .index = log_index{1}, .payload = shared_bytes(std::string(mib, 'v'))});
    waits = 0;
    for (int i = 0; i < entries_mib; ++i) {
      device.add(partition_id{0}, write);
      CAF_REQUIRE(!device.commit());
    }
    return waits;
  };
  free_mib = 512;
  CAF_CHECK_EQUAL(waits_during(40), 0);
  free_mib = 511;
  CAF_CHECK_EQUAL(waits_during(15), 0);
  CAF_CHECK_EQUAL(waits_during(17), 2);
  free_mib = 768;
  CAF_CHECK_EQUAL(waits_during(40), 0);
}

CAF_TEST(a disk is out only if no merge holds the space) {
  free_mib = 100;
  is_merging = true;
  CAF_CHECK(watch.look().room == disk_room::full);
  is_merging = false;
  CAF_CHECK(watch.look().room == disk_room::out);
}

CAF_TEST(the space that a merge holds makes no disk full but writes during the merge do) {
  free_mib = 700;
  CAF_CHECK(watch.look().room == disk_room::tight);
  is_merging = true;
  free_mib = 300;
  CAF_CHECK(watch.look().room == disk_room::tight);
  // The log still waits for the merge.
  CAF_CHECK(watch.written(90 * mib));
  CAF_CHECK(watch.last().room == disk_room::tight);
  watch.written(10 * mib);
  CAF_CHECK(watch.last().room == disk_room::full);
}

CAF_TEST(a snapshot is given up only if a whole round of merges makes no room for it) {
  const auto look_at = [&](std::uint64_t mib_left) {
    free_mib = mib_left;
    return watch.look().takes_snapshots;
  };
  for (int round = 0; round < 3; ++round) {
    CAF_CHECK(look_at(400));
    CAF_CHECK(look_at(300));
    watch.note_merged();
    CAF_CHECK(watch.last().takes_snapshots);
  }
  watch.note_merged();
  CAF_CHECK(!look_at(300));
  CAF_CHECK(look_at(400));
}

CAF_TEST(a disk is not out if a merge ends while it is looked at) {
  free_mib = 100;
  returned_mib = 200;
  CAF_CHECK(watch.look().room == disk_room::full);
}

CAF_TEST_FIXTURE_SCOPE_END()
