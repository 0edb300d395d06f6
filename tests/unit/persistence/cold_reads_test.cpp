// Reads of RocksDB in a read_attempt, with table files that are not in the page cache.
#define CAF_SUITE cold_reads
#include "persistence/cold_reads.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "caf/test/unit_test.hpp"
#include "persistence/data_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/process.hpp"
#include "tests/support/random_bytes.hpp"
#include "tests/support/rocksdb_cache.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

constexpr int key_count = 3'000;

std::string key_of(int number) { return "b/" + std::to_string(10'000 + number); }

struct fixture {
  fixture() {
    open();
    // Several files overlap, so that a walk enters tables in the middle of its steps.
    for (int round = 0; round < 3; ++round) {
      std::vector<kv::mutation> written;
      const auto stamp = timestamp_at(1'000 + round);
      for (int i = round; i < key_count; i += 3)
        written.push_back({key_of(i), {0, false, stamp, stamp, 0, std::string(900, 'v')}});
      store->apply({store->applied_index() + 1, stamp, &written});
      store->checkpoint({});
      store->write_out();
      CAF_REQUIRE(!disk->flush());
    }
  }

  void open() {
    store.reset();
    disk.reset();
    cache = make_block_cache(32 << 20);
    disk = std::move(*open_rocksdb({.path = (directory.path() / "data").string(),
                                    .kept = journal::none,
                                    .may_create = true,
                                    .block_cache = cache,
                                    .groups = data_store_groups}));
    store = std::move(*data_store::open(disk, partition_id{0}, [](const error& failure) { CAF_FAIL(failure.message); }));
  }

  // Returns false if the file system cannot show that a read would wait.
  bool open_cold() {
    open();
    return leave_page_cache();
  }

  bool leave_page_cache() const {
    bool is_cold = true;
    for (const auto& path : disk->table_files()) {
      const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
      char byte = 0;
      const iovec into{&byte, 1};
      ::fsync(file);
      is_cold &= ::preadv2(file, &into, 1, 0, RWF_NOWAIT) == 1 || errno == EAGAIN;
      ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
      ::close(file);
    }
    if (!is_cold) CAF_MESSAGE("skipped: the temporary directory's file system lacks RWF_NOWAIT");
    return is_cold;
  }

  // Repeats the read until it succeeds, and returns how often it has missed.
  template <class Read>
  int rounds_of(const Read& read) {
    for (int round = 0; round < 30; ++round) {
      read_attempt attempt(*store);
      const bool is_done = read();
      attempt.end();
      if (is_done) return round;
      CAF_REQUIRE(attempt.has_missed());
      for (const auto& one : attempt.missed) one();
    }
    CAF_FAIL("the read never succeeds");
  }

  kahuna::testing::temporary_directory directory;
  std::shared_ptr<rocksdb::Cache> cache;
  std::shared_ptr<ordered_store> disk;
  std::unique_ptr<data_store> store;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(cold_reads_tests, fixture)

CAF_TEST(a cold key is missed once and never taken for absent) {
  if (!open_cold()) return;
  int misses = 0;
  for (int i = 0; i < key_count; i += 101) {
    const auto rounds = rounds_of([&] {
      const auto found = i % 2 == 0 ? store->latest(key_of(i)) : store->at_revision(key_of(i), 0);
      if (found) CAF_CHECK(found->has_value());
      return found.has_value();
    });
    CAF_CHECK_LESS_OR_EQUAL(rounds, 1);
    misses += rounds;
  }
  CAF_CHECK_GREATER(misses, 0);
}

CAF_TEST(a cold walk leaves out no key) {
  for (const bool is_reversed : {false, true})
    for (const auto live_at_ms : {std::optional<std::uint64_t>(), std::optional<std::uint64_t>(2'000)}) {
      int keys = 0, rounds = 0;
      const auto count = [&](std::string_view, const kv::version* newest) {
        keys += newest != nullptr && newest->value.size() == 900 ? 1 : 0;
        return kv::version_reader::step{};
      };
      // A read that would wait makes the kernel read ahead, and a fast disk may finish that before the read has given up.
      for (int walk = 0; walk < 20 && rounds == 0; ++walk) {
        if (!open_cold()) return;
        rounds = rounds_of([&] {
          keys = 0;
          return !store->walk_range({range_of_prefix("b/"), store->applied_stamp(), is_reversed, live_at_ms}, count);
        });
        CAF_CHECK_EQUAL(keys, key_count);
      }
      CAF_CHECK_GREATER(rounds, 0);
    }
}

CAF_TEST(large values that are read once do not push the index out of the block cache) {
  constexpr int large_keys = 768;
  prng dice(1);
  const auto value = kahuna::testing::random_bytes(dice, 64 << 10);
  const auto stamp = timestamp_at(2'000);
  std::vector<kv::mutation> written;
  written.reserve(large_keys);
  for (int i = 0; i < large_keys; ++i) written.push_back({key_of(key_count + i), {0, false, stamp, stamp, 0, value}});
  store->apply({store->applied_index() + 1, stamp, &written});
  store->checkpoint({});
  store->write_out();
  CAF_REQUIRE(!disk->flush() && !disk->merge(merging::everything));
  if (!open_cold()) return;
  CAF_REQUIRE_GREATER(large_keys * value.size(), cache->GetCapacity());
  for (int again = 0; again < 2; ++again) CAF_REQUIRE(store->latest(key_of(0)).value());
  for (const auto& one : written) CAF_REQUIRE(store->latest(one.key).value() == one.version);
  leave_page_cache();
  CAF_CHECK_EQUAL(rounds_of([&] { return store->latest(key_of(0)).has_value(); }), 0);
}

CAF_TEST(a fetch returns no version that an unwritten one has replaced) {
  // Without an index, the lookup needs the table files even if the newest version is in memory.
  const auto old = std::move(*data_store::open(disk, partition_id{1}, [](const error& failure) { CAF_FAIL(failure.message); }));
  old->read_without_index();
  const auto write = [&](int number, std::int64_t revision) {
    const auto stamp = timestamp_at(2'000 + old->applied_index().value);
    const std::vector<kv::mutation> one{{key_of(number), {revision, false, stamp, stamp, 0, std::string(8'000, 'v')}}};
    old->apply({old->applied_index() + 1, stamp, &one});
  };
  constexpr int keys = 20;
  for (int i = 0; i < keys; ++i) write(i, 0);
  old->write_out();
  CAF_REQUIRE(!disk->flush() && !disk->merge(merging::everything));
  int fetches = 0;
  for (int i = 0; i < keys; ++i) {
    write(i, 1);
    if (!leave_page_cache()) return;
    const auto attempted = old->attempt_latest(key_of(i), kv::any_value_bytes);
    fetches += attempted.rest ? 1 : 0;
    if (const auto found = attempted.rest ? attempted.rest() : attempted.found)
      CAF_CHECK(found->newest && found->newest->revision == 1);
  }
  CAF_CHECK_GREATER(fetches, 0);
}

CAF_TEST(what the page cache has is not missed) {
  open();
  CAF_CHECK_EQUAL(rounds_of([&] { return store->latest(key_of(7)).has_value(); }), 0);
}

CAF_TEST_FIXTURE_SCOPE_END()
