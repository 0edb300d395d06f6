// A store opens whatever a loss of power has left of the last records of its MANIFEST, and refuses damage to those that were
// synced.
#define CAF_SUITE manifest_files
#include "caf/test/unit_test.hpp"

#include <filesystem>
#include <fstream>
#include <map>

#include "persistence/rocksdb/manifest_files.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;
using kahuna::testing::read_file;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t block_bytes = 32 << 10;

// A store's files before its last flush, and what that flush has appended to the MANIFEST. RocksDB has written both.
class flushed_store {
 public:
  // With long keys, the last record reaches into the MANIFEST's second block.
  flushed_store(journal kept, std::size_t key_bytes) : kept_(kept), key_(key_bytes, 'k') {
    auto opened = open_rocksdb({.path = path("live"), .kept = kept, .may_create = true});
    CAF_REQUIRE(opened);
    auto& store = **opened;
    const auto write = [&](const std::string& value) {
      const auto batch = store.make_batch();
      batch->put(family::main, key_, value);
      CAF_REQUIRE(!store.write(*batch, sync::no));
    };
    write("synced");
    CAF_REQUIRE(!store.flush());
    fs::copy(path("live"), path("before"));
    write("last");
    CAF_REQUIRE(!store.flush());
    for (const auto& entry : fs::directory_iterator(path("live")))
      if (entry.path().extension() == ".sst") fs::copy(entry, path("before"), fs::copy_options::skip_existing);
    name_ = read_file(path("live/CURRENT"));
    name_.pop_back();
    synced = read_file(path("before/" + name_));
    last = read_file(path("live/" + name_)).substr(synced.size());
    CAF_REQUIRE(!last.empty());
  }

  // Returns the key's value in a copy of the earlier files that has this MANIFEST, or the error.
  std::string found_with(const std::string& manifest, const std::string& mark = {}) const {
    fs::remove_all(path("trial"));
    fs::copy(path("before"), path("trial"));
    std::ofstream(path("trial/" + name_), std::ios::binary) << manifest;
    if (!mark.empty()) std::ofstream(path("trial/manifest.synced"), std::ios::binary) << mark;
    const auto opened = open_rocksdb({.path = path("trial"), .kept = kept_});
    if (!opened) return std::string(to_string(opened.error().code));
    const auto value = (*opened)->get(family::main, key_);
    return value && *value ? std::string(**value) : "absent";
  }

  // Returns what cut_manifest() leaves of this MANIFEST, or the error. That is much quicker than opening the store.
  std::string cut(const std::string& manifest) const {
    const auto file = path("before/" + name_);
    std::ofstream(file, std::ios::binary) << manifest;
    const auto failure = cut_manifest(path("before"));
    if (!failure) return read_file(file);
    CAF_CHECK(read_file(file) == manifest);
    return std::string(to_string(failure->code));
  }

  std::string mark(const std::string& folder) const { return read_file(path(folder + "/manifest.synced")); }
  std::string ending_in_zeros(std::size_t kept) const {
    return synced + last.substr(0, kept) + std::string(last.size() - kept, '\0');
  }

  std::string synced;
  std::string last;

 private:
  std::string path(const std::string& name) const { return (directory_.path() / name).string(); }

  kahuna::testing::temporary_directory directory_;
  journal kept_;
  std::string key_;
  std::string name_;
};

}  // namespace

CAF_TEST(a store opens with a last record that is torn at any length) {
  for (const auto kept : {journal::none, journal::own}) {
    const flushed_store store(kept, 1);
    CAF_CHECK_EQUAL(store.found_with(store.synced + store.last), "last");
    // A flush writes several records, of which the first has the table.
    std::map<std::size_t, std::string> torn_by_bytes_left;
    for (std::size_t length = 0; length < store.last.size(); ++length) {
      const auto left = store.cut(store.ending_in_zeros(length));
      CAF_CHECK(left.starts_with(store.synced) && (store.synced + store.last).starts_with(left));
      torn_by_bytes_left[left.size()] = store.ending_in_zeros(length);
    }
    for (const auto& [bytes, torn] : torn_by_bytes_left)
      CAF_CHECK_EQUAL(store.found_with(torn), bytes == store.synced.size() ? "synced" : "last");
  }
}

