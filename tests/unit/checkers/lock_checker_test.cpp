// lock_checker finds each kind of wrong history, and accepts correct ones.
#define CAF_SUITE lock_checker
#include "caf/test/unit_test.hpp"

#include "tests/checkers/lock_checker.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr partition_id here{1};
const lock_checker::leadership term_three{here, term_id{3}};
constexpr auto exclusive = kv::claim_mode::exclusive;
constexpr auto shared = kv::claim_mode::shared;
constexpr auto counted = kv::claim_mode::counted;

struct seen_locks {
  lock_checker checker;

  void record(std::vector<lock_checker::holder> holders, std::int64_t committed = 0, std::uint32_t places = 2) {
    checker.on_record(here, "l", holders, places, committed);
  }
  void hold(std::uint64_t session, std::uint64_t token, std::int64_t from, std::int64_t until,
            kv::claim_mode mode = exclusive) {
    checker.take_hold({"l", {session, 1}, timestamp{token}, mode, 2, from, until});
  }
  bool finds(const std::string& what) const {
    const auto verdict = checker.check();
    CAF_MESSAGE(verdict);
    return verdict.contains(what);
  }
};

lock_checker::holder by(std::uint64_t session, std::uint64_t token, kv::claim_mode mode = exclusive) {
  return {{session, 1}, timestamp{token}, mode};
}

}  // namespace

CAF_TEST(holders that follow each other are accepted) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.record({});
  seen.record({by(2, 20)});
  seen.hold(1, 10, 100, 200);
  seen.hold(2, 20, 200, 300);
  seen.checker.take_fenced_write("l", timestamp{10});
  seen.checker.take_fenced_write("l", timestamp{20});
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  CAF_CHECK_EQUAL(seen.checker.grants(), 2u);
}

CAF_TEST(two holders that are sure at the same time are found) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.record({by(2, 20)});
  seen.hold(1, 10, 100, 200);
  seen.hold(2, 20, 199, 300);
  CAF_CHECK(seen.finds("was sure to hold it"));
}

CAF_TEST(a holder that renews its session overlaps with itself) {
  seen_locks seen;
  seen.record({by(1, 10, counted)});
  for (std::int64_t renewed = 100; renewed < 500; renewed += 100) seen.hold(1, 10, renewed, renewed + 150, counted);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
}

CAF_TEST(only shared holders may hold a lock together) {
  seen_locks seen;
  seen.record({by(1, 10, shared)});
  seen.record({by(1, 10, shared), by(2, 20, shared)});
  seen.hold(1, 10, 100, 200, shared);
  seen.hold(2, 20, 150, 300, shared);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  seen.record({by(3, 30)});
  seen.hold(3, 30, 250, 260);
  CAF_CHECK(seen.finds("was sure to hold it"));
}

CAF_TEST(more holders than there are places are found) {
  seen_locks seen;
  for (std::uint64_t session = 1; session <= 3; ++session) seen.record({by(session, 10 * session, counted)});
  seen.hold(1, 10, 100, 200, counted);
  seen.hold(2, 20, 150, 300, counted);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  seen.hold(3, 30, 160, 300, counted);
  CAF_CHECK(seen.finds("3 were sure"));
  seen_locks recorded;
  recorded.record({by(1, 10, counted), by(2, 20, counted), by(3, 30, counted)});
  CAF_CHECK(recorded.finds("3 holders"));
}

CAF_TEST(an exclusive holder together with others is found) {
  seen_locks seen;
  seen.record({by(1, 10), by(2, 20, shared)});
  CAF_CHECK(seen.finds("held by one alone"));
}

CAF_TEST(a token that does not rise is found) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.record({by(2, 9)});
  CAF_CHECK(seen.finds("with token 9 after 10"));
}

CAF_TEST(a claim that is granted twice is found) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.record({});
  seen.record({by(1, 20)});
  CAF_CHECK(seen.finds("granted twice"));
}

CAF_TEST(a grant to an ended session is found) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.checker.take_session_end(here, 1);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  seen.checker.take_session_end(here, 2);
  seen.record({by(2, 20)});
  CAF_CHECK(seen.finds("which has ended"));
}

CAF_TEST(a claim that locks after it was taken back is found) {
  seen_locks seen;
  seen.record({by(1, 10)}, 100);
  seen.checker.take_back({1, 1}, 150);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  seen.record({by(2, 20)}, 200);
  seen.checker.take_back({2, 1}, 150);
  CAF_CHECK(seen.finds("taken back"));
}

