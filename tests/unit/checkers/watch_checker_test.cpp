// watch_checker finds each kind of wrong answer, and accepts correct ones.
#define CAF_SUITE watch_checker
#include "caf/test/unit_test.hpp"

#include "tests/checkers/watch_checker.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr partition_id here{1};

timestamp at_ms(std::uint64_t ms) { return timestamp_at(ms) + 7; }

struct history_of_three_keys {
  watch_checker checker;

  history_of_three_keys() {
    write("b/k", 0, 100, "one");
    write("b/k", 1, 200, "two", 250);
    write("b/lower/k", 0, 210, "elsewhere");
    write("b/other", 0, 220, "x", 300);
    erase("b/other", 0, 230);
    // Two keys of one commit.
    write("b/k", 2, 400, "three");
    write("b/other", 1, 400, "y");
  }

  void write(const std::string& key, std::int64_t revision, std::uint64_t ms, const std::string& value,
             std::uint64_t expires_at_ms = 0) {
    checker.take_written(here, {key, {revision, false, at_ms(ms), at_ms(ms), expires_at_ms, value}});
  }
  void erase(const std::string& key, std::int64_t revision, std::uint64_t ms) {
    checker.take_written(here, {key, {revision, true, at_ms(ms), at_ms(ms), 0, {}}});
  }
};

kv::key_change change(kv::change_kind kind, const std::string& key, std::int64_t revision, timestamp modified,
                      const char* value = "") {
  return {.kind = kind, .key = key, .revision = revision, .value = value, .modified = modified};
}

const std::vector<kv::key_change> bucket_changes{
    change(kv::change_kind::set, "b/k", 0, at_ms(100), "one"),     change(kv::change_kind::set, "b/k", 1, at_ms(200), "two"),
    change(kv::change_kind::set, "b/other", 0, at_ms(220), "x"),   change(kv::change_kind::deleted, "b/other", 0, at_ms(230)),
    change(kv::change_kind::expired, "b/k", 1, timestamp_at(250)), change(kv::change_kind::set, "b/k", 2, at_ms(400), "three"),
    change(kv::change_kind::set, "b/other", 1, at_ms(400), "y"),
};

watch_answer answer_with(std::vector<kv::key_change> changes, timestamp after, timestamp upto) {
  watch_answer answer;
  answer.who = "somebody";
  answer.partition = here;
  answer.asked.kind = kv::watched_kind::bucket;
  answer.asked.name = "b";
  answer.asked.after = after;
  answer.got.changes = std::move(changes);
  answer.got.upto = upto;
  return answer;
}

std::string verdict_on(watch_answer answer) {
  history_of_three_keys written;
  written.checker.take_answer(std::move(answer));
  return written.checker.check();
}

bool finds(const std::string& verdict, const std::string& what) {
  CAF_MESSAGE(verdict);
  return verdict.contains(what);
}

}  // namespace

CAF_TEST(all changes are accepted in one answer or in parts) {
  CAF_CHECK_EQUAL(verdict_on(answer_with(bucket_changes, timestamp{1}, at_ms(500))), "");
  for (std::size_t cut = 0; cut < 5; ++cut) {
    const auto position = cut == 0 ? timestamp{1} : bucket_changes[cut - 1].modified;
    const auto middle = bucket_changes.begin() + static_cast<std::ptrdiff_t>(cut);
    CAF_CHECK_EQUAL(verdict_on(answer_with({bucket_changes.begin(), middle}, timestamp{1}, position)), "");
    CAF_CHECK_EQUAL(verdict_on(answer_with({middle, bucket_changes.end()}, position, at_ms(400))), "");
  }
}

CAF_TEST(a missing change is found) {
  auto some = bucket_changes;
  some.erase(some.begin() + 1);
  CAF_CHECK(finds(verdict_on(answer_with(some, timestamp{1}, at_ms(500))), "comes next"));
  CAF_CHECK(finds(verdict_on(answer_with({}, at_ms(300), at_ms(400))), "not told"));
}

CAF_TEST(a change told twice and one out of order are found) {
  auto twice = bucket_changes;
  twice.push_back(twice.back());
  CAF_CHECK(finds(verdict_on(answer_with(twice, timestamp{1}, at_ms(500))), "not once"));
  auto turned = bucket_changes;
  std::swap(turned[0], turned[1]);
  CAF_CHECK(finds(verdict_on(answer_with(turned, timestamp{1}, at_ms(500))), "comes next"));
}

CAF_TEST(a commit told in part is found) {
  CAF_CHECK(finds(verdict_on(answer_with({bucket_changes[5]}, at_ms(300), at_ms(400))), "not told"));
  CAF_CHECK(finds(verdict_on(answer_with({bucket_changes[6]}, at_ms(300), at_ms(400))), "comes next"));
}

