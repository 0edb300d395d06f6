// Reads of current keys in a store that is mostly history, or whose history was removed.
#define CAF_SUITE old_store
#include <rocksdb/env.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <filesystem>
#include <map>
#include <semaphore>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/routing/partition_map.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/process.hpp"
#include "tests/support/rocksdb_cache.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

std::string item(std::uint64_t number) { return "q/" + std::to_string(1'000'000 + number); }

// Each entry is a millisecond later.
struct aged {
  explicit aged(std::shared_ptr<ordered_store> given = nullptr) : disk(std::move(given)) {
    if (disk == nullptr)
      disk = *open_rocksdb({.path = directory.path().string(),
                            .kept = journal::none,
                            .may_create = true,
                            .block_cache = cache,
                            .nearby = data_store_writes,
                            .groups = data_store_groups});
    store = *data_store::open(disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); }, {2'000, 500});
  }

  void apply(const std::vector<kv::mutation>& mutations, const std::vector<kv::removal>& removals = {}) {
    store->apply({store->applied_index() + 1, timestamp_at(++now_ms), &mutations, &removals});
  }
  kv::version write(const std::string& key, std::int64_t revision, std::optional<std::string> value,
                    std::uint64_t expires_at_ms = 0) {
    const auto stamp = timestamp_at(now_ms + 1);
    kv::version made{revision, !value, stamp, stamp, expires_at_ms, value.value_or("")};
    apply({{key, made}});
    return made;
  }
  void flush() {
    store->write_out();
    CAF_REQUIRE(!disk->flush());
  }

  // The live keys as of a moment, from all pages.
  std::vector<std::string> list(std::uint64_t moment_ms, bool is_reversed = false, std::uint32_t limit = 0) {
    kv::get_by_bucket_request request{.bucket = "q", .limit = limit};
    request.is_reversed = is_reversed;
    std::vector<std::string> keys;
    for (pages = 1;; ++pages) {
      const auto page = kv::evaluate(request, *store, {timestamp_at(moment_ms), moment_ms});
      CAF_REQUIRE(page.has_value());
      for (const auto& one : page->response.items) keys.push_back(one.key);
      if (page->response.continue_after.empty() || (limit != 0 && keys.size() == limit)) return keys;
      (is_reversed ? request.before : request.after) = page->response.continue_after;
    }
  }

  // What RocksDB does for it.
  template <class Work>
  rocksdb::PerfContext cost_of(const Work& work) {
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
    rocksdb::get_perf_context()->Reset();
    work();
    return *rocksdb::get_perf_context();
  }

  const testing::temporary_directory directory;
  const std::shared_ptr<rocksdb::Cache> cache = make_block_cache(32 << 20);
  std::shared_ptr<ordered_store> disk;
  std::unique_ptr<data_store> store;
  std::uint64_t now_ms = 1'000;
  int pages = 0;  // of the last list
};

void check_random_lists(aged& data, std::uint64_t seed) {
  prng dice(seed);
  data.store->limit_index({dice.between(1, 20), dice.chance(1, 2) ? std::size_t{500} : std::size_t{100'000}});
  std::map<std::string, std::vector<kv::version>> model;  // oldest first
  for (int round = 0; round < 1'500; ++round) {
    const auto key = item(dice.below(120));
    auto& versions = model[key];
    const bool is_live = !versions.empty() && versions.back().is_live(data.now_ms + 1);
    if (is_live && dice.chance(2, 3)) {
      versions.push_back(data.write(key, versions.back().revision, std::nullopt));
    } else if (!is_live && dice.chance(1, 2)) {
      std::vector<kv::removal> all;
      for (const auto& v : std::exchange(versions, {})) all.push_back({key, v.revision, v.is_tombstone});
      data.apply({}, all);
    } else {
      const auto expiry = dice.chance(7, 8) ? data.now_ms + dice.between(2, 30) : 0;
      versions.push_back(data.write(key, versions.empty() ? 0 : versions.back().revision + 1, "v", expiry));
    }
    if (dice.chance(1, 300)) data.flush();
    CAF_REQUIRE(data.store->latest(key).value() == (versions.empty() ? std::nullopt : std::optional(versions.back())));
    if (!dice.chance(1, 5)) continue;
    const auto moment_ms = data.now_ms - (dice.chance(1, 3) ? dice.below(100) : 0);
    std::vector<std::string> expected;
    for (const auto& [name, all] : model) {
      const auto seen = std::find_if(all.rbegin(), all.rend(), [&](const auto& v) { return unix_ms(v.created) <= moment_ms; });
      if (seen != all.rend() && seen->is_live(moment_ms)) expected.push_back(name);
    }
    const bool is_reversed = dice.chance(1, 2);
    if (is_reversed) std::ranges::reverse(expected);
    CAF_REQUIRE_EQUAL(data.list(moment_ms, is_reversed), expected);
  }
}

}  // namespace

CAF_TEST(lists with gaps equal a plain map) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    aged in_memory(std::make_shared<memory_store>(seed)), on_disk;
    check_random_lists(in_memory, seed);
    check_random_lists(on_disk, seed);
  }
}

