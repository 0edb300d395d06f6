// The census of history on RocksDB, whose versions are partly in its files and partly in its memtables.
#define CAF_SUITE history_usage
#include <cmath>
#include <map>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/kv/mvcc/history_census.hpp"
#include "persistence/data_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/measured_store.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

struct measured_history {
  static std::string key_of(int number) { return "s/" + std::to_string(1'000'000 + number); }

  // Only the first `random_bytes` of the value resist compression.
  void write(int number, std::size_t value_bytes, std::size_t random_bytes = std::string::npos) {
    std::string value(value_bytes, 'v');
    for (std::size_t i = 0; i < std::min(value_bytes, random_bytes); ++i) value[i] = static_cast<char>(random.below(256));
    auto& newest = keys[number];
    history_bytes += std::exchange(newest.bytes, key_of(number).size() + value_bytes);
    const auto stamp = timestamp_at(++now_ms);
    const std::vector<kv::mutation> mutations{{key_of(number), {newest.writes++, false, stamp, stamp, 0, value}}};
    store->apply({store->applied_index() + 1, stamp, &mutations});
    census.note_changed();
  }

  void flush() {
    store->write_out();
    CAF_REQUIRE(!disk->flush());
  }

  bool step() {
    now_ms += 86'400'000;
    CAF_REQUIRE(!census.step({}, now_ms, false));
    return census.take_news();
  }

  routing::history_usage count() {
    store->write_out();
    census.note_changed();
    for (steps = 1; !step(); ++steps) CAF_REQUIRE_LESS(steps, 1'000);
    return census.usage().front();
  }

  double error_of(const routing::history_usage& usage) const {
    return std::abs(static_cast<double>(usage.history_bytes) / static_cast<double>(history_bytes) - 1);
  }

  struct written_key {
    std::int64_t writes = 0;
    std::uint64_t bytes = 0;
  };

  const testing::temporary_directory directory;
  std::shared_ptr<ordered_store> disk = *open_rocksdb({.path = directory.path().string(),
                                                       .kept = journal::none,
                                                       .may_create = true,
                                                       .nearby = data_store_writes,
                                                       .groups = data_store_groups});
  std::unique_ptr<data_store> store = *data_store::open(disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); });
  kv::history_census census{*store};
  prng random{1};
  std::map<int, written_key> keys;
  std::uint64_t history_bytes = 0;
  std::uint64_t now_ms = 1'000;
  int steps = 0;
};

// Has 2,000 keys, so that a census rests for more than 20 seconds.
struct measured_files {
  measured_files() {
    const auto stamp = timestamp_at(now_ms);
    std::vector<kv::mutation> mutations;
    for (int i = 0; i < 2'000; ++i) mutations.push_back({measured_history::key_of(i), {0, false, stamp, stamp, 0, "v"}});
    store->apply({log_index{1}, stamp, &mutations});
  }

  // Returns how many censuses have ended.
  int run(kv::history_census& census, int seconds) {
    int ended = 0;
    for (int i = 0; i < seconds; ++i) {
      const read_attempt attempt(*store);
      CAF_REQUIRE(!census.step({}, now_ms += 1'000, false, &attempt));
      ended += census.take_news() ? 1 : 0;
    }
    return ended;
  }

  std::shared_ptr<testing::measured_store> disk = std::make_shared<testing::measured_store>();
  std::unique_ptr<data_store> store = *data_store::open(disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); });
  std::uint64_t now_ms = 1'000;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(history_usage_tests, measured_history)

CAF_TEST(history counts the same before and after a flush) {
  for (int round = 0; round < 4; ++round)
    for (int number = 0; number < 1'000; ++number) write(number, 500);
  CAF_CHECK_EQUAL(count().history_bytes, history_bytes);
  CAF_CHECK_EQUAL(count().disk_bytes, 0u);
  flush();
  CAF_CHECK_LESS(error_of(count()), 0.1);
  CAF_CHECK_GREATER(count().disk_bytes, history_bytes * 9 / 10);
}

CAF_TEST(an unflushed version makes history of the flushed one that it replaces) {
  for (int number = 0; number < 5'000; ++number) write(number, 500, 100);
  flush();
  for (int number = 0; number < 5'000; ++number) write(number, 500, 100);
  CAF_CHECK_LESS(error_of(count()), 0.1);
  flush();
  CAF_CHECK_LESS(error_of(count()), 0.1);
}

CAF_TEST(the history of a busy key among flushed ones is counted over several steps) {
  for (int number = 0; number < 1'500; ++number) write(number, 200, 20);
  flush();
  for (const int busy : {0, 1'200}) {
    for (int i = 0; i < 10'000; ++i) write(busy, 100);
    CAF_CHECK_LESS(error_of(count()), 0.05);
    CAF_CHECK_GREATER_OR_EQUAL(steps, 5);
  }
}

CAF_TEST(new keys of different sizes have no history) {
  for (int number = 0; number < 1'000; ++number) write(number, number < 600 ? 1 : 5'000);
  CAF_CHECK_EQUAL(count().history_bytes, 0u);
}

CAF_TEST(the bytes on disk follow a flush without a further write) {
  for (int round = 0; round < 2; ++round)
    for (int number = 0; number < 200; ++number) write(number, 100);
  CAF_CHECK_EQUAL(count().disk_bytes, 0u);
  flush();
  for (steps = 1; !step(); ++steps) CAF_REQUIRE_LESS(steps, 1'000);
  CAF_CHECK_GREATER(census.usage().front().disk_bytes, history_bytes / 2);
}

CAF_TEST(files that were there before are counted only once) {
  for (int number = 0; number < 200; ++number) write(number, 100);
  flush();
  count();
  for (int i = 0; i < 20; ++i) CAF_CHECK(!step());
}

CAF_TEST(a census that a flush has interrupted is repeated) {
  for (int i = 0; i < 10'000; ++i) write(0, 500);
  store->write_out();
  CAF_REQUIRE(!step() && !step());
  flush();
  for (int i = 0; i < 20; ++i) step();
  CAF_CHECK_LESS(error_of(census.usage().front()), 0.1);
  for (int i = 0; i < 20; ++i) CAF_CHECK(!step());
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST_FIXTURE_SCOPE(file_size_tests, measured_files)

CAF_TEST(the files are measured every two seconds until a write makes a census due) {
  kv::history_census census(*store);
  CAF_REQUIRE_EQUAL(run(census, 6), 1);
  disk->measurements = 0;
  CAF_CHECK_EQUAL(run(census, 6), 0);
  CAF_CHECK_EQUAL(disk->measurements, 3u);
  census.note_changed();
  CAF_CHECK_EQUAL(run(census, 6), 0);
  CAF_CHECK_EQUAL(disk->measurements, 3u);
  CAF_CHECK_EQUAL(run(census, 200), 1);
}

CAF_TEST(a measurement that misses changes no count and causes no further census) {
  kv::history_census undisturbed(*store);
  CAF_REQUIRE_EQUAL(run(undisturbed, 10), 1);
  for (auto missed = disk->measurements; missed > 0; --missed) {
    disk->measurements = 0;
    disk->missed_measurement = missed;
    kv::history_census census(*store);
    CAF_CHECK_EQUAL(run(census, 200), 1);
    CAF_CHECK(census.usage() == undisturbed.usage());
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
