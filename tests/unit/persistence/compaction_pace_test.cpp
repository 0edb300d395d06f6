// The pace of compactions, by a simulated clock.
#define CAF_SUITE compaction_pace
#include "persistence/rocksdb/compaction_pace.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using persistence::compaction_pace;
using std::chrono::seconds;

namespace {

constexpr std::int64_t memtable_bytes = 32 << 20;

struct written_store {
  // Compacts while writers store so many KiB a second, in one piece each second. Returns the compacted MiB.
  std::int64_t compact(seconds time, std::int64_t writers_kib, bool is_awaited = false) {
    std::int64_t bytes = 0;
    for (; time > seconds(0); --time) {
      stored += writers_kib << 10;
      for (const auto until = now + seconds(1); now < until; bytes += 64 << 10)
        now += pace.take(64 << 10, stored, is_awaited, now);
    }
    return bytes >> 20;
  }

  bool is_log = false;
  instant now{seconds(10)};
  compaction_pace pace{memtable_bytes, is_log, now};
  std::int64_t stored = 0;
};

}  // namespace

CAF_TEST(the rate begins low after a pause and rises while all of it is used) {
  instant now{seconds(10)};
  compaction_pace pace(memtable_bytes, false, now);
  CAF_CHECK(pace.take(4096, 0, false, now) == duration{});
  const auto written_within = [&](duration time) {
    std::int64_t bytes = 0;
    for (const auto until = now + time; now < until; bytes += 64 << 10) now += pace.take(64 << 10, 0, false, now);
    return bytes;
  };
  now += seconds(60);
  const auto at_first = written_within(seconds(1));
  CAF_CHECK(at_first > compaction_pace::rate_min && at_first < compaction_pace::rate_min / 10 * 11);
  written_within(seconds(40));
  CAF_CHECK_EQUAL(pace.rate(), compaction_pace::rate_max);
  // A tenth of the rate is used.
  for (const auto until = now + seconds(60); now < until; now += std::chrono::milliseconds(10))
    pace.take(1 << 20, 0, false, now);
  CAF_CHECK(pace.rate() > 100 << 20 && pace.rate() < 220 << 20);
}

CAF_TEST(compactions are slow while writers are busy unless they are awaited) {
  written_store store;
  const auto beside_writers = store.compact(seconds(10), 1024);
  CAF_CHECK(beside_writers >= 40 && beside_writers < 50);
  CAF_CHECK_GREATER(store.compact(seconds(1), 1024, true), 45);
  store.compact(seconds(5), 0);
  CAF_CHECK_GREATER(store.compact(seconds(1), 0), 45);
}

CAF_TEST(compactions that do not end become faster until they catch up) {
  written_store store;
  // Ten memtables are filled, and RocksDB would delay the writers at twenty.
  store.compact(seconds(80), 4096);
  CAF_CHECK_GREATER(store.compact(seconds(1), 4096), 100);
  store.now += seconds(10);
  store.stored += 40 << 20;
  CAF_CHECK_LESS(store.compact(seconds(2), 4096), 35);
}

CAF_TEST(only a running compaction makes way and not for long) {
  using std::chrono::milliseconds;
  written_store store;
  const auto pause_after = [&](std::int64_t bytes) {
    store.pace.make_way(bytes, store.now);
    return store.pace.take(0, store.stored, false, store.now);
  };
  CAF_CHECK(pause_after(1 << 30) == duration{});
  store.compact(seconds(5), 512);
  const auto pause = pause_after(1 << 20);
  CAF_CHECK(pause > milliseconds(200) && pause <= milliseconds(250));
  CAF_CHECK(pause_after(1 << 30) == milliseconds(500));
}

CAF_TEST(a log grows only a little while it is compacted) {
  for (const std::int64_t writers_kib : {1024, 16 * 1024}) {
    written_store log{.is_log = true};
    log.compact(seconds(6), writers_kib);
    const auto factor = log.compact(seconds(1), writers_kib) * 1024 / writers_kib;
    CAF_CHECK(factor >= 7 && factor < 27);
  }
}
