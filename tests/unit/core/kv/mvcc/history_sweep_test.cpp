#define CAF_SUITE history_sweep
#include "caf/test/unit_test.hpp"

#include <map>
#include <memory>
#include <set>

#include "core/base/prng.hpp"
#include "core/kv/mvcc/history_census.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/kv/mvcc/operations/changes.hpp"
#include "core/routing/history_rules.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/support/index_checks.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

constexpr std::uint64_t grace = history_sweep::grace_ms;
constexpr std::uint64_t hour = history_sweep::hour_ms;

// Counts what is read of the versions.
class counting_store final : public persistence::ordered_store {
 public:
  std::unique_ptr<persistence::store_batch> make_batch() override { return inner.make_batch(); }
  std::optional<error> write(persistence::store_batch& batch, persistence::sync s) override { return inner.write(batch, s); }
  result<std::optional<std::string>> get(persistence::family f, std::string_view key) const override { return inner.get(f, key); }
  std::unique_ptr<persistence::store_cursor> cursor(persistence::family f, key_range range, persistence::reading how,
                                                    persistence::stepping steps) const override {
    seeks += f == persistence::family::main;
    walks += f == persistence::family::main && range.from.find('\0', persistence::partition_bytes) == std::string::npos;
    return inner.cursor(f, std::move(range), how, steps);
  }
  std::optional<error> flush() override { return inner.flush(); }

  persistence::memory_store inner;
  mutable std::size_t seeks = 0;
  mutable std::size_t walks = 0;  // over more than one key
};

struct fixture {
  fixture() { open(); }

  void open() {
    disk = std::make_shared<counting_store>();
    reopen();
  }

  void reopen() {
    store = std::move(*persistence::data_store::open(disk, partition_id{3}, [](const error& e) { CAF_FAIL(e.message); }));
  }

  void restart() {
    store->checkpoint({});
    store->write_out();
    reopen();
  }

  void write(const std::string& key, std::int64_t revision, std::uint64_t at_ms, std::uint64_t expires_at_ms = 0, bool is_tombstone = false,
             const std::string& value = "v") {
    write_batch batch;
    batch.stamp = std::max(timestamp_at(at_ms), unix_ms(store->applied_stamp()) == at_ms ? store->applied_stamp() + 1 : timestamp{});
    batch.mutations.push_back({key, {revision, is_tombstone, batch.stamp, batch.stamp, expires_at_ms, value}});
    apply(batch);
  }

  void extend(const std::string& key, std::uint64_t at_ms, std::uint64_t expires_at_ms) {
    auto extended = store->latest(key).value().value();
    const former_expiry former{extended.modified, extended.expires_at_ms};
    write_batch batch;
    batch.stamp = extended.modified = timestamp_at(at_ms);
    extended.expires_at_ms = expires_at_ms;
    batch.mutations.push_back({key, extended, former});
    apply(batch);
  }

  std::size_t extensions_of(const std::string& key) const {
    std::size_t count = 0;
    CAF_REQUIRE(!store->walk_extensions(key, {}, [&](timestamp) { return ++count != 0; }));
    return count;
  }

  void apply(const write_batch& batch) {
    store->apply({.index = store->applied_index() + 1,
                  .stamp = std::max(store->applied_stamp(), batch.stamp),
                  .mutations = &batch.mutations,
                  .removals = &batch.removals,
                  .collected_below_ms = std::max(store->collected_below_ms(), batch.collected_below_ms),
                  .scopes = batch.scopes.empty() ? nullptr : &batch.scopes});
  }

  void press(const std::string& prefix) { pressed[prefix] = 1 + others.size(); }

  // Does for the sweep what its node would do.
  void follow_horizons(history_sweep& sweep, std::uint64_t now_ms) {
    auto reports = sweep.progress();
    for (const auto& other : others) reports.push_back(other(horizons.kept_ms("")));
    horizons.step(pressed, reports, instant(std::chrono::milliseconds(now_ms)));
    routing::partition_room room{true, routing::disk_room::tight};
    for (const auto& [prefix, partitions] : pressed) room.pressed[prefix] = horizons.kept_ms(prefix);
    sweep.press(room);
  }

  // Applies one step, and returns how many versions it removes.
  std::size_t step(history_sweep& sweep, std::uint64_t now_ms) {
    if (!pressed.empty()) follow_horizons(sweep, now_ms);
    const auto found = sweep.step({now_ms, [&](std::uint64_t, std::string_view) { return held_from_ms; }, &transactions, [&](std::string_view key) { return in_use.contains(std::string(key)); }, &usage});
    CAF_REQUIRE(found.has_value());
    if (*found) apply(**found);
    CAF_REQUIRE(!store->tend_index());
    store->erase_old_changes();
    return *found ? (*found)->removals.size() : 0;
  }

  // Sweeps until nothing is found any more. Returns the Unix time from which all history is complete.
  std::uint64_t settle(history_sweep& sweep, std::uint64_t now_ms) {
    for (int idle = 0; idle < 20;) idle = step(sweep, now_ms) == 0 ? idle + 1 : 0;
    return complete_from({});
  }

