// The coordinator's side of a reservation.
#define CAF_SUITE transaction_reservations
#include <algorithm>

#include "caf/test/unit_test.hpp"
#include "tests/unit/core/kv/txn/transaction_manager_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : transaction_manager_fixture {
  fixture() { header.locking = locking_mode::pessimistic; }

  std::uint64_t begin(transaction_step whole, bool may_promise = true) {
    partition_request request;
    request.origin = request.sequence = ++origin;
    request.client = 7;
    request.may_promise = may_promise;
    request.op = transaction_request{header, 1, 0, std::move(whole)};
    return send(std::move(request));
  }
  // Adds 1 to a key of each of the partitions 0 to 2.
  std::uint64_t begin_adding(bool may_promise = true) {
    return begin(
        run_and_commit_step{{add_request{.key = key_of(0)}, add_request{.key = key_of(1)}, add_request{.key = key_of(2)}}},
        may_promise);
  }
  // Tells the coordinator that another transaction waits for the keys that this id holds.
  void hear_of(const txn::transaction_id& id, transaction_query what) {
    manager_news news;
    news.questions.push_back({id, term_id{1}, partition_id{0}, what});
    step(std::move(news));
  }
  // Returns the requests for keys that are not answered yet, which all have this mode.
  std::vector<participant_request> reserving(reserve_mode mode) const {
    std::vector<participant_request> all;
    for (const auto& [token, request] : unanswered<participant_reserve>()) {
      CAF_CHECK(std::get<participant_reserve>(request.body).mode == mode);
      all.push_back(request);
    }
    return all;
  }
  static participant_response vote_with(std::size_t keys, const std::string& value) {
    return vote{.is_yes = true,
                .why = {},
                .prepared = timestamp_at(wall_ms),
                .found = std::vector(keys, read_answer{holding(value), wall_ms})};
  }

  // The unanswered requests of a kind with their tokens, by attempt and then by partition.
  template <class Body>
  std::vector<std::pair<std::uint64_t, participant_request>> unanswered() const {
    std::vector<std::pair<std::uint64_t, participant_request>> all;
    for (const auto& [token, request] : own) all.emplace_back(token, std::get<participant_request>(request.op));
    for (const auto& [token, request] : remote) all.emplace_back(token, std::get<participant_request>(request.op));
    std::erase_if(all, [](const auto& one) { return !std::holds_alternative<Body>(one.second.body); });
    std::ranges::stable_sort(all, {}, [](const auto& one) { return std::pair(one.second.id, one.second.partition); });
    return all;
  }
  // Their partitions, a digit for each.
  template <class Body>
  std::string asked_at() const {
    std::string digits;
    for (const auto& [token, request] : unanswered<Body>()) digits += std::to_string(request.partition.value);
    return digits;
  }
  // Answers and returns the first of them.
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
  txn::transaction_id grant(const std::string& value) { return answer_next<participant_reserve>(vote_with(1, value)).id; }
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
    const auto id = reserving(reserve_mode::unconfirmed).at(0).id;
    for (int i = 0; i < keys; ++i) CAF_CHECK(grant("50") == id);
    while (manager.has_running_scripts()) step(manager_turn{});
    for (int i = 1; i < keys; ++i) {
      const auto request = answer_next<participant_prepare>(participant_response(vote{true, {}, timestamp_at(wall_ms), 0}));
      CAF_CHECK_EQUAL(text_of(std::get<participant_prepare>(request.body).writes), key_of(request.partition.value) + "=51 ");
    }
    const auto request = answer_next<participant_commit>(committed);
    CAF_CHECK(request.id == id);
    CAF_CHECK_EQUAL(text_of(std::get<participant_commit>(request.body).writes), key_of(0) + "=51 ");
    CAF_CHECK_EQUAL(text_of(std::get<participant_commit>(request.body).reserved_writes), "");
    CAF_CHECK_EQUAL(outcome(origin), "done");
    CAF_CHECK_EQUAL(commits(commit_kind::two_phase), 1u);
  }
  void expect_outcome(std::uint32_t partition, const txn::transaction_id& id, const std::string& value) {
    const auto request = answer_next<participant_resolve>(committed);
    const auto& told = std::get<participant_resolve>(request.body);
    CAF_CHECK(request.partition.value == partition && request.id == id && told.committed == decided);
    CAF_CHECK_EQUAL(text_of(told.reserved_writes), key_of(partition) + '=' + value + ' ');
  }

  // Locks so many keys ahead, and grants the first one.
  std::uint64_t lock_ahead(int keys) {
    lock_step ahead;
    for (int i = 0; i < keys; ++i) ahead.locks.push_back({.key = "k" + std::to_string(100 + i)});
    const auto locked = begin(std::move(ahead), false);
    CAF_REQUIRE_EQUAL(own.size() + remote.size(), 1u);
    grant_until("");
    return locked;
  }
  // Answers all requests for keys that are under way, as if only this key were not free. Returns their keys.
  std::set<std::string> grant_until(const std::string& busy) {
    std::set<std::string> keys;
    const auto singles = unanswered<participant_read>();
    for (const auto& [token, request] : unanswered<participant_reserve>()) {
      const auto& body = std::get<participant_reserve>(request.body);
      for (const auto& read : body.reads) keys.insert(read.key);
      const auto free = std::ranges::find(body.reads, busy, &participant_read::key) - body.reads.begin();
      const auto answer = vote_with(body.mode == reserve_mode::given_back ? 0 : static_cast<std::size_t>(free), "50");
      own.contains(token) ? answer_own(token, answer) : answer_remote(token, answer);
    }
    for (const auto& [token, request] : singles) {
      const auto& read = std::get<participant_read>(request.body);
      keys.insert(read.key);
      const participant_response answer = read.value_bytes_max < 2
                                              ? read_answer{holding(""), wall_ms, lock_demand::none, false, 2}
                                              : read_answer{holding("50"), wall_ms};
      own.contains(token) ? answer_own(token, answer) : answer_remote(token, answer);
    }
    return keys;
  }
  // The reads of all unanswered requests.
  std::vector<participant_read> reads_asked() const {
    std::vector<participant_read> all;
    for (const auto& [token, request] : unanswered<participant_read>()) all.push_back(std::get<participant_read>(request.body));
    for (const auto& [token, request] : unanswered<participant_reserve>())
      std::ranges::copy(std::get<participant_reserve>(request.body).reads, std::back_inserter(all));
    return all;
  }

  std::uint64_t commits(commit_kind kind) { return manager.take_counts().commits.at(static_cast<std::size_t>(kind)); }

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

