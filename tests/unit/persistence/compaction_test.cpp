// Merging frees the space of erased data, and the data is complete on disk at each moment.
#define CAF_SUITE merging
#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/version.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <numeric>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "persistence/rocksdb/compaction_plan.hpp"
#include "persistence/rocksdb/compaction_thread.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/process.hpp"
#include "tests/support/random_bytes.hpp"

using namespace kahuna;
using namespace kahuna::persistence;
using std::chrono::steady_clock;

namespace {

std::unique_ptr<ordered_store> open_store(const std::string& path, std::size_t write_buffer_bytes = 32 << 20) {
  auto opened =
      open_rocksdb({.path = path, .kept = journal::none, .may_create = true, .write_buffer_bytes = write_buffer_bytes});
  if (!opened) CAF_FAIL(opened.error().message);
  return std::move(*opened);
}

// Returns the values of "key" in these families that a start would find after a crash now; nullopt if files were merged
// meanwhile.
std::optional<std::vector<std::string>> found_on_disk(const std::string& path) {
  std::vector<rocksdb::ColumnFamilyDescriptor> names;
  for (const auto* name : {"default", "window", "meta", "transaction"})
    names.emplace_back(name, rocksdb::ColumnFamilyOptions());
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  rocksdb::DB* opened = nullptr;
  if (!rocksdb::DB::OpenForReadOnly(rocksdb::DBOptions(), path, names, &families, &opened).ok()) return std::nullopt;
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::vector<std::string> values;
  bool is_whole = true;
  for (auto* family : families) {
    const auto status = db->Get({}, family, "key", &values.emplace_back());
    is_whole = is_whole && (status.ok() || status.IsNotFound());
    db->DestroyColumnFamilyHandle(family);
  }
  return is_whole ? std::optional(values) : std::nullopt;
}

rocksdb::SstFileMetaData file(std::uint64_t number, std::uint64_t size, std::string first, std::string last,
                              rocksdb::SequenceNumber oldest_entry) {
  rocksdb::SstFileMetaData made;
  made.name = std::to_string(number);
  made.file_number = number;
  made.size = size;
  made.smallestkey = std::move(first);
  made.largestkey = std::move(last);
  made.smallest_seqno = oldest_entry;
  made.largest_seqno = oldest_entry + 9;
  return made;
}

rocksdb::ColumnFamilyMetaData files_of(std::vector<std::vector<rocksdb::SstFileMetaData>> levels) {
  rocksdb::ColumnFamilyMetaData all;
  for (auto& files : levels) {
    const auto bytes =
        std::accumulate(files.begin(), files.end(), std::uint64_t{0}, [](auto sum, const auto& f) { return sum + f.size; });
    all.levels.emplace_back(static_cast<int>(all.levels.size()), bytes, std::move(files));
  }
  return all;
}

std::string text_of(const std::optional<compaction_step>& step) {
  if (!step) return "done";
  std::string text;
  for (const auto& name : step->files) text += name + " ";
  return text + "to " + std::to_string(step->level) + " in files of " + std::to_string(step->file_bytes_max);
}

}  // namespace

