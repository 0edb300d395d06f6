// Requests that a partition admits while it is read-only, and while a backup is restored.
#define CAF_SUITE partition_modes
#include "caf/test/unit_test.hpp"

#include "core/kv/mvcc/mode_record.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : partition_fixture {
  static constexpr std::uint64_t restorer = 9;

  fixture() {
    lead(1);
    commit();
  }

  std::string done(operation op, std::uint64_t client = 1) {
    const auto asked = ask(std::move(op), client);
    commit();
    return answer(asked);
  }
  static operation removing(const std::string& key) { return delete_request{.key = key}; }

  std::string set_mode(partition_mode mode, std::uint64_t client = 1, bool forgets_history = false) {
    const auto asked = ask(mode_request{.mode = mode, .forgets_history = forgets_history}, client);
    commit();
    const auto* told = is_answered(asked) ? std::get_if<mode_response>(&replies.at(asked)) : nullptr;
    return told != nullptr ? std::string(to_string(told->mode)) : answer(asked);
  }

  // Another leader, which has applied what was committed.
  void change_leader() {
    follow(term.value + 1);
    uncommitted.clear();
    lead(term.value + 1);
    commit();
  }

  std::string commit_by_transaction(const std::string& key, durability space = durability::persistent) {
    version v;
    v.value = "t";
    v.revision = 0;
    participant_request asked;
    asked.id = {timestamp_at(wall_ms), 7, ++transactions};
    asked.term = term;
    asked.deadline_ms = wall + 5'000;
    asked.body = participant_prepare{{}, {{space, key, std::move(v), false}}};
    return done(asked, 7);
  }

  std::uint64_t transactions = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(partition_modes_tests, fixture)

CAF_TEST(a read only partition refuses only writes of persistent keys) {
  CAF_CHECK_EQUAL(done(set("a", "1")), "set r0");
  CAF_CHECK_EQUAL(set_mode(partition_mode::read_only), "read-only");
  CAF_CHECK_EQUAL(done(set("a", "2")), "read_only");
  CAF_CHECK_EQUAL(done(removing("a")), "read_only");
  CAF_CHECK_EQUAL(commit_by_transaction("b"), "read_only");
  CAF_CHECK_EQUAL(commit_by_transaction("b", durability::ephemeral), "other");
  CAF_CHECK_EQUAL(done(get("a")), "1 r0");
  CAF_CHECK_EQUAL(done(ephemeral(set("e", "1"))), "set r0");
  CAF_CHECK_EQUAL(core->look().mode, partition_mode::read_only);
  CAF_CHECK_EQUAL(set_mode(partition_mode::open), "open");
  CAF_CHECK_EQUAL(done(set("a", "2")), "set r1");
}

CAF_TEST(a closed partition serves only the reads of the client that has closed it) {
  CAF_CHECK_EQUAL(done(set("a", "1")), "set r0");
  CAF_CHECK_EQUAL(set_mode(partition_mode::closed, restorer), "closed");
  change_leader();
  CAF_CHECK_EQUAL(done(get("a")), "unavailable");
  CAF_CHECK_EQUAL(done(ephemeral(set("e", "1"))), "unavailable");
  CAF_CHECK_EQUAL(commit_by_transaction("b", durability::ephemeral), "unavailable");
  CAF_CHECK_EQUAL(done(set("a", "2"), restorer), "unavailable");
  CAF_CHECK_EQUAL(done(get("a"), restorer), "1 r0");
  CAF_CHECK_EQUAL(set_mode(partition_mode::open), "invalid_argument");
  CAF_CHECK_EQUAL(done(mode_request{.standby = {standby_step::begin}}), "invalid_argument");
  CAF_CHECK_EQUAL(set_mode(partition_mode::open, restorer), "open");
}

