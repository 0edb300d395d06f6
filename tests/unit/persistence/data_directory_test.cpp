#define CAF_SUITE data_directory
#include "caf/test/unit_test.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "messages/codec/portable_archive.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/rocksdb/journal_end.hpp"
#include "persistence/record.hpp"
#include "tests/support/process.hpp"
#include "tests/support/random_bytes.hpp"

using namespace kahuna;
using namespace kahuna::persistence;
namespace fs = std::filesystem;

namespace {

struct fixture {
  fixture() {
    id.node = node_id{1};
    id.incarnation = 42;
    id.map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 16, 2);
    id.newest = id.map;
  }

  std::string path() const { return (directory.path() / "data").string(); }

  open_result<std::unique_ptr<data_directory>> open() {
    return data_directory::open(path(), id, [](const error& e) { CAF_FAIL(e.message); });
  }
  std::unique_ptr<data_directory> opened() {
    auto result = open();
    if (!result) CAF_FAIL(result.error().message);
    return std::move(result.value());
  }

  // "new", "known", "usage: …" or "damage: …"
  std::string look() const {
    const auto result = data_directory::inspect(path());
    if (!result) return (result.error().is_damage ? "damage: " : "usage: ") + result.error().message;
    return result.value() ? "known" : "new";
  }

  void write_file(const std::string& name, const std::string& bytes) { std::ofstream(path() + '/' + name, std::ios::binary) << bytes; }

