// session_checker finds each kind of wrong end, and accepts correct histories.
#define CAF_SUITE session_checker
#include "caf/test/unit_test.hpp"

#include "tests/checkers/session_checker.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr partition_id here{1};
constexpr node_id leader{2};
constexpr std::int64_t second = 1'000'000;

kv::mutation attached(const std::string& key, std::uint64_t session) {
  return {key, {0, false, {}, {}, 0, session_checker::value_of(session)}};
}
kv::mutation plain(const std::string& key) { return {key, {1, false, {}, {}, 0, "mine"}}; }
kv::mutation deleted(const std::string& key) { return {key, {1, true, {}, {}, 0, {}}}; }

session_entry entry_at(std::int64_t when, std::vector<session_entry::part> parts, std::vector<kv::mutation> written) {
  return {here, leader, when, when + 1'000, std::move(parts), std::move(written)};
}

struct two_sessions {
  session_checker checker;

  two_sessions() {
    checker.take_entry(entry_at(1 * second, {{7, true}, {8, true}}, {attached("a", 7), attached("b", 7), attached("c", 8)}));
    checker.take_renewal(here, 7, 1 * second, 10 * second);
  }
  bool finds(const std::string& what, bool is_quiet = false) const {
    const auto verdict = checker.check(is_quiet);
    CAF_MESSAGE(verdict);
    return verdict.contains(what);
  }
};

}  // namespace

CAF_TEST(a silent session ends with all of its keys after its TTL) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  seen.checker.take_loss(here, 7, 12 * second);
  CAF_CHECK_EQUAL(seen.checker.check(false), "");
  CAF_CHECK_EQUAL(seen.checker.ended_by_silence(), 1u);
  CAF_CHECK(seen.finds("key c is left", true));
}

CAF_TEST(a session that ends too soon is found unless its client ended it) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(10 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  CAF_CHECK(seen.finds("was renewed for 10000 ms"));
  seen.checker.take_wish_to_end(7, 9 * second);
  CAF_CHECK_EQUAL(seen.checker.check(false), "");
}

CAF_TEST(time in which the leader was stopped does not count as silence) {
  two_sessions seen;
  seen.checker.take_pause(leader, 4 * second, 6 * second);
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  CAF_CHECK(seen.finds("could have heard nothing for 8250 ms"));
}

CAF_TEST(a fast clock ends sessions sooner by as much) {
  session_checker checker(5);
  checker.take_renewal(here, 7, 0, 10 * second);
  checker.take_entry(entry_at(95 * second / 10, {{7, false}}, {}));
  CAF_CHECK_EQUAL(checker.check(false), "");
}

CAF_TEST(a key that remains after its session is found) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a")}));
  CAF_CHECK(seen.finds("leaves key b"));
}

CAF_TEST(a key that was overwritten remains after its session) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(2 * second, {}, {plain("a")}));
  auto taken_along = seen;
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("b")}));
  CAF_CHECK_EQUAL(seen.checker.check(false), "");
  taken_along.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  CAF_CHECK(taken_along.finds("hangs on nothing any more"));
}

CAF_TEST(a key that is deleted with another session is found) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b"), deleted("c")}));
  CAF_CHECK(seen.finds("has not ended"));
}

CAF_TEST(a session that continues after its end is found) {
  two_sessions seen;
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  auto with_key = seen;
  seen.checker.take_entry(entry_at(12 * second, {{7, true}}, {}));
  CAF_CHECK(seen.finds("lives again"));
  with_key.checker.take_entry(entry_at(12 * second, {}, {attached("d", 7)}));
  CAF_CHECK(with_key.finds("gets key d after its end"));
}

CAF_TEST(a session that is wrongly called lost is found) {
  two_sessions seen;
  seen.checker.take_loss(here, 7, 5 * second);
  CAF_CHECK(seen.finds("is called lost"));
  seen.checker.take_entry(entry_at(11 * second, {{7, false}}, {deleted("a"), deleted("b")}));
  CAF_CHECK(seen.finds("is called lost"));
}