CAF_TEST(the head of a queue costs no step for each former item) {
  for (const bool is_reversed : {false, true}) {
    aged data;
    constexpr std::uint64_t former = 5'000;
    const auto at = [&](std::uint64_t number) { return item(is_reversed ? 2 * former - number : number); };
    for (std::uint64_t i = 0; i <= former; ++i) data.write(at(i), 0, "v", i % 2 == 0 && i < former ? data.now_ms + 2 : 0);
    for (std::uint64_t i = 1; i < former; i += 2) data.write(at(i), 0, std::nullopt);
    CAF_REQUIRE(!data.store->tend_index());
    // The erased rows are still in the memtable.
    CAF_CHECK_EQUAL(data.list(data.now_ms, is_reversed, 1), std::vector{at(former)});
    for (auto head = former; head < former + 300; ++head) {
      data.write(at(head + 1), 0, "v");
      data.write(at(head), 0, std::nullopt);
      const auto cost =
          data.cost_of([&] { CAF_REQUIRE_EQUAL(data.list(data.now_ms, is_reversed, 1), std::vector{at(head + 1)}); });
      CAF_REQUIRE_EQUAL(data.pages, 1);
      CAF_REQUIRE_LESS(cost.internal_delete_skipped_count, 40u);
    }
  }
}

CAF_TEST(the first list after a start meets neither dead keys nor their erased rows) {
  aged data;
  constexpr std::uint64_t dead = 18'000, of_entry = 1'000;
  data.write(item(dead / 2) + "+", 0, "v");
  for (std::uint64_t first = 0; first < dead; first += of_entry) {
    const auto stamp = timestamp_at(data.now_ms + 1);
    std::vector<kv::mutation> sessions;
    for (auto i = first; i < first + of_entry; ++i) sessions.push_back({item(i), {0, false, stamp, stamp, 2'000, "v"}});
    data.apply(sessions);
  }
  data.flush();
  data.now_ms = 2'000;
  data.apply({});
  while (data.store->next_indexed_expiry() <= data.store->applied_stamp()) CAF_REQUIRE(!data.store->tend_index());
  data.store->checkpoint({});
  data.store->write_out();
  // As in an idle node, nothing but the compactor's tick has the erasures flushed and merged.
  const auto first_list_costs = [&](bool is_reversed) {
    data.store = *data_store::open(data.disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); });
    return data.cost_of([&] { CAF_REQUIRE_EQUAL(data.list(data.now_ms, is_reversed), std::vector{item(dead / 2) + "+"}); });
  };
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(60), [&] {
    data.disk->compact_what_fits();
    return first_list_costs(false).internal_delete_skipped_count == 0;
  }));
  for (const bool is_reversed : {false, true}) {
    const auto cost = first_list_costs(is_reversed);
    CAF_CHECK_EQUAL(cost.internal_delete_skipped_count, 0u);
    CAF_CHECK_LESS(cost.iter_read_bytes, 200u);
    CAF_CHECK_EQUAL(data.pages, 1);
  }
}