  kahuna::testing::temporary_directory directory;
  identity id;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(data_directory_tests, fixture)

CAF_TEST(damaged data is put aside as a whole and its place is free) {
  opened();
  CAF_CHECK(!data_directory::put_aside(path()));
  CAF_CHECK_EQUAL(look(), "new");
  const auto aside = path() + '/' + data_directory::damaged_name;
  const auto inspected = data_directory::inspect(aside);
  CAF_REQUIRE(inspected.value().has_value());
  CAF_CHECK_EQUAL(inspected.value()->incarnation, 42u);
  // The new data stays when the old goes.
  id.incarnation = 43;
  opened();
  while (!data_directory::delete_damaged(path())) continue;
  CAF_CHECK(!fs::exists(aside));
  CAF_CHECK_EQUAL(look(), "known");
}

CAF_TEST(five members have memtables of different sizes within the bounds of memory and disk) {
  constexpr std::size_t mib = 1 << 20;
  // Either of the two allows 1 MiB.
  for (const auto& [reserve, memtable] : {std::pair{64 * mib, mib}, std::pair{32 * mib, 32 * mib}}) {
    std::set<std::size_t> sizes;
    for (id.node = node_id{1}; id.node <= node_id{5}; ++id.node) {
      fs::remove_all(path());
      const auto made = data_directory::open(path(), id, {}, reserve, nullptr, {}, {}, {.write_buffer_bytes = memtable});
      sizes.insert(made.value()->memtable_bytes());
    }
    CAF_CHECK_EQUAL(sizes.size(), 5u);
    CAF_CHECK_EQUAL(*sizes.begin(), mib / 4 * 3);
    CAF_CHECK_EQUAL(*sizes.rbegin(), mib);
  }
}

CAF_TEST(a compaction that is due at a start waits until the free space is known) {
  constexpr std::uint64_t mib = 1 << 20;
  {
    const auto files = opened();
    files->room()->allow(mib, mib);
    for (std::uint64_t number = 0; number < 18; ++number) {
      prng dice(number);
      const auto batch = files->data()->make_batch();
      for (const auto* key : {"a", "z"}) batch->put(family::main, key, kahuna::testing::random_bytes(dice, mib / 2));
      CAF_REQUIRE(!files->data()->write(*batch, sync::no) && !files->data()->flush());
    }
  }
  const auto files = opened();
  const auto is_compacted = [&] { return files->data()->file_bytes() < 3 * mib; };
  CAF_CHECK(!kahuna::testing::eventually(std::chrono::milliseconds(500), is_compacted));
  files->room()->allow(100 * mib, mib);
  CAF_CHECK(kahuna::testing::eventually(std::chrono::seconds(60), is_compacted));
}

CAF_TEST(small memtables leave no more dropped entries in the log than large ones) {
  // With this reserve, a node keeps 2 MiB of entries, and may have memtables of 1 MiB.
  constexpr std::uint64_t mib = 1 << 20, entry_bytes = 16 << 10, kept = 2 * mib / entry_bytes;
  const auto made = data_directory::open(path(), id, {}, 32 * mib, nullptr, {}, {}, {.write_buffer_bytes = mib / 8});
  const auto& files = *made.value();
  files.room()->allow(10'000 * mib, mib);
  for (std::uint64_t index = 1; index <= 6 * kept; ++index) {
    raft::log_write write;
    write.entries = {{term_id{1}, log_index{index}, raft::entry_kind::command, shared_bytes(std::string(entry_bytes, 'x'))}};
    if (index > kept && index % 32 == 0) write.start = {{log_index{index - kept}, term_id{1}}, {}};
    files.log()->add(partition_id{0}, write);
    CAF_REQUIRE(!files.log()->commit());
  }
  CAF_CHECK(testing::eventually(std::chrono::seconds(20), [&] { return files.log_files()->file_bytes() < 6 * mib; }));
}

CAF_TEST(a crash while damaged data is put aside leaves its identity) {
  opened();
  const auto aside = path() + '/' + data_directory::damaged_name;
  // An earlier one, which was not deleted yet.
  fs::create_directory(aside);
  fs::copy(path() + "/identity", aside + "/identity");
  CAF_CHECK(!data_directory::put_aside(path()));
  fs::rename(aside + "/identity", path() + "/identity");
  CAF_CHECK_EQUAL(look(), "known");
  CAF_CHECK(!data_directory::put_aside(path()));
  CAF_CHECK_EQUAL(look(), "new");
  CAF_CHECK(fs::exists(aside + "/log") && fs::exists(aside + "/data") && fs::exists(aside + "/identity"));
}

CAF_TEST(the note of a rejoin is kept and a damaged one counts as none) {
  opened();
  CAF_CHECK(data_directory::inspect_rejoin(path()) == rejoin_note{});
  const rejoin_note note{42, "a record", true, 5, 7};
  CAF_CHECK(!data_directory::remember(path(), note));
  CAF_CHECK(data_directory::inspect_rejoin(path()) == note);
  write_file("rejoin", "nonsense");
  CAF_CHECK(data_directory::inspect_rejoin(path()) == rejoin_note{});
}

CAF_TEST(looking writes nothing) {
  CAF_CHECK_EQUAL(look(), "new");
  CAF_CHECK(!fs::exists(path()));
  fs::create_directory(path());
  CAF_CHECK_EQUAL(look(), "new");
  CAF_CHECK(fs::is_empty(path()));
}

CAF_TEST(it is made for its user alone and one that others can read is closed) {
  const auto umask_before = ::umask(0);
  CAF_CHECK(!opened()->is_open_to_others());
  ::umask(umask_before);
  CAF_CHECK(fs::status(path()).permissions() == fs::perms::owner_all);
  const auto open_up = [&] {
    for (const auto* name : {"", "/log", "/data", "/log.synced"}) fs::permissions(path() + name, fs::perms::all);
  };
  open_up();
  const auto directory = opened();
  for (const auto* name : {"", "/log", "/data", "/log.synced"})
    CAF_CHECK(fs::status(path() + name).permissions() == fs::perms::owner_all);
  CAF_CHECK(!directory->is_open_to_others());
  // As Kubernetes mounts a volume.
  fs::permissions(path(), fs::perms::all);
  CAF_CHECK(!directory->is_open_to_others());
  // As on a file system that ignores modes.
  open_up();
  CAF_CHECK(directory->is_open_to_others());
}

CAF_TEST(data stays secured while damaged data is replaced) {
  opened();
  CAF_CHECK(!data_directory::was_secured(path()));
  CAF_REQUIRE(!data_directory::remember_secured(path()));
  CAF_REQUIRE(!data_directory::put_aside(path()));
  CAF_CHECK_EQUAL(look(), "new");
  opened();
  CAF_CHECK(data_directory::was_secured(path()));
}

CAF_TEST(the newest map is kept beside the one of the start) {
  auto newest = id.map;
  ++newest.version;
  newest.members[1].state = routing::member_state::leaving;
  {
    const auto made = opened();
    CAF_REQUIRE(!made->remember(newest));
  }
  const auto found = data_directory::inspect(path()).value();
  CAF_REQUIRE(found.has_value());
  CAF_CHECK(found->map == id.map);
  CAF_CHECK(found->newest == newest);
  CAF_CHECK(found->is_founder);
  // What is given at a later start does not take its place.
  {
    const auto again = opened();
    ++newest.version;
    CAF_REQUIRE(!again->remember(newest));
  }
  CAF_CHECK(data_directory::inspect(path()).value()->newest == newest);
}

CAF_TEST(the record of users and rights is kept for its owner alone) {
  const auto kept = [&] {
    const auto found = data_directory::inspect_access(path());
    return found ? std::optional(*found) : std::nullopt;
  };
  CAF_CHECK(kept() == access::access_record{});
  access::access_record newest;
  newest.version = 3;
  newest.users.push_back({"ann"});
  const auto umask_before = ::umask(0);
  CAF_CHECK(!opened()->remember(newest));
  ::umask(umask_before);
  CAF_CHECK(kept() == newest);
  CAF_CHECK(fs::status(path() + "/access").permissions() == (fs::perms::owner_read | fs::perms::owner_write));
  CAF_CHECK_EQUAL(look(), "known");
  // Users who were removed must not come back because nobody can read that.
  write_file("access", "rubbish");
  CAF_CHECK(!kept());
}

CAF_TEST(an identity of before there were changes is read) {
  fs::create_directory(path());
  // Class versions 0 throughout: node 1, incarnation 42, and a map of two members and two partitions.
  const std::string old("\x00\x01\x01\x2a\x00\x09\x02\x02\x02\x00\x01\x02n1\x03h:1\x00\x02\x02n2\x03h:2\x01", 28);
  auto record = old;
  seal("identity", record);
  write_file("identity", record);
  const auto looked = data_directory::inspect(path());
  if (!looked) CAF_FAIL(looked.error().message);
  const auto& found = looked.value();
  CAF_REQUIRE(found.has_value());
  CAF_CHECK_EQUAL(found->incarnation, 42u);
  CAF_CHECK(found->is_founder);
  CAF_CHECK(found->map == found->newest);
  CAF_CHECK(found->map.placements[1].voters == (std::vector{node_id{1}, node_id{2}}));
}

CAF_TEST(what was made is known and keeps what was written) {
  {
    const auto made = opened();
    raft::log_write write;
    write.state = raft::hard_state{term_id{5}, node_id{2}};
    made->log()->add(partition_id{0}, write);
    CAF_REQUIRE(!made->log()->commit());
  }
  CAF_CHECK_EQUAL(look(), "known");
  const auto found = data_directory::inspect(path()).value();
  CAF_REQUIRE(found.has_value());
  CAF_CHECK_EQUAL(found->incarnation, 42u);
  CAF_CHECK(found->map == id.map);
  const auto again = opened();
  CAF_CHECK((again->log()->load(partition_id{0}, {})->state == raft::hard_state{term_id{5}, node_id{2}}));
}

CAF_TEST(only a directory whose node never voted is given up) {
  const auto give_up = [&] {
    return data_directory::give_up_unused(path(), id, [](const error& e) { CAF_FAIL(e.message); }).value();
  };
  static_cast<void>(opened());
  CAF_CHECK(give_up());
  CAF_CHECK_EQUAL(look(), "new");
  {
    const auto made = opened();
    raft::log_write write;
    write.state = raft::hard_state{term_id{1}, no_node};
    made->log()->add(partition_id{15}, write);
    CAF_REQUIRE(!made->log()->commit());
  }
  CAF_CHECK(!give_up());
  CAF_CHECK_EQUAL(look(), "known");
}

// Its journal alone can't tell it from one that was torn before its sync.
CAF_TEST(a damaged last batch is refused where it was synced) {
  const auto batch = [](data_directory& here, std::uint64_t term) {
    raft::log_write write;
    write.state = raft::hard_state{term_id{term}, node_id{2}};
    here.log()->add(partition_id{0}, write);
    CAF_REQUIRE(!here.log()->commit());
  };
  const auto crashed = directory.path() / "crashed";
  for (const bool is_noted : {true, false}) {
    fs::remove_all(path());
    {
      const auto running = opened();
      batch(*running, 5);
      running->log()->note_commit();
      batch(*running, 6);
      if (is_noted) running->log()->note_commit();
      fs::remove_all(crashed);
      fs::copy(path(), crashed, fs::copy_options::recursive);
    }
    fs::remove_all(path());
    fs::rename(crashed, path());
    for (const auto& file : fs::directory_iterator(path() + "/log")) {
      if (file.path().extension() != ".log") continue;
      auto bytes = kahuna::testing::read_file(file.path().string());
      const auto end = end_of_journal(bytes).value_or(0);
      if (end == 0) continue;
      bytes[end - 1] = static_cast<char>(bytes[end - 1] ^ 1);
      std::ofstream(file.path(), std::ios::binary) << bytes;
    }
    const auto again = open();
    CAF_CHECK_EQUAL(!again.has_value(), is_noted);
    if (is_noted)
      CAF_CHECK(again.error().is_damage);
    else
      CAF_CHECK((again.value()->log()->load(partition_id{0}, {})->state == raft::hard_state{term_id{5}, node_id{2}}));
  }
}

CAF_TEST(one node at a time) {
  const auto first = opened();
  const auto second = open();
  const auto* refused = second ? nullptr : &second.error();
  CAF_REQUIRE(refused != nullptr);
  CAF_CHECK(!refused->is_damage);
  CAF_CHECK(refused->message.find("another node runs") != std::string::npos);
}

CAF_TEST(foreign directories and files are refused and left alone) {
  fs::create_directory(path());
  write_file("thesis.txt", "precious");
  CAF_CHECK(look().find("usage: ") == 0);
  CAF_CHECK(!open().has_value());
  CAF_CHECK_EQUAL(kahuna::testing::read_file(path() + "/thesis.txt"), "precious");
  fs::remove_all(path());
  std::ofstream(path()) << "a file";
  CAF_CHECK(look().find("usage: ") == 0);
}

CAF_TEST(a directory whose making was cut off is made anew) {
  fs::create_directory(path());
  auto half = id;
  half.is_complete = false;
  write_file("identity", encode_record("identity", half));
  fs::create_directory(path() + "/log");
  write_file("log/CURRENT", "half written");
  CAF_CHECK_EQUAL(look(), "new");
  opened().reset();
  CAF_CHECK_EQUAL(look(), "known");
}

CAF_TEST(a missing or damaged identity beside data is damage) {
  opened().reset();
  const auto bytes = kahuna::testing::read_file(path() + "/identity");
  fs::remove(path() + "/identity");
  CAF_CHECK(look().find("damage: ") == 0);
  auto flipped = bytes;
  flipped[3] = static_cast<char>(flipped[3] ^ 16);
  write_file("identity", flipped);
  CAF_CHECK(look().find("damage: ") == 0);
  auto newer = id;
  newer.is_complete = true;
  newer.format_version = format_level_max + 1;
  write_file("identity", encode_record("identity", newer));
  CAF_CHECK(look().find("usage: ") == 0);
  CAF_CHECK(look().find("newer") != std::string::npos);
}

CAF_TEST(a map of a newer format level is kept next to an identity that older programs can read) {
  auto directory = opened();
  auto newest = id.newest;
  newest.version = 5;
  CAF_REQUIRE(!directory->remember(newest));
  const auto bytes = kahuna::testing::read_file(path() + "/identity");
  const auto found = decode_record<identity>("identity", bytes);
  CAF_REQUIRE(found.has_value());
  CAF_CHECK_EQUAL(found->format_version, format_level_min);
  CAF_CHECK_EQUAL(bytes, encode_record("identity", *found, 1));
  const auto looked = data_directory::inspect(path());
  CAF_CHECK(looked.value()->newest == newest);
  directory.reset();
  const auto map = kahuna::testing::read_file(path() + "/newest-map");
  write_file("newest-map", map.substr(1));
  CAF_CHECK(look().find("damage: ") == 0);
  fs::remove(path() + "/newest-map");
  CAF_CHECK(look().find("damage: ") == 0);
}

CAF_TEST(a file system of its own may be the data directory) {
  fs::create_directories(path() + "/lost+found");
  opened().reset();
  CAF_CHECK(data_directory::inspect(path()).value().has_value());
}

CAF_TEST(a part that is gone is damage) {
  for (const std::string part : {"log", "data", "log.synced"}) {
    CAF_MESSAGE(part);
    fs::remove_all(path());
    opened().reset();
    fs::remove_all(path() + '/' + part);
    const auto result = open();
    const auto* failure = result ? nullptr : &result.error();
    CAF_REQUIRE(failure != nullptr);
    CAF_CHECK(failure->is_damage);
    CAF_CHECK(failure->message.find(part) != std::string::npos);
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
