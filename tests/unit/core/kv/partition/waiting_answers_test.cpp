#define CAF_SUITE waiting_answers
#define FAIL CAF_FAIL
#include "core/kv/partition/waiting_answers.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

using origins = std::vector<std::uint64_t>;

waiting_answer answer(std::uint64_t origin, bool is_write = false, std::uint32_t partition = 0) {
  return {{origin, clock_response{}}, 0, partition_id{partition}, is_write};
}

origins origins_of(const waiting_answers::answers& answers) {
  origins all;
  for (const auto& one : answers) all.push_back(one.reply.origin);
  return all;
}

}  // namespace

CAF_TEST(a read confirms only the answers before it and only once) {
  log_leadership log;
  log.await_confirmation(answer(1));
  log.await_confirmation(answer(2));
  const auto read = log.take_read();
  CAF_CHECK(!log.wants_read());
  log.await_confirmation(answer(3));
  CAF_CHECK_EQUAL(origins_of(log.take_answers_of_read(read.read_id)), (origins{1, 2}));
  CAF_CHECK(log.take_answers_of_read(read.read_id).empty());
  CAF_CHECK_EQUAL(log.size(), 1U);
}

CAF_TEST(an entry releases what rests on it and what waited for a confirmation before it) {
  log_leadership log;
  waiting_answers waiting(partition_id{0});
  waiting.await_entry(1, answer(1));
  waiting.await_entry(2, answer(2));
  auto rested = answer(3);
  rested.is_to_be_confirmed = true;
  log.await_confirmation(rested);
  log.take_read();
  CAF_CHECK(!log.has_write_of(partition_id{0}));
  log.await_confirmation(answer(4, true));
  CAF_CHECK(log.has_write_of(partition_id{0}));
  waiting.confirm_by(2, log);
  log.take_read();
  log.await_confirmation(answer(5));
  log.take_read();
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_entry(1, log)), origins{1});
  const auto confirmed = waiting.take_answers_of_entry(2, log);
  CAF_REQUIRE_EQUAL(origins_of(confirmed), (origins{3, 4, 2}));
  CAF_CHECK(!confirmed.front().is_to_be_confirmed);
  CAF_CHECK_EQUAL(origins_of(log.take_all_answers_of(partition_id{0})), origins{5});
}

CAF_TEST(an entry does not confirm the next read if no answer waited for that one) {
  log_leadership log;
  waiting_answers waiting(partition_id{0});
  log.await_confirmation(answer(1, true));
  log.take_read();
  waiting.confirm_by(1, log);
  log.await_confirmation(answer(2));
  log.take_read();
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_entry(1, log)), origins{1});
}

CAF_TEST(a confirmation from a former leadership finds nothing) {
  log_leadership log;
  waiting_answers waiting(partition_id{0});
  waiting.await_entry(1, answer(1));
  log.await_confirmation(answer(2));
  const auto former = log.take_read();
  log.await_confirmation(answer(3));
  CAF_CHECK_EQUAL(origins_of(waiting.take_unapplied()), origins{1});
  CAF_CHECK_EQUAL(origins_of(log.take_all_answers_of(partition_id{0})), (origins{2, 3}));
  CAF_CHECK_EQUAL(waiting.size() + log.size(), 0U);
  log.await_confirmation(answer(4));
  log.take_read();
  CAF_CHECK(log.take_answers_of_read(former.read_id).empty());
}

CAF_TEST(the answers of several partitions share an entry and are refused in their own names) {
  waiting_answers waiting(partition_id{0});
  waiting.await_entry(1, answer(1, true, 3));
  waiting.await_entry(1, answer(2, false, 9));
  auto lost = waiting.take_unapplied();
  for (auto& one : lost) one.refuse();
  const auto& of_write = std::get<error>(lost.at(0).reply.response);
  CAF_CHECK(of_write.code == errc::leadership_lost);
  CAF_CHECK_EQUAL(of_write.message, "the leader of partition 3 changed while the write was under way");
  const auto& of_read = std::get<error>(lost.at(1).reply.response);
  CAF_CHECK(of_read.code == errc::not_leader);
  CAF_CHECK_EQUAL(of_read.message, "this node does not lead partition 9");
}

CAF_TEST(a partition gets back only its own answers) {
  log_leadership log;
  waiting_answers waiting(partition_id{3});
  log.await_confirmation(answer(1, true, 3));
  log.await_confirmation(answer(2, false, 9));
  log.await_confirmation(answer(3, false, 5));
  CAF_CHECK(log.has_write_of(partition_id{3}) && !log.has_write_of(partition_id{9}));
  waiting.confirm_by(1, log);
  const auto read = log.take_read();
  log.await_confirmation(answer(4, false, 9));
  log.await_confirmation(answer(5, false, 5));
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_entry(1, log)), origins{1});
  CAF_CHECK_EQUAL(origins_of(log.take_all_answers_of(partition_id{9})), (origins{2, 4}));
  CAF_CHECK_EQUAL(origins_of(log.take_answers_of_read(read.read_id)), origins{3});
  CAF_CHECK_EQUAL(log.count_answers_of(partition_id{5}), 1U);
}

CAF_TEST(a lease holds only in its term and before its end) {
  log_leadership log;
  const auto end = instant{} + duration(100);
  log.on_role({raft::role_kind::leader, term_id{2}, node_id{1}, {}});
  CAF_CHECK(!log.has_lease(instant{}));
  log.on_lease({term_id{2}, end});
  CAF_CHECK(log.has_lease(end - duration(1)));
  CAF_CHECK(!log.has_lease(end));
  log.on_role({raft::role_kind::leader, term_id{3}, node_id{1}, {}});
  CAF_CHECK(!log.has_lease(instant{}));
  log.on_lease({term_id{2}, end});
  CAF_CHECK(!log.has_lease(instant{}));
}

CAF_TEST(a handover ends the lease) {
  log_leadership log;
  log.on_role({raft::role_kind::leader, term_id{2}, node_id{1}, {}});
  log.on_lease({term_id{2}, instant{} + duration(100)});
  log.on_handover();
  CAF_CHECK(!log.has_lease(instant{}));
}
