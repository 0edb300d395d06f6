// A watch whose keys do not change outlasts the removal of other keys' history, and a change of leader right after it.
#define CAF_SUITE quiet_watch
#include "caf/test/unit_test.hpp"
#include "core/etcd/messages.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using std::chrono::seconds;

namespace {

struct fixture : partition_fixture {
  fixture() {
    open({.bounds = {}, .history = {.revisions_max = 1}});
    lead(1);
    commit();
  }

  template <class Response>
  Response done(operation op) {
    const auto asked = ask(std::move(op));
    commit();
    CAF_REQUIRE(is_answered(asked));
    if (!std::holds_alternative<Response>(replies.at(asked))) CAF_FAIL(answer(asked));
    return std::get<Response>(replies.at(asked));
  }
  std::int64_t put(const std::string& key) {
    return done<etcd_response>(etcd_write_request{etcd_method::put, protobuf::encode(etcd::put_request{.key = key})}).revision;
  }
  void compact(std::int64_t revision) {
    done<etcd_response>(etcd_write_request{etcd_method::compact, protobuf::encode(etcd::compaction_request{revision, false})});
  }

  // One sweep follows.
  void pass(seconds time) {
    now += time;
    wall += static_cast<std::uint64_t>(time.count()) * 1'000;
    step(sweep{timestamp_at(wall), {}});
    commit();
  }
  void change_leader(seconds outage = {}) {
    follow(term.value + 1);
    uncommitted.clear();
    pass(outage);
    lead(term.value + 1);
    commit();
    pass(seconds(1));
  }

  // Returns the request of a watch that has begun now.
  changes_request watch(durability space) {
    changes_request asked;
    asked.name = "quiet";
    asked.space = space;
    asked.after = done<changes_response>(asked).upto;
    asked.wait_ms = 45'000;
    return asked;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(quiet_watch_tests, fixture)

CAF_TEST(a watch of an etcd client outlasts a compaction and an outage of any length) {
  for (const auto outage : {seconds(0), seconds(1'000)}) {
    etcd_watch_request asked{.first = "quiet", .from = put("quiet") + 1, .wait_ms = 45'000};
    const auto waits = ask(asked);
    for (int i = 0; i < 3; ++i) compact(put("busy"));
    change_leader(outage);
    CAF_CHECK_EQUAL(answer(waits), "not_leader");
    const auto last = put("quiet");
    const auto told = done<etcd_response>(asked);
    CAF_CHECK_EQUAL(told.compacted, 0);
    CAF_CHECK(told.revision == last && !told.message.empty());
    // A new watch of that revision is refused, as in etcd. So is one whose events have been removed.
    auto new_watch = asked;
    new_watch.wait_ms = 0;
    CAF_CHECK_EQUAL(done<etcd_response>(new_watch).compacted, last - 1);
    pass(seconds(310));
    CAF_CHECK_EQUAL(done<etcd_response>(asked).compacted, last - 1);
  }
}

// A backup of changes continues from a moment in the same way.
CAF_TEST(an old position in the keys of etcd stays valid if only older changes are removed) {
  put("busy");
  put("busy");
  const auto asked = watch(durability::etcd);
  pass(seconds(1'000));
  compact(put("busy"));
  pass(seconds(1));
  change_leader();
  put("quiet");
  CAF_CHECK_EQUAL(done<changes_response>(asked).changes.size(), 1u);
}

CAF_TEST(history is not collected past the position of a watch that waits) {
  const auto asked = watch(durability::persistent);
  pass(seconds(1));
  for (int i = 0; i < 2; ++i) done<set_response>(set("busy", "v"));
  const auto waits = ask(asked);
  pass(seconds(20));
  CAF_CHECK_EQUAL(answer(waits), "none");
  change_leader();
  done<set_response>(set("quiet", "v"));
  const auto told = done<changes_response>(asked);
  CAF_CHECK(told.oldest == timestamp{});
  CAF_CHECK_EQUAL(told.changes.size(), 1u);
  pass(seconds(200));
  CAF_CHECK(done<changes_response>(asked).oldest != timestamp{});
}

CAF_TEST(a watch outlasts a move that is cancelled) {
  const auto asked = watch(durability::persistent);
  pass(seconds(1));
  for (int i = 0; i < 2; ++i) done<set_response>(set("busy", "v"));
  done<mode_response>(mode_request{.mode = partition_mode::closed});
  for (int i = 0; i < 10; ++i) pass(seconds(60));
  done<mode_response>(mode_request{.mode = partition_mode::open});
  pass(seconds(20));
  done<set_response>(set("quiet", "v"));
  CAF_CHECK(done<changes_response>(asked).oldest == timestamp{});
}

CAF_TEST_FIXTURE_SCOPE_END()
