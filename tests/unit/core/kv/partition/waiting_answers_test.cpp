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
  waiting_answers waiting;
  waiting.await_confirmation(answer(1));
  waiting.await_confirmation(answer(2));
  const auto read = waiting.take_read();
  CAF_CHECK(!waiting.wants_read());
  waiting.await_confirmation(answer(3));
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_read(read.read_id)), (origins{1, 2}));
  CAF_CHECK(waiting.take_answers_of_read(read.read_id).empty());
  CAF_CHECK_EQUAL(waiting.size(), 1U);
}

CAF_TEST(an entry releases what rests on it and what waited for a confirmation before it) {
  waiting_answers waiting;
  waiting.await_entry(1, answer(1));
  waiting.await_entry(2, answer(2));
  auto rested = answer(3);
  rested.is_to_be_confirmed = true;
  waiting.await_confirmation(rested);
  waiting.take_read();
  CAF_CHECK(!waiting.has_unconfirmed_write());
  waiting.await_confirmation(answer(4, true));
  CAF_CHECK(waiting.has_unconfirmed_write());
  waiting.confirm_by(2);
  waiting.take_read();
  waiting.await_confirmation(answer(5));
  waiting.take_read();
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_entry(1)), origins{1});
  const auto confirmed = waiting.take_answers_of_entry(2);
  CAF_REQUIRE_EQUAL(origins_of(confirmed), (origins{3, 4, 2}));
  CAF_CHECK(!confirmed.front().is_to_be_confirmed);
  CAF_CHECK_EQUAL(origins_of(waiting.take_unconfirmed()), origins{5});
}

CAF_TEST(an entry does not confirm the next read if no answer waited for that one) {
  waiting_answers waiting;
  waiting.await_confirmation(answer(1, true));
  waiting.take_read();
  waiting.confirm_by(1);
  waiting.await_confirmation(answer(2));
  waiting.take_read();
  CAF_CHECK_EQUAL(origins_of(waiting.take_answers_of_entry(1)), origins{1});
}

CAF_TEST(a confirmation from a former leadership finds nothing) {
  waiting_answers waiting;
  waiting.await_entry(1, answer(1));
  waiting.await_confirmation(answer(2));
  const auto former = waiting.take_read();
  waiting.await_confirmation(answer(3));
  CAF_CHECK_EQUAL(origins_of(waiting.take_unapplied()), origins{1});
  CAF_CHECK_EQUAL(origins_of(waiting.take_unconfirmed()), (origins{2, 3}));
  CAF_CHECK_EQUAL(waiting.size(), 0U);
  waiting.await_confirmation(answer(4));
  waiting.take_read();
  CAF_CHECK(waiting.take_answers_of_read(former.read_id).empty());
}

CAF_TEST(the answers of several partitions share an entry and are refused in their own names) {
  waiting_answers waiting;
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

CAF_TEST(a lease holds only in its term and before its end) {
  waiting_answers waiting;
  const auto end = instant{} + duration(100);
  CAF_CHECK(!waiting.has_lease(term_id{2}, instant{}));
  waiting.set_lease(raft::lease_grant{term_id{2}, end});
  CAF_CHECK(waiting.has_lease(term_id{2}, end - duration(1)));
  CAF_CHECK(!waiting.has_lease(term_id{2}, end));
  CAF_CHECK(!waiting.has_lease(term_id{3}, instant{}));
}