  // The same as a new leader.
  std::uint64_t settle(history_limits limits, std::uint64_t now_ms, std::vector<routing::history_rule> rules = {}) {
    history_sweep sweep(*store, limits);
    sweep.limit({.rules = std::move(rules)});
    return settle(sweep, now_ms);
  }

  std::uint64_t complete_from(const key_range& range, std::size_t bucket_bytes = std::string::npos) const {
    return std::max(store->collected_below_ms(), complete_from_ms(store->scopes(), {range, bucket_bytes}));
  }

  static std::string name_of(std::string_view key, const version& v) { return std::string(key) + std::to_string(v.revision) + (v.is_tombstone ? "x " : " "); }

  std::string left() const {
    std::string out;
    for (const auto& [key, versions] : histories())
      for (const auto& v : versions) out += name_of(key, v);
    return out;
  }

  // The newest version comes first.
  std::map<std::string, std::vector<version>> histories() const {
    std::map<std::string, std::vector<version>> all;
    const auto damage = store->walk_versions({}, [&](std::string_view key, const version& v) {
      all[std::string(key)].push_back(v);
      return true;
    });
    CAF_REQUIRE(!damage);
    return all;
  }

  std::size_t rows_of(std::string_view prefix) const {
    std::size_t rows = 0;
    const auto damage = store->walk_changes({}, timestamp_at(1'000 * hour), [&](const change_row& row) {
      rows += row.key.starts_with(prefix);
      return true;
    });
    CAF_REQUIRE(!damage);
    return rows;
  }

  std::shared_ptr<counting_store> disk;
  std::unique_ptr<persistence::data_store> store;
  std::uint64_t held_from_ms = history_hold::nothing;
  replicated_transactions transactions;
  std::set<std::string> in_use;
  std::vector<routing::history_usage> usage;
  std::map<std::string, std::size_t> pressed;
  routing::history_horizons horizons;
  std::vector<std::function<routing::horizon_report(std::uint64_t kept_ms)>> others;  // the reports of other partitions
};

