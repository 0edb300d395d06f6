// The coordinator's side of a reservation.
#define CAF_SUITE transaction_reservations
#include "caf/test/unit_test.hpp"
#include "tests/unit/core/kv/txn/transaction_manager_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : transaction_manager_fixture {
  fixture() { header.locking = locking_mode::pessimistic; }

  std::uint64_t begin(transaction_step whole) {
    partition_request request;
    request.origin = request.sequence = ++origin;
    request.client = 7;
    request.may_reserve = true;
    request.op = transaction_request{header, 1, 0, std::move(whole)};
    return send(std::move(request));
  }
  // Adds 1 to a key of each of the partitions 0 to 2.
  std::uint64_t begin_adding() {
    return begin(
        run_and_commit_step{{add_request{.key = key_of(0)}, add_request{.key = key_of(1)}, add_request{.key = key_of(2)}}});
  }

  // The unanswered requests of a kind, by their tokens.
  template <class Body>
  std::map<std::uint64_t, participant_request> unanswered() const {
    std::map<std::uint64_t, participant_request> all;
    for (const auto& [token, request] : own) all.emplace(token, std::get<participant_request>(request.op));
    for (const auto& [token, request] : remote) all.emplace(token, std::get<participant_request>(request.op));
    std::erase_if(all, [](const auto& one) { return !std::holds_alternative<Body>(one.second.body); });
    return all;
  }
  // Their partitions, a digit for each.
  template <class Body>
  std::string asked_at() const {
    std::string digits;
    for (const auto& [token, request] : unanswered<Body>()) digits += std::to_string(request.partition.value);
    return digits;
  }
  // Answers and returns the oldest of them.
  template <class Body>
  participant_request answer_next(operation_response response) {
    const auto all = unanswered<Body>();
    CAF_REQUIRE(!all.empty());
    const auto& [token, request] = *all.begin();
    own.contains(token) ? answer_own(token, std::move(response)) : answer_remote(token, std::move(response));
    return request;
  }

  static version holding(const std::string& value) { return {0, false, timestamp{1}, timestamp{1}, 0, value}; }
  // Returns the id under which the key is reserved.
  txn::transaction_id grant(const std::string& value) {
    return answer_next<participant_reserve>(
               participant_response(vote{true, {}, timestamp_at(wall_ms), 0, false, {holding(value)}}))
        .id;
  }
  void expect_release(const txn::transaction_id& reservation, const std::string& partitions) {
    CAF_CHECK(reservation != header.id);
    CAF_CHECK_EQUAL(asked_at<participant_resolve>(), partitions);
    for (const auto& [token, request] : unanswered<participant_resolve>()) {
      CAF_CHECK(request.id == reservation);
      CAF_CHECK(std::get<participant_resolve>(request.body) == participant_resolve{});
    }
  }
  // Grants the locks of keys that now hold 50, one in each partition, and expects a commit by promises that writes 51.
  void expect_commit_under_locks(int keys) {
    for (int i = 0; i < keys; ++i) {
      const auto request = answer_next<participant_read>(participant_response(read_answer{holding("50"), wall_ms}));
      CAF_CHECK(request.id == header.id);
      CAF_CHECK(std::get<participant_read>(request.body).lock == lock_demand::exclusive);
    }
    while (manager.has_running_scripts()) step(manager_turn{});
    for (int i = 1; i < keys; ++i) {
      const auto request = answer_next<participant_prepare>(participant_response(vote{true, {}, timestamp_at(wall_ms), 0}));
      CAF_CHECK_EQUAL(text_of(std::get<participant_prepare>(request.body).writes), key_of(request.partition.value) + "=51 ");
    }
    const auto request = answer_next<participant_commit>(committed);
    CAF_CHECK(request.id == header.id);
    CAF_CHECK_EQUAL(text_of(std::get<participant_commit>(request.body).writes), key_of(0) + "=51 ");
    CAF_CHECK_EQUAL(text_of(std::get<participant_commit>(request.body).reserved_writes), "");
    CAF_CHECK_EQUAL(outcome(origin), "done");
  }
  void expect_outcome(std::uint32_t partition, const txn::transaction_id& id, const std::string& value) {
    const auto request = answer_next<participant_resolve>(committed);
    const auto& told = std::get<participant_resolve>(request.body);
    CAF_CHECK(request.partition.value == partition && request.id == id && told.committed == decided);
    CAF_CHECK_EQUAL(text_of(told.reserved_writes), key_of(partition) + '=' + value + ' ');
  }

  static std::string text_of(const std::vector<intended_write>& writes) {
    std::string text;
    for (const auto& write : writes) text += write.key + '=' + write.version.value.str() + ' ';
    return text;
  }

  const timestamp decided = timestamp_at(wall_ms + 600);
  const participant_response committed = transaction_status{transaction_state::committed, decided, {}};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(transaction_reservations_tests, fixture)

