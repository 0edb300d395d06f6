// Full disks: data that a partition accepts, refuses and removes.
#define CAF_SUITE full_disk
#include "caf/test/unit_test.hpp"

#include "core/base/refusals.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using routing::disk_room;

namespace {

constexpr std::uint64_t hour = 3'600'000;

struct fixture : partition_fixture {
  fixture() {
    lead(1);
    commit();
  }

  std::string done(operation op, std::uint64_t sequence = 0, std::uint32_t attempt = 1) {
    const auto asked = ask(std::move(op), 1, sequence, 0, attempt);
    commit();
    const auto* extended = is_answered(asked) ? std::get_if<extend_response>(&replies.at(asked)) : nullptr;
    return extended != nullptr ? std::string(extended->status()) + " r" + std::to_string(extended->revision) : answer(asked);
  }

  static operation removing(const std::string& key) {
    delete_request request;
    request.key = key;
    return request;
  }
  static operation extending(const std::string& key, std::int64_t expires_ms) {
    extend_request request;
    request.key = key;
    request.expires = std::chrono::milliseconds(expires_ms);
    return request;
  }

  std::uint64_t demand(participant_body body, std::uint64_t sequence = 0) {
    participant_request asked;
    asked.id = {timestamp_at(wall_ms), 7, ++transactions};
    asked.term = term;
    asked.deadline_ms = wall + 5'000;
    asked.body = std::move(body);
    return ask(std::move(asked), 7, sequence);
  }

  static intended_write write_of(const std::string& key, bool is_tombstone, durability space = durability::persistent) {
    version v;
    v.value = is_tombstone ? "" : "v";
    v.revision = 0;
    v.is_tombstone = is_tombstone;
    return {space, key, std::move(v), false};
  }

  // Passes time, with the background work.
  void pass(std::uint64_t ms, std::uint64_t step_ms = 1'000) {
    for (std::uint64_t passed = 0; passed < ms; passed += step_ms) {
      wall += step_ms;
      step(sweep{timestamp_at(wall)});
      commit();
      if (pressing.pressed.empty()) continue;
      horizons.step({{"", 1}}, core->background().sweep_progress(), instant(std::chrono::milliseconds(wall)));
      pressing.pressed[""] = horizons.kept_ms("");
      step(pressing);
    }
  }

  // Presses the keys without a rule, as the node would.
  void press(routing::partition_room room) {
    room.pressed[""] = 0;
    step(pressing = std::move(room));
  }

  std::string left() {
    std::string out;
    const auto damage = store->walk_versions({}, [&](std::string_view key, const version& v) {
      out += std::string(key) + std::to_string(v.revision) + (v.is_tombstone ? "x " : " ");
      return true;
    });
    CAF_CHECK(!damage);
    return out;
  }

