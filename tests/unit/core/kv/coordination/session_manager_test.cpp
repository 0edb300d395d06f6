// Sessions and locks through failovers, late copies and silence: keys live as long as their session, and locks are granted in
// turn.
#define CAF_SUITE session_manager
#include "core/kv/coordination/session_manager.hpp"

#include <set>

#include "core/api/claim_wait.hpp"
#include "tests/unit/core/kv/txn/participant_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using std::chrono::milliseconds;

namespace {

struct fixture : participant_fixture {
  static session_reference session(std::uint64_t number, timestamp opened = {}, std::uint32_t ttl_ms = 10'000) {
    return {number, ttl_ms, opened};
  }
  static operation attach(const std::string& key, const std::string& value, const session_reference& to, bool nx = false) {
    attach_request request;
    request.key = key;
    request.value = value;
    request.if_absent = nx;
    request.session = to;
    return request;
  }
  static claim_request claim(const std::string& name, const session_reference& by, std::uint64_t number) {
    claim_request request;
    request.key = lock_key(name);
    request.session = by;
    request.number = number;
    return request;
  }
  static claim_request waiting(claim_request request, std::uint32_t wait_ms, std::uint64_t asked_ms = wall_ms) {
    request.wait_ms = wait_ms;
    request.asked_at = timestamp_at(asked_ms);
    return request;
  }
  // A claim that is repeated after the wait.
  static claim_request patient(claim_request request, std::uint64_t asked_ms = wall_ms) {
    request.expires_ms = 4'000;
    const auto wait_ms = longest_claim_wait_ms(request.expires_ms);
    return waiting(std::move(request), wait_ms, asked_ms);
  }
  static operation release(const std::string& name, timestamp token) {
    release_request request;
    request.key = lock_key(name);
    request.token = token;
    return request;
  }
  static operation take_back(const std::string& name, std::uint64_t by, std::uint64_t number) {
    release_request request;
    request.key = lock_key(name);
    request.session = by;
    request.number = number;
    return request;
  }
  static operation renew(const session_reference& what) { return renew_request{{}, what}; }
  static operation end(std::uint64_t number) { return end_session_request{{}, session(number)}; }

  // Sends a request, and commits its proposals.
  std::uint64_t done(operation op) {
    const auto asked = ask(std::move(op));
    commit();
    return asked;
  }

  static relock_request relock(const std::string& name, timestamp token, std::int64_t expires_ms) {
    relock_request request;
    request.key = lock_key(name);
    request.token = token;
    request.expires_ms = expires_ms;
    return request;
  }

  // Repeats the attach of "a/k".
  std::uint64_t done_again(std::uint64_t sequence) {
    const auto asked = ask(attach("a/k", "v", session(7)), 1, sequence, 0, 2);
    commit();
    return asked;
  }

  // Sends the second attempt of a request from `issued_ms`.
  std::uint64_t ask_twice(operation op, std::uint64_t issued_ms) {
    partition_request request;
    request.origin = ++origin;
    request.client = 1;
    request.sequence = ++next_sequence;
    request.attempt = 2;
    request.issued_at = timestamp_at(issued_ms);
    request.op = std::move(op);
    step(operations{{std::move(request)}, timestamp_at(wall)});
    return origin;
  }

  template <class Response>
  const Response& as(std::uint64_t o) {
    CAF_REQUIRE(is_answered(o));
    const auto* response = std::get_if<Response>(&replies.at(o));
    if (response == nullptr) CAF_FAIL(answer(o));
    return *response;
  }
  std::string said(std::uint64_t o) {
    if (!is_answered(o)) return "none";
    return std::visit(
        [&](const auto& response) -> std::string {
          if constexpr (requires { response.status(); })
            return std::string(response.status());
          else
            return answer(o);
        },
        replies.at(o));
  }
  timestamp token(std::uint64_t o) { return as<claim_response>(o).token; }
  std::vector<timestamp> holders(const std::string& name) {
    holders_request request;
    request.key = lock_key(name);
    std::vector<timestamp> tokens;
    for (const auto& holder : as<holders_response>(done(request)).holders) tokens.push_back(holder.token);
    return tokens;
  }