CAF_TEST(an expiry that did not happen is found) {
  // It was deleted before.
  auto more = bucket_changes;
  more.insert(more.begin() + 5, change(kv::change_kind::expired, "b/other", 0, timestamp_at(300)));
  CAF_CHECK(finds(verdict_on(answer_with(more, timestamp{1}, at_ms(500))), "comes next"));
}

CAF_TEST(a key that was extended expires later) {
  history_of_three_keys written;
  const kv::version longer{1, false, at_ms(200), at_ms(240), 350, "two"};
  written.checker.take_written(here, {"b/k", longer});
  written.checker.take_answer(answer_with({}, at_ms(230), at_ms(349)));
  written.checker.take_answer(
      answer_with({change(kv::change_kind::expired, "b/k", 1, timestamp_at(350))}, at_ms(349), at_ms(399)));
  CAF_CHECK_EQUAL(written.checker.check(), "");
  written.checker.take_answer(answer_with({bucket_changes[4]}, at_ms(230), at_ms(349)));
  CAF_CHECK(finds(written.checker.check(), "not there"));
}

CAF_TEST(a key that is committed after its expiry is told only as expired) {
  history_of_three_keys written;
  written.write("b/late", 0, 600, "late", 550);
  written.checker.take_answer(answer_with({change(kv::change_kind::expired, "b/late", 0, at_ms(600))}, at_ms(500), at_ms(700)));
  CAF_CHECK_EQUAL(written.checker.check(), "");
  written.checker.take_answer(
      answer_with({change(kv::change_kind::set, "b/late", 0, at_ms(600), "late")}, at_ms(500), at_ms(700)));
  CAF_CHECK(finds(written.checker.check(), "comes next"));
}

CAF_TEST(an answer that goes back or has another value is found) {
  CAF_CHECK(finds(verdict_on(answer_with({}, at_ms(300), at_ms(299))), "goes back"));
  auto other = bucket_changes;
  other[0].value = "zero";
  CAF_CHECK(finds(verdict_on(answer_with(other, timestamp{1}, at_ms(500))), "another value"));
}

CAF_TEST(a watch of the latest changes has only the last one of each key) {
  auto latest = answer_with({bucket_changes[5], bucket_changes[6]}, timestamp{1}, at_ms(500));
  latest.asked.latest = true;
  CAF_CHECK_EQUAL(verdict_on(latest), "");
  latest.got.changes = bucket_changes;
  CAF_CHECK(finds(verdict_on(latest), "comes next"));
}

CAF_TEST(the previous value of a change is checked) {
  auto answer = answer_with({bucket_changes[1]}, at_ms(100), at_ms(200));
  answer.asked.with_previous = true;
  CAF_CHECK(finds(verdict_on(answer), "something before"));
  answer.got.changes[0].previous = kv::replaced_version{0, "one"};
  CAF_CHECK_EQUAL(verdict_on(answer), "");
  answer.got.changes[0].previous->value = "none";
  CAF_CHECK(finds(verdict_on(answer), "another value before"));
}

CAF_TEST(a watch from now on begins after all that was written) {
  auto answer = answer_with({}, timestamp{}, at_ms(400));
  answer.written_before = at_ms(400);
  CAF_CHECK_EQUAL(verdict_on(answer), "");
  answer.got.upto = at_ms(399);
  CAF_CHECK(finds(verdict_on(answer), "before what was written"));
}

CAF_TEST(a watch with the state begins with what is there) {
  auto answer = answer_with({change(kv::change_kind::present, "b/k", 1, at_ms(200), "two")}, timestamp{}, at_ms(240));
  answer.asked.kind = kv::watched_kind::key;
  answer.asked.name = "b/k";
  answer.asked.with_state = true;
  CAF_CHECK_EQUAL(verdict_on(answer), "");
  // By then it has expired.
  answer.got.upto = at_ms(260);
  CAF_CHECK(finds(verdict_on(answer), "there are none"));
  answer.got.changes.clear();
  CAF_CHECK_EQUAL(verdict_on(answer), "");
  answer.got.upto = at_ms(240);
  CAF_CHECK(finds(verdict_on(answer), "there is one"));
}

CAF_TEST(only collected history may be reported as gone) {
  auto answer = answer_with({}, timestamp{1}, timestamp{1});
  answer.got.oldest = timestamp_at(150);
  CAF_CHECK(finds(verdict_on(answer), "nothing was collected"));
  history_of_three_keys written;
  written.checker.take_collected(here, 150);
  written.checker.take_answer(answer);
  CAF_CHECK_EQUAL(written.checker.check(), "");
  answer.asked.after = at_ms(200);
  written.checker.take_answer(answer);
  CAF_CHECK(finds(written.checker.check(), "did not ask for"));
}