CAF_TEST(scattered erased rows have the index rewritten only when the erasing has paused) {
  const aged data;
  constexpr std::uint64_t rows = 40'000;
  const auto write = [&](std::uint64_t from, std::uint64_t to, bool erases_half) {
    const auto batch = data.disk->make_batch();
    for (auto i = from; i < to; ++i)
      erases_half&& i % 2 == 0 ? batch->erase(family::index, item(i)) : batch->put(family::index, item(i), "row");
    CAF_REQUIRE(!data.disk->write(*batch, sync::no));
  };
  write(0, rows, false);
  CAF_REQUIRE(!data.disk->merge(merging::everything));
  const auto whole = data.disk->table_files();
  const auto is_rewritten = [&] {
    const auto now = data.disk->table_files();
    return std::ranges::any_of(whole, [&](const auto& file) { return std::ranges::count(now, file) == 0; });
  };
  write(0, rows / 4, true);
  CAF_REQUIRE(!data.disk->flush());
  CAF_CHECK(!kahuna::testing::eventually(std::chrono::seconds(1), is_rewritten));
  write(rows / 4, rows, true);
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(60), [&] {
    data.disk->compact_what_fits();
    return is_rewritten();
  }));
}

CAF_TEST(a list of names reads no value) {
  aged data;
  for (std::uint64_t i = 0; i < 50; ++i) data.write(item(i), 0, std::string(100'000, 'x'));
  data.flush();
  const auto cost = data.cost_of([&] {
    const kv::get_by_bucket_request names{.bucket = "q", .omits_values = true};
    const auto page = kv::evaluate(names, *data.store, {timestamp_at(data.now_ms), data.now_ms});
    CAF_REQUIRE(page.has_value() && page->response.items.size() == 50);
    for (const auto& one : page->response.items) CAF_CHECK(one.value.size() == 0 && one.value_bytes() == 100'000);
  });
  CAF_CHECK_LESS(cost.block_read_byte, 20'000u);
}

CAF_TEST(a list looks up few values singly where keys have no history) {
  aged data;
  for (std::uint64_t i = 0; i < 1'000; ++i) data.write(item(i), 0, "v");
  data.flush();
  const auto cost = data.cost_of([&] { CAF_CHECK_EQUAL(data.list(data.now_ms).size(), 1'000u); });
  // Each page begins with single lookups, and a slow machine makes more pages.
  CAF_CHECK_LESS(cost.bloom_sst_hit_count, 20u * static_cast<unsigned>(data.pages));
}

CAF_TEST(older versions count toward the end of a page only without the index) {
  for (const bool reads_index : {false, true}) {
    aged data(std::make_shared<memory_store>());
    if (!reads_index) data.store->read_without_index();
    for (std::int64_t revision = 0; revision < 8; ++revision) {
      for (std::uint64_t i = 0; i < 3'000; ++i) data.write(item(i), revision, "v");
      CAF_CHECK_EQUAL(data.list(data.now_ms).size(), 3'000u);
      CAF_CHECK_EQUAL(data.pages, revision < 6 || reads_index ? 1 : 2);
    }
  }
}

CAF_TEST(a slow walk is cut unless it is short) {
  aged data;
  for (std::uint64_t i = 0; i < 1'000; ++i) data.write(item(i), 0, "v");
  data.flush();
  std::string cut;
  const auto slowly = [](std::string_view, const kv::version*) {
    std::this_thread::sleep_for(std::chrono::microseconds(200));
    return kv::version_reader::step{};
  };
  CAF_REQUIRE(!data.store->walk_range({.visible = timestamp_at(data.now_ms), .cut = &cut}, slowly));
  CAF_CHECK_EQUAL(cut, item(127));
}

CAF_TEST(a read that outlasts a compaction leaves the deletion of its files to another thread) {
  aged data;
  data.write("k", 0, "v");
  data.flush();
  const auto file = data.disk->table_files().front();
  auto cursor = data.disk->cursor(family::main);
  data.write("k", 1, "v");
  data.flush();
  CAF_REQUIRE(!data.disk->merge(merging::everything));
  // The threads that would delete the file are kept busy.
  static std::counting_semaphore<> is_released(0);
  auto& threads = *rocksdb::Env::Default();
  const auto count = threads.GetBackgroundThreads(rocksdb::Env::HIGH);
  for (int i = 0; i < count; ++i) threads.Schedule([](void*) { is_released.acquire(); }, nullptr, rocksdb::Env::HIGH);
  cursor.reset();
  CAF_CHECK(std::filesystem::exists(file));
  is_released.release(count);
  data.store.reset();
  data.disk.reset();
  CAF_CHECK(!std::filesystem::exists(file));
}

CAF_TEST(a file pins less than a thousandth of its size in the block cache) {
  aged data;
  for (std::uint64_t i = 0; i < 30'000; ++i) data.write(item(i), 0, std::string(100, 'x'));
  data.flush();
  CAF_CHECK_LESS(data.cache->GetPinnedUsage(), data.disk->file_bytes() / 1'000);
}

CAF_TEST(a read of an old revision skips the files that have only other revisions of its key) {
  constexpr std::int64_t files = 12;
  aged data;
  for (std::int64_t revision = 0; revision < files; ++revision) {
    for (std::uint64_t i = 0; i < 3; ++i) data.write(item(i), revision, "v");
    data.flush();
  }
  const auto cost = data.cost_of([&] { CAF_CHECK(data.store->at_revision(item(1), 0).value()); });
  CAF_CHECK_GREATER_OR_EQUAL(cost.bloom_sst_miss_count, files - 2u);
}

CAF_TEST(a read of one key passes neither removed keys nor the values of its neighbours) {
  aged data;
  std::vector<kv::removal> removed;
  for (std::uint64_t i = 0; i < 500; ++i) {
    data.write(item(i), 0, "v");
    removed.push_back({item(i), 0, false});
  }
  for (const auto* key : {"a", "q", "z"}) data.write(key, 0, std::string(1 << 20, 'x'));
  data.flush();
  data.apply({}, removed);
  data.write("p", 0, "small");
  data.flush();
  for (const std::string key : {"p", "q/0"}) {
    const auto cost = data.cost_of([&] { CAF_CHECK_EQUAL(data.store->latest(key).value().has_value(), key == "p"); });
    CAF_CHECK_EQUAL(cost.internal_delete_skipped_count, 0u);
    CAF_CHECK_LESS(cost.block_read_byte, 20'000u);
  }
}

CAF_TEST(a step with gaps reads only a few erased values) {
  aged data;
  std::vector<kv::removal> removed;
  for (std::uint64_t i = 0; i < 200; ++i) {
    data.write(item(i), 0, std::string(100'000, 'x'));
    removed.push_back({item(i), 0, false});
  }
  data.write("z", 0, "v");
  data.flush();
  data.apply({}, removed);
  data.store->write_out();
  const auto cursor = data.disk->cursor(family::main, {}, reading::once, stepping::with_gaps);
  CAF_CHECK_LESS(data.cost_of([&] { cursor->seek(""); }).block_read_byte, 1'000'000u);
  int gaps = 0;
  for (; cursor->is_valid() && cursor->is_at_gap(); cursor->next()) ++gaps;
  CAF_CHECK(gaps >= 10 && cursor->is_valid() && cursor->key().contains('z'));
}

CAF_TEST(a gap hides no key that is written while the cursor exists) {
  aged data;
  const auto write_all = [&](const char* value) {
    const auto batch = data.disk->make_batch();
    for (std::uint64_t i = 0; i < 500; ++i)
      if (*value == 'n' || i % 33 == 0) batch->put(family::main, item(i), value);
    CAF_REQUIRE(!data.disk->write(*batch, sync::no));
  };
  write_all("old");
  const auto cursor = data.disk->cursor(family::main, {}, reading::once, stepping::with_gaps);
  write_all("new");
  int found = 0, gaps = 0;
  for (cursor->seek(""); cursor->is_valid(); cursor->next()) ++(cursor->is_at_gap() ? gaps : found);
  CAF_CHECK(found == 16 && gaps > 0);
}

CAF_TEST(a scan that is cut among reserved keys does not name one) {
  aged data(std::make_shared<memory_store>(1));
  const std::string reserved(routing::reserved_prefix);
  for (std::uint64_t number = 0; number < 20; ++number) data.write(reserved + item(number), 0, "v");
  data.flush();
  for (std::uint64_t number = 0; number < 20; ++number) data.apply({}, {{reserved + item(number), 0, false}});
  data.store->write_out();
  for (const bool is_reversed : {false, true}) {
    const auto page = kv::evaluate(kv::scan_by_prefix_request{.is_reversed = is_reversed}, *data.store,
                                   {timestamp_at(data.now_ms), data.now_ms});
    CAF_REQUIRE(page.has_value());
    CAF_CHECK_EQUAL(page->response.continue_after, reserved + (is_reversed ? "" : "\xff"));
  }
}
