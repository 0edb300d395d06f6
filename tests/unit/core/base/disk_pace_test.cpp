#define CAF_SUITE disk_pace
#include "caf/test/unit_test.hpp"

#include "core/base/disk_pace.hpp"

using namespace kahuna;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds between_looks(100);

// One place, whose calls the test begins and ends.
struct disk {
  disk_places places{};
  sync_totals syncs;
  disk_pace pace{{}};

  void begin(std::uint64_t kind = 0) {
    places[7] = (places[7] / disk_place::next_call + 1) * disk_place::next_call + disk_place::is_under_way + kind;
  }
  void end() { places[7] &= ~disk_place::is_under_way; }
  bool look(int times = 1, duration passed = between_looks) {
    for (int i = 0; i < times; ++i) pace.look(places, syncs, passed);
    return pace.reading().is_hanging;
  }
};

}  // namespace

CAF_TEST(a disk counts as hanging while a call does not end) {
  disk d;
  CAF_CHECK(!d.look());
  d.begin();
  CAF_CHECK(!d.look(10));
  CAF_CHECK(d.pace.reading().waited == milliseconds(900));
  CAF_CHECK(d.look());
  CAF_CHECK(d.look(20));
  CAF_CHECK(d.pace.reading().waited == milliseconds(3000));
  d.end();
  CAF_CHECK(!d.look());
  CAF_CHECK(d.pace.reading().waited == duration{});
}

CAF_TEST(a disk is late after a fifth of the time after which it hangs) {
  disk d;
  d.begin();
  d.look(2);
  CAF_CHECK(!d.pace.reading().is_late);
  CAF_CHECK(!d.look());
  CAF_CHECK(d.pace.reading().is_late);
  d.end();
  d.begin(disk_place::is_thorough);
  d.look(20);
  CAF_CHECK(!d.pace.reading().is_late);
}

CAF_TEST(the usual syncs of a slow disk soon stop being late) {
  disk d;
  d.syncs = {1000, milliseconds(1000)};
  d.look();
  int late_syncs = 0;
  for (int i = 0; i < 200; ++i) {
    d.begin();
    d.look(6);
    late_syncs += d.pace.reading().is_late ? 1 : 0;
    d.end();
    d.syncs = {d.syncs.count + 1, d.syncs.time + milliseconds(600)};
  }
  CAF_CHECK_GREATER(late_syncs, 0);
  CAF_CHECK_LESS(late_syncs, 16);
}

CAF_TEST(many short calls are not taken for one that hangs) {
  disk d;
  for (int i = 0; i < 100; ++i) {
    d.begin();
    CAF_CHECK(!d.look(5));
    d.end();
  }
}

CAF_TEST(calls that write much may take longer) {
  disk d;
  d.begin(disk_place::is_thorough);
  CAF_CHECK(!d.look(300));
  CAF_CHECK(d.pace.reading().waited == duration{});
  CAF_CHECK(d.look());
  CAF_CHECK(d.pace.reading().waited == milliseconds(30'000));
}

CAF_TEST(a write that waits for flushes may take four seconds longer) {
  disk d;
  d.begin(disk_place::is_buffered);
  CAF_CHECK(!d.look(50));
  CAF_CHECK(d.pace.reading().waited == milliseconds(4'900));
  CAF_CHECK(d.pace.reading().is_late);
  CAF_CHECK(d.look());
}

CAF_TEST(a disk does not count as hanging when the process was stopped) {
  disk d;
  d.begin();
  CAF_CHECK(!d.look());
  CAF_CHECK(!d.look(1, std::chrono::hours(1)));
  CAF_CHECK(!d.look(1, std::chrono::hours(1)));
}

CAF_TEST(syncs during which the process was stopped are not counted) {
  disk d;
  d.syncs = {64, milliseconds(128)};
  d.look();
  for (const auto passed : {milliseconds(600), between_looks}) {
    d.syncs = {d.syncs.count + 1, d.syncs.time + milliseconds(600)};
    d.look(1, passed);
    CAF_CHECK(d.pace.reading().sync_time == milliseconds(2));
  }
  d.syncs = {d.syncs.count + 64, d.syncs.time + milliseconds(64 * 3)};
  d.look();
  CAF_CHECK(d.pace.reading().sync_time == milliseconds(3));
}

CAF_TEST(the time of a sync is an average of the last ones) {
  disk d;
  d.syncs = {63, milliseconds(126)};
  d.look();
  CAF_CHECK(d.pace.reading().sync_time == duration{});
  d.syncs = {64, milliseconds(128)};
  d.look();
  CAF_CHECK(d.pace.reading().sync_time == milliseconds(2));
  d.look(100);
  CAF_CHECK(d.pace.reading().sync_time == milliseconds(2));
  d.syncs = {128, milliseconds(128 + 64 * 50)};
  d.look();
  CAF_CHECK(d.pace.reading().sync_time == milliseconds(50));
  // A few syncs change little.
  d.syncs = {129, d.syncs.time + milliseconds(114)};
  d.look();
  CAF_CHECK(d.pace.reading().sync_time == milliseconds(51));
}

CAF_TEST(a disk is slow when it takes several times as long as the others) {
  const auto verdict = [](int own_ms, std::vector<duration> others, disk_verdict before = disk_verdict::well) {
    return compare_disks({false, {}, milliseconds(own_ms)}, std::move(others), before);
  };
  CAF_CHECK(verdict(40, {milliseconds(2), milliseconds(3)}) == disk_verdict::slow);
  CAF_CHECK(verdict(4, {milliseconds(0), milliseconds(0)}) == disk_verdict::well);
  // All disks are slow.
  CAF_CHECK(verdict(40, {milliseconds(30), milliseconds(50)}) == disk_verdict::well);
  // The others' times are unknown.
  CAF_CHECK(verdict(40, {duration{}, duration{}}) == disk_verdict::well);
  CAF_CHECK(verdict(40, {}) == disk_verdict::well);
  // Between the bounds the verdict stays.
  CAF_CHECK(verdict(40, {milliseconds(10)}) == disk_verdict::well);
  CAF_CHECK(verdict(40, {milliseconds(10)}, disk_verdict::slow) == disk_verdict::slow);
  CAF_CHECK(verdict(20, {milliseconds(10)}, disk_verdict::slow) == disk_verdict::well);
  CAF_CHECK(compare_disks({true, {}, {}}, {}, disk_verdict::well) == disk_verdict::hanging);
}
