// Requests of backups and undo to etcd's key space: its keys as of a moment, the changes since then, and their replacement.
#define CAF_SUITE etcd_state
#include "caf/test/unit_test.hpp"

#include <map>

#include "core/api/etcd_state.hpp"
#include "core/base/prng.hpp"
#include "core/etcd/messages.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using namespace kahuna::testing;

namespace {

const std::string nul(1, '\0');
constexpr std::uint64_t restorer = 9;

std::string words_of(const etcd_record& record) {
  if (record.is_deleted()) return record.key + " deleted m" + std::to_string(record.mod_revision);
  return record.key + "=" + record.value + " c" + std::to_string(record.create_revision) + " m" +
         std::to_string(record.mod_revision) + " v" + std::to_string(record.version) +
         (record.lease != 0 ? " lease " + std::to_string(record.lease) + " of " + std::to_string(record.lease_ttl) + " s" : "");
}

struct fixture : partition_fixture {
  fixture() {
    lead(1);
    commit();
  }

  // Nothing, or the text of the error.
  template <class Message>
  std::string write(etcd_method method, const Message& message, std::uint64_t client = 1) {
    const auto asked = ask(etcd_write_request{method, protobuf::encode(message)}, client);
    commit();
    CAF_REQUIRE(is_answered(asked));
    const auto* why = std::get_if<error>(&replies.at(asked));
    return why != nullptr ? why->message : "";
  }
  void put(const std::string& key, const std::string& value, std::int64_t lease = 0) {
    CAF_CHECK_EQUAL(write(etcd_method::put, etcd::put_request{.key = key, .value = value, .lease = lease}), "");
  }
  void erase(const std::string& key) { write(etcd_method::delete_range, etcd::delete_range_request{key, {}, false}); }
  std::string replace(std::vector<etcd_record> records, std::int64_t revision_min = 0, std::uint64_t client = 1) {
    return write(etcd_method::replace, etcd_replace_request{std::move(records), revision_min}, client);
  }

