// Watches of ephemeral keys at the leader.
#define CAF_SUITE ephemeral_changes
#include "core/kv/coordination/ephemeral_changes.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "core/base/prng.hpp"
#include "tests/unit/core/kv/txn/participant_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

struct ephemeral_watch_fixture : kahuna::testing::participant_fixture {
  // Like a restart, in the next term.
  void reopen(const partition_options& with) {
    open(with);
    lead_in(term.value + 1);
  }

  changes_request range_of(watched_kind kind, std::string name, timestamp after = {}, std::uint32_t wait_ms = 25'000) const {
    changes_request asked;
    asked.kind = kind;
    asked.name = std::move(name);
    asked.space = durability::ephemeral;
    asked.after = after;
    asked.term = after == timestamp{} ? term_id{} : term;
    asked.wait_ms = wait_ms;
    return asked;
  }
  changes_request all_after(timestamp after, std::uint32_t wait_ms = 25'000) const {
    return range_of(watched_kind::prefix, "", after, wait_ms);
  }

  const changes_response& changes(std::uint64_t of) const {
    CAF_REQUIRE(is_answered(of));
    if (const auto* e = std::get_if<error>(&replies.at(of))) CAF_FAIL(e->message);
    return std::get<changes_response>(replies.at(of));
  }
  // The start of a watch of all keys.
  timestamp begin() { return changes(ask(range_of(watched_kind::prefix, ""))).upto; }

  std::string told(std::uint64_t of) const {
    if (!is_answered(of)) return "none";
    std::string all;
    for (const auto& change : changes(of).changes) {
      constexpr const char* kinds[] = {"set ", "deleted ", "expired ", "present "};
      all += (all.empty() ? "" : ", ") + std::string(kinds[static_cast<std::size_t>(change.kind)]) + change.key;
      if (!change.value.empty() && change.value.size() < 20) all += "=" + change.value.str();
      if (change.previous) all += " was " + (change.previous->value ? change.previous->value->str() : "?");
    }
    return all;
  }

  std::uint64_t put(const std::string& key, const std::string& value) { return ask(ephemeral(set(key, value))); }
  std::uint64_t put(const std::string& key, const std::string& value, std::int64_t expires_ms) {
    return ask(ephemeral(expiring(key, value, expires_ms)));
  }
  std::uint64_t erase(const std::string& key) { return ask(ephemeral(delete_request{.key = key})); }

  void pass(std::uint64_t ms) {
    wall += ms;
    now += std::chrono::milliseconds(ms);
  }
  void sweep_now() { step(kv::sweep{timestamp_at(wall), {}}); }