CAF_TEST(a lock that is granted before the delay of a lost holder is over is found) {
  const auto written_at = [](std::uint64_t ms) { return timestamp_at(ms) + 5; };
  const auto holder_since = [&](std::uint64_t session, std::uint64_t ms) {
    return lock_checker::holder{{session, 1}, written_at(ms), exclusive, 300};
  };
  seen_locks lost;
  lost.checker.on_record(here, "l", {holder_since(1, 100)}, 2, 0, written_at(100));
  lost.checker.on_record(here, "l", {}, 2, 0, written_at(200));
  auto early = lost;
  lost.checker.on_record(here, "l", {holder_since(2, 500)}, 2, 0, written_at(500));
  CAF_CHECK_EQUAL(lost.checker.check(), "");
  CAF_CHECK_EQUAL(lost.checker.delays(), 1u);
  early.checker.on_record(here, "l", {holder_since(2, 499)}, 2, 0, written_at(499));
  CAF_CHECK(early.finds("1 ms before the delay is over"));

  // One entry passes the lock to the next holder.
  seen_locks passed_on;
  passed_on.checker.on_record(here, "l", {holder_since(1, 100)}, 2, 0, written_at(100));
  auto let_go = passed_on;
  passed_on.checker.on_record(here, "l", {holder_since(2, 200)}, 2, 0, written_at(200));
  CAF_CHECK(passed_on.finds("300 ms before the delay is over"));
  for (const auto how : {0, 1, 2}) {
    auto seen = let_go;
    if (how == 0) seen.checker.take_let_go(written_at(100));
    if (how == 1) seen.checker.take_let_go(lock_claim{1, 1});
    if (how == 2) seen.checker.take_let_go(std::uint64_t{1});
    seen.checker.on_record(here, "l", {holder_since(2, 200)}, 2, 0, written_at(200));
    CAF_CHECK_EQUAL(seen.checker.check(), "");
    CAF_CHECK_EQUAL(seen.checker.delays(), 0u);
  }
}

CAF_TEST(a place of a counted lock may be granted just before the holder of another is lost) {
  const auto holder_since = [](std::uint64_t session, std::uint64_t ms, std::uint32_t delay_ms) {
    return lock_checker::holder{{session, 1}, timestamp_at(ms), counted, delay_ms};
  };
  seen_locks seen;
  seen.checker.on_record(here, "l", {holder_since(1, 100, 0), holder_since(2, 110, 300)}, 2, 0, timestamp_at(110));
  auto early = seen;
  // One entry ends both holders. The second one's delay is kept, so the grant came before it.
  seen.checker.on_record(here, "l", {holder_since(3, 200, 0)}, 2, 0, timestamp_at(200) + 1, 500);
  CAF_CHECK_EQUAL(seen.checker.check(), "");
  CAF_CHECK_EQUAL(seen.checker.delays(), 1u);
  seen.checker.on_record(here, "l", {holder_since(3, 200, 0), holder_since(4, 499, 0)}, 2, 0, timestamp_at(499));
  CAF_CHECK(seen.finds("1 ms before the delay is over"));
  // A grant that ended the delay.
  early.checker.on_record(here, "l", {holder_since(3, 200, 0)}, 2, 0, timestamp_at(200));
  CAF_CHECK(early.finds("300 ms before the delay is over"));
}

CAF_TEST(a token that was never granted is found) {
  seen_locks seen;
  seen.record({by(1, 10)});
  seen.hold(1, 11, 100, 200);
  CAF_CHECK(seen.finds("has 10 in the record"));
}

CAF_TEST(a write with an earlier token is found) {
  seen_locks seen;
  seen.checker.take_fenced_write("l", timestamp{20});
  seen.checker.take_fenced_write("l", timestamp{10});
  CAF_CHECK(seen.finds("written under"));
}

CAF_TEST(a claim that is granted before an older waiting one is found) {
  seen_locks seen;
  const auto older = seen.checker.take_arrival(term_three, "l", {1, 1}, timestamp{5}, timestamp{7});
  const auto younger = seen.checker.take_arrival(term_three, "l", {2, 1}, timestamp{6}, timestamp{7});
  auto in_order = seen;
  in_order.checker.take_granted(term_three, "l", {1, 1}, timestamp{5}, older, timestamp{10});
  in_order.checker.take_granted(term_three, "l", {2, 1}, timestamp{6}, younger, timestamp{20});
  CAF_CHECK_EQUAL(in_order.checker.check(), "");
  seen.checker.take_granted(term_three, "l", {2, 1}, timestamp{6}, younger, timestamp{10});
  seen.checker.take_granted(term_three, "l", {1, 1}, timestamp{5}, older, timestamp{20});
  CAF_CHECK(seen.finds("passes"));
}

CAF_TEST(a claim may be granted before an older one that arrived later) {
  seen_locks seen;
  const auto younger = seen.checker.take_arrival(term_three, "l", {2, 1}, timestamp{6}, timestamp{7});
  const auto older = seen.checker.take_arrival(term_three, "l", {1, 1}, timestamp{5}, timestamp{7});
  seen.checker.take_granted(term_three, "l", {2, 1}, timestamp{6}, younger, timestamp{10});
  seen.checker.take_granted(term_three, "l", {1, 1}, timestamp{5}, older, timestamp{20});
  CAF_CHECK_EQUAL(seen.checker.check(), "");
}

CAF_TEST(a grant by an earlier leader does not count as passing an older claim) {
  seen_locks seen;
  const auto older = seen.checker.take_arrival(term_three, "l", {1, 1}, timestamp{5}, timestamp{15});
  const auto younger = seen.checker.take_arrival(term_three, "l", {2, 1}, timestamp{6}, timestamp{15});
  seen.checker.take_granted(term_three, "l", {2, 1}, timestamp{6}, younger, timestamp{10});
  seen.checker.take_granted(term_three, "l", {1, 1}, timestamp{5}, older, timestamp{20});
  CAF_CHECK_EQUAL(seen.checker.check(), "");
}
