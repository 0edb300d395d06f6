// Space that erased data frees at rest, and the file reserved for a start without room.
#define CAF_SUITE disk_space
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <utility>

#include "core/base/prng.hpp"
#include "persistence/data_store.hpp"
#include "persistence/disk_space.hpp"
#include "persistence/memory_store.hpp"
#include "persistence/rocksdb/info_log.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "persistence/rocksdb/tombstone_space.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/process.hpp"
#include "tests/support/random_bytes.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

constexpr std::uint64_t mib = 1 << 20;

instant at(int seconds) { return instant(std::chrono::seconds(seconds)); }

tombstone_space::measure all_take(std::uint64_t bytes) {
  return [=](const key_range&) { return bytes; };
}

auto open_data(const kahuna::testing::temporary_directory& directory, std::size_t write_buffer_bytes,
               const std::shared_ptr<compaction_room>& room) {
  return open_rocksdb({.path = directory.path().string(),
                       .kept = journal::none,
                       .may_create = true,
                       .write_buffer_bytes = write_buffer_bytes,
                       .room = room});
}

// Writes a file with `count` numbered keys. All such files overlap, and so are merged together.
void add_overlapping_file(ordered_store& store, int first_key, int count, const std::string& value) {
  const auto batch = store.make_batch();
  for (const auto* key : {"a", "z"}) batch->put(family::main, key, "");
  for (int i = 0; i < count; ++i) batch->put(family::main, "key" + std::to_string(first_key + i), value);
  CAF_REQUIRE(!store.write(*batch, sync::no) && !store.flush());
}

// Returns whether the files shrink below `bytes_max` on a disk that has `room_bytes` for compactions at first. Freed space must
// stay free, because RocksDB uses it at once, and may write a file that is larger than the first room.
bool shrinks_below(std::uint64_t bytes_max, ordered_store& store, compaction_room& room, std::uint64_t room_bytes) {
  const auto disk_bytes = store.file_bytes() + room_bytes + mib;
  return kahuna::testing::eventually(std::chrono::seconds(20), [&] {
    room.allow(disk_bytes - std::min(disk_bytes, store.file_bytes()), mib);
    store.compact_what_fits();
    return store.file_bytes() < bytes_max;
  });
}

}  // namespace

CAF_TEST(a part is due for merging when much of it was erased and it is idle) {
  tombstone_space space;
  space.note({"aaaa1", "aaaa2"}, 10 * mib, at(10));
  space.note({"aaaa5", "aaaa7"}, 15 * mib, at(20));
  CAF_CHECK(!space.has_due(all_take(100 * mib), merging::where_due, at(22)));
  // A short disk does not wait for the rest, unless the share is smaller.
  CAF_CHECK(space.has_due(all_take(100 * mib), merging::where_due_when_pressed, at(22)));
  CAF_CHECK(!space.has_due(all_take(101 * mib), merging::where_due_when_pressed, at(22)));
  CAF_CHECK(space.has_due(all_take(101 * mib), merging::at_once, at(20)));
  CAF_CHECK(!space.has_due(all_take(101 * mib), merging::where_due, at(23)));
  CAF_CHECK(space.has_due(all_take(101 * mib), merging::where_due_when_pressed, at(23)));
  const auto due = space.take_due(all_take(100 * mib), merging::where_due, at(23));
  CAF_REQUIRE_EQUAL(due.size(), 1u);
  CAF_CHECK((due[0].range == key_range{"aaaa1", "aaaa7"}));
  CAF_CHECK_EQUAL(due[0].bytes, 25 * mib);
  CAF_CHECK_EQUAL(space.bytes(), 0u);
}

CAF_TEST(a busy part is due after a minute and a small one never) {
  tombstone_space space;
  for (int second = 0; second <= 60; ++second) {
    CAF_CHECK_EQUAL(space.has_due(all_take(0), merging::where_due, at(second)), second == 60);
    space.note({"aaaa", "aaab"}, mib, at(second));
    space.note({"bbbb", "bbbc"}, 100, at(second));
  }
  const auto due = space.take_due(all_take(0), merging::where_due_when_pressed, at(60));
  CAF_REQUIRE_EQUAL(due.size(), 1u);
  CAF_CHECK((due[0].range == key_range{"aaaa", "aaab"}));
  CAF_CHECK_EQUAL(space.bytes(), 6100u);
}

