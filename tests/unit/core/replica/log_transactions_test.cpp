// Transactions over the partitions of one log need neither locks nor two phases.
#define CAF_SUITE log_transactions
#include "tests/unit/core/replica/shared_log_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing::two_logs;

CAF_TEST_FIXTURE_SCOPE(log_transactions_tests, fixture)

CAF_TEST(transactions that commit at the same time share an entry) {
  join();
  auto& log = *leader.logs[p0];
  const auto stamp = timestamp_at(1'700'000'000'000);
  auto outputs = log.finish_turn({transaction(1, "small"), transaction(2, "small"), transaction(3, "small")}, stamp, now);
  CAF_CHECK_EQUAL(outputs.raft.proposals.size(), 1u);
  commit(p0, std::move(outputs));
  for (const auto* key : {"a1", "a2", "a3"}) CAF_CHECK_EQUAL(leader.value(p0, key), "small");
  for (const auto* key : {"b1", "b2", "b3"}) CAF_CHECK_EQUAL(leader.value(p1, key), "small");

  // Both parts of each are in one entry, however large they are.
  const std::string large(700 << 10, 'x');
  outputs = log.finish_turn({transaction(4, large), transaction(5, large)}, stamp, now);
  CAF_REQUIRE_EQUAL(outputs.raft.proposals.size(), 2u);
  for (const auto& entry : outputs.raft.proposals) CAF_CHECK_EQUAL(replica::parts_of(entry.view())->size(), 2u);
}

CAF_TEST(transactions in one request follow each other at once on the same keys) {
  join();
  leader.replies.clear();
  auto first = add_in_one_request(p0, 3, {p0, p1});
  auto second = add_in_one_request(p0, 2, {p0, p1});
  for (const auto* outputs : {&first, &second}) {
    CAF_REQUIRE_EQUAL(outputs->raft.proposals.size(), 1u);
    CAF_CHECK_EQUAL(replica::parts_of(outputs->raft.proposals.front().view())->size(), 2u);
    CAF_CHECK(outputs->replies.empty());
    for (const auto& [partition, news] : outputs->managers) CAF_CHECK(news.requests.empty());
  }
  CAF_CHECK(!leader.logs[p0]->find(p0)->holds_transactions() && !leader.logs[p0]->find(p1)->holds_transactions());
  commit(p0, std::move(first));
  CAF_CHECK_EQUAL(leader.replies.size(), 3u);
  commit(p0, std::move(second));
  std::string sums;
  for (const auto& reply : leader.replies)
    for (const auto& answer : std::get<kv::run_and_commit_response>(reply.response).answers)
      sums += std::to_string(std::get<kv::add_response>(answer).number);
  CAF_CHECK_EQUAL(sums, "1122334455");
}

CAF_TEST(a turn leaves a burst of transactions to the next ones) {
  join();
  leader.replies.clear();
  commit(p0, add_in_one_request(p0, 2'000, {p0, p1}));
  CAF_CHECK(!leader.replies.empty() && leader.replies.size() < 1'000);
  while (leader.logs[p0]->next_turn()) commit(p0, leader.logs[p0]->finish_turn({}, timestamp_at(1'700'000'000'000), now));
  CAF_REQUIRE_EQUAL(leader.replies.size(), 2'000u);
  const auto& last = std::get<kv::run_and_commit_response>(leader.replies.back().response);
  CAF_CHECK_EQUAL(std::get<kv::add_response>(last.answers.front()).number, 2'000);
}

CAF_TEST(a paused partition delays transactions and does not make them take locks) {
  join();
  std::vector<std::pair<partition_id, std::string>> many;
  for (int i = 0; i < 6'000; ++i) many.emplace_back(p0, std::string(30, 'k') + std::to_string(i));
  CAF_REQUIRE_EQUAL(set(p0, many), 1u);
  const auto stamp = timestamp_at(1'700'000'000'000);
  const auto refused = leader.logs[p0]->finish_turn({transaction(1, "v")}, stamp, now);
  // A reason would make the coordinator commit in two phases for a second.
  const auto& status = std::get<kv::participant_response>(refused.managers.at(0).second.replies.at(0).response);
  CAF_CHECK_EQUAL(std::get<kv::transaction_status>(status).why, "");
  auto outputs = add_in_one_request(p0, 1, {p0, p1});
  CAF_REQUIRE(!leader.logs[p0]->find(p0)->is_serving());
  CAF_CHECK(outputs.managers.empty() && outputs.raft.proposals.empty());
  while (leader.logs[p0]->next_turn()) commit(p0, leader.logs[p0]->finish_turn({}, stamp, now));
  CAF_CHECK(std::holds_alternative<kv::run_and_commit_response>(leader.replies.back().response));
}

CAF_TEST(a transaction in one request goes to the manager if its keys are in several logs) {
  const auto alone = add_in_one_request(p1, 1, {p1});
  CAF_REQUIRE_EQUAL(alone.raft.proposals.size(), 1u);
  CAF_CHECK(!replica::is_joint(alone.raft.proposals.front().view()) && alone.managers.empty());
  const auto across = add_in_one_request(p1, 1, {p0, p1});
  CAF_CHECK(across.raft.proposals.empty());
  CAF_REQUIRE_EQUAL(across.managers.size(), 1u);
  CAF_CHECK_EQUAL(across.managers.front().second.requests.size(), 1u);
}

CAF_TEST(a pipeline ends before a key of another log or a locked key) {
  CAF_CHECK_EQUAL(pipeline(p1, {p1, p1, p0, p1}), 2u);
  CAF_CHECK_EQUAL(leader.value(p1, redis_key_of(p1)), "2");
  CAF_CHECK_EQUAL(leader.value(p0, redis_key_of(p0)), "");
  join();
  commit(p0, leader.logs[p0]->take_ready());
  CAF_CHECK_EQUAL(pipeline(p0, {p1, p1, p0, p1}), 4u);
  kv::operations lock{{}, timestamp_at(1'700'000'000'000)};
  lock.requests.emplace_back().op = kv::participant_request{
      p0, {{}, 2, 1}, term_id{4}, p0, 0, kv::participant_read{.key = redis_key_of(p0), .lock = kv::lock_demand::exclusive}};
  leader.logs[p0]->find(p0)->step(std::move(lock), now);
  CAF_CHECK_EQUAL(pipeline(p0, {p1, p0, p1}), 1u);
}

CAF_TEST_FIXTURE_SCOPE_END()
