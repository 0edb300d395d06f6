// The pace of compactions, by a simulated clock, and what lifts it.
#define CAF_SUITE compaction_pace
#include "persistence/rocksdb/compaction_pace.hpp"

#include "caf/test/unit_test.hpp"
#include "persistence/rocksdb/compaction_room.hpp"

using namespace kahuna;
using persistence::compaction_pace;
using persistence::compaction_room;
using std::chrono::seconds;

namespace {

constexpr std::uint64_t mib = 1 << 20;

struct written_store {
  // Compacts while writers store so many MiB a second. Returns the compacted MiB.
  std::uint64_t compact(seconds time, std::uint64_t writers_mib) {
    constexpr std::uint64_t piece = 256 << 10;
    std::uint64_t bytes = 0;
    for (const auto until = now + time; now < until; bytes += piece)
      pass(std::max(pace.take(piece, stored, now), duration(1)), writers_mib);
    return bytes / mib;
  }

  void pass(duration time, std::uint64_t writers_mib) {
    now += time;
    stored += writers_mib * mib * static_cast<std::uint64_t>(time.count()) / 1'000'000;
  }

  instant now{seconds(10)};
  compaction_pace pace{32 * mib, now};
  std::uint64_t stored = 0;
};

}  // namespace

CAF_TEST(without writers compactions have the least rate) {
  written_store store;
  CAF_CHECK_EQUAL(store.compact(seconds(10), 0), 160u);
}

CAF_TEST(compactions begin at a multiple of the rate of the writers) {
  written_store store;
  store.pass(seconds(100), 10);
  const auto compacted = store.compact(seconds(1), 10);
  CAF_CHECK(compacted >= 38 && compacted <= 42);
}

CAF_TEST(compactions that do not end become faster until they catch up) {
  written_store store;
  // Twelve memtables are filled.
  store.compact(seconds(48), 8);
  const auto late = store.compact(seconds(1), 8);
  CAF_CHECK(late >= 125 && late <= 135);
  store.pass(seconds(10), 8);
  CAF_CHECK_LESS(store.compact(seconds(1), 8), 35u);
}

CAF_TEST(the pace is lifted while space is short or the store lags or somebody waits) {
  const auto delays_after = [](const auto& event) {
    compaction_room room;
    [[maybe_unused]] const auto kept = event(room);
    room.take(1024 * mib);
    return room.take(1024 * mib) > seconds(1);
  };
  CAF_CHECK(delays_after([](compaction_room& room) { return room.allow(2048 * mib, 0), 0; }));
  CAF_CHECK(!delays_after([](compaction_room& room) { return room.allow(100 * mib, 0), 0; }));
  CAF_CHECK(!delays_after([](compaction_room& room) { return room.note_lagging(true), 0; }));
  CAF_CHECK(!delays_after([](compaction_room& room) { return room.await(); }));
  CAF_CHECK(delays_after([](compaction_room& room) { return room.await() != nullptr; }));
}
