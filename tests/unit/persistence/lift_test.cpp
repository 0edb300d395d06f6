// Data of earlier releases is lifted where it is opened.
#define CAF_SUITE lift
#include <filesystem>

#include "caf/test/unit_test.hpp"
#include "core/routing/history_rules.hpp"
#include "core/routing/membership/formation.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/data_store.hpp"
#include "persistence/migration/lift.hpp"
#include "persistence/record.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

// Returns the path of the data directory.
std::string unpack(int level, const kahuna::testing::temporary_directory& directory) {
  const auto golden = KAHUNA_SOURCE_DIR "/tests/golden/level-" + std::to_string(level) + "/data.tar.gz";
  CAF_REQUIRE_EQUAL(kahuna::testing::run({"/bin/tar", "-xzf", golden, "-C", directory.path().string()}).status, 0);
  return (directory.path() / "data").string();
}

routing::partition_map lifted(format_level level, std::uint64_t version) {
  auto map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 4, 2);
  map.level = map.noted_level = level;
  map.version = version;
  return decode_stored_map(messages::encode(map, level == format_level_first ? level : format_level_max)).value();
}

}  // namespace

CAF_TEST(a stored map of any level is lifted) {
  const auto timed = routing::first_version_of(1'700'000'000'000);
  for (format_level level = format_level_first; level <= format_level_min; ++level) {
    const auto map = lifted(level, timed);
    CAF_CHECK(map.level == format_level_min && map.noted_level == format_level_min && map.version == timed);
    CAF_CHECK_EQUAL(map.is_lifted, level < format_level_min);
    // Only a cluster that was still to get the default rules has them.
    CAF_CHECK_EQUAL(map.history.rules == routing::default_rules(), level == format_level_first);
  }
  const auto first = lifted(format_level_first, 1);
  CAF_CHECK(first.is_lifted && first.history.rules.empty());
}

CAF_TEST(a directory is lifted by opening it and not by inspecting it) {
  for (int level = format_level_first; level <= format_level_min; ++level) {
    CAF_MESSAGE("level " << level);
    const kahuna::testing::temporary_directory directory;
    const auto path = unpack(level, directory);
    const auto stored_level = [&] {
      return decode_record<identity>("identity", kahuna::testing::read_file(path + "/identity"))->format_version;
    };
    const auto found = data_directory::inspect(path).value().value();
    CAF_CHECK_EQUAL(found.is_lifted, level < format_level_min);
    CAF_CHECK_EQUAL(stored_level(), static_cast<unsigned>(level));

    CAF_REQUIRE(data_directory::open(path, found, [](const error& e) { CAF_FAIL(e.message); }).has_value());
    CAF_CHECK_EQUAL(stored_level(), format_level_min);
    const auto again = data_directory::inspect(path).value().value();
    CAF_CHECK(!again.is_lifted && again.newest == found.newest && again.newest.level == format_level_min);
  }
}

CAF_TEST(data of older levels gets a list of changes that begins after it) {
  for (const int level : {1, 2}) {
    CAF_MESSAGE("level " << level);
    const kahuna::testing::temporary_directory directory;
    const auto path = unpack(level, directory);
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