CAF_TEST(the anchor reserves first and then all others at once) {
  begin_adding();
  CAF_CHECK_EQUAL(asked_at<participant_reserve>(), "0");
  grant("10");
  CAF_CHECK_EQUAL(asked_at<participant_reserve>(), "12");
  grant("20");
  CAF_CHECK_EQUAL(asked_at<participant_commit>(), "");
}

CAF_TEST(the commit has all writes and each outcome has those of its partition) {
  const auto whole = begin_adding();
  const auto reservation = grant("10");
  grant("20");
  grant("30");
  CAF_CHECK_EQUAL(outcome(whole), "none");
  CAF_CHECK_EQUAL(remote.size(), 0u);
  const auto commit = std::get<participant_commit>(answer_next<participant_commit>(committed).body);
  CAF_CHECK_EQUAL(text_of(commit.writes), key_of(0) + "=11 ");
  CAF_CHECK_EQUAL(text_of(commit.reserved_writes), key_of(1) + "=21 " + key_of(2) + "=31 ");
  CAF_CHECK(std::get<run_and_commit_response>(replies.at(whole)).modified == decided);
  expect_outcome(1, reservation, "21");
  CAF_CHECK_EQUAL(asked_at<participant_forget>(), "");
  expect_outcome(2, reservation, "31");
  CAF_CHECK_EQUAL(asked_at<participant_forget>(), "0");
}

CAF_TEST(a new leader tells each participant its recorded writes) {
  const std::vector<intended_write> writes{{durability::persistent, key_of(1), holding("21")},
                                           {durability::persistent, key_of(2), holding("31")}};
  manager_news news;
  news.changes.push_back({term_id{2}, {{header.id, term_id{1}, decided, {partition_id{1}, partition_id{2}}, writes}}});
  step(std::move(news));
  expect_outcome(1, header.id, "21");
  expect_outcome(2, header.id, "31");
}

CAF_TEST(a refused reservation begins again under locks with the original id) {
  begin_adding();
  const auto reservation = grant("10");
  answer_next<participant_reserve>(participant_response(vote{}));
  expect_release(reservation, "02");
  grant("30");  // too late
  expect_commit_under_locks(3);
}

CAF_TEST(a reservation is also released where its request has failed) {
  begin_adding();
  const auto reservation = grant("10");
  answer_next<participant_reserve>(error{errc::timeout, "no answer"});
  expect_release(reservation, "012");
  expect_commit_under_locks(3);
}

CAF_TEST(a long script that others wait for begins again under locks) {
  begin(script_step{"LET a = GET @here LET b = GET @there SET @here a + 1 FOR i IN 1..2000 DO LET x = i END SET @there b + 1",
                    {{"here", key_of(0)}, {"there", key_of(1)}}});
  const auto reservation = grant("10");
  grant("20");
  CAF_REQUIRE(manager.has_running_scripts());
  const auto ask_after = [&](std::uint64_t ms) {
    manager.step(manager_news{}, timestamp_at(wall_ms + ms), now);
    manager_news news;
    news.questions.push_back({reservation, term_id{1}, partition_id{0}, {}});
    step(std::move(news));
  };
  ask_after(499);
  expect_release(reservation, "");
  ask_after(500);
  expect_release(reservation, "01");
  expect_commit_under_locks(2);
}

CAF_TEST_FIXTURE_SCOPE_END()