CAF_TEST(the beginning of a last record may be lost while its end survives) {
  const flushed_store store(journal::none, 1);
  for (std::size_t lost = store.last.find_first_not_of('\0') + 1; lost < store.last.size(); ++lost)
    CAF_CHECK(store.cut(store.synced + std::string(lost, '\0') + store.last.substr(lost)) == store.synced);
}

CAF_TEST(a last record may be torn in either of its blocks) {
  const flushed_store store(journal::none, 12'000);
  CAF_REQUIRE(store.synced.size() < block_bytes && store.synced.size() + store.last.size() > block_bytes + 4'096);
  CAF_CHECK_EQUAL(store.found_with(store.synced + store.last, store.mark("live")), "last");
  for (std::size_t page = block_bytes - 4'096; page < store.synced.size() + store.last.size(); page += 4'096) {
    auto torn = store.synced + store.last;
    const auto lost = std::min<std::size_t>(4'096, torn.size() - page);
    torn.replace(page, lost, lost, '\0');
    CAF_CHECK_EQUAL(store.found_with(torn), "synced");
    CAF_CHECK_EQUAL(store.found_with(torn, store.mark("live")), "data_corrupted");
  }
}

CAF_TEST(damage to any synced byte is refused and left as it is) {
  const flushed_store store(journal::none, 1);
  for (std::size_t at = 0; at < store.synced.size(); ++at) {
    auto flipped = store.synced;
    flipped[at] ^= 0x10;
    CAF_CHECK_EQUAL(store.cut(flipped), "data_corrupted");
    CAF_CHECK_EQUAL(store.cut(store.synced.substr(0, at)), "data_corrupted");
  }
}

CAF_TEST(zeros in place of the last synced record are refused) {
  const flushed_store store(journal::none, 1);
  CAF_CHECK_EQUAL(store.found_with(store.ending_in_zeros(0), store.mark("live")), "data_corrupted");
  CAF_CHECK_EQUAL(store.found_with(store.ending_in_zeros(store.last.size() / 2), store.mark("live")), "data_corrupted");
}

CAF_TEST(a torn mark does not keep a store from opening) {
  const flushed_store store(journal::none, 1);
  const auto before = store.mark("before");
  const auto after = store.mark("live");
  for (std::size_t length = 1; length <= after.size(); ++length)
    CAF_CHECK_EQUAL(store.found_with(store.synced + store.last, after.substr(0, length) + before.substr(length)), "last");
}

// RocksDB before 9.5 would go on to delete the compaction's new file, which the MANIFEST names.
CAF_TEST(the process ends before RocksDB learns that a MANIFEST was not written) {
  const testing::temporary_directory folder;
  const auto live = folder.path() / "live", left = folder.path() / "left";
  rocksdb_settings settings{.path = live.string(), .kept = journal::none, .may_create = true};
  // The copy is what the end of the process would leave.
  settings.fatal = [&](const error&) {
    if (!fs::exists(left)) fs::copy(live, left);
  };
  const auto store = *open_rocksdb(settings);
  for (const auto* value : {"first", "last"}) {
    const auto batch = store->make_batch();
    batch->put(family::main, "key", value);
    CAF_REQUIRE(!store->write(*batch, sync::no));
    CAF_REQUIRE(!store->flush());
  }
  fs::remove(live / "manifest.synced");
  fs::create_directory(live / "manifest.synced");
  CAF_CHECK(store->merge(merging::everything).has_value());

  CAF_REQUIRE(fs::exists(left));
  const auto again = open_rocksdb({.path = left.string(), .kept = journal::none});
  CAF_REQUIRE(again.has_value());
  const auto found = (*again)->get(family::main, "key");
  CAF_CHECK(found && *found == "last");
}
