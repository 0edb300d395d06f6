// The transaction manager tells repeated steps from different ones.
#define CAF_SUITE transaction_retries
#include "caf/test/unit_test.hpp"

#include "tests/unit/core/kv/txn/transaction_manager_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct step_fixture : transaction_manager_fixture {
  // Sends a step as the HTTP API does, with the digest that the partition adds.
  std::uint64_t ask_as(std::uint32_t step_number, transaction_step what, std::uint64_t heard_before) {
    partition_request request;
    request.origin = ++origin;
    request.client = 7;
    request.sequence = step_number;
    request.op = transaction_request{header, step_number, heard_before, std::move(what)};
    request.digest = digest_of(request.op);
    return send(std::move(request));
  }

  static set_request set_to(const std::string& value) { return {.key = key_of(0), .value = value}; }

  void begin() {
    ask_as(1, set_to("a"), 0);
    grant_own();
  }

  void decide(operation_response decision) { answer_own(asked_of_own<participant_commit>().first, std::move(decision)); }

  const participant_response committed = transaction_status{transaction_state::committed, timestamp_at(wall_ms), {}};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(transaction_retries_tests, step_fixture)

CAF_TEST(another step under the number of the last one is refused) {
  const auto first = ask_as(1, set_to("a"), 0);
  CAF_CHECK_EQUAL(outcome(ask_as(1, set_to("b"), 0)), "invalid_argument");
  grant_own();
  CAF_CHECK_EQUAL(outcome(first), "done");
  CAF_CHECK_EQUAL(outcome(ask_as(1, get_request{.key = key_of(1)}, 0)), "invalid_argument");
  CAF_CHECK_EQUAL(outcome(ask_as(1, commit_step{}, 0)), "invalid_argument");
  CAF_CHECK(replies.at(ask_as(1, set_to("a"), 0)) == replies.at(first));
  CAF_CHECK_EQUAL(manager.open_transactions(), 1u);
}

CAF_TEST(an outdated step is refused and an outdated rollback is done) {
  begin();
  CAF_CHECK_EQUAL(outcome(ask_as(2, set_to("b"), heard)), "done");
  CAF_CHECK(std::get<error>(replies.at(ask_as(1, set_to("a"), 0))) == outdated_step());
  CAF_CHECK(std::holds_alternative<rollback_response>(replies.at(ask_as(2, rollback_step{}, 0))));
  CAF_CHECK_EQUAL(manager.open_transactions(), 0u);
}

CAF_TEST(after the commit only the same commit is answered) {
  begin();
  const auto heard_before = heard;
  const auto commit = ask_as(2, commit_step{}, heard_before);
  decide(committed);
  CAF_CHECK_EQUAL(outcome(commit), "committed");
  CAF_CHECK_EQUAL(outcome(ask_as(2, commit_step{}, heard_before)), "committed");
  CAF_CHECK_EQUAL(outcome(ask_as(2, write_and_commit_step{{set_to("b")}}, heard_before)), "invalid_argument");
  // Neither "aborted" nor "rolled back" would be true.
  CAF_CHECK_EQUAL(outcome(ask_as(2, set_to("b"), heard_before)), "invalid_argument");
  CAF_CHECK_EQUAL(outcome(ask_as(2, rollback_step{}, heard_before)), "invalid_argument");
}

CAF_TEST(a receipt reaches the log even if nothing is written) {
  const auto commit = ask_as(1, commit_with_receipt{"mine"}, 0);
  const auto token = asked_of_own<participant_commit>().first;
  CAF_REQUIRE(token != 0);
  CAF_CHECK_EQUAL(own.at(token).receipt.str(), "mine");
  decide(participant_response(transaction_status{transaction_state::committed, timestamp{9}, {}, true, false, "first"}));
  CAF_CHECK((std::get<commit_response>(replies.at(commit)) == commit_response{timestamp{9}, "first"}));
}

CAF_TEST(a repeated commit with a receipt is answered from the log) {
  begin();
  const auto heard_before = heard;
  ask_as(2, commit_with_receipt{"first"}, heard_before);
  CAF_CHECK_EQUAL(outcome(ask_as(2, commit_with_receipt{"after other steps"}, heard_before + 1)), "unavailable");
  decide(committed);
  for (const auto answers : {heard_before, heard_before + 1}) {
    const auto again = ask_as(2, commit_with_receipt{"second"}, answers);
    answer_own(asked_of_own<participant_lookup>().first,
               participant_response(transaction_status{transaction_state::committed, timestamp{9}, {}, true, false, "first"}));
    CAF_CHECK_EQUAL(std::get<commit_response>(replies.at(again)).receipt.str(), "first");
  }
}

CAF_TEST(a commit that is refused for load is answered so within a second) {
  begin();
  const auto commit = ask_as(2, commit_step{}, heard);
  for (int tick = 0; tick < 10; ++tick) {
    if (asked_of_own<participant_commit>().first != 0) decide(error{errc::overloaded, "full"});
    now += std::chrono::milliseconds(50);
    step(manager_tick{});
  }
  answer_own(asked_of_own<participant_lookup>().first,
             participant_response(transaction_status{transaction_state::aborted, {}, {}}));
  CAF_CHECK_EQUAL(outcome(commit), "overloaded");
}

CAF_TEST_FIXTURE_SCOPE_END()