CAF_TEST(all partitions are asked at once) {
  begin_adding();
  CAF_CHECK_EQUAL(asked_at<participant_reserve>(), "012");
  CAF_CHECK_EQUAL(reserving(reserve_mode::promised).size(), 3u);
  grant("10");
  grant("20");
  CAF_CHECK_EQUAL(asked_at<participant_commit>(), "");
}

CAF_TEST(each partition gets one request for any number of keys of any durability) {
  for (const std::size_t count : {65u, 257u, 10'000u}) {
    run_and_commit_step step;
    for (std::size_t i = 0; i < count; ++i)
      step.operations.emplace_back(
          delete_request{.key = std::to_string(i), .space = i % 2 == 0 ? durability::persistent : durability::ephemeral});
    ++header.id.number;
    begin(step, false);
    std::size_t asked_for = 0;
    const auto all = reserving(reserve_mode::unconfirmed);
    for (const auto& request : all) asked_for += std::get<participant_reserve>(request.body).reads.size();
    CAF_CHECK_EQUAL(all.size(), 4u);
    CAF_CHECK_EQUAL(asked_for, count);
    own.clear();
    remote.clear();
  }
}

CAF_TEST(the reads that did not fit into an answer are asked for again) {
  begin(run_and_commit_step{{add_request{.key = "b/1"}, add_request{.key = "b/2"}, add_request{.key = "b/3"}}}, false);
  answer_next<participant_reserve>(vote_with(2, "1"));
  const auto rest = std::get<participant_reserve>(answer_next<participant_reserve>(vote_with(1, "7")).body).reads;
  CAF_CHECK(rest.size() == 1 && rest[0].key == "b/3");
  CAF_CHECK_EQUAL(unanswered<participant_reserve>().size(), 0u);
  CAF_CHECK_EQUAL(unanswered<participant_prepare>().size() + unanswered<participant_commit>().size(), 1u);
}

CAF_TEST(an interactive step is one confirmed request for each partition) {
  several_step step;
  for (std::size_t i = 0; i < 100; ++i) step.operations.emplace_back(get_request{.key = std::to_string(i)});
  const auto read = begin(step, false);
  const auto all = reserving(reserve_mode::confirmed);
  CAF_CHECK_EQUAL(all.size(), 4u);
  for (const auto& request : all)
    answer_next<participant_reserve>(vote_with(std::get<participant_reserve>(request.body).reads.size(), "1"));
  CAF_CHECK_EQUAL(outcome(read), "done");
}

CAF_TEST(a reservation that blocks a reader while it is stuck begins again without promises) {
  const auto whole = begin_adding();
  const auto reservation = grant("10");
  hear_of(reservation, {});
  CAF_CHECK_EQUAL(asked_at<participant_stop_waiting>(), "");
  hear_of(reservation, {.is_wanted = true});
  CAF_CHECK_EQUAL(asked_at<participant_stop_waiting>(), "12");
  for (const auto& [token, request] : unanswered<participant_stop_waiting>())
    CAF_CHECK(std::get<participant_stop_waiting>(request.body).only_if_stuck);
  answer_next<participant_reserve>(error{errc::aborted, "an older transaction needs what it holds"});
  grant("30");  // too late
  CAF_CHECK_EQUAL(outcome(whole), "none");
  expect_commit_under_locks(3);
}

CAF_TEST(a reservation that waits gives way to an older transaction and keeps its age) {
  const auto whole = begin_adding();
  const auto reservation = grant("10");
  hear_of(reservation, {true, true, wait_order::in_order, false});
  CAF_CHECK_EQUAL(asked_at<participant_stop_waiting>(), "12");
  answer_next<participant_reserve>(error{errc::aborted, "an older transaction needs what it holds"});
  expect_release(reservation, "012");
  grant("30");  // too late
  const auto again = reserving(reserve_mode::promised);
  CAF_REQUIRE_EQUAL(again.size(), 3u);
  CAF_CHECK(again[0].id != reservation && again[0].id.began_at == header.id.began_at);
  CAF_CHECK_EQUAL(manager.take_counts().restarts, 1u);
  for (int i = 0; i < 3; ++i) grant("50");
  const auto commit = std::get<participant_commit>(answer_next<participant_commit>(committed).body);
  CAF_CHECK_EQUAL(text_of(commit.writes), key_of(0) + "=51 ");
  CAF_CHECK_EQUAL(outcome(whole), "done");
  CAF_CHECK_EQUAL(commits(commit_kind::reserved), 1u);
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

CAF_TEST(a reservation that is refused a promise begins again without promises) {
  begin_adding();
  const auto reservation = grant("10");
  answer_next<participant_reserve>(participant_response(vote{}));
  expect_release(reservation, "012");
  grant("30");  // too late
  expect_commit_under_locks(3);
}

CAF_TEST(a reservation is also released where its request has failed) {
  begin_adding();
  const auto reservation = grant("10");
  answer_next<participant_reserve>(error{errc::timeout, "no answer"});
  expect_release(reservation, "012");
  grant("30");  // too late
  expect_commit_under_locks(3);
}

CAF_TEST(a long script that others wait for begins again without promises) {
  begin(script_step{"LET a = GET @here LET b = GET @there SET @here a + 1 FOR i IN 1..2000 DO LET x = i END SET @there b + 1",
                    {{"here", key_of(0)}, {"there", key_of(1)}}});
  const auto reservation = grant("10");
  grant("20");
  CAF_REQUIRE(manager.has_running_scripts());
  const auto ask_after = [&](int ms) {
    now += std::chrono::milliseconds(ms);
    hear_of(reservation, {});
  };
  ask_after(0);
  ask_after(499);
  expect_release(reservation, "");
  ask_after(1);
  expect_release(reservation, "01");
  expect_commit_under_locks(2);
}

CAF_TEST(two rounds lock any number of free keys ahead) {
  const auto locked = lock_ahead(200);
  CAF_CHECK_EQUAL(reserving(reserve_mode::tried).size(), 4u);
  grant_until("");
  CAF_CHECK_EQUAL(outcome(locked), "done");
}

CAF_TEST(later locks are given back before the wait for a key that is not free) {
  const auto locked = lock_ahead(200);
  grant_until("k200");
  CAF_CHECK(!reserving(reserve_mode::given_back).empty());
  const auto given_back = grant_until("");
  CAF_CHECK_GREATER(given_back.size(), 50u);
  CAF_CHECK_GREATER(*given_back.begin(), "k200");
  CAF_REQUIRE_EQUAL(own.size() + remote.size(), 1u);
  CAF_CHECK_EQUAL(reads_asked().front().key, "k200");
  CAF_CHECK(reads_asked().front().order == wait_order::in_order);
  grant_until("");
  CAF_CHECK(grant_until("").contains(*given_back.rbegin()));
  CAF_CHECK_EQUAL(outcome(locked), "done");
}

CAF_TEST(a value is read only when a step needs it) {
  const auto key = key_of(1);
  const auto checked = begin(exists_request{.key = key}, false);
  CAF_CHECK_EQUAL(reads_asked().at(0).value_bytes_max, 0u);
  answer_next<participant_read>(participant_response(read_answer{holding(""), wall_ms, lock_demand::shared, false, 2}));
  CAF_CHECK(std::get<exists_response>(replies.at(checked)).is_found);
  number = 1;
  const auto got = ask(get_request{.key = key});
  CAF_CHECK_EQUAL(reads_asked().at(0).value_bytes_max, any_value_bytes);
  grant_until("");
  CAF_CHECK_EQUAL(std::get<get_response>(replies.at(got)).value, "50");
  CAF_CHECK_EQUAL(std::get<get_response>(replies.at(ask(get_request{.key = key}))).value, "50");
}

CAF_TEST(a step stops reading once its answer is too large and asks for few keys after a full vote) {
  several_step gets;
  for (int i = 0; i < 100; ++i) gets.operations.emplace_back(get_request{.key = "b/" + std::to_string(i)});
  const auto asked_for = begin(std::move(gets), false);
  const std::string large(900'000, 'v');
  answer_next<participant_reserve>(vote_with(1, large));
  CAF_CHECK_EQUAL(reads_asked().size(), 2u);
  answer_next<participant_reserve>(vote_with(1, large));
  answer_next<participant_reserve>(vote_with(1, large));
  CAF_CHECK_EQUAL(outcome(asked_for), "invalid_argument");
  CAF_CHECK(reads_asked().empty());
}

CAF_TEST(a reservation that meets an overloaded partition asks again for a promise) {
  begin_adding();
  const auto refused = answer_next<participant_reserve>(error{errc::overloaded, "overloaded"});
  now += std::chrono::milliseconds(50);
  step(manager_tick{});
  CAF_CHECK_EQUAL(asked_at<participant_resolve>(), "");
  CAF_CHECK(reserving(reserve_mode::promised).at(0) == refused);
}

CAF_TEST(a transaction may wait again once it has given back what an older one wanted) {
  lock_ahead(200);
  hear_of(header.id, {.is_wanted = true, .is_wound = true, .order = wait_order::out_of_order});
  grant_until("k200");
  while (!unanswered<participant_stop_waiting>().empty())
    answer_next<participant_stop_waiting>(participant_response(transaction_status{}));
  grant_until("");
  CAF_CHECK_EQUAL(reads_asked().front().key, "k200");
  CAF_CHECK_EQUAL(asked_at<participant_stop_waiting>(), "");
}

CAF_TEST(reading the value of a held key leaves the next lock in order) {
  begin(exists_request{.key = "b/a"}, false);
  grant_until("");
  partition_request request;
  request.origin = ++origin;
  request.client = 7;
  request.op = transaction_request{header, 2, heard, several_step{{get_request{.key = "b/a"}, set_request{.key = "b/z"}}}};
  send(std::move(request));
  CAF_REQUIRE_EQUAL(reads_asked().size(), 2u);
  CAF_CHECK(reads_asked().front().order == wait_order::in_order);
}

CAF_TEST_FIXTURE_SCOPE_END()
