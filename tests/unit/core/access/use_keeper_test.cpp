#define CAF_SUITE use_keeper
#include "core/access/use_keeper.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::access;
using namespace std::chrono_literals;
using stored = routing::record_read<secret_uses>;

namespace {

// A node whose user shop has the secrets 1 and 2, and whose user ann has the password 3.
struct node {
  node() {
    record.users = {{.name = "ann", .login = verifier{"s", 15, "k", "l"}, .login_since_ms = 3},
                    {.name = "shop", .login = verifier{"s", 0, "k", "l"}, .login_since_ms = 2}};
    record.users[1].old_secret = record.users[1].login;
    record.users[1].old_secret_since_ms = 1;
  }

  use_keeper::ready after(std::chrono::milliseconds time, const used_logins& used = {}) {
    now += time;
    now_ms += static_cast<std::uint64_t>(time.count());
    return keeper.advance(record, used, now_ms, now);
  }

  std::uint64_t last_use(std::uint64_t secret) const {
    const auto* use = find_use(keeper.known(), "shop", secret);
    return use != nullptr ? use->used_at_ms : 0;
  }

  void lead(const stored& found) {
    keeper.on_leadership(true);
    CAF_REQUIRE(after(0s).is_read_wanted);
    CAF_CHECK(!keeper.has_stored_uses());
    keeper.on_answer(found, now_ms);
    CAF_CHECK(keeper.has_stored_uses());
  }

  access_record record{.version = 5};
  use_keeper keeper;
  instant now{};
  std::uint64_t now_ms = 600'000;
};

}  // namespace

CAF_TEST(a secret in constant use costs one write a minute) {
  node n;
  n.lead({});
  std::int64_t revision = -1;
  for (int second = 1; second < 180; ++second)
    if (const auto replaced = n.after(1s, {{"shop", 1}, {"ann", 3}}).replaced_revision) {
      CAF_CHECK_EQUAL(*replaced, revision);
      n.keeper.on_answer(routing::record_written{++revision}, n.now_ms);
    }
  CAF_CHECK_EQUAL(revision, 2);
  CAF_CHECK((n.keeper.known() == secret_uses{600'000, 5, {{"shop", 1, 720'000}}}));
}

CAF_TEST(a new use is reported at once and repeated) {
  node n;
  CAF_CHECK(n.after(0s).is_report_due);
  CAF_CHECK(n.after(1s, {{"shop", 1}}).is_report_due);
  CAF_CHECK(!n.after(1s, {{"shop", 1}}).is_report_due);
  const auto later = n.after(use_keeper::repeat_interval);
  CAF_CHECK(later.is_report_due && !later.is_read_wanted && !later.replaced_revision);
}

CAF_TEST(a late report hides no use and a node without reports is silent) {
  node n;
  const node_id peer{2};
  CAF_CHECK(n.keeper.is_silent(peer, n.now));
  n.keeper.on_report(peer, {0, 5, {{"shop", 1, 120'000}}}, n.now);
  n.keeper.on_report(peer, {0, 5, {{"shop", 1, 60'000}, {"shop", 2, 60'000}}}, n.now);
  CAF_CHECK_EQUAL(n.last_use(1), 120'000u);
  CAF_CHECK_EQUAL(n.last_use(2), 60'000u);
  CAF_CHECK(!n.keeper.is_silent(peer, n.now + use_keeper::repeat_interval));
  CAF_CHECK(n.keeper.is_silent(peer, n.now + use_keeper::silent_after));
}

CAF_TEST(a new leader keeps what was stored and reads again after a write fails or is lost) {
  node n;
  const stored found{secret_uses{7, 5, {{"shop", 1, 60'000}}}, 4};
  n.lead(found);
  CAF_CHECK(!n.after(1s).replaced_revision);
  CAF_CHECK(n.after(1s, {{"shop", 2}}).replaced_revision == 4);
  n.keeper.on_answer(routing::record_failed{}, n.now_ms);
  CAF_CHECK(n.after(1s).is_read_wanted);
  n.keeper.on_answer(found, n.now_ms);
  CAF_CHECK(n.after(1s).replaced_revision == 4);
  CAF_CHECK(!n.after(1s).is_read_wanted);
  CAF_CHECK(n.after(use_keeper::repeat_interval).is_read_wanted);
  CAF_CHECK((n.keeper.known() == secret_uses{7, 5, {{"shop", 1, 60'000}, {"shop", 2, 600'000}}}));
  n.keeper.on_leadership(false);
  CAF_CHECK(!n.keeper.has_stored_uses());
}

CAF_TEST(only a current record of users removes a use) {
  node n;
  n.lead({secret_uses{7, 6, {{"shop", 1, 60'000}, {"shop", 9, 60'000}}}, 4});
  n.after(1s);
  CAF_CHECK_EQUAL(n.last_use(9), 60'000u);
  n.record.version = 7;
  n.record.users[1].old_secret.reset();
  n.record.users[1].login_since_ms = 9;
  CAF_CHECK(n.after(1s).replaced_revision == 4);
  CAF_CHECK_EQUAL(n.last_use(1), 0u);
  CAF_CHECK_EQUAL(n.last_use(9), 60'000u);
}
