// Up to the settled stamp everything is applied, and nothing can be added: readers of "everything up to T" would miss it.
#define CAF_SUITE settled_stamp
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <map>

#include "core/base/prng.hpp"
#include "tests/unit/core/kv/txn/participant_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : participant_fixture {
  timestamp modified() const {
    const auto newest = store->latest("k");
    return (*newest)->modified;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(settled_stamp_tests, fixture)

CAF_TEST(applied writes are settled and later ones have higher stamps) {
  ask(set("k", "v"));
  commit();
  const auto first = modified();
  CAF_CHECK(core->contents().settled_stamp() >= first);
  ask(set("k", "w"));
  const auto before = core->contents().settled_stamp();
  commit();
  const auto second = modified();
  CAF_CHECK(before < second && core->contents().settled_stamp() >= second);
}

CAF_TEST(prepared writes are not settled however much is applied after them) {
  const auto promise = demand(participant_prepare{{}, {write_of("k", "v")}});
  commit();
  const auto prepared = std::get<vote>(std::get<participant_response>(replies.at(promise))).prepared;
  for (int i = 0; i < 3; ++i) {
    wall += 1'000;
    ask(set("other", "w"));
    commit();
    CAF_CHECK(core->contents().settled_stamp() < prepared);
  }
  // Written with the commit's stamp, older than entries applied since.
  demand(participant_resolve{prepared + 1});
  CAF_CHECK(core->contents().settled_stamp() < prepared);
  commit();
  CAF_CHECK_EQUAL(modified(), prepared + 1);
  CAF_CHECK_EQUAL(core->contents().settled_stamp(), store->applied_stamp());
}

CAF_TEST_FIXTURE_SCOPE_END()

namespace {

// Random writes, transactions and changes of leaders, with readers up to the settled stamp after each entry.
struct random_run : participant_fixture {
  explicit random_run(std::uint64_t seed) : dice(seed) {}

  void act() {
    wall += dice.below(50);
    const auto key = std::string(1, static_cast<char>('a' + dice.below(5)));
    switch (dice.below(8)) {
      case 0:
      case 1:
        ask(set(key, "v"));
        break;
      case 2:
        transaction_number = ++last_transaction;
        promises[last_transaction] = demand(participant_prepare{{}, {write_of("t" + key, "v")}});
        break;
      case 3:
      case 4:
        resolve();
        break;
      case 5:
        if (dice.chance(1, 5)) change_leader();
        break;
      default:
        commit(1 + dice.below(3));
    }
    check();
  }

  // Long after later entries, with a stamp just after the promise.
  void resolve() {
    if (promises.empty()) return;
    const auto chosen = std::next(promises.begin(), static_cast<std::ptrdiff_t>(dice.below(promises.size())));
    if (outcome(chosen->second) == "none") return;
    const auto* said = std::get_if<participant_response>(&replies.at(chosen->second));
    const auto* voted = said != nullptr ? std::get_if<vote>(said) : nullptr;
    transaction_number = chosen->first;
    if (voted != nullptr && voted->is_yes)
      demand(participant_resolve{dice.chance(3, 4) ? voted->prepared + 1 + dice.below(1'000) : timestamp{}});
    promises.erase(chosen);
  }

  void change_leader() {
    follow(term.value + 1);
    lead_in(term.value + 1);
  }

  void check() {
    committed_entries news;
    for (; seen < log.size(); ++seen) {
      news.entries.push_back(log[seen]);
      if (log[seen].kind != raft::entry_kind::command) continue;
      const auto batch = messages::decode<write_batch>(log[seen].payload.view());
      for (const auto& mutation : batch->mutations) {
        CAF_REQUIRE(mutation.version.modified > settled);
        ++written;
      }
    }
    follower.step(std::move(news));
    CAF_REQUIRE(core->contents().settled_stamp() >= settled);
    CAF_REQUIRE_EQUAL(follower.core->contents().settled_stamp(), core->contents().settled_stamp());
    settled = core->contents().settled_stamp();
  }

  prng dice;
  partition_fixture follower;
  std::uint64_t last_transaction = 0;
  std::map<std::uint64_t, std::uint64_t> promises;  // requests by the transaction's number
  std::size_t seen = 0;
  std::size_t written = 0;
  timestamp settled;
};

}  // namespace

CAF_TEST(nothing is written at or below a settled stamp and followers know it too) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    random_run run(seed);
    for (int i = 0; i < 150; ++i) run.act();
    CAF_CHECK(run.written > 20);
  }
}
