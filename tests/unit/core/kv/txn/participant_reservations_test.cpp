// A participant's side of a reservation, and the anchor's record of it.
#define CAF_SUITE participant_reservations
#include "caf/test/unit_test.hpp"
#include "tests/unit/core/kv/txn/participant_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : participant_fixture {
  fixture() { anchor = partition_id{1}; }

  std::uint64_t reserve(const std::string& key, lock_demand lock = lock_demand::exclusive) {
    return reserve_all({key}, reserve_mode::promised, lock);
  }
  std::uint64_t reserve_all(const std::vector<std::string>& keys, reserve_mode mode,
                            lock_demand lock = lock_demand::exclusive) {
    participant_reserve request{.mode = mode};
    for (const auto& key : keys) request.reads.push_back({.key = key, .lock = lock});
    return demand(std::move(request));
  }
  template <class Answer>
  Answer said(std::uint64_t asked) const {
    return std::get<Answer>(std::get<participant_response>(replies.at(asked)));
  }
  // Reserves the key k. Returns an outcome that sets it to v.
  participant_resolve promise() {
    const auto asked = reserve("k");
    commit();
    CAF_REQUIRE_EQUAL(outcome(asked), "yes");
    return {said<vote>(asked).prepared + 1, {write_of("k", "v")}};
  }
  // Commits, as the anchor, a write of another partition.
  void decide() {
    anchor = partition_id{0};
    demand(participant_commit{{}, {}, {}, 0, {partition_id{1}}, {write_of("there", "v")}}, 1);
    commit();
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(participant_reservations_tests, fixture)

CAF_TEST(a reservation is answered with the versions once its entry is applied) {
  ask(expiring("k", "old", 1'000));
  commit();
  const auto asked = reserve_all({"absent", "k"}, reserve_mode::promised);
  CAF_CHECK_EQUAL(outcome(asked), "none");
  CAF_CHECK_EQUAL(uncommitted.size(), 1u);
  commit();
  CAF_REQUIRE_EQUAL(outcome(asked), "yes");
  const auto verdict = said<vote>(asked);
  CAF_REQUIRE_EQUAL(verdict.found.size(), 2u);
  CAF_CHECK(!verdict.found[0].newest && verdict.found[1].newest == store->latest("k")->value());
  CAF_CHECK_EQUAL(verdict.valid_until_ms, wall + 1'000);
  CAF_CHECK_EQUAL(outcome(reserve("k")), "unavailable");
}

CAF_TEST(the anchor reserves its keys without an entry) {
  anchor = partition_id{0};
  CAF_CHECK_EQUAL(outcome(reserve("k")), "yes");
  CAF_CHECK_EQUAL(uncommitted.size(), 0u);
}

CAF_TEST(reservations wait for a lock and get it by their age) {
  demand(participant_read{.key = "k", .lock = lock_demand::shared});
  transaction_number = 3;
  const auto younger = reserve_all({"free", "k"}, reserve_mode::promised);
  transaction_number = 2;
  const auto older = reserve("k");
  CAF_CHECK_EQUAL(uncommitted.size(), 0u);
  transaction_number = 1;
  demand(participant_resolve{});
  commit();
  CAF_CHECK_EQUAL(outcome(older), "yes");
  CAF_CHECK_EQUAL(outcome(younger), "none");
  transaction_number = 2;
  demand(participant_resolve{});
  commit();
  commit();
  CAF_REQUIRE_EQUAL(outcome(younger), "yes");
  CAF_CHECK_EQUAL(said<vote>(younger).found.size(), 2u);
}

CAF_TEST(a promised reservation hears only of older transactions that wait for it) {
  transaction_number = 2;
  promise();
  transaction_number = 3;
  reserve("k");
  CAF_CHECK_EQUAL(questions.size(), 0u);
  transaction_number = 1;
  reserve("k");
  CAF_REQUIRE_EQUAL(questions.size(), 1u);
  CAF_CHECK(questions[0].id.number == 2 && questions[0].what.is_wound);
}

CAF_TEST(a reservation hears of a younger interactive transaction that holds a lock) {
  promise();
  transaction_number = 2;
  demand(participant_read{.key = "k", .lock = lock_demand::exclusive, .order = wait_order::in_order});
  CAF_REQUIRE_EQUAL(questions.size(), 1u);
  CAF_CHECK(questions[0].what.is_wanted && !questions[0].what.is_wound);
}

CAF_TEST(only a request that waits for an older transaction is stuck) {
  transaction_number = 2;
  promise();
  for (const auto number : {1u, 3u}) {
    transaction_number = number;
    const auto waiting = reserve("k");
    demand(participant_stop_waiting{true});
    CAF_CHECK_EQUAL(outcome(waiting), number == 1 ? "none" : "aborted");
  }
}

CAF_TEST(no promise is made while a list has waited for two of them) {
  const auto reserve_as = [&](std::uint64_t number, const std::string& key) {
    transaction_number = number;
    const auto asked = reserve(key);
    commit();
    return outcome(asked);
  };
  const auto end = [&](std::uint64_t number) {
    transaction_number = number;
    demand(participant_resolve{});
    commit();
  };
  reserve_as(1, "b/1");
  const auto list = ask(get_by_bucket_request{.bucket = "b"});
  CAF_CHECK_EQUAL(reserve_as(2, "b/2"), "yes");
  end(1);
  CAF_CHECK_EQUAL(reserve_as(3, "b/1"), "no");
  end(2);
  CAF_CHECK(is_answered(list));
  CAF_CHECK_EQUAL(reserve_as(4, "b/1"), "yes");
}

CAF_TEST(unconfirmed reads wait for their versions to be committed and write no entry) {
  ask(set("k", "new"));
  const auto asked = reserve_all({"absent", "k"}, reserve_mode::unconfirmed);
  CAF_CHECK_EQUAL(outcome(asked), "none");
  commit();
  CAF_REQUIRE_EQUAL(outcome(asked), "yes");
  CAF_CHECK_EQUAL(said<vote>(asked).found.at(1).newest.value().value.str(), "new");
  CAF_CHECK_EQUAL(core->look().promises, 0u);
  const auto written = ask(set("absent", "v"));
  commit();
  CAF_CHECK_EQUAL(answer(written), "none");
}

CAF_TEST(only confirmed reads wait for a quorum) {
  now += std::chrono::hours(2);  // the lease has ended
  CAF_CHECK_EQUAL(outcome(reserve_all({"a", "b"}, reserve_mode::unconfirmed)), "yes");
  CAF_CHECK_EQUAL(outcome(reserve_all({"c", "d"}, reserve_mode::confirmed)), "none");
}

CAF_TEST(large values are answered in parts and get no promise) {
  for (const auto* key : {"a", "b", "c"}) ask(set(key, std::string(400'000, 'v')));
  commit();
  CAF_CHECK_EQUAL(outcome(reserve_all({"a", "b", "c"}, reserve_mode::promised)), "no");
  CAF_CHECK(!core->holds_transactions());
  CAF_CHECK_EQUAL(said<vote>(reserve_all({"a", "b", "c"}, reserve_mode::unconfirmed)).found.size(), 2u);
}

CAF_TEST(the leader reports its oldest promise with the anchor) {
  promise();
  wall += 7'000;
  step(sweep{timestamp_at(wall)});
  CAF_CHECK_EQUAL(core->look().promise_age_ms, 7'000u);
  CAF_CHECK(core->look().promise_anchor == anchor);
  demand(participant_resolve{});
  commit();
  CAF_CHECK_EQUAL(core->look().promise_age_ms, 0u);
}

CAF_TEST(readers of a reserved key wait for the writes of the outcome) {
  const auto committed = promise();
  const auto read = ask(get("k"));
  const auto resolved = demand(committed);
  CAF_CHECK_EQUAL(answer(read), "none");
  commit();
  CAF_CHECK_EQUAL(outcome(resolved), "committed");
  CAF_CHECK_EQUAL(answer(read), "v r0");
  CAF_CHECK(store->latest("k")->value().modified == committed.committed);
}

CAF_TEST(a reserved key that the outcome does not write stays as it was) {
  demand(participant_resolve{promise().committed});
  commit();
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "not found");
}

CAF_TEST(a late copy of a reservation does not apply the commit again) {
  const auto committed = promise();
  demand(committed);
  commit();
  ask(set("k", "later"));
  commit();
  promise();
  demand(committed);
  commit();
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "later r1");
  CAF_CHECK(!core->holds_transactions());
}

CAF_TEST(a reservation waits for an outcome that is being logged) {
  demand(promise());
  transaction_number = 2;
  const auto waiting = reserve("k");
  commit();
  commit();
  CAF_REQUIRE_EQUAL(outcome(waiting), "yes");
  CAF_CHECK_EQUAL(said<vote>(waiting).found.at(0).newest.value().value.str(), "v");
}

CAF_TEST(a reservation that is aborted while it waits promises nothing) {
  demand(promise());
  transaction_number = 2;
  const auto waiting = reserve("k");
  CAF_CHECK_EQUAL(outcome(waiting), "none");
  demand(participant_resolve{});
  commit();
  CAF_CHECK_EQUAL(outcome(waiting), "aborted");
  CAF_CHECK_EQUAL(uncommitted.size(), 0u);
  CAF_CHECK(!core->holds_transactions());
}

CAF_TEST(a reservation outlives the leadership) {
  const auto committed = promise();
  follow(2);
  lead_in(3);
  const auto read = ask(get("k"));
  CAF_CHECK_EQUAL(answer(read), "none");
  demand(committed);
  commit();
  CAF_CHECK_EQUAL(answer(read), "v r0");
}

CAF_TEST(a restored promise protects its expiry after a promise with a later one) {
  ask(expiring("soon", "v", 1'000));
  ask(expiring("late", "v", 4'000));
  commit();
  reserve("soon", lock_demand::shared);
  commit();
  follow(2);
  lead_in(3);
  // Unlike a read or a reservation, a prepare does not look at the expiries of the restored promises.
  transaction_number = 2;
  const observed_key seen{durability::persistent, "late", true, 0, false, store->latest("late")->value().modified, true};
  const auto prepared = demand(participant_prepare{{{seen}, {}}, {}});
  commit();
  CAF_REQUIRE_EQUAL(outcome(prepared), "yes");

  wall += 2'000;
  const auto read = ask(get("soon"));
  commit();
  CAF_CHECK_EQUAL(answer(read), "none");
  transaction_number = 1;
  demand(participant_resolve{});
  commit();
  commit();
  CAF_CHECK_EQUAL(answer(read), "not found");
}

CAF_TEST(a record tells the reserved writes until the next entry forgets it) {
  decide();
  CAF_CHECK_EQUAL(outcome(demand(participant_forget{})), "none");
  CAF_CHECK_EQUAL(uncommitted.size(), 0u);
  const auto status = said<transaction_status>(demand(participant_lookup{}));
  CAF_CHECK(status.reserved_writes == std::vector{write_of("there", "v")});
  ask(set("k", "v"));
  CAF_CHECK_EQUAL(uncommitted.size(), 1u);
  commit();
  CAF_CHECK_EQUAL(outcome(demand(participant_lookup{})), "aborted");
}

CAF_TEST(a sweep forgets a record if nothing is written) {
  decide();
  demand(participant_forget{});
  step(sweep{timestamp_at(wall)});
  commit();
  CAF_CHECK_EQUAL(outcome(demand(participant_lookup{})), "aborted");
}

CAF_TEST(tried locks end before a key that is not free and wait for nothing) {
  reserve_all({"x/b"}, reserve_mode::confirmed);
  transaction_number = 2;
  CAF_CHECK_EQUAL(said<vote>(reserve_all({"a", "x/b", "y"}, reserve_mode::tried)).found.size(), 1u);
  CAF_CHECK_EQUAL(core->look().lock_waiters, 0u);
  transaction_number = 1;
  CAF_CHECK_EQUAL(outcome(reserve_all({"y"}, reserve_mode::confirmed)), "yes");
  // The other one has kept no intent lock.
  CAF_CHECK_EQUAL(outcome(demand(participant_list{{.bucket = "x"}, lock_demand::shared})), "read");
  CAF_CHECK_EQUAL(outcome(reserve_all({"a"}, reserve_mode::confirmed)), "none");
}

CAF_TEST(a lock that is given back goes to its waiter and frees its bucket with the last key) {
  reserve_all({"x/a", "x/b"}, reserve_mode::tried);
  const auto written = ask(set("x/b", "v"));
  transaction_number = 2;
  reserve_all({"x/b"}, reserve_mode::given_back);
  CAF_CHECK(uncommitted.empty());
  transaction_number = 1;
  reserve_all({"x/b"}, reserve_mode::given_back);
  commit();
  CAF_CHECK_EQUAL(answer(written), "set r0");
  transaction_number = 2;
  const auto listed = demand(participant_list{{.bucket = "x"}, lock_demand::shared});
  CAF_CHECK_EQUAL(outcome(listed), "none");
  transaction_number = 1;
  reserve_all({"x/a"}, reserve_mode::given_back);
  CAF_CHECK_EQUAL(outcome(listed), "read");
}

CAF_TEST(a late request to give locks back leaves a promise alone) {
  promise();
  reserve_all({"k"}, reserve_mode::given_back);
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "none");
}

CAF_TEST(tried locks heed which keys and buckets were lately wanted in a stronger mode) {
  for (transaction_number = 1; transaction_number <= 2; ++transaction_number) {
    reserve_all({"k"}, reserve_mode::confirmed, lock_demand::shared);
    demand(participant_list{{.bucket = "x"}, lock_demand::shared});
  }
  transaction_number = 1;
  reserve_all({"k"}, reserve_mode::confirmed);
  transaction_number = 2;
  reserve_all({"x/a"}, reserve_mode::confirmed);
  for (transaction_number = 2; transaction_number >= 1; --transaction_number) demand(participant_resolve{});
  transaction_number = 3;
  CAF_CHECK(said<vote>(reserve_all({"k"}, reserve_mode::tried, lock_demand::shared)).found.at(0).lock ==
            lock_demand::exclusive);
  CAF_CHECK(said<vote>(reserve_all({"x/b"}, reserve_mode::tried)).found.empty());
}

CAF_TEST_FIXTURE_SCOPE_END()
