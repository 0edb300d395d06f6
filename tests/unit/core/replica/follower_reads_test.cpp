// The invariants of the reads that wait at a follower.
#define CAF_SUITE follower_reads
#include "core/replica/logs/follower_reads.hpp"

#include <string>

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

constexpr auto too_long = replica::follower_reads::timeout + std::chrono::milliseconds(1);

struct fixture {
  void add(std::uint64_t origin) {
    kv::partition_request read;
    read.origin = origin;
    reads.add(std::move(read));
  }
  void ask(std::uint64_t origin) {
    add(origin);
    CAF_REQUIRE(reads.wants_question());
    reads.note_question(++token, now);
  }
  bool answer(std::uint64_t index, std::uint64_t applied_proposals = 0, std::uint64_t proposals = 0) {
    const kv::read_point point{log_index{index}, timestamp{100 + index}, applied_proposals, proposals, term_id{1}};
    return reads.take_answer(token, &point, now);
  }
  // Each read as ORIGIN@INDEX.
  std::string due(std::uint64_t applied) {
    std::string text;
    for (const auto& read : reads.take_due(log_index{applied}, now)) {
      CAF_CHECK(read.read_stamp == timestamp{100 + read.read_index.value});
      text += std::to_string(read.origin) + '@' + std::to_string(read.read_index.value) + ' ';
    }
    return text;
  }
  std::string refused() {
    std::string text;
    for (const auto& read : reads.take_refused(now)) text += std::to_string(read.origin) + ' ';
    return text;
  }
  // Requires that only read 1 waits.
  void wait_in_vain() {
    now += replica::follower_reads::timeout;
    CAF_CHECK_EQUAL(refused(), "");
    now += std::chrono::milliseconds(1);
    CAF_CHECK_EQUAL(refused(), "1 ");
    add(2);
    CAF_CHECK_EQUAL(refused(), "2 ");
  }
  // Entry 5 is applied late.
  void fall_behind() {
    ask(1);
    answer(5);
    wait_in_vain();
    CAF_CHECK_EQUAL(due(5), "");
  }

  replica::follower_reads reads;
  instant now{std::chrono::seconds(100)};
  std::uint64_t token = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(follower_reads_tests, fixture)

CAF_TEST(reads that arrive during a question share the next one) {
  ask(1);
  add(2);
  CAF_CHECK(!reads.wants_question());
  answer(5);
  ask(3);
  answer(7);
  CAF_CHECK_EQUAL(due(4), "");
  CAF_CHECK_EQUAL(due(5), "1@5 ");
  CAF_CHECK_EQUAL(due(7), "2@7 3@7 ");
  CAF_CHECK(reads.is_idle());
}

CAF_TEST(reads are refused until the leader has applied the proposals of its first answer) {
  ask(1);
  answer(5, 1, 3);
  ask(2);
  answer(6, 2, 4);
  ask(3);
  answer(7, 3, 9);
  CAF_CHECK_EQUAL(refused(), "1 2 ");
  CAF_CHECK_EQUAL(due(7), "3@7 ");
}

CAF_TEST(no read waits for an answer until one has come in time) {
  ask(1);
  wait_in_vain();
  answer(5);
  CAF_CHECK_EQUAL(due(5), "");
  ask(3);
  CAF_CHECK_EQUAL(refused(), "3 ");
  now += too_long;
  answer(5);
  CAF_CHECK_EQUAL(due(5), "");
  ask(4);
  CAF_CHECK_EQUAL(refused(), "4 ");
  answer(5);
  CAF_CHECK_EQUAL(due(5), "");
  ask(5);
  CAF_CHECK_EQUAL(refused(), "");
}

CAF_TEST(no read waits for an entry until one has come in time) {
  fall_behind();
  for (const std::uint64_t index : {6u, 7u}) {
    ask(3);
    answer(index);
    CAF_CHECK_EQUAL(refused(), "3 ");
    now += index == 6 ? too_long : replica::follower_reads::timeout;
    CAF_CHECK_EQUAL(due(index), "");
  }
  ask(4);
  answer(8);
  CAF_CHECK_EQUAL(refused(), "");
  CAF_CHECK_EQUAL(due(8), "4@8 ");
}

CAF_TEST(a slow follower answers reads between writes and still counts as slow) {
  fall_behind();
  ask(3);
  CAF_CHECK_EQUAL(refused(), "");
  answer(5);
  CAF_CHECK_EQUAL(due(5), "3@5 ");
  ask(4);
  answer(6);
  CAF_CHECK_EQUAL(refused(), "4 ");
}

CAF_TEST(a slow follower asks nothing while it awaits an entry) {
  fall_behind();
  ask(3);
  answer(6);
  add(4);
  CAF_CHECK(!reads.wants_question());
  CAF_CHECK_EQUAL(refused(), "3 4 ");
}

CAF_TEST(no read waits for the question after a failed one) {
  ask(1);
  CAF_CHECK(reads.take_answer(token, nullptr, now));
  CAF_CHECK_EQUAL(refused(), "1 ");
  ask(2);
  CAF_CHECK_EQUAL(refused(), "2 ");
  answer(5);
  ask(3);
  CAF_CHECK_EQUAL(refused(), "");
}

CAF_TEST(the answers of a former leader count for nothing) {
  ask(1);
  answer(5);
  ask(2);
  add(3);
  CAF_CHECK_EQUAL(reads.take_all().size(), 3u);
  CAF_CHECK(!answer(5));
  ask(4);
  answer(6, 1, 2);
  CAF_CHECK_EQUAL(refused(), "4 ");
}

CAF_TEST_FIXTURE_SCOPE_END()
