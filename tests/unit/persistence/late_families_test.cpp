// Families unknown to older programs begin with their first write: until then an upgrade can be undone. Also such programs'
// directories.
#define CAF_SUITE late_families
#include <rocksdb/db.h>

#include <filesystem>

#include "caf/test/unit_test.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/data_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

std::shared_ptr<ordered_store> open_data(const std::string& path) {
  auto opened = open_rocksdb({.path = path, .kept = journal::none, .may_create = true, .nearby = data_store_writes});
  if (!opened) CAF_FAIL(opened.error().message);
  return std::move(*opened);
}

// Like a program of format level 3.
std::string opened_by_older_program(const std::string& path) {
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const auto* name : {"default", "window", "meta", "transaction"})
    families.emplace_back(name, rocksdb::ColumnFamilyOptions());
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  const auto status = rocksdb::DB::Open(rocksdb::DBOptions(), path, families, &handles, &opened);
  const std::unique_ptr<rocksdb::DB> db(opened);
  for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  return status.ToString();
}

void put(ordered_store& store, family f, const std::string& key) {
  const auto batch = store.make_batch();
  batch->put(f, key, "v");
  CAF_REQUIRE(!store.write(*batch, persistence::sync::no));
}

bool has(const ordered_store& store, family f, const std::string& key) {
  const auto found = store.get(f, key);
  CAF_REQUIRE(found.has_value());
  const auto cursor = store.cursor(f);
  cursor->seek(key);
  CAF_CHECK_EQUAL(cursor->is_valid(), found->has_value());
  return found->has_value();
}

}  // namespace

CAF_TEST(an older program goes on with a store until something is written to the new families) {
  const kahuna::testing::temporary_directory directory;
  const auto path = (directory.path() / "data").string();
  {
    const auto store = open_data(path);
    put(*store, family::main, "key 1");
    // Nothing to read or erase.
    CAF_CHECK(!has(*store, family::change, "key 1"));
    const auto batch = store->make_batch();
    batch->erase(family::change, "key 1");
    batch->erase_range(family::session, "a", "b");
    CAF_REQUIRE(!store->write(*batch, persistence::sync::no));
    CAF_REQUIRE(!store->flush());
  }
  CAF_CHECK_EQUAL(opened_by_older_program(path), "OK");
  {
    const auto store = open_data(path);
    put(*store, family::change, "key 2");
    CAF_CHECK(has(*store, family::change, "key 2"));
    put(*store, family::main, "key 3");
    CAF_REQUIRE(!store->flush());
    put(*store, family::change, "key 4");
  }
  // The older program reports damage, so the level must be recorded by then.
  CAF_CHECK(opened_by_older_program(path).contains("Column families not opened"));
  const auto store = open_data(path);
  CAF_CHECK(has(*store, family::main, "key 1"));
  CAF_CHECK(has(*store, family::change, "key 2"));
  CAF_CHECK(has(*store, family::main, "key 3"));
  CAF_CHECK(!has(*store, family::change, "key 4"));
  CAF_CHECK(!has(*store, family::session, "key 2"));
}

CAF_TEST(data of older levels gets a list of changes that begins after it) {
  for (const auto* level : {"level-1", "level-2"}) {
    CAF_MESSAGE(level);
    const kahuna::testing::temporary_directory directory;
    const auto golden = std::string(KAHUNA_SOURCE_DIR "/tests/golden/") + level + "/data.tar.gz";
    const auto unpacked = kahuna::testing::run({"/bin/tar", "-xzf", golden, "-C", directory.path().string()});
    CAF_REQUIRE_EQUAL(unpacked.status, 0);
    const auto path = (directory.path() / "data").string();
    auto looked = data_directory::inspect(path);
    if (!looked) CAF_FAIL(looked.error().message);
    const auto known = looked.value();
    CAF_REQUIRE(known.has_value());
    timestamp last;
    for (int times = 0; times < 2; ++times) {
      auto result = data_directory::open(path, *known, [](const error& e) { CAF_FAIL(e.message); });
      if (!result) CAF_FAIL(result.error().message);
      const auto& here = result.value();
      for (std::uint32_t id = 0; id < known->newest.partitions; ++id) {
        const auto opened = data_store::open(here->data(), partition_id{id}, [](const error& e) { CAF_FAIL(e.message); });
        if (!opened) CAF_FAIL(opened.error().message);
        auto& store = **opened;
        const auto sessions = store.load_sessions();
        CAF_REQUIRE(sessions.has_value());
        CAF_CHECK(sessions->parts.empty());
        const auto before = store.applied_stamp();
        CAF_CHECK(times == 1 || store.changes_since() == before);
        last = std::max(last, before) + 1;
        const std::vector<kv::mutation> written{{"k", {1'000, false, last, last, 0, shared_bytes("v")}}};
        store.apply({store.applied_index() + 1, last, &written});
        store.checkpoint({});
        store.write_out();
        int seen = 0;
        CAF_CHECK(!store.walk_changes({}, last, [&](const kv::change_row& row) {
          ++seen;
          CAF_CHECK_EQUAL(row.key, "k");
          return true;
        }));
        CAF_CHECK_EQUAL(seen, times + 1);
        CAF_CHECK_LESS(store.changes_since(), last);
      }
      CAF_REQUIRE(!here->data()->flush());
    }
  }
}
