// What the watcher of the disk sees of a store's calls.
#define CAF_SUITE disk_calls
#include "persistence/disk_calls.hpp"

#include <algorithm>

#include "caf/test/unit_test.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

// Only this thread makes calls.
std::uint64_t count_of(const disk_calls& calls) { return std::ranges::max(calls.look()) / disk_place::next_call; }

}  // namespace

CAF_TEST(a call of many reads hangs if one of them or all together take too long) {
  disk_calls calls;
  disk_pace pace({});
  const auto hangs_after = [&](int tenths_of_seconds) {
    for (int i = 0; i < tenths_of_seconds; ++i) pace.look(calls.look(), {}, std::chrono::milliseconds(100));
    return pace.reading().is_hanging;
  };
  const std::chrono::milliseconds read_time(500);
  {
    const disk_calls::call crawling(&calls, disk_calls::kind::brief);
    int reads = 0;
    for (; reads < 100 && !hangs_after(5); ++reads) disk_calls::note_read(read_time);
    CAF_CHECK_EQUAL(reads, 22);
  }
  {
    const disk_calls::call reading(&calls, disk_calls::kind::brief);
    for (int i = 0; i < 5; ++i) {
      CAF_CHECK(!hangs_after(5));
      disk_calls::note_read(read_time);
    }
    CAF_CHECK(hangs_after(11));
  }
  const auto ended = calls.look();
  disk_calls::note_read(read_time);
  CAF_CHECK(calls.look() == ended);
  CAF_CHECK(!hangs_after(11));
}

// Found by scripts/flood: a leader handed over because such a step took more than a second.
CAF_TEST(a cursor that passes erased values makes progress with each read) {
  constexpr std::uint64_t erased = 20;
  const kahuna::testing::temporary_directory directory;
  disk_calls calls;
  const auto opened =
      open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .calls = &calls});
  CAF_REQUIRE(opened);
  auto& store = **opened;
  const auto puts = store.make_batch(), erasures = store.make_batch();
  for (std::uint64_t i = 0; i < erased; ++i) {
    puts->put(family::main, "b" + std::to_string(i), std::string(512 << 10, 'v'));
    erasures->erase(family::main, "b" + std::to_string(i));
  }
  puts->put(family::main, "c", "v");
  CAF_REQUIRE(!store.write(*puts, sync::no) && !store.flush() && !store.write(*erasures, sync::no));

  const auto cursor = store.cursor(family::main, reading::once);
  const auto before = count_of(calls);
  cursor->seek("a");
  CAF_REQUIRE(cursor->is_valid() && cursor->key() == "c");
  // RocksDB may read two values at once.
  CAF_CHECK_GREATER(count_of(calls) - before, erased / 2);
}