  timestamp prepared(std::uint64_t of) const { return std::get<vote>(std::get<participant_response>(replies.at(of))).prepared; }
  static intended_write ephemeral_write(const std::string& key, const std::string& value) {
    auto write = write_of(key, value);
    write.space = durability::ephemeral;
    return write;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(ephemeral_changes_tests, ephemeral_watch_fixture)

CAF_TEST(a waiting watch is told of a write at once and without the log) {
  const auto from = begin();
  const auto key = ask(range_of(watched_kind::key, "b/k", from));
  const auto bucket = ask(range_of(watched_kind::bucket, "b", from));
  const auto other = ask(range_of(watched_kind::key, "other", from));
  CAF_CHECK_EQUAL(told(key), "none");
  put("b/k", "v");
  CAF_CHECK_EQUAL(told(key), "set b/k=v");
  CAF_CHECK_EQUAL(told(bucket), "set b/k=v");
  CAF_CHECK_EQUAL(told(other), "none");
  CAF_CHECK(changes(key).term == term);
  CAF_CHECK(uncommitted.empty());
  // Persistent keys of the same name are separate.
  const auto next = ask(range_of(watched_kind::key, "b/k", changes(key).upto));
  ask(set("b/k", "persistent"));
  commit();
  CAF_CHECK_EQUAL(told(next), "none");
}

CAF_TEST(all that happens to a key is told in order and once) {
  put("k", "before");
  const auto from = begin();
  put("k", "1");
  put("k", "2", 100);
  ask(ephemeral(extend_request{.key = "k", .expires = std::chrono::milliseconds(200)}));
  erase("k");
  put("k", "3", 100);
  pass(150);
  put("k", "4", 100);
  pass(150);
  auto asked = all_after(from);
  asked.with_previous = true;
  const std::string all =
      "set k=1 was before, set k=2 was 1, deleted k was 2, set k=3, expired k was 3, set k=4, expired k was 4";
  const auto first = ask(asked);
  CAF_CHECK_EQUAL(told(first), all);
  sweep_now();
  CAF_CHECK_EQUAL(told(ask(asked)), all);
  asked.with_previous = false;
  asked.latest = true;
  CAF_CHECK_EQUAL(told(ask(asked)), "expired k");
  CAF_CHECK_EQUAL(told(ask(all_after(changes(first).upto))), "none");
}

CAF_TEST(an expiry is told at its stamp though nothing is written) {
  const auto from = begin();
  put("k", "v", 1'000);
  const auto watcher = ask(all_after(from));
  CAF_CHECK_EQUAL(told(watcher), "set k=v");
  const auto next = ask(all_after(changes(watcher).upto));
  pass(999);
  sweep_now();
  CAF_CHECK_EQUAL(told(next), "none");
  pass(1);
  sweep_now();
  CAF_CHECK_EQUAL(told(next), "expired k");
  CAF_CHECK(changes(next).changes.front().modified == timestamp_at(wall));
  CAF_CHECK(uncommitted.empty());
}

CAF_TEST(a watch of a key can begin with its current value) {
  put("k", "v");
  auto asked = range_of(watched_kind::key, "k");
  asked.with_state = true;
  CAF_CHECK_EQUAL(told(ask(asked)), "present k=v");
  erase("k");
  CAF_CHECK_EQUAL(told(ask(asked)), "");
}

CAF_TEST(a list is read as it was when its watch began) {
  put("b/1", "old");
  put("b/2", "old");
  auto asked = range_of(watched_kind::bucket, "b");
  asked.with_state = true;
  const auto upto = changes(ask(asked)).upto;
  for (int i = 0; i < 40; ++i) put("b/1", "new");
  erase("b/2");
  put("b/3", "new");
  get_by_bucket_request list;
  list.bucket = "b";
  list.space = durability::ephemeral;
  list.view = {upto, unix_ms(upto)};
  const auto listed = ask(list);
  CAF_REQUIRE(is_answered(listed));
  const auto* page = std::get_if<list_response>(&replies.at(listed));
  CAF_REQUIRE(page != nullptr);
  CAF_REQUIRE_EQUAL(page->items.size(), 2u);
  CAF_CHECK(page->items[0].value == shared_bytes("old") && page->items[1].value == shared_bytes("old"));
  asked = range_of(watched_kind::bucket, "b", upto);
  asked.latest = true;
  CAF_CHECK_EQUAL(told(ask(asked)), "set b/1=new, deleted b/2, set b/3=new");
}

CAF_TEST(a position of another leadership is reset) {
  put("k", "v");
  const auto from = begin();
  const auto waiting = all_after(from);
  const auto waits = ask(waiting);
  follow(2);
  CAF_CHECK_EQUAL(answer(waits), "not_leader");
  lead_in(3);
  put("k", "w");
  const auto late = ask(waiting);
  CAF_CHECK(changes(late).is_reset);
  CAF_CHECK(changes(late).term == term);
  CAF_CHECK(changes(late).changes.empty());
  CAF_CHECK(!changes(ask(all_after(changes(late).upto, 0))).is_reset);
  // Without a term the time decides.
  auto moment = waiting;
  moment.term = {};
  CAF_CHECK(changes(ask(moment)).is_reset);
  // The previous leader's clock was ahead.
  auto ahead = waiting;
  ahead.after = timestamp_at(wall + 10'000);
  CAF_CHECK(changes(ask(ahead)).is_reset);
  ahead.term = term;
  CAF_CHECK_EQUAL(answer(ask(ahead)), "invalid_argument");
}

CAF_TEST(a position of a former cluster is reset though its term was the same) {
  put("k", "v");
  const auto from = begin();
  CAF_CHECK(!changes(ask(all_after(from, 0))).is_reset);
  const auto former = all_after(timestamp_at(unix_ms(from) - 1'000), 0);
  CAF_CHECK(changes(ask(former)).is_reset);
}

CAF_TEST(without a lease an answer waits until the leadership is confirmed) {
  follow(2);
  lead(3, false);
  commit();
  const auto first = ask(range_of(watched_kind::key, "k"));
  CAF_CHECK(!is_answered(first));
  CAF_REQUIRE_EQUAL(reads.size(), 1u);
  step(std::vector<raft::read_answer>{{reads[0], true, last}});
  const auto watcher = ask(range_of(watched_kind::key, "k", changes(first).upto));
  put("k", "v");
  CAF_CHECK(!is_answered(watcher));
  CAF_REQUIRE_EQUAL(reads.size(), 2u);
  step(std::vector<raft::read_answer>{{reads[1], false, {}}});
  CAF_CHECK_EQUAL(answer(watcher), "not_leader");
}

CAF_TEST(a wait ends with a recent position or when a later request replaces it) {
  const auto from = begin();
  auto asked = all_after(from, 1'000);
  asked.watch = 9;
  const auto first = ask(asked);
  const auto second = ask(asked);
  CAF_CHECK_EQUAL(told(first), "");
  CAF_CHECK(changes(first).upto == from);
  pass(1'000);
  sweep_now();
  CAF_CHECK_EQUAL(told(second), "");
  CAF_CHECK(unix_ms(changes(second).upto) >= wall);
  // A requested stamp is reached at once.
  asked.until = timestamp_at(wall + 100);
  CAF_CHECK(changes(ask(asked)).upto >= asked.until);
  CAF_CHECK_EQUAL(core->look().waiting_watches, 0u);
}

CAF_TEST(changes are not told past a prepared transaction in the range) {
  const auto from = begin();
  const auto promised = demand(participant_prepare{{}, {ephemeral_write("t", "late")}});
  commit();
  CAF_REQUIRE_EQUAL(outcome(promised), "yes");
  const auto all = ask(all_after(from));
  const auto key = ask(range_of(watched_kind::key, "k", from));
  const auto beginning = ask(range_of(watched_kind::prefix, ""));
  put("k", "v");
  CAF_CHECK_EQUAL(told(key), "set k=v");
  CAF_CHECK_EQUAL(told(all), "none");
  CAF_CHECK_EQUAL(told(beginning), "none");
  const auto committed = prepared(promised);
  demand(participant_resolve{committed});
  CAF_CHECK_EQUAL(told(all), "none");
  commit();
  CAF_CHECK_EQUAL(told(all), "set t=late, set k=v");
  CAF_CHECK(changes(all).changes.front().modified == committed);
  CAF_CHECK_EQUAL(told(beginning), "");
  CAF_CHECK(changes(beginning).upto >= committed);
}

CAF_TEST(a key that a transaction extends late has not expired) {
  auto extended = ephemeral_write("k", "v");
  extended.keeps_created = true;
  extended.version.created = std::get<set_response>(replies.at(put("k", "v", 1'000))).modified;
  extended.version.expires_at_ms = wall + 5'000;
  const auto from = begin();
  const auto promised = demand(participant_prepare{{}, {extended}});
  commit();
  CAF_REQUIRE_EQUAL(outcome(promised), "yes");
  const auto watcher = ask(all_after(from));
  pass(2'000);
  sweep_now();
  CAF_CHECK_EQUAL(told(watcher), "none");
  demand(participant_resolve{prepared(promised)});
  commit();
  CAF_CHECK_EQUAL(told(watcher), "none");
  pass(5'000);
  sweep_now();
  CAF_CHECK_EQUAL(told(watcher), "expired k");
}

CAF_TEST(an eviction is told as a deletion) {
  partition_options small;
  small.ephemeral_budget = std::make_shared<local_memory_budget>(10'000, 1);
  reopen(small);
  const auto from = begin();
  for (const auto* key : {"a", "b", "c"}) put(key, std::string(4'000, 'x'));
  CAF_CHECK_EQUAL(told(ask(all_after(from))), "set a, set b, set c, deleted a");
}

CAF_TEST(an expiry is told although its value has made room) {
  partition_options small;
  small.ephemeral_budget = std::make_shared<local_memory_budget>(10'000, 1);
  reopen(small);
  const auto from = begin();
  put("a", std::string(4'000, 'x'));
  put("b", std::string(4'000, 'x'), 100);
  pass(200);
  put("c", std::string(4'000, 'x'));
  CAF_CHECK_EQUAL(told(ask(all_after(from))), "set a, set b, expired b, set c");
}

CAF_TEST(the list of changes is bounded and knows from where it is complete) {
  const auto from = begin();
  const auto quiet = ask(range_of(watched_kind::key, "k", from));
  timestamp middle;
  for (int i = 0; i < 40; ++i) {
    put("b" + std::to_string(i), std::string(100'000, 'x'));
    if (i == 35) middle = begin();
  }
  const auto oldest = changes(ask(all_after(from))).oldest;
  CAF_CHECK(oldest > from && oldest < middle);
  CAF_CHECK_EQUAL(told(ask(all_after(middle))), "set b36, set b37, set b38, set b39");
  const auto& kept = changes(ask(all_after(oldest)));
  CAF_CHECK(kept.oldest == timestamp{});
  CAF_CHECK(kept.changes.size() >= 5 && kept.changes.size() <= 10);
  // Watches of other keys miss nothing.
  put("k", std::string(1 << 20, 'x'));
  CAF_CHECK_EQUAL(told(quiet), "set k");
  // The newest change is kept, however large.
  CAF_CHECK_EQUAL(told(ask(range_of(watched_kind::key, "k", changes(ask(all_after(middle))).oldest))), "set k");
}

// Watches continue from earlier positions, beside writes, expiries and extensions.
CAF_TEST(each change of a random history is told once and in order) {
  using event = std::tuple<timestamp, std::string, change_kind>;
  struct watcher {
    changes_request asked;
    std::vector<timestamp> positions;
    std::vector<event> heard{};
    std::uint64_t origin = 0;
  };
  const std::string keys[] = {"a", "b/1", "b/2", "b/c/1", "d"};
  std::size_t expiries = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAF_MESSAGE("seed " << seed);
    kahuna::prng dice(seed);
    follow(term.value + 1);
    lead_in(term.value + 1);
    const auto from = begin();
    std::vector<event> history;
    std::map<std::string, std::uint64_t> ends;  // expiries of live keys; 0: never
    const auto note_end = [&](const std::string& key, std::uint64_t now_ms) {
      const auto end = ends.find(key);
      if (end == ends.end() || end->second == 0 || end->second > now_ms) return;
      history.emplace_back(timestamp_at(end->second), key, change_kind::expired);
      ends.erase(end);
      ++expiries;
    };

    std::vector<watcher> watchers;
    for (const auto& [kind, name] : std::vector<std::pair<watched_kind, std::string>>{
             {watched_kind::key, "b/1"}, {watched_kind::bucket, "b"}, {watched_kind::prefix, "b"}, {watched_kind::prefix, ""}})
      watchers.push_back({range_of(kind, name, from, dice.chance(1, 3) ? 0 : 300), {from}});
    const auto hear = [&](watcher& w) {
      if (w.origin == 0 || !is_answered(w.origin)) return;
      const auto& got = changes(w.origin);
      CAF_REQUIRE(!got.is_reset && got.oldest == timestamp{} && got.upto >= w.asked.after);
      for (const auto& change : got.changes) {
        CAF_REQUIRE(change.modified > w.asked.after && change.modified <= got.upto);
        w.heard.emplace_back(change.modified, change.key, change.kind);
      }
      w.asked.after = got.upto;
      w.positions.push_back(got.upto);
      w.origin = 0;
    };

    for (int i = 0; i < 200; ++i) {
      pass(dice.below(30));
      const auto& key = keys[dice.below(std::size(keys))];
      const auto what = dice.below(10);
      const auto lives_ms = dice.chance(1, 2) ? dice.between(1, 200) : 0;
      if (what < 5) {
        const auto stamp = std::get<set_response>(replies.at(put(key, "v", static_cast<std::int64_t>(lives_ms)))).modified;
        note_end(key, unix_ms(stamp));
        history.emplace_back(stamp, key, change_kind::set);
        ends[key] = lives_ms == 0 ? 0 : unix_ms(stamp) + lives_ms;
      } else if (what < 7) {
        const auto said = std::get<delete_response>(replies.at(erase(key)));
        if (said.is_deleted) {
          history.emplace_back(said.modified, key, change_kind::deleted);
          ends.erase(key);
        }
      } else if (what < 8) {
        const auto asked = ask(ephemeral(extend_request{.key = key, .expires = std::chrono::milliseconds(lives_ms)}));
        const auto said = std::get<extend_response>(replies.at(asked));
        if (said.is_extended) ends[key] = lives_ms == 0 ? 0 : unix_ms(said.modified) + lives_ms;
      } else {
        sweep_now();
      }
      auto& w = watchers[dice.below(watchers.size())];
      hear(w);
      if (w.origin != 0) continue;
      if (dice.chance(1, 10)) {
        // Its program restarts from an earlier position.
        w.asked.after = w.positions[dice.below(w.positions.size())];
        std::erase_if(w.heard, [&](const event& e) { return std::get<0>(e) > w.asked.after; });
      }
      w.origin = ask(w.asked);
    }
    pass(1'000);
    sweep_now();
    for (const auto& key : keys) note_end(key, wall);
    std::stable_sort(history.begin(), history.end(),
                     [](const event& a, const event& b) { return std::get<0>(a) < std::get<0>(b); });
    for (auto& w : watchers) {
      hear(w);
      if (w.origin == 0) {
        w.asked.wait_ms = 0;
        w.origin = ask(w.asked);
        hear(w);
      }
      CAF_REQUIRE(w.origin == 0);
      auto expected = history;
      std::erase_if(expected, [&](const event& e) { return !is_watched(w.asked, std::get<1>(e)); });
      // Changes at one stamp have no order.
      std::sort(expected.begin(), expected.end());
      CAF_CHECK(std::is_sorted(w.heard.begin(), w.heard.end(),
                               [](const event& a, const event& b) { return std::get<0>(a) < std::get<0>(b); }));
      std::sort(w.heard.begin(), w.heard.end());
      CAF_CHECK(w.heard == expected);
    }
  }
  CAF_CHECK(expiries > 100);
}

CAF_TEST_FIXTURE_SCOPE_END()