CAF_TEST(watches that wait are refused when a mode admits only one client) {
  for (const auto mode : {partition_mode::closed, partition_mode::restoring}) {
    done(set("k", "v"));
    std::vector<std::uint64_t> watches{ask(etcd_watch_request{.first = "k", .from = 2, .wait_ms = 10'000}, 2)};
    for (const auto space : {durability::persistent, durability::ephemeral, durability::etcd}) {
      changes_request asked;
      asked.name = "k";
      asked.space = space;
      const auto begun = ask(asked, 2);
      commit();
      const auto& first = std::get<changes_response>(replies.at(begun));
      asked.after = first.upto;
      asked.term = first.term;
      asked.wait_ms = 10'000;
      watches.push_back(ask(asked, 2));
    }
    set_mode(partition_mode::read_only);
    for (const auto watch : watches) CAF_CHECK_EQUAL(answer(watch), "none");
    set_mode(mode, restorer);
    for (const auto watch : watches) CAF_CHECK_EQUAL(answer(watch), "unavailable");
    set_mode(partition_mode::open, restorer);
  }
}

CAF_TEST(a write that waits for a transaction meets the mode that was set meanwhile) {
  for (const auto mode : {partition_mode::read_only, partition_mode::closed}) {
    const auto key = std::string(to_string(mode));
    commit_by_transaction(key);
    const auto waits = ask(set(key, "late"));
    CAF_CHECK_EQUAL(answer(waits), "none");
    set_mode(mode, restorer);
    participant_request rollback;
    rollback.id = {timestamp_at(wall_ms), 7, transactions};
    rollback.term = term;
    rollback.body = participant_resolve{};
    done(rollback, 7);
    commit();
    CAF_CHECK_EQUAL(answer(waits), mode == partition_mode::closed ? "unavailable" : "read_only");
    set_mode(partition_mode::open, restorer);
  }
}

CAF_TEST(no write is acknowledged after the answer that a partition is read only) {
  const auto before = ask(set("a", "1"));
  const auto closing = ask(mode_request{.mode = partition_mode::read_only});
  const auto after = ask(set("a", "2"));
  CAF_CHECK_EQUAL(answer(after), "read_only");
  CAF_CHECK(!is_answered(closing));
  commit();
  CAF_CHECK_EQUAL(answer(before), "set r0");
  CAF_CHECK(is_answered(closing));
}

CAF_TEST(a write that is repeated gets its first answer) {
  const auto first = ask(set("a", "1"), 1, 500);
  commit();
  CAF_CHECK_EQUAL(answer(first), "set r0");
  set_mode(partition_mode::read_only);
  const auto again = ask(set("a", "1"), 1, 500, 0, 2);
  commit();
  CAF_CHECK_EQUAL(answer(again), "set r0");
}

CAF_TEST(every later leader and a restart keep the mode) {
  CAF_CHECK_EQUAL(done(set("a", "1")), "set r0");
  set_mode(partition_mode::read_only);
  change_leader();
  CAF_CHECK_EQUAL(done(set("a", "2")), "read_only");
  follow(term.value + 1);
  open();
  lead(term.value + 1);
  commit();
  CAF_CHECK_EQUAL(done(set("a", "2")), "read_only");
  // A mode that was proposed and not committed is none.
  const auto opening = ask(mode_request{.mode = partition_mode::open});
  uncommitted.clear();
  change_leader();
  CAF_CHECK_EQUAL(answer(opening), "not_leader");
  CAF_CHECK_EQUAL(done(set("a", "2")), "read_only");
}

CAF_TEST(while a backup is restored only its client is served) {
  CAF_CHECK_EQUAL(set_mode(partition_mode::restoring, restorer), "restoring");
  for (const auto& op : {set("a", "1"), get("a"), ephemeral(get("a"))}) CAF_CHECK_EQUAL(done(op), "unavailable");
  CAF_CHECK_EQUAL(commit_by_transaction("b"), "unavailable");
  CAF_CHECK_EQUAL(done(set("a", "1"), restorer), "set r0");
  CAF_CHECK_EQUAL(done(get("a"), restorer), "1 r0");
  change_leader();
  CAF_CHECK_EQUAL(done(get("a")), "unavailable");
  CAF_CHECK_EQUAL(done(get("a"), restorer), "1 r0");
  // The command was begun again by another process.
  CAF_CHECK_EQUAL(set_mode(partition_mode::restoring, restorer + 1), "restoring");
  CAF_CHECK_EQUAL(done(get("a"), restorer), "unavailable");
  CAF_CHECK_EQUAL(set_mode(partition_mode::open), "open");
  CAF_CHECK_EQUAL(done(get("a")), "1 r0");
}

CAF_TEST(moments and positions from before a restore are refused) {
  CAF_CHECK_EQUAL(done(set("a", "1")), "set r0");
  const auto before = core->last_stamp();
  wall += 1'000;
  set_mode(partition_mode::open, 1, true);
  const auto read = done(get_request{.key = "a", .as_of = before});
  CAF_CHECK_EQUAL(read, "invalid_argument");
  const auto watched = ask(changes_request{.name = "a", .after = before});
  CAF_REQUIRE(is_answered(watched));
  const auto* told = std::get_if<changes_response>(&replies.at(watched));
  CAF_REQUIRE(told != nullptr);
  CAF_CHECK(told->oldest != timestamp{});
  CAF_CHECK_EQUAL(done(get("a")), "1 r0");
}

CAF_TEST(the moments of the last two backups are kept) {
  const auto note = [&](std::uint64_t moment) {
    ask(mode_request{.saved_until = timestamp{moment}});
    commit();
    return core->look().backups;
  };
  CAF_CHECK(note(500) == (backup_times{timestamp{500}, timestamp{}}));
  CAF_CHECK(note(900) == (backup_times{timestamp{900}, timestamp{500}}));
  CAF_CHECK(note(700) == (backup_times{timestamp{900}, timestamp{500}}));
  change_leader();
  CAF_CHECK(core->look().backups == (backup_times{timestamp{900}, timestamp{500}}));
}

CAF_TEST(a restored value has its own expiry and no revision from before) {
  const auto restored = [&](const std::string& key, std::int64_t revision_min, std::uint64_t expires_at_ms) {
    return done(set_request{.key = key, .value = "v", .restored = restored_version{revision_min, expires_at_ms}});
  };
  CAF_CHECK_EQUAL(restored("a", 1'000'000'003, wall + 5'000), "set r1000000003");
  CAF_CHECK_EQUAL(restored("a", 7, 0), "set r1000000004");
  CAF_CHECK_EQUAL(restored("b", 0, wall + 5'000), "set r0");
  const auto found = ask(get("b"));
  CAF_CHECK_EQUAL(std::get<get_response>(replies.at(found)).expires_at_ms, wall + 5'000);
  wall += 5'001;
  CAF_CHECK_EQUAL(done(get("b")), "not found");
  CAF_CHECK_EQUAL(done(ephemeral(set_request{.key = "a", .restored = restored_version{}})), "invalid_argument");
  CAF_CHECK_EQUAL(done(set_request{.key = "a", .expires = std::chrono::milliseconds(5), .restored = restored_version{}}),
                  "invalid_argument");
  CAF_CHECK_EQUAL(restored("a", -1, 0), "invalid_argument");
}

CAF_TEST(keys of a backup are written together and only by the restoring client) {
  const auto restoring = [](std::vector<listed_key> keys) { return restore_request{std::move(keys)}; };
  const operation two = restoring({{.key = "a", .value = "1", .revision = 1'000'000'003, .expires_at_ms = wall + 5'000},
                                   {.key = "b", .value = "2", .revision = 7}});
  CAF_CHECK_EQUAL(done(two, restorer), "invalid_argument");
  set_mode(partition_mode::restoring, restorer);
  CAF_CHECK_EQUAL(done(two), "unavailable");
  const auto entries = log.size();
  CAF_CHECK_EQUAL(done(two, restorer), "other");
  CAF_CHECK_EQUAL(log.size(), entries + 1);
  CAF_CHECK_EQUAL(done(get("a"), restorer), "1 r1000000003");
  CAF_CHECK_EQUAL(done(get("b"), restorer), "2 r7");
  // Other revisions than before; without one the key goes.
  CAF_CHECK_EQUAL(done(restoring({{.key = "a"}, {.key = "b", .value = "3", .revision = 7}}), restorer), "other");
  CAF_CHECK_EQUAL(done(get("a"), restorer), "not found");
  CAF_CHECK_EQUAL(done(get("b"), restorer), "3 r8");
  CAF_CHECK_EQUAL(done(restoring({{.key = "__kahuna:x", .revision = 0}}), restorer), "invalid_argument");
  CAF_CHECK_EQUAL(done(restoring({{.key = "c", .revision = -2}}), restorer), "invalid_argument");
}

CAF_TEST(a key that a restore names twice ends as it was named last) {
  done(set("a", "0"));
  set_mode(partition_mode::restoring, restorer);
  done(restore_request{{{.key = "a", .value = "1", .revision = 7}, {.key = "a"}}}, restorer);
  const auto newest = store->latest("a").value().value();
  CAF_CHECK(newest.is_tombstone);
  CAF_CHECK_EQUAL(newest.revision, 7);
}

CAF_TEST(a late copy of what was restored changes nothing) {
  set_mode(partition_mode::restoring, restorer);
  const operation one = restore_request{{{.key = "a", .value = "1", .revision = 7}}};
  ask(one, restorer, 500);
  commit();
  ask(one, restorer, 500, 0, 2);
  commit();
  CAF_CHECK_EQUAL(done(get("a"), restorer), "1 r7");
  set_mode(partition_mode::open);
  CAF_CHECK_EQUAL(done(set("a", "2")), "set r8");
  const auto again = ask(one, restorer, 500, 0, 3);
  commit();
  CAF_CHECK_EQUAL(answer(again), "other");
  const auto late = ask(one, restorer, 501);
  commit();
  CAF_CHECK_EQUAL(answer(late), "invalid_argument");
  CAF_CHECK_EQUAL(done(get("a")), "2 r8");
}

CAF_TEST(a digest is that of the state at its entry) {
  const auto digest_of = [](fixture& replica) {
    for (int step = 0; step < 5; ++step) {
      while (!replica.fetches.empty()) replica.fetch_next();
      replica.step(sweep{timestamp_at(wall_ms)});
    }
    return replica.core->look().digest;
  };
  for (int i = 0; i < 2'500; ++i) ask(set("k" + std::to_string(i), "v"));
  commit();
  done(mode_request{.begins_verification = true});
  const auto upto_verification = log;
  done(set("k0", "later"));
  step(sweep{timestamp_at(wall_ms)});
  CAF_CHECK(!core->look().digest.is_done);
  const auto digest = digest_of(*this);
  CAF_CHECK(digest.is_done && digest.of == digest.asked);
  CAF_CHECK_EQUAL(digest.records, 2'501u);

  fixture follower;
  follower.log = upto_verification;
  follower.open();
  CAF_CHECK(digest_of(follower) == digest);

  // One value is another one.
  fixture wrong;
  wrong.log = upto_verification;
  auto batch = *messages::decode<write_batch>(wrong.log[1].payload.view());
  batch.mutations.front().version.value = "w";
  wrong.log[1].payload = messages::encode(batch);
  wrong.open();
  CAF_CHECK(digest_of(wrong).is_done && digest_of(wrong).value != digest.value);
}

CAF_TEST(a replica that applies a verification again takes no part in it) {
  done(mode_request{.begins_verification = true});
  done(set("later", "v"));
  store->write_out();
  open();
  step(sweep{timestamp_at(wall_ms)});
  CAF_CHECK(core->look().digest.asked != timestamp{});
  CAF_CHECK(core->look().digest.of == timestamp{});
}

CAF_TEST(the result of a verification is kept until a later one replaces it) {
  done(mode_request{.begins_verification = true});
  const verification_result first{core->look().digest.asked, {node_id{2}}};
  done(mode_request{.verified = first});
  set_mode(partition_mode::read_only);
  core->checkpoint();
  open();
  CAF_CHECK(core->look().verified == first);
  change_leader();
  done(mode_request{.begins_verification = true});
  const verification_result second{core->look().digest.asked, {}};
  done(mode_request{.verified = second});
  done(mode_request{.verified = first});
  CAF_CHECK(core->look().verified == second);
}

CAF_TEST(a standby takes steps only from its newest client and never after it was opened) {
  const auto take = [&](standby_step step, std::uint64_t client, timestamp moment = {}) {
    return done(mode_request{.standby = {step, moment, 77}}, client) == "other";
  };
  CAF_CHECK(!take(standby_step::take_over, restorer));
  CAF_CHECK(take(standby_step::begin, restorer));
  CAF_CHECK_EQUAL(done(get("k")), "unavailable");
  const auto moment = timestamp_at(wall_ms - 3'000);
  CAF_CHECK(take(standby_step::write, restorer, moment));
  CAF_CHECK(!core->look().standby.is_complete());
  CAF_CHECK(take(standby_step::want_promotion, 1));
  change_leader();
  CAF_CHECK(take(standby_step::take_over, restorer + 1));
  for (const auto step : {standby_step::write, standby_step::finish, standby_step::open}) CAF_CHECK(!take(step, restorer));
  CAF_CHECK(take(standby_step::finish, restorer + 1));
  CAF_CHECK((core->look().standby == standby_state{true, moment, moment, 77, true}));
  CAF_CHECK_EQUAL(core->look().standby_lag_ms, 3'000u);
  CAF_CHECK(take(standby_step::open, restorer + 1));
  CAF_CHECK(!take(standby_step::take_over, restorer));
  CAF_CHECK_EQUAL(done(get("k")), "not found");
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(the record of a mode is read back and a damaged one is refused) {
  const mode_record record{partition_mode::restoring, ~std::uint64_t{0}, {timestamp{900}, timestamp{500}}};
  const auto bytes = encode_mode_record(record);
  CAF_CHECK(decode_mode_record(bytes) == record);
  for (std::size_t size = 0; size < bytes.size(); ++size) CAF_CHECK(!decode_mode_record(bytes.substr(0, size)));
  CAF_CHECK(!decode_mode_record(bytes + '\0'));
  CAF_CHECK(*mode_record_of(std::nullopt) == mode_record{});
}
