// A partition tells retries from different requests, however many clients it has to remember.
#define CAF_SUITE retries
#include "caf/test/unit_test.hpp"

#include "tests/unit/core/kv/txn/participant_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct retries_fixture : participant_fixture {
  std::string done(operation op, std::uint64_t client, std::uint64_t sequence) {
    const auto asked = ask(std::move(op), client, sequence);
    commit();
    return answer(asked);
  }

  void restart(const partition_options& options = {}) {
    open(options);
    lead_in(term.value + 1);
    coordinated_in = term;
  }

  // Commits a write of "k" under number 1 of client 7, and returns the answer.
  transaction_status commit_with(const std::string& receipt) {
    const txn::transaction_id id{timestamp_at(wall_ms), 7, ++transaction_number};
    partition_request request;
    static_cast<request_identity&>(request) = {7, 1, 2, 1, timestamp_at(wall), 5, receipt};
    request.origin = ++origin;
    request.op =
        participant_request{{}, id, term, {}, wall + 5'000, participant_commit{{}, {write_of("k", receipt)}, {}, 0, {}}};
    step(operations{{std::move(request)}, timestamp_at(wall)});
    commit();
    return std::get<transaction_status>(std::get<participant_response>(replies.at(origin)));
  }

  void serve_for(std::uint64_t ms) {
    for (const auto end = wall + ms; wall < end;) step(sweep{timestamp_at(wall += 1'000)});
  }

  // Another client writes, and then client 1 repeats its first write as a try by HTTP does: with the present time.
  std::string answer_to_retry() {
    done(set("other", "v"), ++other_client, 1);
    return done(set("k", "v"), 1, 1);
  }

  std::uint64_t other_client = 100;

  static partition_options nothing_in_memory() {
    partition_options options;
    options.window_bytes_max = 0;
    return options;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(retries_tests, retries_fixture)

CAF_TEST(a different write under a used number is refused) {
  const auto first = ask(set("a", "1"), 1, 5);
  CAF_CHECK_EQUAL(answer(ask(set("b", "1"), 1, 5)), "invalid_argument");
  commit();
  CAF_CHECK_EQUAL(answer(first), "set r0");
  CAF_CHECK_EQUAL(done(set("a", "2"), 1, 5), "invalid_argument");
  CAF_CHECK_EQUAL(done(delete_request{.key = "a"}, 1, 5), "invalid_argument");
  CAF_CHECK_EQUAL(done(release_request{lock_key("a"), timestamp{9}}, 1, 5), "invalid_argument");
  restart();
  CAF_CHECK_EQUAL(done(set("b", "1"), 1, 5), "invalid_argument");
  CAF_CHECK_EQUAL(done(set("a", "1"), 1, 5), "set r0");
  CAF_CHECK_EQUAL(answer(ask(get("a"))), "1 r0");
  CAF_CHECK_EQUAL(answer(ask(get("b"))), "not found");
}

CAF_TEST(a different ephemeral write under a used number is refused) {
  CAF_CHECK_EQUAL(done(ephemeral(set("a", "1")), 1, 5), "set r0");
  CAF_CHECK_EQUAL(done(ephemeral(set("b", "1")), 1, 5), "invalid_argument");
  CAF_CHECK_EQUAL(done(ephemeral(set("a", "1")), 1, 5), "set r0");
}

CAF_TEST(a retry is recognized though a late clock has lengthened the first expiry) {
  client_ahead_ms = 300;
  CAF_CHECK_EQUAL(done(expiring("a", "1", 5'000), 1, 5), "set r0");
  client_ahead_ms = 0;
  CAF_CHECK_EQUAL(done(expiring("a", "1", 5'000), 1, 5), "set r0");
}

CAF_TEST(an answer from before format level 6 is given to its retry) {
  change_entry = [](write_batch& batch) {
    for (auto& update : batch.windows)
      for (auto& kept : update.results) kept.digest = 0;
  };
  CAF_CHECK_EQUAL(done(set("a", "1"), 1, 5), "set r0");
  restart();
  CAF_CHECK_EQUAL(done(set("a", "1"), 1, 5), "set r0");
}

CAF_TEST(a different claim under a used number is refused) {
  const claim_request shared{.key = lock_key("l"), .session = {7, 10'000, {}}, .number = 1, .mode = claim_mode::shared};
  const auto is_locked = [&](const claim_request& claim) {
    const auto asked = ask(claim);
    commit();
    const auto* response = std::get_if<claim_response>(&replies.at(asked));
    return response != nullptr ? std::string(response->status()) : answer(asked);
  };
  CAF_CHECK_EQUAL(is_locked(shared), "locked");
  auto other = shared;
  other.mode = claim_mode::exclusive;
  CAF_CHECK_EQUAL(is_locked(other), "invalid_argument");
  CAF_CHECK_EQUAL(is_locked(shared), "locked");
  claim_request timed{.key = lock_key("m"), .session = {8, 10'000, {}}, .number = 1, .expires_ms = 1'000};
  CAF_CHECK_EQUAL(is_locked(timed), "locked");
  CAF_CHECK_EQUAL(is_locked(timed), "locked");
  timed.expires_ms = 9'000;
  CAF_CHECK_EQUAL(is_locked(timed), "invalid_argument");
}

CAF_TEST(a second commit under one identity gets the first receipt and writes nothing) {
  restart(nothing_in_memory());
  const auto first = commit_with("first");
  CAF_CHECK(first.state == transaction_state::committed && !first.is_repeated);
  core->checkpoint();
  restart(nothing_in_memory());
  const auto second = commit_with("second");
  CAF_CHECK(second.is_repeated);
  CAF_CHECK(second.committed == first.committed);
  CAF_CHECK_EQUAL(second.receipt.str(), "first");
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "first r0");
}

CAF_TEST(answers that have left memory are found again) {
  restart(nothing_in_memory());
  for (std::uint64_t client = 1; client <= 20; ++client) done(set("k", "v"), client, 1);
  // A client that comes back keeps its earlier answers.
  CAF_CHECK_EQUAL(done(set("k", "w"), 3, 2), "set r20");
  for (int round = 0; round < 2; ++round) {
    core->checkpoint();
    for (std::uint64_t client = 1; client <= 20; ++client)
      CAF_CHECK_EQUAL(done(set("k", "v"), client, 1), "set r" + std::to_string(client - 1));
    CAF_CHECK_EQUAL(done(set("k", "w"), 3, 2), "set r20");
    CAF_CHECK_EQUAL(core->look().window_clients, 20u);
    restart(nothing_in_memory());
  }
}

CAF_TEST(a forgotten client does not come back from the store) {
  restart(nothing_in_memory());
  done(set("k", "v"), 1, 1);
  serve_for(2'000);
  done(set("k", "v"), 2, 1);
  core->checkpoint();
  serve_for(request_window::retention_ms - 1'000);
  done(set("k", "v"), 3, 1);
  CAF_CHECK_EQUAL(core->look().window_clients, 2u);
  CAF_CHECK_EQUAL(done(set("k", "other"), 1, 1), "set r3");
}

CAF_TEST(a retry is recognized after any outage for as long as without one) {
  CAF_CHECK_EQUAL(done(set("k", "v"), 1, 1), "set r0");
  serve_for(100'000);
  CAF_MESSAGE("the process is paused");
  wall += 3'600'000;
  serve_for(1'000);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
  CAF_MESSAGE("the partition has no leader");
  follow(term.value + 1);
  serve_for(600'000);
  lead_in(term.value + 1);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
  CAF_MESSAGE("the disk hangs while clients write");
  for (int i = 0; i < 600; ++i) {
    ask(set("other", "v"), ++other_client, 1);
    serve_for(1'000);
  }
  commit();
  CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
  serve_for(190'000);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
  serve_for(10'000);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r1");
}

CAF_TEST(a retry is recognized after restarts at which the time leaps) {
  CAF_CHECK_EQUAL(done(set("k", "v"), 1, 1), "set r0");
  for (int round = 0; round < 3; ++round) {
    wall += 600'000;
    restart();
    CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
    if (round == 1) core->checkpoint();
  }
  serve_for(request_window::retention_ms - 5'000);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r0");
  serve_for(5'000);
  CAF_CHECK_EQUAL(answer_to_retry(), "set r1");
}

CAF_TEST(an ephemeral retry is recognized after a pause of its leader) {
  CAF_CHECK_EQUAL(done(ephemeral(set("k", "v")), 1, 1), "set r0");
  wall += 600'000;
  done(ephemeral(set("other", "v")), 2, 1);
  CAF_CHECK_EQUAL(done(ephemeral(set("k", "v")), 1, 1), "set r0");
}

CAF_TEST(no new client is refused under steady load and the window stops growing) {
  constexpr std::uint64_t clients_an_entry = 250, entries = 420;
  std::uint64_t client = 0, refused = 0;
  std::size_t most = 0;
  for (std::uint64_t entry = 0; entry < entries; ++entry, wall += 1'000) {
    operations work{{}, timestamp_at(wall)};
    for (std::uint64_t i = 0; i < clients_an_entry; ++i)
      work.requests.push_back({{++client, 1, 1, 1, timestamp_at(wall)}, ++origin, term, set("k", "v")});
    step(std::move(work));
    commit();
    for (const auto& [asked, reply] : std::exchange(replies, {})) refused += std::holds_alternative<error>(reply) ? 1u : 0u;
    most = std::max(most, core->look().window_clients);
  }
  CAF_CHECK_EQUAL(refused, 0u);
  CAF_CHECK_GREATER(most, 70'000u);
  CAF_CHECK_LESS(most, 303 * clients_an_entry);
}

CAF_TEST(ephemeral writes of new clients go on and a forgotten one is not applied twice) {
  partition_options few;
  few.ephemeral_window_clients_max = 3;
  restart(few);
  const auto began = wall;
  for (std::uint64_t client = 1; client <= 10; ++client, wall += 1'000)
    CAF_CHECK_EQUAL(done(ephemeral(set("k", "v")), client, 1), "set r" + std::to_string(client - 1));
  step(operations{{{{1, 1, 2, 1, timestamp_at(began)}, ++origin, term, ephemeral(set("k", "v"))}}, timestamp_at(wall)});
  CAF_CHECK_EQUAL(answer(origin), "timeout");
}

CAF_TEST(a watch is told for how long an undecided transaction has held its changes back) {
  done(set("b/first", "1"), 1, 1);
  const changes_request asked{.kind = watched_kind::bucket, .name = "b", .after = store->applied_stamp(), .watch = 1};
  const auto held_back_ms = [&] {
    const auto sent = ask(asked);
    for (int i = 0; i < 3 && !is_answered(sent); ++i, now += std::chrono::seconds(2)) {
      step(sweep{timestamp_at(wall)});
      commit();
    }
    return std::get<changes_response>(replies.at(sent)).held_back_ms;
  };
  CAF_CHECK_EQUAL(held_back_ms(), 0u);
  demand(participant_prepare{{}, {write_of("b/promised", "1")}});
  commit();
  wall += 3'000;
  done(set("b/later", "1"), 1, 2);
  CAF_CHECK_GREATER_OR_EQUAL(held_back_ms(), 3'000u);
}

CAF_TEST_FIXTURE_SCOPE_END()