CAF_TEST(parts that are halfway due are merged together with one that is due) {
  tombstone_space space;
  space.note({"aaaa", "aaab"}, 25 * mib, at(1));
  space.note({"bbbb", "bbbc"}, 13 * mib, at(3));
  space.note({"cccc", "cccd"}, 12 * mib, at(1));
  CAF_CHECK(space.take_due(all_take(100 * mib), merging::where_due, at(3)).empty());
  CAF_CHECK_EQUAL(space.take_due(all_take(100 * mib), merging::where_due, at(4)).size(), 2u);
  CAF_CHECK_EQUAL(space.bytes(), 12 * mib);
}

CAF_TEST(what is erased counts once the views that were open before it are closed) {
  tombstone_space space;
  space.note({"aaaa1", "aaaa2"}, mib, at(1));
  const auto first = space.open_view();
  space.note({"aaaa3", "aaaa4"}, 2 * mib, at(2));
  const auto second = space.open_view();
  space.note({"aaaa5", "aaaa6"}, 4 * mib, at(3));
  const auto third = space.open_view();
  space.note({"aaaa7", "aaaa8"}, 8 * mib, at(4));
  space.close_view(second);
  CAF_CHECK_EQUAL(space.bytes(), mib);
  space.close_view(first);
  CAF_CHECK_EQUAL(space.bytes(), 7 * mib);
  space.close_view(third);
  const auto due = space.take_due(all_take(0), merging::where_due, at(7));
  CAF_REQUIRE_EQUAL(due.size(), 1u);
  CAF_CHECK((due[0].range == key_range{"aaaa1", "aaaa8"}));
  CAF_CHECK_EQUAL(due[0].bytes, 15 * mib);
}

CAF_TEST(an open snapshot or digest keeps its state and not the files that merges replace) {
  const kahuna::testing::temporary_directory directory;
  auto opened = open_data(directory, 2 * mib, nullptr);
  CAF_REQUIRE(opened.has_value());
  const std::shared_ptr<ordered_store> files(std::move(*opened));
  auto store = std::move(*data_store::open(files, partition_id{0}, [](const error& e) { CAF_FAIL(e.message); }));
  prng dice(1);
  const auto change = [&](const std::vector<kv::mutation>& sets, const std::vector<kv::removal>& removals) {
    store->apply({store->applied_index() + 1, {}, &sets, &removals});
    store->write_out();
  };
  const auto set = [&](int number, std::size_t bytes) {
    const auto value = kahuna::testing::random_bytes(dice, bytes);
    change({{"k" + std::to_string(number), {0, false, timestamp{1}, timestamp{1}, 0, value}}}, {});
  };
  const auto remove = [&](int number) { change({}, {{"k" + std::to_string(number), 0, false}}); };
  for (int number = 1'000; number < 3'000; number += 2) set(number, 10'000);
  CAF_REQUIRE(!files->merge(merging::everything));
  // The views meet gaps.
  for (int number = 1'100; number < 1'200; number += 2) remove(number);
  store->checkpoint({});
  store->write_out();
  const auto before = files->file_bytes();

  // Returns the digest of the state, which a replica must have too after it has installed the snapshot.
  // Calls `meanwhile` after the third piece.
  const auto read = [&](const std::function<void()>& meanwhile) {
    const auto snapshot = store->open_snapshot();
    const auto digest = store->open_digest();
    const auto copy = std::move(
        *data_store::open(std::make_shared<memory_store>(), partition_id{0}, [](const error& e) { CAF_FAIL(e.message); }));
    const raft::log_start start{{store->applied_index(), term_id{1}}, {}};
    int pieces = 0;
    kv::replica_digest sum;
    for (bool is_last = false; !is_last;) {
      const auto piece = snapshot->next(100'000);
      CAF_REQUIRE(piece && !digest->add_to(sum, 7, mib));
      CAF_REQUIRE(!copy->stage(pieces == 0, piece->bytes));
      is_last = piece->is_last;
      if (++pieces == 3) meanwhile();
    }
    while (!sum.is_done) CAF_REQUIRE(!digest->add_to(sum, 7, mib));
    kv::replica_digest copied;
    CAF_REQUIRE(!copy->install_staged(start) && !copy->open_digest()->add_to(copied, SIZE_MAX, SIZE_MAX));
    CAF_CHECK_EQUAL(sum.records, 950u);
    CAF_CHECK_EQUAL(copied.value, sum.value);
    return sum.value;
  };
  const auto undisturbed = read([] {});
  const auto disturbed = read([&] {
    for (int number = 1'001; number < 3'000; number += 2) set(number, 10);
    for (int number = 1'200; number < 3'000; number += 2) remove(number);
    CAF_REQUIRE(!files->merge(merging::everything));
    CAF_CHECK_LESS(files->file_bytes(), before + mib);
    CAF_CHECK(!files->is_compaction_due(merging::at_once));
  });
  CAF_CHECK_EQUAL(disturbed, undisturbed);
  CAF_CHECK(!files->merge(merging::at_once));
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(20), [&] { return files->file_bytes() < mib; }));
}