  // Sweeps five times a second, like a node.
  void pass(milliseconds time) {
    for (; time > milliseconds(0); time -= milliseconds(200)) {
      now += milliseconds(200);
      wall += 200;
      step(sweep{timestamp_at(wall), {}});
      commit();
    }
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(session_manager_tests, fixture)

CAF_TEST(a key is deleted with its session and not before the TTL) {
  const auto set = done(attach("a/k", "v", session(7)));
  const auto opened = as<attach_response>(set).opened;
  CAF_CHECK(opened == as<attach_response>(set).modified);
  pass(milliseconds(9'000));
  CAF_CHECK_EQUAL(answer(ask(get("a/k"))), "v r0");
  CAF_CHECK(as<renew_response>(ask(renew(session(7, opened)))).opened == opened);
  pass(milliseconds(9'800));
  CAF_CHECK_EQUAL(answer(ask(get("a/k"))), "v r0");
  pass(milliseconds(600));
  CAF_CHECK_EQUAL(answer(done(get("a/k"))), "not found");
  CAF_CHECK_EQUAL(answer(done(renew(session(7, opened)))), "lost");
  CAF_CHECK_EQUAL(answer(done(attach("a/k", "w", session(7, opened)))), "lost");
  CAF_CHECK_EQUAL(answer(done(attach("a/k", "w", session(7)))), "lost");
  CAF_CHECK_EQUAL(core->look().sessions, 0u);
  CAF_CHECK_EQUAL(core->look().sessions_lost, 1u);
}

CAF_TEST(a key that another client sets or deletes leaves the session) {
  done(attach("a/1", "v", session(7)));
  done(attach("a/2", "v", session(7)));
  done(attach("a/3", "v", session(7)));
  done(attach("a/4", "v", session(7)));
  done(set("a/1", "w"));
  done(delete_request{.key = "a/2"});
  done(set("a/2", "w"));
  done(extend_request{.key = "a/3", .expires = std::chrono::milliseconds(1'000'000)});
  done(attach("a/4", "x", session(8)));
  done(end(7));
  CAF_CHECK_EQUAL(answer(done(get("a/1"))), "w r1");
  CAF_CHECK_EQUAL(answer(done(get("a/2"))), "w r1");
  CAF_CHECK_EQUAL(answer(done(get("a/3"))), "not found");
  CAF_CHECK_EQUAL(answer(done(get("a/4"))), "x r1");
  done(end(8));
  CAF_CHECK_EQUAL(answer(done(get("a/4"))), "not found");
}

CAF_TEST(a key that is added to or extended stays in its session) {
  for (const std::string key : {"a/1", "a/2", "a/3", "a/4", "a/5"}) done(attach(key, "5", session(7)));
  done(add_request{.key = "a/1", .amount = 1});
  done(add_request{.key = "a/1", .amount = 1});
  done(add_request{.key = "a/2", .amount = 1});
  done(extend_request{.key = "a/2", .expires = std::chrono::milliseconds(1'000'000)});
  // Overwriting detaches the key, and adding does not attach it again.
  done(set_request{.key = "a/3", .value = "6", .if_value = shared_bytes("5")});
  done(add_request{.key = "a/3", .amount = 1});
  done(delete_request{.key = "a/4"});
  done(add_request{.key = "a/4", .amount = 1});
  // A newly created key has no session either.
  done(extend_request{.key = "a/5", .expires = std::chrono::milliseconds(100)});
  wall += 200;
  done(add_request{.key = "a/5", .amount = 1});
  // The next leader knows this too.
  follow(2);
  CAF_REQUIRE(!disk->flush());
  open();
  lead_in(3);
  CAF_CHECK_EQUAL(answer(done(get("a/1"))), "7 r2");
  done(end(7));
  CAF_CHECK_EQUAL(answer(done(get("a/1"))), "not found");
  CAF_CHECK_EQUAL(answer(done(get("a/2"))), "not found");
  CAF_CHECK_EQUAL(answer(done(get("a/3"))), "7 r2");
  CAF_CHECK_EQUAL(answer(done(get("a/4"))), "1 r1");
  CAF_CHECK_EQUAL(answer(done(get("a/5"))), "1 r1");
}

CAF_TEST(lists tell which keys belong to a session) {
  const auto listed = [&](timestamp as_of = {}) {
    get_by_bucket_request request;
    request.bucket = "a";
    request.as_of = as_of;
    std::string marks;
    for (const auto& item : as<list_response>(done(request)).items)
      marks += item.key.back() + std::string(item.is_of_session ? "s " : "- ");
    return marks;
  };
  for (const std::uint64_t written_at : {9, 4}) {
    // The versions of format level 4 have no mark.
    if (written_at == 4)
      change_entry = [](write_batch& batch) {
        for (auto& written : batch.mutations) written.version.is_of_session = false;
      };
    for (const std::string key : {"a/1", "a/2", "a/3", "a/4"}) done(attach(key, "5", session(written_at)));
    done(add_request{.key = "a/2", .amount = 1});
    done(set("a/3", "6"));
    done(extend_request{.key = "a/4", .expires = std::chrono::seconds(1'000)});
    done(set("a/5", "6"));
    CAF_CHECK_EQUAL(listed(), "1s 2s 3- 4s 5- ");
    // The next leader has read it from the log.
    follow(term.value + 1);
    open();
    lead_in(term.value + 1);
    CAF_CHECK_EQUAL(listed(), "1s 2s 3- 4s 5- ");
    const auto moment = moment_of(wall);
    pass(milliseconds(200));
    done(end(written_at));
    CAF_CHECK_EQUAL(listed(), "3- 5- ");
    // Older levels do not record it, and the session is gone.
    if (written_at == 9) CAF_CHECK_EQUAL(listed(moment), "1s 2s 3- 4s 5- ");
  }
}

CAF_TEST(a transaction that adds to a key leaves it in its session) {
  done(attach("a/1", "5", session(7)));
  done(attach("a/2", "5", session(7)));
  auto added = write_of("a/1", "6");
  added.version.revision = 1;
  auto replaced = write_of("a/2", "6");
  replaced.version.revision = 1;
  added.keeps_session = true;
  demand(participant_prepare{{}, {added, replaced}});
  commit();
  const auto ended = ask(end(7));
  CAF_CHECK_EQUAL(said(ended), "none");
  demand(participant_resolve{timestamp_at(wall + 1)});
  commit();
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(said(ended), "other");
  CAF_CHECK_EQUAL(answer(done(get("a/1"))), "not found");
  CAF_CHECK_EQUAL(answer(done(get("a/2"))), "6 r1");
}

CAF_TEST(a failed condition attaches nothing to the session) {
  done(set("a/k", "v"));
  const auto refused = done(attach("a/k", "w", session(7), true));
  CAF_CHECK(!as<attach_response>(refused).is_set);
  CAF_CHECK(as<attach_response>(refused).opened == timestamp{});
  CAF_CHECK_EQUAL(answer(done(renew(session(7)))), "lost");
  CAF_CHECK_EQUAL(answer(done(attach("a/l", "w", session(7)))), "other");
  done(end(7));
  CAF_CHECK_EQUAL(answer(done(get("a/k"))), "v r0");
}

CAF_TEST(a session that has ended accepts no first key) {
  done(end(7));
  CAF_CHECK_EQUAL(answer(done(attach("a/k", "v", session(7)))), "lost");
  CAF_CHECK_EQUAL(answer(done(claim("l", session(7), 1))), "lost");
}

CAF_TEST(time in which the node was stopped ends no session) {
  done(attach("a/k", "v", session(7)));
  now += std::chrono::minutes(5);
  wall += 300'000;
  step(sweep{timestamp_at(wall), {}});
  commit();
  CAF_CHECK_EQUAL(answer(ask(get("a/k"))), "v r0");
  CAF_CHECK_EQUAL(said(ask(renew(session(7)))), "other");
}

CAF_TEST(a leader without a lease renews nothing before a majority has confirmed it) {
  done(attach("a/k", "v", session(7)));
  follow(2);
  lead(3, false);
  commit();
  const auto asked = ask(renew(session(7)));
  CAF_CHECK_EQUAL(said(asked), "none");
  CAF_REQUIRE_EQUAL(reads.size(), 1u);
  step(std::vector{raft::read_answer{reads.front(), false, {}}});
  CAF_CHECK_EQUAL(answer(asked), "not_leader");
}

CAF_TEST(a new leader knows the sessions and gives them the full TTL) {
  const auto opened = as<attach_response>(done(attach("a/k", "v", session(7)))).opened;
  const auto held = token(done(claim("l", session(7), 1)));
  pass(milliseconds(9'000));
  follow(2);
  CAF_REQUIRE(!disk->flush());
  open();
  lead(3);
  commit();
  pass(milliseconds(9'000));
  CAF_CHECK(as<renew_response>(ask(renew(session(7, opened)))).opened == opened);
  CAF_CHECK(holders("l") == std::vector{held});
  pass(milliseconds(10'800));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(answer(done(get("a/k"))), "not found");
}

CAF_TEST(an ended session is forgotten after five minutes and can not be continued later) {
  const auto opened = as<attach_response>(done(attach("a/k", "v", session(7)))).opened;
  done(end(7));
  pass(milliseconds(302'000));
  CAF_CHECK_EQUAL(answer(done(renew(session(7, opened)))), "lost");
  CAF_CHECK_EQUAL(answer(done(attach("a/k", "v", session(7, opened)))), "lost");
  CAF_CHECK_EQUAL(answer(done(claim("l", session(7, opened), 1))), "lost");
}

CAF_TEST(an exclusive lock has one holder and its tokens rise) {
  const auto first = done(claim("l", session(7), 1));
  const auto second = done(claim("l", session(8), 1));
  CAF_CHECK_EQUAL(said(first), "locked");
  CAF_CHECK_EQUAL(said(second), "busy");
  CAF_CHECK(as<claim_response>(second).holders.front().token == token(first));
  // A repeated claim gets the same token.
  CAF_CHECK(token(done(claim("l", session(7), 1))) == token(first));
  // Not even its own session gets the lock twice.
  CAF_CHECK_EQUAL(said(done(claim("l", session(7), 2))), "busy");
  CAF_CHECK_EQUAL(said(done(release("l", token(first)))), "unlocked");
  CAF_CHECK_EQUAL(said(done(release("l", token(first)))), "not held");
  const auto next = done(claim("l", session(8), 2));
  CAF_CHECK_EQUAL(said(next), "locked");
  CAF_CHECK(token(next) > token(first));
}

CAF_TEST(an unlock that is repeated gets the first answer) {
  const auto first = token(done(claim("l", session(7), 1)));
  const auto asked = ask(release("l", first), 1, 50, 50);
  // The second attempt comes while the first is being logged, the third after a change of leader and holder.
  const auto at_once = ask(release("l", first), 1, 50, 50, 2);
  CAF_CHECK_EQUAL(said(at_once), "none");
  commit();
  CAF_CHECK_EQUAL(said(asked), "unlocked");
  CAF_CHECK_EQUAL(said(at_once), "unlocked");
  const auto next = token(done(claim("l", session(8), 1)));
  follow(2);
  lead_in(3);
  const auto late = ask(release("l", first), 1, 50, 50, 3);
  commit();
  CAF_CHECK_EQUAL(said(late), "unlocked");
  CAF_CHECK(holders("l") == std::vector{next});
  // A new request is answered anew.
  CAF_CHECK_EQUAL(said(done(release("l", first))), "not held");
}

CAF_TEST(a client that counts only writes is answered an unlock anew) {
  const auto held = token(done(claim("l", session(7), 1)));
  const auto asked = ask(release("l", held), 1, 50, 51);
  commit();
  CAF_CHECK_EQUAL(said(asked), "unlocked");
  const auto again = ask(release("l", held), 1, 50, 51, 2);
  commit();
  CAF_CHECK_EQUAL(said(again), "not held");
}

CAF_TEST(a late copy of a relock does not prolong the lock again) {
  auto timed = claim("l", session(7), 1);
  timed.expires_ms = 10'000;
  const auto held = token(done(timed));
  const auto longer = ask(relock("l", held, 60'000), 1, 50, 50);
  commit();
  const auto expires = as<relock_response>(longer).expires_at_ms;
  ask(relock("l", held, 1'000), 1, 51, 51);
  commit();
  const auto late = ask(relock("l", held, 60'000), 1, 50, 50, 2);
  commit();
  CAF_CHECK(!is_answered(late) || answer(late) == "timeout");  // its client already has the answer
  pass(milliseconds(1'400));
  CAF_CHECK(holders("l").empty());
  // A lost answer is repeated, although the lock has expired since.
  const auto other = token(done(claim("m", session(8), 1)));
  done(release("m", other));
  timed.key = lock_key("m");
  timed.session = session(9);
  const auto second = token(done(timed));
  ask(relock("m", second, 500), 1, 60, 60);
  commit();
  pass(milliseconds(1'000));
  const auto repeated = ask(relock("m", second, 500), 1, 60, 60, 2);
  commit();
  CAF_CHECK_EQUAL(said(repeated), "relocked");
  CAF_CHECK(holders("m").empty());
  CAF_CHECK(expires > wall);
}

CAF_TEST(ending a session is answered when its locks are free) {
  done(claim("l", session(7), 1));
  // A transaction that requires the lock has promised to commit.
  demand(participant_prepare{
      {{{durability::persistent, lock_key("l"), true, 0, false, store->latest(lock_key("l"))->value().modified, true}}, {}},
      {}});
  commit();
  const auto first = ask(end(7));
  commit();
  const auto second = ask(end(7));
  commit();
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(holders("l").size(), 1u);
  CAF_CHECK_EQUAL(said(first), "none");
  CAF_CHECK_EQUAL(said(second), "none");
  demand(participant_resolve{});
  commit();
  pass(milliseconds(400));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(first), "other");
  CAF_CHECK_EQUAL(said(second), "other");
}

CAF_TEST(a transaction that requires a lock depends only on its own holder) {
  const auto shared = [](std::uint64_t by) {
    auto one = claim("l", session(by), 1);
    one.mode = claim_mode::shared;
    return one;
  };
  const auto mine = token(done(shared(7)));
  const auto theirs = token(done(shared(8)));
  const auto was = store->latest(lock_key("l"))->value();
  observed_key seen{durability::persistent, lock_key("l"), true, was.revision, false, was.modified, true};
  seen.required_token = mine;
  const auto vote_on = [&](participant_body body) {
    const auto asked = demand(std::move(body));
    commit();
    return std::get<vote>(std::get<participant_response>(replies.at(asked)));
  };
  CAF_CHECK(vote_on(participant_validate{{{seen}, {}}}).is_yes);
  done(release("l", theirs));
  done(shared(9));
  CAF_CHECK(vote_on(participant_validate{{{seen}, {}}}).is_yes);
  CAF_CHECK(vote_on(participant_prepare{{{seen}, {}}, {write_of("k", "v")}}).is_yes);
  demand(participant_resolve{});
  commit();

  // The releasing entry may never be committed, so answers wait for it.
  ask(release("l", mine));
  transaction_number = 2;
  const auto prepared = demand(participant_prepare{{{seen}, {}}, {write_of("k", "v")}});
  const auto committed = demand(participant_commit{{{seen}, {}}, {write_of("k", "v")}, {}, 0, {}}, 70);
  CAF_CHECK_EQUAL(outcome(prepared), "none");
  CAF_CHECK_EQUAL(outcome(committed), "none");
  commit();
  CAF_CHECK_EQUAL(outcome(prepared), "no");
  CAF_CHECK_EQUAL(outcome(committed), "aborted");
  CAF_CHECK(std::get<vote>(std::get<participant_response>(replies.at(prepared))).is_lock_lost);
  CAF_CHECK(std::get<transaction_status>(std::get<participant_response>(replies.at(committed))).is_lock_lost);
  CAF_CHECK(vote_on(participant_validate{{{seen}, {}}}).is_lock_lost);
}

CAF_TEST(a claim that was released or withdrawn is never granted again) {
  const auto held = token(done(claim("l", session(7), 1)));
  done(release("l", held));
  CAF_CHECK_EQUAL(said(done(claim("l", session(7), 1))), "busy");
  CAF_CHECK_EQUAL(said(done(take_back("l", 9, 1))), "not held");
  CAF_CHECK_EQUAL(said(done(claim("l", session(9), 1))), "busy");
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(done(claim("l", session(9), 2))), "locked");
}

CAF_TEST(a refused claim is written to the log only if it is a second attempt) {
  const auto first = token(done(claim("l", session(1), 1)));
  CAF_CHECK_EQUAL(said(ask(claim("l", session(2), 1))), "busy");
  CAF_CHECK(uncommitted.empty());
  const auto again = ask(claim("l", session(2), 1), 1, 0, 0, 2);
  CAF_CHECK_EQUAL(said(again), "none");
  commit();
  CAF_CHECK_EQUAL(said(again), "busy");
  done(release("l", first));
  CAF_CHECK_EQUAL(said(done(claim("l", session(2), 1))), "busy");
  CAF_CHECK_EQUAL(said(done(claim("l", session(2), 2))), "locked");
}

CAF_TEST(the entry that releases a lock grants it to the oldest waiting claim) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto younger = ask(waiting(claim("l", session(2), 1), 20'000, wall_ms - 10));
  const auto older = ask(waiting(claim("l", session(3), 1), 20'000, wall_ms - 20));
  CAF_CHECK_EQUAL(said(done(claim("l", session(4), 1))), "busy");
  const auto released = ask(release("l", first));
  CAF_CHECK_EQUAL(uncommitted.size(), 1u);
  CAF_CHECK_EQUAL(said(older), "none");
  commit();
  CAF_CHECK_EQUAL(said(released), "unlocked");
  CAF_CHECK_EQUAL(said(older), "locked");
  CAF_CHECK_EQUAL(said(younger), "none");
  CAF_CHECK(holders("l") == std::vector{token(older)});
  done(end(3));
  CAF_CHECK_EQUAL(said(younger), "locked");
  CAF_CHECK(token(younger) > token(older));
}

CAF_TEST(a claim never passes an older waiting one) {
  const auto reader = token(done([] {
    auto shared = claim("l", session(1), 1);
    shared.mode = claim_mode::shared;
    return shared;
  }()));
  const auto writer = ask(waiting(claim("l", session(2), 1), 20'000));
  auto late = claim("l", session(3), 1);
  late.mode = claim_mode::shared;
  CAF_CHECK_EQUAL(said(done(late)), "busy");
  done(release("l", reader));
  CAF_CHECK_EQUAL(said(writer), "locked");
}

CAF_TEST(a wait ends at its time and an expired claim blocks no other) {
  auto shared = claim("l", session(1), 1);
  shared.mode = claim_mode::shared;
  done(shared);
  const auto writer = ask(waiting(claim("l", session(2), 1), 1'000));
  auto reader = waiting(claim("l", session(3), 1), 20'000);
  reader.mode = claim_mode::shared;
  const auto asked = ask(reader);
  pass(milliseconds(800));
  CAF_CHECK_EQUAL(said(writer), "none");
  pass(milliseconds(600));
  CAF_CHECK_EQUAL(said(writer), "busy");
  CAF_CHECK_EQUAL(said(asked), "locked");
}

CAF_TEST(a lock can be claimed after a waiting claim has expired) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto gone = ask(waiting(claim("l", session(2), 1), 1'000));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(said(gone), "busy");
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
  done(release("l", first));
  CAF_CHECK_EQUAL(said(done(claim("l", session(3), 1))), "locked");
}

CAF_TEST(a claim whose wait is over keeps its place for the next request) {
  const auto first = token(done(claim("l", session(1, {}, 60'000), 1)));
  const auto long_wait = waiting(claim("l", session(2), 1), longest_claim_wait_ms(0), wall_ms - 20);
  const auto older = ask(long_wait);
  pass(milliseconds(24'000));
  const auto younger = ask(waiting(claim("l", session(3), 1), 20'000, wall_ms - 10));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(said(older), "busy");
  // The lock becomes free just now.
  done(release("l", first));
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(said(younger), "none");
  CAF_CHECK_EQUAL(said(done(claim("l", session(4), 1))), "busy");
  const auto again = done(long_wait);
  CAF_CHECK_EQUAL(said(again), "locked");
  CAF_CHECK_EQUAL(said(younger), "none");
  done(release("l", token(again)));
  CAF_CHECK_EQUAL(said(younger), "locked");
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
}

CAF_TEST(claims with fast clocks keep their order while they wait for the partition) {
  const auto first = token(done(claim("l", session(1, {}, 60'000), 1)));
  follow(2);
  lead(3);
  const auto older = ask(waiting(claim("l", session(3), 1), 20'000, wall + 5'000));
  wall += 10;
  const auto younger = ask(waiting(claim("l", session(2), 1), 20'000, wall + 5'000));
  commit();
  done(release("l", first));
  CAF_CHECK_EQUAL(said(older), "locked");
  CAF_CHECK_EQUAL(said(younger), "none");
}

CAF_TEST(a second attempt keeps the place of the first one if the clock of its client is ahead) {
  const auto first = token(done(claim("l", session(1, {}, 60'000), 1)));
  ask_twice(waiting(claim("l", session(2), 1), longest_claim_wait_ms(0)), wall);
  --next_sequence;
  const auto rest = ask_twice(waiting(claim("l", session(2), 1), 1), wall + 250);
  pass(milliseconds(300));
  CAF_CHECK_EQUAL(said(rest), "busy");
  done(release("l", first));
  CAF_CHECK_EQUAL(said(done(claim("l", session(3), 1))), "busy");
}

CAF_TEST(a place is kept also if a second attempt waited only for the remaining time) {
  for (const std::uint64_t waited_ms : {24'000u, 2'000u}) {
    const auto name = "l" + std::to_string(waited_ms);
    const auto first = token(done(claim(name, session(1, {}, 60'000), waited_ms)));
    const auto rest = ask_twice(waiting(claim(name, session(2), waited_ms), 1'000), wall - waited_ms);
    pass(milliseconds(1'200));
    CAF_CHECK_EQUAL(said(rest), "busy");
    done(release(name, first));
    // A claim with the longest wait will be repeated; others were given up.
    CAF_CHECK_EQUAL(said(done(claim(name, session(3), waited_ms))), waited_ms == 24'000 ? "busy" : "locked");
  }
}

CAF_TEST(a claim that has a place is accepted again when no other may wait) {
  done(claim("l", session(1), 1));
  const auto long_wait = patient(claim("l", session(2), 1));
  const auto first = ask(long_wait);
  operations others;
  others.stamp = timestamp_at(wall);
  for (std::uint64_t number = 1; number < waiting_claims_max; ++number) {
    partition_request request;
    request.origin = ++origin;
    request.client = 1;
    request.sequence = ++next_sequence;
    request.issued_at = timestamp_at(wall);
    request.op = waiting(claim("l", session(3), number), 20'000);
    others.requests.push_back(std::move(request));
  }
  step(std::move(others));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(said(first), "busy");
  CAF_CHECK_EQUAL(core->look().waiting_claims, waiting_claims_max);
  CAF_CHECK_EQUAL(answer(ask(waiting(claim("l", session(4), 1), 20'000))), "overloaded");
  CAF_CHECK_EQUAL(said(ask(long_wait)), "none");
  CAF_CHECK_EQUAL(core->look().waiting_claims, waiting_claims_max);
}

CAF_TEST(a place is given up if its claim is not repeated within three seconds) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto gone = ask(patient(claim("l", session(2), 1), wall_ms - 20));
  const auto next = ask(waiting(claim("l", session(3), 1), 20'000, wall_ms - 10));
  pass(milliseconds(1'000));
  CAF_CHECK_EQUAL(said(gone), "busy");
  done(release("l", first));
  pass(milliseconds(2'800));
  CAF_CHECK_EQUAL(said(next), "none");
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(said(next), "locked");
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
}

CAF_TEST(a place is not kept for a session that ended nor by the next leader) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto ended = ask(patient(claim("l", session(2), 1), wall_ms - 20));
  const auto next = ask(waiting(claim("l", session(3), 1), 20'000, wall_ms - 10));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(said(ended), "busy");
  done(release("l", first));
  CAF_CHECK_EQUAL(said(next), "none");
  done(end(2));
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(said(next), "locked");
  const auto late = ask(patient(claim("l", session(4), 1)));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(said(late), "busy");
  CAF_CHECK_EQUAL(core->look().waiting_claims, 1u);
  // A claim that keeps its place is not answered again.
  follow(2);
  lead_in(3);
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
  done(release("l", token(next)));
  CAF_CHECK_EQUAL(said(done(claim("l", session(5), 1))), "locked");
}

CAF_TEST(a repeated claim keeps its age although the clock of its client is ahead) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto ahead = waiting(claim("l", session(9), 1), 20'000, wall_ms + 60'000);
  ask(ahead);
  pass(milliseconds(400));
  const auto younger = ask(waiting(claim("l", session(3), 1), 20'000, wall));
  pass(milliseconds(400));
  const auto again = ask(ahead);
  done(release("l", first));
  CAF_CHECK_EQUAL(said(again), "locked");
  CAF_CHECK_EQUAL(said(younger), "none");
}

CAF_TEST(a repeated waiting claim keeps its place and one of a disconnected client loses it) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto early = ask(waiting(claim("l", session(2), 1), 20'000, wall_ms - 100));
  const auto gone = ask(waiting(claim("l", session(3), 1), 20'000, wall_ms - 200));
  const auto again = ask(waiting(claim("l", session(2), 1), 20'000, wall_ms - 100));
  CAF_CHECK_EQUAL(answer(early), "unavailable");
  step(gone_requesters{{gone}});
  done(release("l", first));
  CAF_CHECK_EQUAL(said(again), "locked");
  CAF_CHECK_EQUAL(said(gone), "none");
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
}

CAF_TEST(a semaphore has as many places as it is asked for) {
  std::vector<std::uint64_t> asked;
  for (std::uint64_t i = 1; i <= 4; ++i) {
    auto place = claim("l", session(i), 1);
    place.mode = claim_mode::counted;
    place.places = 3;
    asked.push_back(done(place));
  }
  CAF_CHECK_EQUAL(said(asked[2]), "locked");
  CAF_CHECK_EQUAL(said(asked[3]), "busy");
  CAF_CHECK_EQUAL(holders("l").size(), 3u);
  CAF_CHECK_EQUAL(said(done(claim("l", session(9), 1))), "busy");
}

CAF_TEST(a lock for a given time outlives its client and can be extended) {
  auto timed = claim("l", session(7), 1);
  timed.expires_ms = 60'000;
  const auto held = token(done(timed));
  pass(milliseconds(30'000));
  CAF_CHECK(holders("l") == std::vector{held});
  relock_request longer;
  longer.key = lock_key("l");
  longer.token = held;
  longer.expires_ms = 60'000;
  CAF_CHECK_EQUAL(said(done(longer)), "relocked");
  pass(milliseconds(59'000));
  CAF_CHECK(holders("l") == std::vector{held});
  pass(milliseconds(1'400));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(done(longer)), "not held");
  CAF_CHECK_EQUAL(said(done(claim("l", session(8), 1))), "locked");
}

CAF_TEST(a delay applies after a silent holder and not after an unlock) {
  auto careful = claim("l", session(7), 1);
  careful.delay_ms = 5'000;
  done(release("l", token(done(careful))));
  CAF_CHECK_EQUAL(said(done(claim("l", session(8), 1))), "locked");
  done(end(8));
  careful.number = 2;
  CAF_CHECK_EQUAL(said(done(careful)), "locked");
  const auto next = ask(waiting(claim("l", session(9), 1), 40'000));
  pass(milliseconds(10'600));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(next), "none");
  pass(milliseconds(5'400));
  CAF_CHECK_EQUAL(said(next), "locked");
}

CAF_TEST(the waiting claims of a session end with it) {
  done(attach("a/k", "v", session(7)));
  done(claim("l", session(1), 1));
  const auto asked = ask(waiting(claim("l", session(7), 1), 20'000));
  done(end(7));
  CAF_CHECK_EQUAL(answer(asked), "lost");
}

CAF_TEST(a waiting claim is refused when the leader changes and granted once by the next one) {
  const auto first = token(done(claim("l", session(1), 1)));
  const auto asked = ask(waiting(claim("l", session(2), 1), 20'000));
  // Granted by an entry whose answer never leaves.
  ask(release("l", first));
  const auto entry = uncommitted.front();
  follow(2);
  CAF_CHECK_EQUAL(answer(asked), "not_leader");
  committed_entries late;
  late.entries.push_back(entry);
  late.entries.front().index = ++last;
  log.push_back(late.entries.front());
  uncommitted.clear();
  step(std::move(late));
  lead(3);
  commit();
  const auto again = done(waiting(claim("l", session(2), 1), 20'000));
  CAF_CHECK_EQUAL(said(again), "locked");
  CAF_CHECK(holders("l") == std::vector{token(again)});
}

CAF_TEST(a lock has one stored version however often its holder changes) {
  for (std::uint64_t i = 1; i <= 40; ++i) {
    const auto held = ask(claim("l", session(i), 1));
    if (i % 3 == 0) commit();
    ask(end(i));
    if (i % 2 == 0) commit();
    static_cast<void>(held);
  }
  commit();
  std::size_t versions = 0;
  CAF_REQUIRE(!store->walk_versions({}, [&](std::string_view key, const version&) {
    versions += is_lock_key(key) ? 1 : 0;
    return true;
  }));
  CAF_CHECK_EQUAL(versions, 1u);
  CAF_CHECK(holders("l").empty());
}

CAF_TEST(a repeated attach gets the part that has its key) {
  const auto first = ask(attach("a/k", "v", session(7)), 1, 50);
  const auto at_once = ask(attach("a/k", "v", session(7)), 1, 50, 0, 2);
  commit();
  const auto opened = as<attach_response>(first).opened;
  CAF_CHECK(opened != timestamp{});
  CAF_CHECK(as<attach_response>(at_once).opened == opened);
  follow(2);
  lead_in(3);
  CAF_CHECK(as<attach_response>(done_again(50)).opened == opened);
  done(end(7));
  CAF_CHECK_EQUAL(answer(done_again(50)), "lost");
}

CAF_TEST(the waiting claims of a session without a part end with it) {
  const auto held = token(done(claim("l", session(1), 1)));
  const auto asked = ask(waiting(claim("l", session(7), 1), 20'000));
  done(end(7));
  CAF_CHECK_EQUAL(answer(asked), "lost");
  done(release("l", held));
  CAF_CHECK(holders("l").empty());
}

CAF_TEST(a lock is free after its time although no sweep has removed it yet) {
  // While a transaction is open here, each claim locks its record.
  demand(participant_prepare{{}, {write_of("other", "v")}});
  commit();
  auto timed = claim("l", session(7), 1);
  timed.expires_ms = 1'000;
  relock_request longer;
  longer.key = lock_key("l");
  longer.token = token(done(timed));
  longer.expires_ms = 60'000;
  wall += 1'100;
  CAF_CHECK_EQUAL(said(done(longer)), "not held");
  CAF_CHECK_EQUAL(answer(done(timed)), "lost");
  timed.session = session(8);
  CAF_CHECK_EQUAL(said(done(timed)), "locked");
  wall += 1'100;
  // A late copy.
  CAF_CHECK_EQUAL(answer(done(timed)), "lost");
  CAF_CHECK_EQUAL(said(done(claim("l", session(9), 1))), "locked");
}

CAF_TEST(a lock for a given time needs a session of its own) {
  done(attach("a/k", "v", session(7)));
  auto timed = claim("l", session(7), 1);
  timed.expires_ms = 1'000;
  CAF_CHECK_EQUAL(answer(done(timed)), "invalid_argument");
  timed.session = session(8);
  CAF_CHECK_EQUAL(said(done(timed)), "locked");
  CAF_CHECK_EQUAL(said(done(timed)), "locked");
  CAF_CHECK_EQUAL(answer(done(claim("m", session(8), 2))), "invalid_argument");
}

CAF_TEST(a waiting claim stays valid while its session finishes thousands of others) {
  const auto held = token(done(claim("l", session(1), 1)));
  const auto patient = waiting(claim("l", session(7), 1), 20'000);
  const auto asked = ask(patient);
  for (std::uint64_t number = 2; number < 4'200; ++number) {
    ask(claim("m", session(7), number));
    ask(take_back("m", 7, number));
  }
  commit();
  const auto again = ask(patient);
  CAF_CHECK_EQUAL(answer(asked), "unavailable");
  done(release("l", held));
  CAF_CHECK_EQUAL(said(again), "locked");
  CAF_CHECK(token(done(patient)) == token(again));
  for (const std::uint64_t late : {2, 3, 1'000, 4'199}) CAF_CHECK_EQUAL(said(done(claim("m", session(7), late))), "busy");
  CAF_CHECK_EQUAL(said(done(claim("m", session(7), 4'200))), "locked");
}

CAF_TEST(exactly the finished claims are refused in whatever order they finished) {
  done(claim("l", session(1), 1));
  std::set<std::uint64_t> over;
  for (const std::uint64_t next : {5, 9, 7, 6, 2, 12, 8, 1, 3}) {
    done(take_back("l", 7, next));
    over.insert(next);
    for (std::uint64_t number = 1; number <= 13; ++number) {
      const auto asked = ask(waiting(claim("l", session(7), number), 20'000));
      CAF_CHECK_EQUAL(is_answered(asked), over.contains(number));
      step(gone_requesters{{asked}});
    }
  }
}

CAF_TEST(the longest delay counts if several holders fall silent) {
  auto first = claim("l", session(7), 1);
  first.mode = claim_mode::shared;
  first.delay_ms = 20'000;
  done(first);
  auto second = claim("l", session(8, {}, 12'000), 1);
  second.mode = claim_mode::shared;
  second.delay_ms = 1'000;
  done(second);
  const auto next = ask(waiting(claim("l", session(9), 1), 50'000));
  pass(milliseconds(15'000));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(next), "none");
  pass(milliseconds(16'000));
  CAF_CHECK_EQUAL(said(next), "locked");
}

CAF_TEST(a delay is kept by the next leader too) {
  auto careful = claim("l", session(7), 1);
  careful.delay_ms = 5'000;
  done(careful);
  // The record is promised to a transaction, so the lock cannot pass on.
  demand(participant_prepare{{}, {write_of(lock_key("l"), "v")}});
  commit();
  pass(milliseconds(11'000));
  CAF_CHECK_EQUAL(core->look().sessions, 0u);
  follow(2);
  lead_in(3);
  demand(participant_resolve{});
  commit();
  pass(milliseconds(400));
  CAF_CHECK(holders("l").empty());
  CAF_CHECK_EQUAL(said(done(claim("l", session(8), 1))), "busy");
  pass(milliseconds(5'400));
  CAF_CHECK_EQUAL(said(done(claim("l", session(8), 2))), "locked");
}

CAF_TEST(locks are listed by name with their holders and waiting claims) {
  auto named = claim("l/b", session(7), 1);
  named.note = "ann";
  const auto held = token(done(named));
  auto patient_one = waiting(claim("l/b", session(8), 1), 50'000, wall_ms - 500);
  patient_one.note = "bob";
  ask(patient_one);
  ask(waiting(claim("l/b", session(9), 1), 50'000));
  done(claim("l/a", session(7), 2));
  done(claim("m", session(8), 2));
  auto brief = claim("l/c", session(10), 1);
  brief.expires_ms = 300;
  done(brief);
  done(release("l/a", token(done(claim("l/0", session(7), 3)))));  // another lock's token releases nothing

  const auto list = [&](locks_request asked) { return as<locks_response>(done(asked)); };
  const auto names = [&](const locks_request& asked) {
    std::string text;
    for (const auto& lock : list(asked).locks) text += lock.name + ' ';
    return text;
  };
  CAF_CHECK_EQUAL(names({}), "l/0 l/a l/b l/c m ");
  CAF_CHECK_EQUAL(names({.prefix = "l/"}), "l/0 l/a l/b l/c ");
  CAF_CHECK_EQUAL(names({.prefix = "l/", .after = "l/a"}), "l/b l/c ");
  const auto page = list({.limit = 2});
  CAF_CHECK_EQUAL(page.continue_after, "l/a");
  CAF_CHECK_EQUAL(names({.after = page.continue_after, .limit = 3}), "l/b l/c m ");
  CAF_CHECK(list({.after = "l/a", .limit = 3}).continue_after.empty());

  const auto wanted = list({.prefix = "l/b"}).locks.at(0);
  CAF_REQUIRE_EQUAL(wanted.holders.size(), 1u);
  CAF_CHECK(wanted.holders[0].token == held);
  CAF_CHECK_EQUAL(wanted.holders[0].note, "ann");
  CAF_CHECK((wanted.sessions == std::vector<std::uint64_t>{7}));
  CAF_CHECK_EQUAL(wanted.waiting, 2u);
  CAF_REQUIRE_EQUAL(wanted.claims.size(), 2u);
  CAF_CHECK((wanted.claims[0] == listed_claim{"bob", claim_mode::exclusive, 0, wall_ms - 500, 8}));

  wall += 400;  // no sweep has come since
  CAF_CHECK_EQUAL(names({.prefix = "l/c"}), "");
}

CAF_TEST(a free lock is listed while claims wait for it) {
  for (const auto* name : {"a", "c", "e"}) done(claim(name, session(9), static_cast<std::uint64_t>(*name)));
  std::uint64_t number = 0;
  for (const auto* name : {"b", "d", "f"}) {
    const auto held = token(done(claim(name, session(1), ++number)));
    ask(patient(claim(name, session(20 + number), 1), wall_ms - 20));
    ask(waiting(claim(name, session(3), number), 20'000, wall_ms - 10));
    pass(milliseconds(1'000));
    done(release(name, held));
  }
  for (const std::uint32_t limit : {0, 1, 2}) {
    std::string names;
    locks_request asked{.limit = limit};
    do {
      const auto page = as<locks_response>(done(asked));
      for (const auto& lock : page.locks)
        names += lock.name + std::to_string(lock.holders.size()) + std::to_string(lock.waiting) + ' ';
      asked.after = page.continue_after;
    } while (!asked.after.empty());
    CAF_CHECK_EQUAL(names, "a10 b02 c10 d02 e10 f02 ");
  }
}

CAF_TEST(a partition that closes refuses the claims that wait and grants nothing afterwards) {
  std::uint64_t number = 0;
  for (const auto mode : {partition_mode::closed, partition_mode::restoring}) {
    const auto name = "l" + std::to_string(++number);
    const auto held = token(done(claim(name, session(1), number)));
    ask(patient(claim(name, session(20 + number), 1), wall_ms - 20));
    const auto next = ask(waiting(claim(name, session(3), number), 20'000, wall_ms - 10));
    pass(milliseconds(1'000));
    done(mode_request{.mode = partition_mode::read_only});
    CAF_CHECK_EQUAL(core->look().waiting_claims, 2u);
    done(mode_request{.mode = mode});
    CAF_CHECK_EQUAL(answer(next), "unavailable");
    done(release(name, held));
    pass(milliseconds(3'400));
    CAF_CHECK(as<locks_response>(done(locks_request{})).locks.empty());
    done(mode_request{.mode = partition_mode::open});
  }
}

CAF_TEST(a lock is listed between the expiry of its holder and the beginning of the delay) {
  auto careful = claim("l", session(7), 1);
  careful.expires_ms = 2'000;
  careful.delay_ms = 5'000;
  done(careful);
  // No sweep follows.
  wall += 2'100;
  const auto closed = as<locks_response>(done(locks_request{})).locks;
  CAF_REQUIRE_EQUAL(closed.size(), 1u);
  CAF_CHECK(closed[0].holders.empty());
  CAF_CHECK_EQUAL(closed[0].free_from_ms, wall + 5'000);
}

CAF_TEST(a lock that is not free yet after its holder is listed) {
  auto careful = claim("l", session(7), 1);
  careful.delay_ms = 5'000;
  done(careful);
  pass(milliseconds(11'000));
  const auto closed = as<locks_response>(done(locks_request{})).locks;
  CAF_REQUIRE_EQUAL(closed.size(), 1u);
  CAF_CHECK(closed[0].holders.empty());
  CAF_CHECK(closed[0].free_from_ms > wall);
  pass(milliseconds(6'000));
  CAF_CHECK(as<locks_response>(done(locks_request{})).locks.empty());
}

CAF_TEST(sessions are listed with what is attached to them) {
  const auto opened = as<attach_response>(done(attach("b/k", "v", session(9, {}, 20'000)))).opened;
  done(attach("a/k", "v", session(9, {}, 20'000)));
  done(claim("a/l", session(9, {}, 20'000), 1));
  pass(milliseconds(3'000));
  done(attach("c/k", "v", session(7)));
  auto timed = claim("timed", session(11), 1);
  timed.expires_ms = 60'000;
  done(timed);

  const auto list = [&](sessions_request asked) { return as<sessions_response>(done(asked)); };
  const auto all = list({}).sessions;
  CAF_REQUIRE_EQUAL(all.size(), 2u);
  CAF_CHECK((all[0] == listed_session{9, opened, 20'000, 3'000, {"a/k", "b/k"}, {"a/l"}}));
  CAF_CHECK_EQUAL(all[1].session, 7u);
  CAF_CHECK_EQUAL(all[1].silent_ms, 0u);
  const auto below = list({.prefix = "a/"}).sessions;
  CAF_REQUIRE_EQUAL(below.size(), 1u);
  CAF_CHECK((below[0].keys == std::vector<std::string>{"a/k"}));
  CAF_CHECK(list({.prefix = "a/k/"}).sessions.empty());
  const auto page = list({.limit = 1});
  CAF_CHECK(page.continue_after == opened);
  const auto rest = list({.after = page.continue_after, .limit = 1});
  CAF_REQUIRE_EQUAL(rest.sessions.size(), 1u);
  CAF_CHECK_EQUAL(rest.sessions[0].session, 7u);
  CAF_CHECK(rest.continue_after == timestamp{});
  done(end(9));
  CAF_CHECK_EQUAL(list({}).sessions.size(), 1u);
}

CAF_TEST(a renewal is answered also when the partition is overloaded) {
  partition_options few;
  few.pending_requests_max = 2;
  follow(2);
  CAF_REQUIRE(!disk->flush());
  open(few);
  lead_in(3);
  done(attach("a/k", "v", session(7)));
  ask(set("a/1", "v"));
  ask(set("a/2", "v"));
  CAF_CHECK_EQUAL(answer(ask(set("a/3", "v"))), "overloaded");
  CAF_CHECK_EQUAL(said(ask(renew(session(7)))), "other");
}

CAF_TEST(a lock record is read back as it was written) {
  lock_record record;
  record.free_from_ms = wall_ms;
  record.holders.push_back({{timestamp_at(wall_ms), "n\0te", claim_mode::counted, 5}, {~std::uint64_t{0}, 300}, 7});
  record.holders.push_back({{timestamp{1}, {}, claim_mode::shared, 0}, {1, 1}, 0});
  const auto bytes = encode_lock_record(record);
  CAF_REQUIRE(decode_lock_record(bytes).has_value());
  CAF_CHECK(*decode_lock_record(bytes) == record);
  for (std::size_t length = 0; length < bytes.size(); ++length)
    CAF_CHECK(!decode_lock_record(std::string_view(bytes).substr(0, length)));
  CAF_CHECK(!decode_lock_record(bytes + 'x'));
}

CAF_TEST(a large session is read in slices and its keys end in one entry) {
  open({.bounds = {}, .history = {}, .slice_keys = 3});
  lead(2);
  commit();
  for (int i = 0; i < 10; ++i) done(attach("a/" + std::to_string(i), "v", session(7)));
  for (std::uint64_t i = 1; i <= 7; ++i) done(claim("lock" + std::to_string(i), session(7), i));
  takes_slices = false;
  const auto ended = ask(end(7));
  // Both were read already.
  done(attach("a/0", "newer", session(7)));
  done(set("a/1", "not of the session"));
  while (uncommitted.empty()) take_slice();
  commit();
  CAF_CHECK(!is_answered(ended));
  for (int i = 0; i < 10; ++i)
    CAF_CHECK_EQUAL(answer(done(get("a/" + std::to_string(i)))), i == 1 ? "not of the session r1" : "not found");
  CAF_CHECK_EQUAL(answer(done(set("a/0", "again"))), "set r2");
  while (core->has_slice()) take_slice();
  commit();
  CAF_CHECK(is_answered(ended) && holders("lock7").empty());
}

CAF_TEST(a silent session that is renewed between its slices lives on) {
  open({.bounds = {}, .history = {}, .slice_keys = 3});
  lead(2);
  commit();
  for (int i = 0; i < 20; ++i) done(attach("a/" + std::to_string(i), "v", session(7)));
  takes_slices = false;
  while (!core->has_slice()) pass(milliseconds(200));
  as<renew_response>(done(renew(session(7))));
  while (core->has_slice()) take_slice();
  commit();
  CAF_CHECK_EQUAL(answer(done(get("a/0"))), "v r0");
}

CAF_TEST_FIXTURE_SCOPE_END()
