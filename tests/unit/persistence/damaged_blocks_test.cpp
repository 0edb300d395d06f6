// One block of one table is damaged at a time. Every way of reading gives the whole, right answer or data_corrupted.
#define CAF_SUITE damaged_blocks
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/kv/mvcc/operations/changes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "persistence/data_store.hpp"
#include "persistence/raft_log_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/flip_bits.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t key_count = 600;
constexpr std::uint64_t last_ms = 1'000 + 2 * key_count;
constexpr partition_id partition{1};

using store_pointer = std::shared_ptr<ordered_store>;
// Returns everything that it has read, or the error.
using reading_way = std::function<result<std::string>(const store_pointer&)>;

std::string key_of(std::uint64_t number) { return "b/" + std::to_string(10'000 + number); }

std::string random_text(prng& dice, std::size_t bytes) {
  std::string text(bytes, '\0');
  for (auto& c : text) c = static_cast<char>(dice.below(256));
  return text;
}

// Tables are so small that each level has several.
result<store_pointer> open_store(const fs::path& path, journal kept) {
  rocksdb_settings settings{.path = path.string(), .kept = kept, .may_create = true, .write_buffer_bytes = 64 << 10};
  settings.damaged = [](const error&) {};
  if (kept == journal::none) settings.groups = data_store_groups;
  auto opened = open_rocksdb(settings);
  if (!opened) return opened.error();
  return store_pointer(std::move(*opened));
}

void merge_all(ordered_store& store) {
  CAF_REQUIRE(!store.flush());
  CAF_REQUIRE(!store.merge(merging::everything));
}

// A table has its data blocks first, then its filter, and then its index.
std::map<std::string, std::uint64_t> blocks_of(const fs::path& table) {
  rocksdb::SstFileReader reader{rocksdb::Options()};
  CAF_REQUIRE(reader.Open(table.string()).ok());
  const auto sizes = reader.GetTableProperties();
  std::map<std::string, std::uint64_t> offsets{{"index", sizes->data_size + sizes->filter_size + 3}};
  if (sizes->filter_size != 0) offsets["filter"] = sizes->data_size + 3;
  if (sizes->data_size != 0)
    offsets.insert({{"first data", 3}, {"middle data", sizes->data_size / 2}, {"last data", sizes->data_size - 8}});
  return offsets;
}

// `write` fills a store. Each way must meet some of the damage.
void damage_each_block(journal kept, const std::function<void(const store_pointer&)>& write,
                       const std::map<std::string, reading_way>& ways) {
  const testing::temporary_directory folder;
  const auto intact = folder.path() / "intact", damaged = folder.path() / "damaged";
  std::map<std::string, std::string> expected;
  std::vector<std::string> tables;
  {
    const auto store = *open_store(intact, kept);
    write(store);
    for (const auto& [name, read] : ways) {
      const auto answer = read(store);
      if (!answer) CAF_FAIL(name << ": " << answer.error().message);
      expected[name] = *answer;
    }
  }
  for (const auto& entry : fs::directory_iterator(intact))
    if (entry.path().extension() == ".sst") tables.push_back(entry.path().filename());
  CAF_REQUIRE_GREATER(tables.size(), 3u);

  std::map<std::string, int> refusals;
  for (const auto& table : tables)
    for (const auto& [block, offset] : blocks_of(intact / table)) {
      fs::remove_all(damaged);
      fs::copy(intact, damaged);
      testing::flip_bits(damaged / table, offset);
      const auto store = open_store(damaged, kept);
      if (!store) CAF_CHECK_EQUAL(to_string(store.error().code), "data_corrupted");
      if (!store) continue;
      for (const auto& [name, read] : ways) {
        const auto answer = read(*store);
        if (!answer && answer.error().code == errc::data_corrupted)
          ++refusals[name];
        else if (!answer || *answer != expected[name])
          CAF_ERROR(name << " is wrong after damage to the " << block << " block of " << table);
      }
    }
  for (const auto& [name, read] : ways)
    if (refusals[name] == 0) CAF_ERROR(name << " has met no damage");
}

// --- keys

void write_keys(const store_pointer& disk) {
  const auto store = *data_store::open(disk, partition, [](const error& e) { CAF_FAIL(e.message); });
  prng dice(1);
  auto now_ms = last_ms - 2 * key_count;
  for (std::int64_t revision = 0; revision < 2; ++revision)
    for (std::uint64_t number = 0; number < key_count; ++number) {
      const auto stamp = timestamp_at(++now_ms);
      const std::vector<kv::mutation> set{{key_of(number), {revision, false, stamp, stamp, 0, random_text(dice, 400)}}};
      store->apply({store->applied_index() + 1, stamp, &set});
    }
  store->checkpoint({});
  store->write_out();
  merge_all(*disk);
}

template <class Read>
reading_way of_keys(Read read) {
  return [read](const store_pointer& disk) -> result<std::string> {
    const auto store = data_store::open(disk, partition, [](const error& e) { CAF_FAIL(e.message); });
    if (!store) return store.error();
    return read(**store);
  };
}

result<std::string> get_all(const data_store& store) {
  std::string all;
  for (std::uint64_t number = 0; number < key_count; ++number)
    for (const auto& found : {store.latest(key_of(number)), store.at_revision(key_of(number), 0)}) {
      if (!found) return found.error();
      all += *found ? (*found)->value.str() : "absent";
    }
  return all;
}

reading_way listing(std::uint64_t as_of_ms, bool is_reversed) {
  return of_keys([=](const data_store& store) -> result<std::string> {
    kv::get_by_bucket_request request{.bucket = "b"};
    request.is_reversed = is_reversed;
    for (std::string all;;) {
      const auto page = kv::evaluate(request, store, {timestamp_at(as_of_ms), as_of_ms});
      if (!page) return page.error();
      for (const auto& item : page->response.items) all += item.key + item.value.str();
      if (page->response.continue_after.empty()) return all;
      (is_reversed ? request.before : request.after) = page->response.continue_after;
    }
  });
}

reading_way watching(bool with_extensions) {
  return of_keys([=](const data_store& store) -> result<std::string> {
    kv::changes_request request;
    request.kind = kv::watched_kind::prefix;
    request.with_extensions = with_extensions;
    std::string all;
    for (timestamp after{1}; after < timestamp_at(last_ms);) {
      const auto page = kv::evaluate(request, store, after, timestamp_at(last_ms));
      if (!page) return page.error();
      for (const auto& change : page->changes) all += change.key + change.value.str();
      CAF_REQUIRE(page->upto > after);
      after = page->upto;
    }
    return all;
  });
}

result<std::string> snapshot_of(const data_store& store) {
  std::string all;
  for (const auto view = store.open_snapshot();;) {
    const auto piece = view->next(64 << 10);
    if (!piece) return piece.error();
    all += piece->bytes;
    if (piece->is_last) return all;
  }
}

result<std::string> digest_of(const data_store& store) {
  kv::replica_digest digest;
  for (const auto view = store.open_digest(); !digest.is_done;)
    if (auto damage = view->add_to(digest, 100, 1 << 20)) return *damage;
  return std::to_string(digest.value);
}

// --- the log

void write_log(const store_pointer& disk) {
  const auto log = *raft_log_store::open(disk, nullptr, [](const error& e) { CAF_FAIL(e.message); });
  prng dice(2);
  for (std::uint64_t index = 1; index <= key_count;) {
    raft::log_write write;
    write.state = raft::hard_state{term_id{1}, no_node};
    for (int count = 0; count < 50; ++count, ++index)
      write.entries.push_back({term_id{1}, log_index{index}, raft::entry_kind::command, random_text(dice, 1'000)});
    log->add(partition, write);
    CAF_REQUIRE(!log->commit());
  }
  merge_all(*disk);
}

// At a start, or else for a follower that lags.
reading_way log_reading(bool is_start) {
  return [=](const store_pointer& disk) -> result<std::string> {
    std::optional<error> fatal;
    const auto log = raft_log_store::open(disk, nullptr, [&](const error& e) { fatal = e; });
    if (!log) return log.error();
    if (is_start) {
      const auto found = (*log)->load(partition, log_index{key_count - 1});
      if (!found) return found.error();
      return std::to_string(found->last_index.value) + ' ' + std::to_string(found->log_bytes);
    }
    std::string all;
    for (const auto& entry : (*log)->reader(partition)->read(log_index{1}, log_index{key_count + 1}, SIZE_MAX))
      all += entry.payload.str();
    if (fatal) return *fatal;
    return all;
  };
}

// --- plain cursors

result<std::string> walk(const store_pointer& store, bool is_reversed) {
  std::string all;
  const auto cursor = store->cursor(family::main);
  for (is_reversed ? cursor->seek_before("z") : cursor->seek(""); cursor->is_valid();) {
    all += std::string(cursor->key()) + std::string(cursor->value());
    is_reversed ? cursor->seek_before(std::string(cursor->key())) : cursor->next();
  }
  if (auto damage = cursor->damage()) return *damage;
  return all;
}

}  // namespace

CAF_TEST(no read of keys hides a damaged block) {
  damage_each_block(journal::none, write_keys,
                    {{"a get", of_keys(get_all)},
                     {"a list", listing(last_ms, false)},
                     {"a reversed list", listing(last_ms, true)},
                     {"a watch", watching(false)},
                     {"a full backup", listing(last_ms - key_count / 2, false)},
                     {"a backup of changes", watching(true)},
                     {"a snapshot", of_keys(snapshot_of)},
                     {"a digest", of_keys(digest_of)}});
}

CAF_TEST(no read of the log hides a damaged block) {
  damage_each_block(journal::own, write_log, {{"a start", log_reading(true)}, {"a read for a follower", log_reading(false)}});
}

// RocksDB before 8.7 also forgets an error when it jumps over an erased range, and then shows older values.
CAF_TEST(erased ranges hide no damaged block) {
  const auto write = [](const store_pointer& store) {
    prng dice(3);
    const auto put = [&](std::uint64_t step, std::size_t bytes) {
      const auto batch = store->make_batch();
      for (std::uint64_t number = 0; number < key_count; number += step)
        batch->put(family::main, key_of(number), random_text(dice, bytes));
      CAF_REQUIRE(!store->write(*batch, sync::no));
    };
    put(1, 1'000);
    merge_all(*store);
    const auto erasing = store->make_batch();
    for (std::uint64_t number = 1; number < key_count; number += 7)
      erasing->erase_range(family::main, key_of(number), key_of(number + 3));
    CAF_REQUIRE(!store->write(*erasing, sync::no));
    put(5, 300);
    CAF_REQUIRE(!store->flush());
  };
  damage_each_block(journal::none, write,
                    {{"a walk", [](const store_pointer& store) { return walk(store, false); }},
                     {"a reversed walk", [](const store_pointer& store) { return walk(store, true); }}});
}