  std::uint64_t transactions = 0;
  routing::partition_room pressing;
  routing::history_horizons horizons;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(full_disk_tests, fixture)

CAF_TEST(requests that add data are refused and all others are served) {
  CAF_CHECK_EQUAL(done(set("a", "1")), "set r0");
  CAF_CHECK_EQUAL(done(set("b", "1"), 500), "set r0");
  step(routing::partition_room{false, disk_room::full});
  CAF_CHECK_EQUAL(done(set("c", "1")), "read_only");
  // Only an earlier expiry frees space.
  CAF_CHECK_EQUAL(done(extending("a", 60'000)), "extended r0");
  CAF_CHECK_EQUAL(done(extending("a", 90'000)), "read_only");
  CAF_CHECK_EQUAL(done(extending("a", 0)), "read_only");
  CAF_CHECK_EQUAL(done(extending("a", 30'000)), "extended r0");
  CAF_CHECK_EQUAL(done(get("a")), "1 r0");
  CAF_CHECK_EQUAL(done(ephemeral(set("c", "1"))), "set r0");
  CAF_CHECK_EQUAL(done(removing("a")), "deleted r0");
  // It was applied, so the answer stays, whatever room is left.
  CAF_CHECK_EQUAL(done(set("b", "1"), 500, 2), "set r0");
  step(routing::partition_room{true, disk_room::tight});
  CAF_CHECK_EQUAL(done(set("c", "1")), "set r0");
}

CAF_TEST(a refusal says whether a node is missed) {
  for (const bool misses_nodes : {false, true}) {
    step(routing::partition_room{.takes_data = false, .misses_nodes = misses_nodes});
    const auto refusal = std::get<error>(replies.at(ask(set("a", "1"))));
    CAF_CHECK(are_disks_full(refusal));
    CAF_CHECK_EQUAL(refusal.message.contains("a node is down"), misses_nodes);
  }
}

CAF_TEST(the system may write to a full disk) {
  step(routing::partition_room{false, disk_room::full});
  partition_request request;
  request.origin = ++origin;
  request.is_internal = true;
  request.issued_at = timestamp_at(wall);
  request.op = set("__kahuna:map", "1");
  step(operations{{std::move(request)}, timestamp_at(wall)});
  commit();
  CAF_CHECK_EQUAL(answer(origin), "set r0");
}

CAF_TEST(a transaction that adds data is refused when it prepares and when it commits) {
  const auto promised = demand(participant_prepare{{}, {write_of("a", false)}});
  const auto id = transactions;
  commit();
  step(routing::partition_room{false, disk_room::full});
  CAF_CHECK_EQUAL(answer(promised), "other");
  CAF_CHECK_EQUAL(answer(demand(participant_prepare{{}, {write_of("b", false)}})), "read_only");
  CAF_CHECK_EQUAL(answer(demand(participant_commit{{}, {write_of("b", false)}, {}, 0, {}}, 900)), "read_only");
  // Nothing is held for it.
  CAF_CHECK_EQUAL(done(removing("b")), "not found r-1");
  // Deletions and ephemeral keys commit.
  demand(participant_commit{{}, {write_of("c", true), write_of("c", false, durability::ephemeral)}, {}, 0, {}}, 901);
  commit();
  CAF_CHECK_EQUAL(answer(origin), "other");
  // Promised writes are done: the transaction may have committed elsewhere.
  transactions = id - 1;
  demand(participant_resolve{timestamp_at(wall)});
  commit();
  CAF_CHECK_EQUAL(answer(ask(get("a"))), "v r0");
}

CAF_TEST(on a nearly full disk the oldest history is deleted first) {
  for (int i = 0; i < 12; ++i) {
    done(set("a", std::to_string(i)));
    wall += hour;
  }
  pass(10'000);
  CAF_CHECK_EQUAL(left(), "a11 a10 a9 a8 a7 a6 a5 a4 a3 a2 a1 a0 ");
  step(routing::partition_room{true, disk_room::tight});
  pass(5'000);
  CAF_CHECK_EQUAL(left(), "a11 a10 a9 a8 a7 a6 a5 a4 a3 a2 a1 a0 ");
  press({true, disk_room::tight});
  pass(5'000);
  // Half by age; the rest waits to see whether that suffices.
  const auto after_first = left();
  CAF_CHECK(after_first.size() < 36 && after_first.starts_with("a11 a10 a9 a8 a7 "));
  pass(1'000);
  CAF_CHECK_EQUAL(left(), after_first);
  pass(300'000);
  CAF_CHECK_EQUAL(left(), "a11 ");
  CAF_CHECK_EQUAL(answer(ask(get("a"))), "11 r11");
}

CAF_TEST(on a nearly full disk a deleted key keeps its revision for an hour) {
  done(set("a", "1"));
  done(set("a", "2"));
  done(set("b", "1"));
  done(removing("b"));
  press({true, disk_room::tight});
  pass(hour - 60'000, 10'000);
  CAF_CHECK_EQUAL(left(), "a1 b0x ");
  pass(200'000);
  CAF_CHECK_EQUAL(left(), "a1 ");
}

CAF_TEST(on a full disk the values of deleted and expired keys are removed at once and revisions continue) {
  done(expiring("a", "1", 100));
  for (int i = 0; i < 3; ++i) done(set("b", "1"));
  press({false, disk_room::full});
  done(removing("b"));
  pass(10'000);
  CAF_CHECK_EQUAL(left(), "a0 b2x b2 b1 b0 ");
  pass(10'000);
  CAF_CHECK_EQUAL(left(), "a0x b2x ");
  step(pressing = {});
  CAF_CHECK_EQUAL(done(set("a", "2")), "set r1");
  CAF_CHECK_EQUAL(done(set("b", "2")), "set r3");
  pass(2 * hour, 60'000);
  CAF_CHECK_EQUAL(left(), "a1 a0x b3 b2x ");
}

CAF_TEST_FIXTURE_SCOPE_END()