CAF_TEST(after a crash during a merge all families are as of one write) {
  const kahuna::testing::temporary_directory directory;
  const auto path = (directory.path() / "data").string();
  const auto store = open_store(path);
  prng dice(1);
  int looks = 0;
  std::chrono::microseconds pause{};
  // On a busy machine a merge may end before its files are opened here.
  for (int round = 1; round <= 20 || (looks == 0 && round <= 1'000); ++round) {
    const auto number = std::to_string(round);
    const auto batch = store->make_batch();
    for (int i = 0; i < 2'000; ++i) batch->put(family::window, "client " + std::to_string(i), number);
    for (const auto f : {family::main, family::window, family::meta, family::transaction}) batch->put(f, "key", number);
    // All families are flushed, and written to while the merge begins.
    CAF_REQUIRE(!store->flush());
    std::promise<void> begun;
    auto merge = std::async(std::launch::async, [&] {
      const auto begins = steady_clock::now() + pause;
      begun.set_value();
      while (steady_clock::now() < begins) {
      }
      return store->merge(merging::everything);
    });
    begun.get_future().wait();
    const auto began = steady_clock::now();
    CAF_CHECK(!store->write(*batch, persistence::sync::no));
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(steady_clock::now() - began);
    pause = std::chrono::microseconds(dice.below(static_cast<std::uint64_t>(took.count()) + 1));
    while (merge.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
      const auto found = found_on_disk(path);
      if (!found) continue;
      ++looks;
      for (const auto& value : *found) CAF_REQUIRE_EQUAL(value, found->front());
    }
    CAF_CHECK(!merge.get());
  }
  CAF_CHECK_GREATER(looks, 0);
}

CAF_TEST(merging drops what was erased and nothing else while others write) {
  const kahuna::testing::temporary_directory directory;
  // Small files, to have several levels.
  const auto store = open_store((directory.path() / "data").string(), 64 << 10);
  prng dice(2);
  std::map<std::string, std::string> kept;
  const auto change_some = [&](int changes, std::uint64_t erased_of_ten) {
    for (int i = 0; i < changes;) {
      const auto batch = store->make_batch();
      for (const auto end = i + 100; i < end; ++i) {
        const auto key = "key " + std::to_string(dice.below(10'000));
        if (dice.below(10) < erased_of_ten) {
          batch->erase(family::main, key);
          kept.erase(key);
        } else {
          std::string value(200, '\0');
          for (auto& byte : value) byte = static_cast<char>(dice.below(256));
          batch->put(family::main, key, value);
          kept[key] = value;
        }
      }
      CAF_REQUIRE(!store->write(*batch, persistence::sync::no));
    }
  };
  const auto check = [&] {
    const auto cursor = store->cursor(family::main);
    cursor->seek({});
    for (const auto& [key, value] : kept) {
      CAF_REQUIRE(cursor->is_valid());
      CAF_REQUIRE_EQUAL(cursor->key(), key);
      CAF_REQUIRE(cursor->value() == value);
      cursor->next();
    }
    CAF_CHECK(!cursor->is_valid());
  };
  change_some(20'000, 2);
  auto merge = std::async(std::launch::async, [&] { return store->merge(merging::everything); });
  change_some(10'000, 5);
  CAF_CHECK(!merge.get());
  check();
  change_some(20'000, 8);
  CAF_CHECK(!store->merge(merging::everything));
  check();
  std::uint64_t bytes = 0;
  for (const auto& [key, value] : kept) bytes += key.size() + value.size();
  CAF_CHECK_LESS(store->file_bytes(), bytes * 5 / 4);
  // A second merge changes nothing.
  CAF_CHECK(!store->merge(merging::everything));
  check();
}

CAF_TEST(a file is merged once for all parts that are due) {
  const kahuna::testing::temporary_directory directory;
  const auto store = open_store(directory.path().string());
  // RocksDB numbers its files in the order in which it writes them.
  const auto file_number = [&] {
    const auto paths = store->table_files();
    CAF_REQUIRE_EQUAL(paths.size(), 1u);
    return std::stoi(std::filesystem::path(paths.front()).stem().string());
  };
  constexpr int parts = 16;
  const auto puts = store->make_batch(), erasures = store->make_batch();
  for (int part = 0; part < parts; ++part) {
    const auto prefix = std::to_string(1'000 + part);
    for (const auto* name : {"erased", "kept"}) puts->put(family::main, prefix + name, "value");
    erasures->erase(family::main, prefix + "erased");
    store->note_erased(range_of_prefix(prefix), 1 << 20);
  }
  CAF_REQUIRE(!store->write(*puts, sync::no) && !store->merge(merging::everything));
  const auto before = file_number();
  CAF_REQUIRE(!store->write(*erasures, sync::no) && !store->merge(merging::at_once));
  CAF_CHECK_LESS(file_number() - before, parts);
}

CAF_TEST(an erased range is freed although there is no room to merge it) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  const auto opened = open_rocksdb({.path = directory.path().string(),
                                    .kept = journal::none,
                                    .may_create = true,
                                    .write_buffer_bytes = 64 << 10,
                                    .room = room});
  CAF_REQUIRE(opened.has_value());
  auto& store = **opened;
  prng dice(3);
  for (int i = 0; i < 400; ++i) {
    const auto batch = store.make_batch();
    batch->put(family::main, (i < 390 ? "old " : "stay") + std::to_string(1'000 + i),
               kahuna::testing::random_bytes(dice, 10'000));
    CAF_REQUIRE(!store.write(*batch, sync::no));
    if (i % 10 == 9) CAF_REQUIRE(!store.flush());
  }
  CAF_REQUIRE(!store.merge(merging::everything));
  CAF_REQUIRE(kahuna::testing::eventually(std::chrono::seconds(60), [&] { return !store.is_merging(); }));
  room->allow(512 << 10, 0);
  const auto batch = store.make_batch();
  batch->erase_range(family::main, "old ", "old!");
  CAF_REQUIRE(!store.write(*batch, sync::no));
  store.note_erased({"old ", "old!"}, 3'900'000);
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(60), [&] {
    static_cast<void>(store.merge(merging::at_once));
    return store.file_bytes() < 1'000'000;
  }));
  for (int i = 0; i < 400; ++i) {
    const auto found = store.get(family::main, (i < 390 ? "old " : "stay") + std::to_string(1'000 + i));
    CAF_CHECK(found.has_value() && found->has_value() == (i >= 390));
  }
}

CAF_TEST(steps move old files down to the last level of their keys) {
  const compaction_limits limits{100, 50};
  const auto start = files_of({{file(9, 10, "a", "z", 200), file(8, 20, "c", "k", 100)},
                               {file(5, 40, "a", "f", 50), file(6, 30, "g", "p", 60)},
                               {},
                               {file(1, 50, "a", "c", 0), file(2, 50, "d", "e", 0), file(3, 50, "q", "z", 0)}});
  const compaction_plan steps(start, std::nullopt);
  // Of level 0 the oldest first; together with level 1 both are too many.
  CAF_CHECK_EQUAL(text_of(steps.next(start, {90, 50})), "8 to 1 in files of 45");
  CAF_CHECK_EQUAL(text_of(steps.next(start, limits)), "8 9 to 1 in files of 50");
  CAF_CHECK_EQUAL(text_of(steps.next(start, {1'000, 50})), "8 9 to 1 in files of 50");
  // If there is much below the new files, they are smaller.
  CAF_CHECK_EQUAL(text_of(steps.next(start, {50, 50})), "8 to 1 in files of 30");
  // Files written since the start stay on level 0.
  const auto second = files_of({{file(20, 10, "a", "z", 300)},
                                {file(10, 50, "a", "f", 50), file(11, 50, "g", "p", 60)},
                                {},
                                {file(1, 50, "a", "c", 0), file(2, 50, "d", "e", 0), file(3, 50, "q", "z", 0)}});
  CAF_CHECK_EQUAL(text_of(steps.next(second, limits)), "10 to 3 in files of 50");
  // On the last level of their keys only files from before the start are merged, a few at a time.
  const auto third = files_of({{file(20, 10, "a", "z", 300)},
                               {file(11, 50, "g", "p", 60)},
                               {},
                               {file(12, 50, "a", "c", 0), file(13, 50, "d", "e", 0), file(2, 50, "q", "r", 0),
                                file(3, 50, "s", "t", 0), file(4, 50, "u", "v", 0)}});
  CAF_CHECK_EQUAL(text_of(steps.next(third, limits)), "2 3 to 3 in files of 50");
  CAF_CHECK_EQUAL(text_of(compaction_plan(start, key_range{"u", "uu"}).next(third, limits)), "4 to 3 in files of 50");
  const auto last = files_of({{file(20, 10, "a", "z", 300)}, {file(11, 50, "g", "p", 60)}, {}, {file(12, 50, "a", "c", 0)}});
  CAF_CHECK_EQUAL(text_of(steps.next(last, limits)), "done");
}

CAF_TEST(a stopped merge returns at once) {
  compaction_thread thread;
  CAF_CHECK(thread.run([] { return rocksdb::Status::Aborted(); })->IsAborted());
  std::promise<void> begun, end;
  auto left = std::async(std::launch::async, [&] {
    return thread.run([&] {
      begun.set_value();
      end.get_future().wait();
      return rocksdb::Status::OK();
    });
  });
  begun.get_future().wait();
  CAF_CHECK(thread.is_busy());
  CAF_CHECK(thread.pause(std::chrono::milliseconds(1)));
  thread.stop();
  CAF_CHECK(!left.get());
  CAF_CHECK(!thread.run([] { return rocksdb::Status::OK(); }));
  CAF_CHECK(!thread.pause(std::chrono::hours(1)));
  end.set_value();
  thread.join();
  CAF_CHECK(!thread.is_busy());

  const kahuna::testing::temporary_directory directory;
  const auto store = open_store((directory.path() / "data").string());
  store->stop_compacting();
  const auto failure = store->merge(merging::everything);
  CAF_REQUIRE(failure.has_value());
  CAF_CHECK(failure->code == errc::unavailable);
}

CAF_TEST(a store reports its pressure and takes every write) {
  const testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  const auto opened =
      open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .room = room});
  CAF_REQUIRE(opened.has_value());
  auto& store = **opened;
  const auto pressure_after = [&](int files) {
    for (; files > 0; --files) {
      // RocksDB finds no room to compact them.
      room->allow(1 << 20, 1 << 20);
      const auto batch = store.make_batch();
      batch->put(family::main, "key", "value");
      CAF_REQUIRE(!store.write(*batch, sync::no) && !store.flush());
    }
    CAF_REQUIRE(!store.write(*store.make_batch(), sync::no));
    return store.write_pressure();
  };
  CAF_CHECK(pressure_after(31) == store_pressure::none);
  CAF_CHECK(pressure_after(1) == store_pressure::lagging);
  CAF_CHECK(pressure_after(50) == store_pressure::full);
  // Waiting would not help.
  store.compact_what_fits();
  CAF_CHECK(store.write_pressure() == store_pressure::none);
}

CAF_TEST(a seek does not read the large value before its key) {
  const testing::temporary_directory directory;
  const auto store = open_store(directory.path());
  const auto batch = store->make_batch();
  batch->put(family::main, "z", "small");
  // A shortened index would let the block of "aaa" end at "b".
  batch->put(family::main, "aaa", std::string(1 << 20, 'x'));
  CAF_REQUIRE(!store->write(*batch, sync::no) && !store->flush());
  const auto cursor = store->cursor(family::main);
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  cursor->seek("ab");
  CAF_CHECK_EQUAL(std::string(cursor->key()), "z");
  CAF_CHECK_LESS(rocksdb::get_perf_context()->block_read_byte, 1000u);
}

CAF_TEST(a compaction reads many blocks with each system call) {
  if (ROCKSDB_MAJOR > 7) {
    CAF_MESSAGE("skipped: later releases of RocksDB than 7 let the kernel read ahead, and fetch each block from its cache");
    return;
  }
  const auto reads = [] {
    std::ifstream counters("/proc/self/io");
    std::string name;
    std::uint64_t count = 0;
    while (name != "syscr:") CAF_REQUIRE(static_cast<bool>(counters >> name >> count));
    return count;
  };
  const testing::temporary_directory directory;
  const auto store = open_store(directory.path().string());
  for (int table = 0; table < 2; ++table) {
    const auto batch = store->make_batch();
    for (int block = 0; block < 1000; ++block) batch->put(family::main, std::to_string(block), std::string(4096, 'v'));
    CAF_REQUIRE(!store->write(*batch, sync::no));
    CAF_REQUIRE(!store->flush());
  }
  const auto before = reads();
  CAF_REQUIRE(!store->merge(merging::everything));
  CAF_CHECK_EQUAL(store->table_files().size(), 1u);
  CAF_CHECK_LESS(reads() - before, 200u);
}