CAF_TEST(the spare file reserves disk space until it is removed) {
  const kahuna::testing::temporary_directory directory;
  const spare_file spare(directory.path().string());
  CAF_CHECK(!spare.exists() && !spare.remove());
  if (!spare.make(8 * mib)) {
    CAF_MESSAGE("skipped: this file system can't take place for a file that is not written");
    return;
  }
  CAF_CHECK(spare.exists());
  CAF_CHECK_EQUAL(std::filesystem::file_size(directory.path() / spare_file::name), 8 * mib);
  CAF_CHECK(spare.remove() && !spare.exists());
  // More than there is: no file remains.
  CAF_CHECK(!spare.make(space_of(directory.path().string())->total_bytes * 2) && !spare.exists());
}

CAF_TEST(disk space of collected versions is freed at idle times) {
  const kahuna::testing::temporary_directory directory;
  auto opened = open_rocksdb({.path = directory.path().string(),
                              .kept = journal::none,
                              .may_create = true,
                              .write_buffer_bytes = 2 << 20,
                              .nearby = data_store_writes});
  CAF_REQUIRE(opened.has_value());
  const std::shared_ptr<ordered_store> files(std::move(*opened));
  auto store = std::move(*data_store::open(files, partition_id{0}, [](const error& e) { CAF_FAIL(e.message); }));
  prng dice(1);
  std::string noise(200'000, '\0');
  std::vector<kv::removal> old;
  for (std::int64_t revision = 0; revision < 50; ++revision) {
    for (auto& byte : noise) byte = static_cast<char>(dice.below(256));
    const std::vector<kv::mutation> set{{"k", {revision, false, timestamp{1}, timestamp{1}, 0, noise}}};
    store->apply({store->applied_index() + 1, {}, &set});
    if (revision < 49) old.push_back({"k", revision, false});
  }
  store->write_out();
  CAF_REQUIRE(!files->flush());
  const auto before = files->file_bytes();
  CAF_CHECK_GREATER(before, 9'000'000u);
  CAF_CHECK(!files->is_compaction_due(merging::where_due));

  // One at a time, like large versions.
  const std::vector<kv::mutation> nothing;
  for (const auto& version : old) {
    const std::vector<kv::removal> one{version};
    store->apply({store->applied_index() + 1, {}, &nothing, &one});
  }
  CAF_REQUIRE(
      kahuna::testing::eventually(std::chrono::seconds(20), [&] { return files->is_compaction_due(merging::where_due); }));
  CAF_CHECK(!files->merge(merging::where_due));
  CAF_CHECK(!files->is_compaction_due(merging::where_due));
  CAF_CHECK_LESS(files->file_bytes(), 1'000'000u);
  const auto latest = store->latest("k");
  CAF_REQUIRE(latest && latest->has_value());
  CAF_CHECK_EQUAL((*latest)->revision, 49);
  CAF_CHECK(files->write_pressure() == store_pressure::none);
}

CAF_TEST(files are not merged where there is no room for the new ones) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  auto opened = open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .room = room});
  CAF_REQUIRE(opened.has_value());
  for (int file = 0; file < 2; ++file) {
    const auto batch = (*opened)->make_batch();
    for (int i = 0; i < 100; ++i)
      batch->put(family::main, "key" + std::to_string(i), std::string(10'000, static_cast<char>('a' + file)));
    CAF_REQUIRE(!(*opened)->write(*batch, sync::no));
    CAF_REQUIRE(!(*opened)->flush());
  }
  room->allow(3 * mib, 2 * mib);
  CAF_CHECK((*opened)->merge(merging::everything).has_value());
  room->allow(30 * mib, 2 * mib);
  CAF_CHECK(!(*opened)->merge(merging::everything));
  CAF_CHECK_LESS((*opened)->file_bytes(), 1'200'000u);
}

CAF_TEST(compacted files are deleted gradually unless the compaction was ordered) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  room->allow(10'000 * mib, mib);
  auto opened = open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .room = room});
  CAF_REQUIRE(opened.has_value());
  const auto write_files = [&](int count) {
    for (int file = 0; file < count; ++file) {
      const auto batch = (*opened)->make_batch();
      for (int i = 0; i < 16; ++i) batch->put(family::window, "key" + std::to_string(i), std::string(mib, 'v'));
      CAF_REQUIRE(!(*opened)->write(*batch, sync::no));
      CAF_REQUIRE(!(*opened)->flush());
    }
  };
  const auto has_trash = [&] {
    for (const auto& file : std::filesystem::directory_iterator(directory.path()))
      if (file.path().extension() == ".trash") return true;
    return false;
  };
  write_files(2);
  CAF_REQUIRE(!(*opened)->merge(merging::everything));
  CAF_CHECK(!has_trash());
  // RocksDB compacts four new files of this family by itself.
  write_files(4);
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(30), has_trash));
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(30), [&] { return !has_trash(); }));
}