  std::uint64_t page_keys = 0;  // 0: no limit
  struct read_state {
    std::vector<etcd_record> records{};
    std::int64_t revision = 0;
    std::string problem{};
  };
  read_state state(timestamp as_of, timestamp after = {}, const std::string& key = nul, const std::string& end = nul,
                   std::uint64_t client = 1) {
    read_state all;
    std::string next;
    do {
      const etcd_state_request wanted{key, end, as_of.value, after.value, page_keys};
      const auto asked = ask(etcd_read_request{etcd_method::state, protobuf::encode(wanted), 0, next}, client);
      commit();
      CAF_REQUIRE(is_answered(asked));
      if (const auto* why = std::get_if<error>(&replies.at(asked))) {
        all.problem = to_string(why->code);
        return all;
      }
      const auto& told = std::get<etcd_response>(replies.at(asked));
      auto page = protobuf::decode<etcd_state_page>(told.message.view());
      CAF_REQUIRE(page.has_value());
      if (page_keys != 0 && after == timestamp{}) CAF_CHECK_EQUAL(page->records.size(), page_keys);
      for (auto& record : page->records) all.records.push_back(std::move(record));
      all.revision = told.revision;
      next = told.next;
    } while (!next.empty());
    return all;
  }
  std::string said(const read_state& found) {
    auto text = found.problem;
    for (const auto& record : found.records) text += (text.empty() ? "" : ", ") + words_of(record);
    return text;
  }
  // A moment after everything so far.
  timestamp moment() {
    wall += 10;
    return timestamp_at(wall);
  }
  void set_mode(partition_mode mode) {
    ask(mode_request{.mode = mode}, restorer);
    commit();
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(etcd_state_tests, fixture)

CAF_TEST(the keys of every moment are read and what has changed between two) {
  const auto empty = moment();
  CAF_CHECK_EQUAL(said(state(empty)), "");
  put("a", "1");
  put("b", "1");
  const auto two = moment();
  const auto read = state(two);
  CAF_CHECK_EQUAL(said(read), "a=1 c2 m2 v1, b=1 c3 m3 v1");
  CAF_CHECK_EQUAL(read.revision, 3);
  CAF_CHECK(read.records[0].modified != 0 && read.records[0].modified < read.records[1].modified);
  page_keys = 1;
  CAF_CHECK_EQUAL(said(state(two)), said(read));
  page_keys = 0;
  write(etcd_method::lease_grant, etcd::lease_grant_request{60, 77});
  put("a", "2", 77);
  erase("b");
  put("b", "3");
  erase("b");
  const auto later = moment();
  CAF_CHECK_EQUAL(said(state(later)), "a=2 c2 m4 v2 lease 77 of 60 s");
  CAF_CHECK_EQUAL(said(state(two)), "a=1 c2 m2 v1, b=1 c3 m3 v1");
  CAF_CHECK_EQUAL(said(state(later, two)), "a=2 c2 m4 v2 lease 77 of 60 s, b deleted m5, b=3 c6 m6 v1, b deleted m7");
  CAF_CHECK_EQUAL(said(state(later, empty, "a", "")), "a=1 c2 m2 v1, a=2 c2 m4 v2 lease 77 of 60 s");
  CAF_CHECK_EQUAL(said(state(later, later)), "");
  CAF_CHECK_EQUAL(said(state(later, {}, "b", nul)), "");
  CAF_CHECK_EQUAL(said(state(timestamp_at(wall + 5'000))), "invalid_argument");
}

CAF_TEST(a moment whose keys were removed is refused and a recent one never) {
  for (int i = 0; i < 5; ++i) put("a", std::to_string(i));
  const auto old = moment();
  put("a", "last");
  write(etcd_method::compact, etcd::compaction_request{7, false});
  for (int i = 0; i < 310 * 5; ++i) {
    now += std::chrono::milliseconds(200);
    wall += 200;
    step(sweep{timestamp_at(wall), {}});
    commit();
  }
  CAF_CHECK_EQUAL(said(state(old)), "history_collected");
  CAF_CHECK_EQUAL(said(state(moment(), old)), "history_collected");
  const auto quiet = moment();
  CAF_CHECK_EQUAL(said(state(quiet)), "a=last c2 m7 v6");
  CAF_CHECK_EQUAL(said(state(moment(), quiet)), "");
  put("a", "new");
  write(etcd_method::compact, etcd::compaction_request{8, false});
  CAF_CHECK_EQUAL(said(state(quiet)), "a=last c2 m7 v6");
}

CAF_TEST(keys are replaced only if all are as they were read) {
  put("a", "1");
  put("b", "1");
  const etcd_record old_a{.key = "a", .value = "0", .mod_revision = 2, .version = 1};
  const etcd_record gone_b{.key = "b", .mod_revision = 3};
  const etcd_record new_c{.key = "c", .value = "c", .version = 1};
  put("b", "2");
  CAF_CHECK(replace({old_a, gone_b, new_c}).ends_with("a key has changed since it was read; read it again"));
  CAF_CHECK_EQUAL(said(state(moment())), "a=1 c2 m2 v1, b=2 c3 m4 v2");
  auto changed_b = gone_b;
  changed_b.mod_revision = 4;
  CAF_CHECK_EQUAL(replace({old_a, changed_b, new_c}), "");
  CAF_CHECK_EQUAL(said(state(moment())), "a=0 c2 m5 v2, c=c c5 m5 v1");
  CAF_CHECK(replace({new_c}).ends_with("read it again"));
  CAF_CHECK(replace({{.key = "d", .version = 1}}, 500).contains("only while the partition is restoring"));
}

CAF_TEST(a deleted key stays deleted though restores have skipped its history) {
  set_mode(partition_mode::restoring);
  // Their values take several steps of the sweep.
  for (std::int64_t round = 1; round <= 6; ++round)
    CAF_CHECK_EQUAL(replace({{.key = "a", .value = std::string(100'000, 'v'), .create_revision = 5, .version = round}},
                            100 * round, restorer),
                    "");
  set_mode(partition_mode::open);
  erase("a");
  CAF_CHECK_EQUAL(write(etcd_method::compact, etcd::compaction_request{601, false}), "");
  for (int i = 0; i < 320; ++i) {
    now += std::chrono::seconds(1);
    wall += 1'000;
    step(sweep{timestamp_at(wall), {}});
    commit();
  }
  std::size_t versions = 0;
  CAF_REQUIRE(!store->walk_versions({}, [&](std::string_view, const version& v) {
    versions += v.value.size() >= 100'000 || v.is_tombstone ? 1 : 0;
    return true;
  }));
  CAF_CHECK_EQUAL(versions, 0u);
}

CAF_TEST(a restored space continues with its revisions and leases) {
  put("z", "of a trial");
  erase("z");
  set_mode(partition_mode::restoring);
  const std::vector<etcd_record> saved{
      {.key = "a", .value = "1", .create_revision = 40, .mod_revision = 50, .version = 7},
      {.key = "b", .value = "2", .create_revision = 41, .mod_revision = 51, .version = 1, .lease = 77, .lease_ttl = 5}};
  CAF_CHECK_EQUAL(replace({saved[0]}, 1'000, restorer), "");
  CAF_CHECK_EQUAL(replace({saved[1]}, 1'000, restorer), "");
  const auto told = state(moment(), {}, nul, nul, restorer);
  CAF_CHECK_EQUAL(said(told), "a=1 c40 m1000 v7, b=2 c41 m1001 v1 lease 77 of 5 s");
  CAF_CHECK_EQUAL(told.revision, 1'001);
  // A restore may take longer than the lease.
  const auto wait = [&](int seconds) {
    for (int i = 0; i < seconds * 5; ++i) {
      now += std::chrono::milliseconds(200);
      wall += 200;
      step(sweep{timestamp_at(wall), {}});
      commit();
    }
  };
  wait(20);
  set_mode(partition_mode::open);
  wait(3);
  CAF_CHECK_EQUAL(state(moment()).records.size(), 2u);
  wait(4);
  CAF_CHECK_EQUAL(said(state(moment())), "a=1 c40 m1000 v7");
  // Watchers of the former cluster hear that they have to read everything anew.
  const auto watched = ask(etcd_watch_request{.first = "a", .from = 60});
  CAF_CHECK_EQUAL(std::get<etcd_response>(replies.at(watched)).compacted, 1'000);
  put("a", "3");
  CAF_CHECK_EQUAL(said(state(moment())), "a=3 c40 m1003 v8");
  open();
  lead(2);
  commit();
  CAF_CHECK_EQUAL(said(state(moment())), "a=3 c40 m1003 v8");
}

// The changes after a moment, applied to its keys, are the keys of every later one.
CAF_TEST(keys and changes agree at random moments) {
  prng draw(7);
  std::vector<timestamp> moments{moment()};
  for (int i = 0; i < 60; ++i) {
    const std::string key(1, static_cast<char>('a' + draw.below(5)));
    draw.below(3) == 0 ? erase(key) : put(key, std::to_string(i));
    if (draw.below(4) == 0) moments.push_back(moment());
  }
  const auto by_key = [&](const read_state& found) {
    std::map<std::string, std::string> keys;
    for (const auto& record : found.records) keys[record.key] = words_of(record);
    return keys;
  };
  for (std::size_t from = 0; from < moments.size(); ++from)
    for (auto upto = from; upto < moments.size(); ++upto) {
      auto keys = by_key(state(moments[from]));
      for (const auto& record : state(moments[upto], moments[from]).records) {
        keys.erase(record.key);
        if (!record.is_deleted()) keys[record.key] = words_of(record);
      }
      CAF_REQUIRE(keys == by_key(state(moments[upto])));
    }
}

CAF_TEST_FIXTURE_SCOPE_END()