// Returns the names of the versions that these limits keep. A walk counts the grace of an outnumbered version from its
// replacement, and the list counts it from the write that has outnumbered it.
std::vector<std::string> kept_by(const history_limits& limits, std::uint64_t now_ms, const std::string& key, const std::vector<version>& versions, bool is_walked) {
  const auto is_old = [&](std::uint64_t since_ms) { return limits.age_ms_max != 0 && since_ms + std::max(limits.age_ms_max, grace) <= now_ms; };
  const auto& newest = versions.front();
  if (newest.is_tombstone ? is_old(unix_ms(newest.created)) : newest.expires_at_ms != 0 && is_old(newest.expires_at_ms)) return {};
  std::vector kept{fixture::name_of(key, newest)};
  for (auto v = versions.begin() + 1; v != versions.end(); ++v) {
    const auto outnumbers = [&](const version& later) {
      return later.revision >= v->revision + static_cast<std::int64_t>(limits.revisions_max) && unix_ms((is_walked ? *std::prev(v) : later).created) + grace <= now_ms;
    };
    if (!is_old(unix_ms(std::prev(v)->created)) && (limits.revisions_max == 0 || std::none_of(versions.begin(), v, outnumbers)))
      kept.push_back(fixture::name_of(key, *v));
  }
  return kept;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(history_sweep_tests, fixture)

CAF_TEST(without limits nothing goes) {
  write("a", 0, 100, 200);
  write("b", 0, 100);
  write("b", 0, 200, 0, true);
  CAF_CHECK_EQUAL(settle({0, 0}, 1'000'000'000), 0u);
  CAF_CHECK_EQUAL(left(), "a0 b0x b0 ");
}

CAF_TEST(the newest revisions stay and older ones go once the grace is over) {
  for (int r = 0; r < 5; ++r) write("a", r, 1000 + 100 * r);
  const history_limits limits{2, 0};
  CAF_CHECK_EQUAL(settle(limits, 1200 + grace - 1), 0u);
  CAF_CHECK_EQUAL(settle(limits, 1200 + grace), 1101u);  // r0 was superseded at 1100
  CAF_CHECK_EQUAL(left(), "a4 a3 a2 a1 ");
  CAF_CHECK_EQUAL(settle(limits, 1'000'000), 1301u);
  CAF_CHECK_EQUAL(left(), "a4 a3 ");
}

CAF_TEST(an absent key keeps its last revisions and its count where only their number is limited) {
  for (int r = 0; r < 3; ++r) write("a", r, 1000 + 100 * r);
  write("a", 2, 2000, 0, true);
  for (int r = 0; r < 3; ++r) write("b", r, 1000 + 100 * r, 5000);
  settle({2, 0}, 1'000'000'000);
  CAF_CHECK_EQUAL(left(), "a2x a2 a1 b2 b1 ");
}

CAF_TEST(versions go when they were superseded long enough ago) {
  write("a", 0, 1000);
  write("a", 1, 2000);
  write("a", 2, 500'000);
  const history_limits limits{0, 100'000};
  CAF_CHECK_EQUAL(settle(limits, 102'000), 2001u);
  CAF_CHECK_EQUAL(left(), "a2 a1 ");
  settle(limits, 599'999);
  CAF_CHECK_EQUAL(left(), "a2 a1 ");
  settle(limits, 600'000);
  CAF_CHECK_EQUAL(left(), "a2 ");
}

CAF_TEST(a key that was absent for long is forgotten whole and a live one never) {
  write("deleted", 0, 1000);
  write("deleted", 0, 2000, 0, true);
  write("expired", 0, 1000, 0);
  write("expired", 1, 1500, 2000);
  write("late", 0, 2000, 900);
  write("live", 0, 1000);
  write("tolive", 0, 1000, 900'000);
  const history_limits limits{0, 20'000};
  settle(limits, 21'999);
  CAF_CHECK_EQUAL(left(), "deleted0x deleted0 expired1 late0 live0 tolive0 ");  // expired0 was superseded at 1500
  CAF_CHECK_EQUAL(settle(limits, 24'000), 2001u);
  CAF_CHECK_EQUAL(left(), "live0 tolive0 ");
}

CAF_TEST(former expiries go by the age of their rule) {
  for (const auto* key : {"ever/a", "s/a"}) write(key, 0, 1000);
  for (std::uint64_t i = 1; i <= 5; ++i) {
    extend("ever/a", i * 100'000, hour + i);
    extend("s/a", i * 100'000 + 1, hour + i);
  }
  settle({}, 550'000, {{"s/", 0, 200'000}});
  CAF_CHECK_EQUAL(extensions_of("ever/a"), 5u);
  CAF_CHECK_EQUAL(extensions_of("s/a"), 2u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("ever/a")), 0u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("s/a")), 300'002u);
  CAF_CHECK_EQUAL(left(), "ever/a0 s/a0 ");
}

CAF_TEST(a key keeps as many former expiries as revisions) {
  write("a", 0, 1000);
  for (std::uint64_t i = 1; i <= 5'000; ++i) extend("a", 1000 + i, hour + i);
  history_sweep sweep(*store, {3, 0});
  for (int steps = 0; steps < 5; ++steps) settle(sweep, 100'000);
  CAF_CHECK_EQUAL(extensions_of("a"), 3u);
  CAF_CHECK_EQUAL(complete_from({}), 5'998u);
}

CAF_TEST(what readers need stays as long as they do) {
  for (int r = 0; r < 4; ++r) write("a", r, 1000 * (r + 1));
  write("deleted", 0, 1000);
  write("deleted", 0, 3000, 0, true);
  history_sweep sweep(*store, {1, 1});
  // As of 2500 there are a1 and the key that was deleted later.
  held_from_ms = 2500;
  CAF_CHECK_EQUAL(settle(sweep, 1'000'000), 2001u);
  CAF_CHECK_EQUAL(left(), "a3 a2 a1 deleted0x deleted0 ");
  held_from_ms = history_hold::nothing;
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a3 ");
}

CAF_TEST(a reader that comes during a pass keeps what is still there) {
  for (int i = 0; i < 900; ++i) write("k" + std::to_string(1000 + i), 0, 1000, 0, false, std::string(5'000, 'v'));
  for (int i = 0; i < 900; ++i) write("k" + std::to_string(1000 + i), 1, 2000 + i);
  history_sweep sweep(*store, {0, 1});
  const auto first = step(sweep, 1'000'000);
  CAF_REQUIRE_LESS(first, 500u);
  held_from_ms = 2500;
  CAF_CHECK_EQUAL(settle(sweep, 1'000'000), 2500u);
  CAF_CHECK(store->at_revision("k1500", 0)->has_value() && !store->at_revision("k1499", 0)->has_value());
}

CAF_TEST(history is held for three minutes from when it was last asked for) {
  using std::chrono::seconds;
  history_hold held;
  instant now{std::chrono::hours(1)};
  const auto at = [&](seconds later) {
    held.on_time(now += later);
    return held.held_from_ms();
  };
  CAF_CHECK_EQUAL(at(seconds(0)), history_hold::nothing);
  held.hold(500);
  held.hold(700);
  CAF_CHECK_EQUAL(at(seconds(100)), 500u);
  held.hold(600);
  CAF_CHECK_EQUAL(at(seconds(80)), 500u);
  CAF_CHECK_EQUAL(at(seconds(21)), 600u);
  CAF_CHECK_EQUAL(at(seconds(79)), 600u);
  CAF_CHECK_EQUAL(at(seconds(21)), history_hold::nothing);
  held.hold_all();
  held.hold(800);
  CAF_CHECK_EQUAL(at(seconds(179)), 0u);
  CAF_CHECK_EQUAL(held.held_from_ms(true), 800u);
  CAF_CHECK_EQUAL(at(std::chrono::hours(24)), history_hold::nothing);
}

CAF_TEST(a reader holds nothing in a scope that has lost its moment) {
  history_hold held;
  held.note_scopes({{.prefix = ""}, {.prefix = "s:", .collected_below_ms = 600}});
  held.hold(500);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 600), history_hold::nothing);
  held.hold(700);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 600), 700u);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 0), 500u);
}

CAF_TEST(a reader holds only the rules of its keys) {
  const std::vector<routing::history_rule> rules{{"c/", 0, 1}, {"c/in/", 0, 1}, {"s/", 0, 1}};
  for (int r = 0; r < 2; ++r)
    for (const auto* key : {"c/a", "c/in/a", "other", "s/a"}) write(key, r, 1000 * (r + 1));
  history_hold held;
  held.on_rules(rules);
  held.hold(1500, {range_of_prefix("c/")});
  held.on_rules(rules);
  history_sweep sweep(*store, {0, 1});
  sweep.limit({.rules = rules});
  const auto held_from = [&](std::uint64_t lost_below_ms, std::string_view rule) { return held.held_from_ms(false, lost_below_ms, rule); };
  for (int i = 0; i < 40; ++i) {
    const auto found = sweep.step({.now_ms = 1'000'000, .held_from_ms = held_from, .is_in_use = [](std::string_view) { return false; }});
    CAF_REQUIRE(found.has_value());
    if (*found) apply(**found);
  }
  CAF_CHECK_EQUAL(left(), "c/a1 c/a0 c/in/a1 c/in/a0 other1 s/a1 ");

  held.hold(1400, {range_of_key("c/")});
  CAF_CHECK_EQUAL(held_from(0, "c/"), 1400u);
  CAF_CHECK_EQUAL(held_from(0, "c/in/"), 1500u);
  held.hold(1600);
  CAF_CHECK_EQUAL(held_from(0, "s/"), 1600u);
  // The keys that were read may now belong to any rule.
  held.on_rules({{"c/a", 0, 1}});
  CAF_CHECK_EQUAL(held_from(0, "c/a"), 1400u);
}

CAF_TEST(internal keys keep a minute of history and cost other reads nothing) {
  write("a", 0, 1000);
  write("redis#cursor:1", 0, 2000, 3000);
  write("z", 0, 2500);
  write("a", 1, 4000);
  const routing::history_setting said{.rules = {{"redis", 0, 0}}};
  const auto in_force = routing::with_internal_rules(said).rules;
  settle({}, 100'000, said.rules);
  settle({}, 50'000, in_force);
  CAF_CHECK_EQUAL(left(), "a1 a0 redis#cursor:10 z0 ");
  const auto watch = [&](std::string prefix) {
    return *evaluate(changes_request{.kind = watched_kind::prefix, .name = std::move(prefix)}, *store, timestamp{1}, timestamp_at(4000));
  };
  CAF_CHECK_EQUAL(watch("").changes.size(), 3u);
  CAF_CHECK_EQUAL(watch("redis#cursor:").changes.size(), 2u);

  CAF_CHECK_EQUAL(settle({}, 100'000, in_force), 0u);
  CAF_CHECK_EQUAL(left(), "a1 a0 z0 ");
  CAF_CHECK_EQUAL(watch("").changes.size(), 3u);
  CAF_CHECK_EQUAL(watch("redis#cursor:").oldest, timestamp_at(3001));
  CAF_CHECK_EQUAL(complete_from({"redis#cursor:0", ""}), 0u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("redis#cursor:1")), 3001u);
  history_census census(*store);
  for (int i = 0; i < 5; ++i) CAF_REQUIRE(!census.step({}, 100'000, false));
  CAF_CHECK_EQUAL(census.usage().at(0).since_ms, 0u);

  history_hold held;
  held.on_rules(in_force);
  held.hold(500);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 0, "redis"), 500u);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 0, "redis#cursor:"), history_hold::nothing);
  const routing::history_setting own{.rules = {{"redis#channel:", 0, hour}, {"redis#cursor:", 0, hour}}};
  CAF_CHECK(routing::with_internal_rules(own) == own);
}

CAF_TEST(a revision that jumps outnumbers all versions that it passes) {
  for (int r = 0; r < 10; ++r) write("a", r, 1000 + r);
  write("a", 17, 2000);
  settle({10, 0}, 100'000);
  CAF_CHECK_EQUAL(left(), "a17 a9 a8 ");
}

CAF_TEST(keys that expire together go in several steps) {
  for (int i = 0; i < 5'000; ++i) write("k" + std::to_string(i), 0, 1000, 50'000);
  history_sweep sweep(*store, {0, 1});
  for (int steps = 0; steps < 20; ++steps) {
    CAF_REQUIRE_LESS_OR_EQUAL(step(sweep, 1'000'000), removed_history::versions_max);
  }
  CAF_CHECK_EQUAL(histories().size(), 0u);
}

CAF_TEST(a long walk does not stop other scopes) {
  for (int i = 0; i < 20'000; ++i) write("k" + std::to_string(i), 0, 1000);
  write_batch restored;
  restored.collected_below_ms = 2000;
  apply(restored);
  history_sweep sweep(*store, {});
  sweep.limit({.rules = {{"s:", 0, 1}}});
  settle(sweep, 20'000);
  write("s:1", 0, 20'000, 21'000);
  sweep.limit({.age_ms_max = 50'000, .rules = {{"s:", 0, 1}}});
  for (int steps = 0; steps < 2; ++steps) step(sweep, 100'000);
  CAF_CHECK(!store->latest("s:1")->has_value());
  CAF_CHECK_EQUAL(store->scopes().front().forgotten_below_ms, 0u);
}

CAF_TEST(a restored store is walked only once) {
  write("a", 5, 100 * hour);
  write_batch restored;
  restored.collected_below_ms = 100 * hour + 1;
  apply(restored);
  history_sweep sweep(*store, {0, 10 * hour});
  settle(sweep, 101 * hour);
  disk->walks = 0;
  for (auto now_ms = 101 * hour; now_ms < 112 * hour; now_ms += 600'000) step(sweep, now_ms);
  CAF_CHECK_EQUAL(disk->walks, 0u);
}

CAF_TEST(the grace holds for keys that are forgotten too) {
  write("a", 0, 1000, 2000);
  const history_limits limits{0, 1};
  settle(limits, 2000 + grace - 1);
  CAF_CHECK_EQUAL(left(), "a0 ");
  CAF_CHECK_EQUAL(settle(limits, 2000 + grace), 2001u);  // a list of the moment before would have shown it
  CAF_CHECK_EQUAL(left(), "");
}

CAF_TEST(a key with proposals under way is left for the next pass) {
  write("a", 0, 1000, 2000);
  write("b", 0, 1000, 2000);
  history_sweep sweep(*store, {0, 1});
  in_use = {"a"};
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a0 ");
  in_use = {};
  settle(sweep, 1'010'000);
  CAF_CHECK_EQUAL(left(), "");
}

CAF_TEST(an old promise holds back only the scope that it writes) {
  for (const auto* key : {"a/k", "b/k"}) write(key, 0, 1000);
  write("b/k", 1, 3000);
  prepared_transaction promise;
  promise.prepared = timestamp_at(2000);
  promise.writes.emplace_back().key = "a/k";
  transactions.apply({.prepared = {promise}, .resolved = {}, .decided = {}, .forgotten = {}});
  history_sweep sweep(*store, {0, 1});
  sweep.limit({.rules = {{"b/", 0, 1}}});
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a/k0 b/k1 ");
  transactions = {};
  write("a/k", 1, 2000);
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a/k1 b/k1 ");
}

CAF_TEST(the work equals what is removed also for a new leader) {
  for (int i = 0; i < 12'000; ++i) write("old" + std::to_string(i), 0, 1000 + i);
  const history_limits limits{0, hour};
  settle(limits, 2 * hour);
  for (int r = 0; r < 10; ++r) write("busy", r, 2 * hour + r);
  restart();
  disk->seeks = 0;
  history_sweep sweep(*store, limits);
  for (auto now_ms = 2 * hour; now_ms < 3 * hour; now_ms += 10'000) step(sweep, now_ms);
  // A new leader repeats what the last one had not stored yet.
  CAF_CHECK_LESS(disk->seeks, removed_history::rows_max / 2);
  disk->seeks = 0;
  settle(sweep, 4 * hour);
  CAF_CHECK_LESS_OR_EQUAL(disk->seeks, 2u);
  CAF_CHECK_EQUAL(histories().at("busy").size(), 1u);
}

CAF_TEST(a history longer than a step goes in pieces and never shows what it hid) {
  const auto count = static_cast<std::int64_t>(3 * removed_history::versions_max);
  for (std::int64_t r = 0; r < count; ++r) write("a", r, 1000 + static_cast<std::uint64_t>(r));
  write("a", count - 1, 10'000, 0, true);
  write("b", 0, 10'000);
  history_sweep sweep(*store, {0, 1});
  for (int steps = 0; steps < 5; ++steps) {
    CAF_CHECK_LESS_OR_EQUAL(step(sweep, 1'000'000), removed_history::versions_max);
    const auto newest = *store->latest("a");
    CAF_CHECK(!newest || newest->is_tombstone);
  }
  CAF_CHECK_EQUAL(left(), "b0 ");
}

CAF_TEST(a key that is set again while its history goes keeps what was its newest until that is old) {
  const auto count = static_cast<std::int64_t>(removed_history::versions_max + 10);
  for (std::int64_t r = 0; r < count; ++r) write("a", r, 1000 + static_cast<std::uint64_t>(r), r == count - 1 ? 10'000 : 0);
  history_sweep sweep(*store, {0, 1});
  step(sweep, 1'000'000);
  write("a", count, 1'000'000);
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a" + std::to_string(count) + " a" + std::to_string(count - 1) + " ");
}

CAF_TEST(rows that a new leader reads again do not harm a key that was forgotten and set anew) {
  for (int r = 0; r < 5; ++r) write("a", r, 1000 + r, 2000);
  for (int i = 0; i < 300; ++i) write("b" + std::to_string(i), 0, 1500, 2000, false, std::string(10'000, 'v'));
  history_sweep first(*store, {0, 1});
  step(first, 100'000);
  CAF_REQUIRE(!store->latest("a")->has_value() && store->scopes().front().forgotten_below_ms == 0);
  write("a", 0, 100'000);
  write("a", 1, 100'001);
  settle({0, 1}, 100'002);
  CAF_CHECK_EQUAL(left(), "a1 a0 ");
}

CAF_TEST(a step is bounded by the bytes that it looks at and that it finds) {
  for (int i = 0; i < 100; ++i) write("k" + std::to_string(i), 0, 1000, 2000, false, std::string(100'000, 'x'));
  history_sweep large_values(*store, {0, 1});
  const auto of_values = step(large_values, 1'000'000);
  CAF_CHECK(of_values >= 10 && of_values <= 12);

  open();
  for (int i = 0; i < 1000; ++i) write(std::string(4000, 'k') + std::to_string(i), 0, 1000, 2000);
  history_sweep long_keys(*store, {0, 1});
  std::size_t of_keys = 0;
  for (int steps = 0; steps < 20; ++steps) of_keys = std::max(of_keys, step(long_keys, 1'000'000));
  CAF_CHECK_GREATER_OR_EQUAL(of_keys, 60U);
  CAF_CHECK_LESS_OR_EQUAL(of_keys, 70U);
}

// --- rules ----------------------------------------------------------------------------------------------------------

CAF_TEST(the longest prefix decides and each rule has its own beginning) {
  for (int r = 0; r < 2; ++r)
    for (const auto* key : {"c/k", "s/k", "s/keep/k", "s/tmp/k", "t"}) write(key, r, 1000 * (r + 1));
  settle({}, 100'000, {{"s/", 0, 20'000}, {"s/keep/", 0, 0}, {"s/tmp/", 1, 0}});
  CAF_CHECK_EQUAL(left(), "c/k1 c/k0 s/k1 s/keep/k1 s/keep/k0 s/tmp/k1 t1 t0 ");
  restart();
  for (const auto* whole : {"c", "s/keep/", "s/keep/x", "t", "s0"}) CAF_CHECK_EQUAL(complete_from(range_of_prefix(whole)), 0u);
  for (const auto* cut : {"", "s", "s/", "s/kee", "s/tmp/x"}) CAF_CHECK_EQUAL(complete_from(range_of_prefix(cut)), 2001u);
  CAF_CHECK_EQUAL(complete_from({"", "s/"}), 0u);
  CAF_CHECK_EQUAL(complete_from({"s/keep/", "s/keep1"}), 2001u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("s")), 0u);
}

CAF_TEST(a rule for a bucket below does not concern a bucket) {
  for (int r = 0; r < 2; ++r) write("s/tmp/k", r, 1000 * (r + 1));
  settle({}, 100'000, {{"s/tmp/", 1, 0}});
  CAF_CHECK_EQUAL(complete_from(range_of_prefix("s/"), 2), 0u);
  CAF_CHECK_EQUAL(complete_from(range_of_prefix("s/tmp/"), 6), 2001u);
}

CAF_TEST(a watch is refused only for the keys that have lost history and the list keeps only what is needed) {
  for (int i = 0; i < 2'000; ++i) {
    write("s:" + std::to_string(i), 0, 1000 + i, 5000 + i);
    if (i % 100 == 0) write("config", i / 100, 1000 + i);
  }
  // Rows of expiries stay until the index has checked them, which needs an entry with a later stamp.
  write_batch later;
  later.stamp = timestamp_at(99'000);
  apply(later);
  settle({}, 100'000, {{"s:", 0, 20'000}});
  restart();
  CAF_CHECK_EQUAL(rows_of("s:"), 0u);
  const auto watch = [&](std::string prefix, std::vector<key_range> except = {}) {
    const changes_request asked{.kind = watched_kind::prefix, .name = std::move(prefix), .except = std::move(except)};
    return *evaluate(asked, *store, timestamp{1}, timestamp_at(100'000));
  };
  CAF_CHECK_EQUAL(watch("c").changes.size(), 20u);
  CAF_CHECK_EQUAL(watch("").oldest, timestamp_at(7000));
  CAF_CHECK_EQUAL(watch("", {range_of_prefix("s:")}).changes.size(), 20u);
  CAF_CHECK_EQUAL(watch("", {range_of_prefix("c"), range_of_prefix("s")}).changes.size(), 0u);
}

CAF_TEST(what was lost stays known when rules come and go) {
  for (int r = 0; r < 2; ++r)
    for (const auto* key : {"a/k", "b/k", "c/k"}) write(key, r, 1000 * (r + 1));
  settle({}, 100'000, {{"a/", 1, 0}});
  settle({}, 200'000, {{"a/x", 0, 0}, {"b/", 1, 0}});
  CAF_CHECK_EQUAL(complete_from(range_of_key("a/k")), 2001u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("a/x")), 2001u);
  CAF_CHECK_EQUAL(complete_from(range_of_key("c/k")), 0u);
  // Once all keys have lost as much, one scope says it all.
  history_sweep sweep(*store, {1, 0});
  settle(sweep, 300'000);
  write("c/k", 2, 300'000);
  settle(sweep, 400'000);
  write("c/k", 3, 400'000);
  settle(sweep, 500'000);
  CAF_CHECK_EQUAL(store->scopes().size(), 1u);
}

CAF_TEST(history from before the list goes by one walk) {
  for (const auto leave_as_older : {testing::erase_changes, testing::erase_index}) {
    open();
    for (int r = 0; r < 3; ++r) write("a", r, 1000 * (r + 1));
    write("b", 0, 3000, 4000);
    write("c", 0, 3000, 200'000);
    // An older leader has removed one version, and with it all earlier rows.
    write_batch older;
    older.removals = {{"a", 0, false}};
    older.collected_below_ms = 3500;
    apply(older);
    store->checkpoint({});
    store->write_out();
    leave_as_older(*disk);
    reopen();
    while (!store->has_all_expiries()) CAF_REQUIRE(!store->list_older_expiries());
    settle({0, 20'000}, 100'000);
    CAF_CHECK_EQUAL(left(), "a2 c0 ");
    restart();
    disk->walks = 0;
    settle({0, 20'000}, 300'000);
    CAF_CHECK_EQUAL(disk->walks, 0u);
    CAF_CHECK_EQUAL(left(), "a2 ");
  }
}

CAF_TEST(random histories end as the rules say) {
  prng dice(3);
  const auto draw_limits = [&] { return history_limits{dice.below(2) * dice.below(4), dice.below(2) * dice.between(1, 150'000)}; };
  for (int run = 0; run < 60; ++run) {
    open();
    routing::history_setting said;
    const bool do_rules_change = run % 2 == 0;
    auto sweep = std::make_unique<history_sweep>(*store, history_limits{});
    std::uint64_t ms = 100'000;
    for (int phase = 0; phase <= 8; ++phase) {
      if (phase == 0 || (do_rules_change && dice.chance(1, 2))) {
        const auto own = draw_limits();
        said = {own.revisions_max, own.age_ms_max};
        for (const auto* prefix : {"a", "ab", "b"})
          if (const auto limits = draw_limits(); dice.chance(2, 3)) said.rules.push_back({prefix, limits.revisions_max, limits.age_ms_max});
      }
      for (int n = 0; n < 30; ++n) {
        const std::string key = std::array{"a", "aa", "ab", "ac", "b", "c"}[dice.below(6)];
        const auto newest = *store->latest(key);
        ms += dice.between(1, 4000);
        if (newest && newest->is_live(ms) && dice.below(4) == 0)
          write(key, newest->revision, ms, 0, true);
        else
          write(key, newest ? newest->revision + 1 : 0, ms, dice.below(2) == 0 ? 0 : ms + dice.between(1, 20'000));
      }
      if (dice.chance(1, 3)) {
        restart();
        sweep = std::make_unique<history_sweep>(*store, history_limits{});
      }
      const auto pause_ms = phase == 8 ? hour : dice.between(0, 80'000);
      ms += pause_ms;
      std::string expected;
      std::vector<std::string> needed;
      for (const auto& [key, versions] : histories()) {
        const auto rule = routing::longest_match(said.rules, key);
        const auto limits = rule != said.rules.end() ? history_limits{rule->revisions_max, rule->age_ms_max} : limits_by(said, {});
        for (const auto& name : kept_by(limits, ms, key, versions, false)) expected += name;
        for (const auto& name : kept_by(limits, ms, key, versions, true)) needed.push_back(name);
      }
      sweep->limit(said);
      settle(*sweep, ms);
      const auto found = left();
      // After a change of the rules, history from before the list may wait for the next walk. A version that exceeds both limits
      // waits for the grace of the write that has outnumbered it.
      if ((!do_rules_change && pause_ms >= grace) || phase == 8) CAF_CHECK_EQUAL(found, expected);
      for (const auto& name : needed) 
        if ((' ' + found).find(' ' + name) == std::string::npos) CAF_FAIL(name << "is missing in run " << run);
    }
  }
}

// --- short disks ----------------------------------------------------------------------------------------------------

CAF_TEST(only a pressed scope gives way and that is noted) {
  for (int r = 0; r < 2; ++r) write("config", r, 1000 * (r + 1));
  write("s:1", 0, 3000, 4000);
  history_sweep sweep(*store, {});
  sweep.limit({.rules = {{"s:", 0, hour}}});
  press("s:");
  settle(sweep, 100'000);
  CAF_CHECK_EQUAL(left(), "config1 config0 ");
  CAF_CHECK_EQUAL(store->scopes().at(0).given_up_ms, 0u);
  CAF_CHECK_EQUAL(store->scopes().at(1).given_up_ms, 100'000u);
}

CAF_TEST(a short disk takes expired values and keeps their revisions for an hour) {
  write("a", 0, 2 * hour);
  write("a", 1, 2 * hour + 1000, 2 * hour + 2000);
  history_sweep sweep(*store, {});
  press("");
  CAF_CHECK_EQUAL(settle(sweep, 2 * hour + 60'000), 2 * hour + 2001);
  CAF_CHECK_EQUAL(left(), "a1x ");
  settle(sweep, 3 * hour);
  CAF_CHECK_EQUAL(left(), "a1x ");
  settle(sweep, 3 * hour + 60'000);
  CAF_CHECK_EQUAL(left(), "");
}

CAF_TEST(each halving waits for its compaction even if the census is old) {
  for (int r = 0; r <= 64; ++r) write("a", r, (r + 1) * hour, 0, false, std::string(1'000, 'v'));
  usage = {{.history_bytes = 64'000}};
  history_sweep sweep(*store, {});
  press("");
  auto now_ms = 65 * hour + 60'000;
  for (const unsigned kept : {33u, 17u, 9u, 5u, 3u}) {
    settle(sweep, now_ms);
    settle(sweep, now_ms + 4'000);
    CAF_CHECK_EQUAL(histories().at("a").size(), kept);
    now_ms += 6'000;
  }
}

CAF_TEST(a quiet partition keeps its recent history while another gives up its older half) {
  constexpr auto day = 24 * hour;
  write("limit", 0, 10 * day);
  write("limit", 1, 29 * day);
  others.emplace_back([](std::uint64_t kept_ms) {
    return routing::horizon_report{"", kept_ms, 20 * day, 0, 1, 1, kept_ms == 0 ? 0u : 5'000u, 5'100};
  });
  history_sweep sweep(*store, {});
  press("");
  settle(sweep, 30 * day);
  settle(sweep, 30 * day + 4'000);
  CAF_CHECK_EQUAL(horizons.kept_ms(""), 10 * day);
  CAF_CHECK_EQUAL(left(), "limit1 limit0 ");
}

CAF_TEST(a new leader does not report that little was lost) {
  for (int r = 0; r < 3; ++r) write("a", r, (r + 1) * hour);
  const auto report_of = [&](history_sweep& sweep) {
    sweep.press({true, routing::disk_room::tight, {{"", grace}}});
    settle(sweep, 3 * hour + 60'000);
    return sweep.progress().at(0);
  };
  history_sweep first(*store, {}), second(*store, {});
  settle(first, 3 * hour);
  CAF_CHECK((report_of(first) == routing::horizon_report{"", grace, 0, 0, 1, 1, 4}));
  CAF_CHECK(first.take_news());
  first.reset();
  CAF_CHECK(first.take_news() && first.progress().empty());
  CAF_CHECK((report_of(second) == routing::horizon_report{"", grace, 0, 0, 1, 0}));
}

CAF_TEST(history from before the list is halved like any other) {
  for (int r = 0; r <= 8; ++r) write("cold", r, (r + 1) * hour);
  for (int r = 0; r < 20; ++r) write("hot", r, 9 * hour + r);
  history_sweep sweep(*store, {10, 0});
  settle(sweep, 9 * hour + 60'000);
  press("");
  settle(sweep, 9 * hour + 60'000);
  CAF_CHECK_EQUAL(histories().at("cold").size(), 6u);
}

CAF_TEST(only a nearly full disk asks no reader) {
  for (int r = 0; r < 4; ++r) write("a", r, 1000 * (r + 1));
  history_sweep sweep(*store, {1, 0});
  held_from_ms = 0;
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a3 a2 a1 a0 ");
  press("");
  settle(sweep, 1'000'000);
  CAF_CHECK_EQUAL(left(), "a3 ");
}

// --- the census -----------------------------------------------------------------------------------------------------

CAF_TEST(the census counts live and historical bytes under each rule and then rests) {
  for (int r = 0; r < 3; ++r) write("c", r, 1000 + r, 0, false, std::string(99, 'v'));
  for (int i = 0; i < 500; ++i) write("s:" + std::to_string(1000 + i), 0, 2000, i < 100 ? 50'000 : 0, false, "1234");
  write("__kahuna:own", 0, 2000);
  const std::vector<routing::history_rule> rules{{"s:", 0, hour}};
  history_census census(*store);
  const auto count = [&](std::uint64_t now_ms) {
    for (int i = 0; i < 5; ++i) CAF_REQUIRE(!census.step(rules, now_ms, false));
    return census.take_news();
  };
  using usages = std::vector<routing::history_usage>;
  CAF_CHECK(count(3000));
  CAF_CHECK((census.usage() == usages{{"", 100, 200}, {"s:", 5000, 0}}));
  disk->seeks = 0;
  CAF_CHECK(!count(49'999));
  CAF_CHECK_EQUAL(disk->seeks, 0u);
  CAF_CHECK(count(50'000));
  CAF_CHECK((census.usage() == usages{{"", 100, 200}, {"s:", 4000, 1000}}));
  settle({}, 2 * hour, rules);
  census.note_changed();
  CAF_CHECK(count(2 * hour));
  CAF_CHECK((census.usage() == usages{{"", 100, 200}, {"s:", 4000, 0, 0, 50'001}}));
  // A short disk does not wait for the rest.
  write("c", 3, 2 * hour);
  CAF_CHECK(!census.has_seen_shortage());
  CAF_REQUIRE(!census.step(rules, 2 * hour, true));
  CAF_CHECK(census.has_seen_shortage() && census.usage().front().history_bytes == 300);
}

CAF_TEST(the census names the prefix of a removed rule that has lost history) {
  write("c", 0, 1000);
  write("s:1", 0, 2000, 50'000);
  settle({}, 2 * hour, {{"s:", 0, hour}});
  history_census census(*store);
  for (int i = 0; i < 5; ++i) CAF_REQUIRE(!census.step({}, 2 * hour, false));
  CAF_CHECK((census.usage() == std::vector<routing::history_usage>{{"", 2}, {"s:", 0, 0, 0, 50'001}}));
}

CAF_TEST_FIXTURE_SCOPE_END()