CAF_TEST(a store takes writes after its files have grown by more than was last seen free) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  auto opened = open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .room = room});
  CAF_REQUIRE(opened.has_value());
  // As if it was seen while the file was nearly written.
  room->allow(mib, mib / 2);
  for (const auto* key : {"a", "b"}) {
    const auto batch = (*opened)->make_batch();
    batch->put(family::main, key, std::string(2 * mib, 'v'));
    CAF_CHECK(!(*opened)->write(*batch, sync::no));
    CAF_CHECK(!(*opened)->flush());
  }
}

CAF_TEST(a store goes on if its warnings find no room and does not count refused merges) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  auto opened = open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true, .room = room});
  CAF_REQUIRE(opened.has_value());
  const auto warnings = directory.path() / "LOG";
  std::filesystem::remove(warnings);
  std::filesystem::create_symlink("/dev/full", warnings);
  // RocksDB wants to merge the fourth file, and warns every second that there is no room.
  for (int file = 0; file < 6; ++file) {
    room->allow(mib, mib);
    const auto batch = (*opened)->make_batch();
    for (const auto* key : {"a", "z"}) batch->put(family::window, key, std::string(mib, 'v'));
    CAF_REQUIRE(!(*opened)->write(*batch, sync::no) && !(*opened)->flush());
  }
  std::filesystem::remove(warnings);
  CAF_REQUIRE(kahuna::testing::eventually(std::chrono::seconds(20), [&] { return std::filesystem::exists(warnings); }));
  CAF_CHECK(!(*opened)->is_merging());
}

CAF_TEST(the file of warnings is replaced when it is large) {
  const kahuna::testing::temporary_directory directory;
  info_log_file warnings(directory.path().string());
  const std::string text(1'000, 'w');
  for (int line = 0; line < 3'000; ++line) rocksdb::Warn(&warnings, "%s", text.c_str());
  rocksdb::Info(&warnings, "not a warning");
  rocksdb::Warn(&warnings, "number %d", 7);
  CAF_CHECK_LESS(std::filesystem::file_size(directory.path() / "LOG"), mib);
  CAF_CHECK_LESS(std::filesystem::file_size(directory.path() / "LOG.old"), mib + 2'000);
  std::ifstream file(directory.path() / "LOG");
  std::string before;
  std::string last;
  for (std::string line; std::getline(file, line);) before = std::exchange(last, line);
  CAF_CHECK(before.ends_with(text));
  CAF_CHECK(last.ends_with("Z [WARN] number 7"));
}

CAF_TEST(erased entries of a busy log are merged on request) {
  const kahuna::testing::temporary_directory directory;
  auto opened = open_rocksdb({.path = directory.path().string(), .may_create = true});
  CAF_REQUIRE(opened.has_value());
  auto& log = **opened;
  const auto entries = log.make_batch();
  entries->put(family::main, "aaaa1", std::string(4 * mib, 'v'));
  CAF_REQUIRE(!log.write(*entries, sync::no) && !log.flush());
  const auto erasure = log.make_batch();
  erasure->erase_range(family::main, "aaaa0", "aaaa2");
  CAF_REQUIRE(!log.write(*erasure, sync::no));
  log.note_erased({"aaaa0", "aaaa2"}, log.file_bytes());
  CAF_CHECK(!log.merge(merging::at_once));
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(20), [&] { return log.file_bytes() < mib && !log.is_merging(); }));
}

CAF_TEST(files are compressed step by step where the first two levels do not fit into the room) {
  // The smaller room is below the usual size of level 1, which is 2 MiB here. It must hold one file, and RocksDB's own
  // compactions make files of up to 1.2 MiB.
  for (const auto room_bytes : {3 * mib / 2, 6 * mib}) {
    const kahuna::testing::temporary_directory directory;
    const auto room = std::make_shared<compaction_room>();
    auto opened = open_data(directory, 256 << 10, room);
    CAF_REQUIRE(opened.has_value());
    auto& store = **opened;
    const std::string value(100'000, 'v');
    for (int file = 0; file < 130; ++file) {
      room->allow(mib, mib);
      add_overlapping_file(store, file, 1, value);
      store.compact_what_fits();
    }
    CAF_CHECK_GREATER(store.file_bytes(), 12 * mib);
    // Levels 0 and 1 may each rest just below 2 MiB. Sixteen more files make level 0 due, and by then 8 MiB are free.
    CAF_CHECK(shrinks_below(4 * mib + mib / 8, store, *room, room_bytes));
    for (int file = 0; file < 16; ++file) add_overlapping_file(store, 0, 0, "");
    CAF_CHECK(shrinks_below(3 * mib, store, *room, 8 * mib));
    for (int file = 0; file < 130; ++file) {
      const auto found = store.get(family::main, "key" + std::to_string(file));
      CAF_CHECK(found.has_value() && *found == value);
    }
  }
}

CAF_TEST(one large file of level 0 is compressed where it fits into the room only without level 1) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  auto opened = open_data(directory, 256 << 10, room);
  CAF_REQUIRE(opened.has_value());
  auto& store = **opened;
  const std::string value(100'000, 'v');
  int keys = 0;
  const auto add_file = [&](int values) {
    add_overlapping_file(store, keys, values, value);
    keys += values;
  };
  // RocksDB merges these sixteen files into level 1.
  add_file(1);
  const auto first = store.table_files().at(0);
  for (int file = 1; file < 16; ++file) add_file(1);
  CAF_REQUIRE(kahuna::testing::eventually(std::chrono::seconds(20), [&] { return !std::filesystem::exists(first); }));
  room->allow(7 * mib, mib);
  add_file(52);
  CAF_CHECK(shrinks_below(3 * mib, store, *room, 6 * mib));
  for (int key = 0; key < keys; ++key) {
    const auto found = store.get(family::main, "key" + std::to_string(key));
    CAF_CHECK(found.has_value() && *found == value);
  }
}

CAF_TEST(writes do not wait for files that there is no room to merge) {
  const kahuna::testing::temporary_directory directory;
  const auto room = std::make_shared<compaction_room>();
  auto opened = open_data(directory, 1 << 20, room);
  CAF_REQUIRE(opened.has_value());
  auto& store = **opened;
  prng dice(1);
  std::string noise(100'000, '\0');
  const auto add_file = [&](int number) {
    for (auto& byte : noise) byte = static_cast<char>(dice.below(256));
    add_overlapping_file(store, number % 20, 1, noise);
  };
  // The store would lag from 20 files on its first level on.
  for (int file = 0; file < 60; ++file) {
    room->allow(mib, mib);
    add_file(file);
    store.compact_what_fits();
  }
  CAF_CHECK(store.write_pressure() == store_pressure::none);
  CAF_CHECK_GREATER(store.file_bytes(), 5'900'000u);
  // Too little to merge all at once.
  CAF_CHECK(shrinks_below(3'000'000u, store, *room, 3 * mib));
  const auto last = store.get(family::main, "key19");
  CAF_CHECK(last.has_value() && *last == noise);
}
