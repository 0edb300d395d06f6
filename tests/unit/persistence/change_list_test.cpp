// The list of changes against a simple model, with crashes between any steps; and when stores get it.
#define CAF_SUITE change_list
#include "persistence/change_list.hpp"

#include <map>
#include <set>
#include <tuple>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/kv/mvcc/operations/changes.hpp"
#include "core/replica/system_records.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/support/index_checks.hpp"

using namespace kahuna;
using namespace kahuna::persistence;
using kind = kv::change_row::kind;

namespace {

std::unique_ptr<data_store> open_store(const std::shared_ptr<ordered_store>& disk, const write_behind_limits& limits = {},
                                       partition_id id = partition_id{1}) {
  auto opened = data_store::open(disk, id, [](const error& e) { CAF_FAIL(e.message); }, limits);
  if (!opened) CAF_FAIL(opened.error().message);
  return std::move(*opened);
}

std::string text(timestamp stamp, std::string_view key, kind what, std::int64_t revision) {
  static constexpr std::array words{" set ", " deleted ", " expires ", " extended "};
  return std::to_string(stamp.value) + words.at(static_cast<std::size_t>(what)) + std::string(key) + " r" +
         std::to_string(revision) + '\n';
}

// Whether a row's expiry never happens: the row may be missing.
bool is_void(const data_store& store, const kv::change_row& row) {
  if (row.what != kind::expires) return false;
  const auto expired = kv::expired_by(store, row);
  if (!expired) CAF_FAIL(expired.error().message);
  return !expired->has_value();
}

std::string listed(const data_store& store, timestamp after = {}, timestamp upto = timestamp{~std::uint64_t{0}},
                   bool is_void_left_out = false) {
  std::string rows;
  const auto damage = store.walk_changes(after, upto, [&](const kv::change_row& row) {
    // They have a test of their own.
    if (row.what == kind::extended) return true;
    if (is_void_left_out && is_void(store, row)) return true;
    rows += text(row.stamp, row.key, row.what, row.revision);
    return true;
  });
  return damage ? damage->message : rows;
}

std::size_t records_in(const ordered_store& disk, family f) {
  std::size_t records = 0;
  const auto cursor = disk.cursor(f);
  for (cursor->seek(""); cursor->is_valid(); cursor->next()) ++records;
  return records;
}

kv::version made(std::int64_t revision, std::uint64_t stamp, std::uint64_t expires_at_ms = 0) {
  return {revision, false, timestamp{stamp}, timestamp{stamp}, expires_at_ms, shared_bytes("v")};
}

kv::version deleted(std::int64_t revision, std::uint64_t stamp) {
  return {revision, true, timestamp{stamp}, timestamp{stamp}, 0, {}};
}

kv::version large(std::int64_t revision, std::uint64_t stamp, std::size_t bytes, std::uint64_t expires_at_ms = 0) {
  auto version = made(revision, stamp, expires_at_ms);
  version.value = shared_bytes(std::string(bytes, 'v'));
  return version;
}

void apply_entry(data_store& store, const std::vector<kv::mutation>& mutations, std::uint64_t collected_below_ms = 0) {
  auto stamp = store.applied_stamp();
  for (const auto& mutation : mutations) stamp = std::max(stamp, mutation.version.modified);
  store.apply(
      {store.applied_index() + 1, stamp, &mutations, nullptr, std::max(store.collected_below_ms(), collected_below_ms)});
}

// The expected list, derived from the entries.
struct model {
  void take(const std::vector<kv::mutation>& mutations) {
    for (const auto& [key, version, replaced] : mutations) {
      if (version.expires_at_ms != 0) rows[{timestamp_at(version.expires_at_ms), key, kind::expires}] = version.revision;
      if (version.created != version.modified) continue;
      rows[{version.created, key, version.is_tombstone ? kind::deleted : kind::set}] = version.revision;
    }
  }

  // `judge`: leaves out stale rows.
  std::string after(timestamp after, timestamp upto = timestamp{~std::uint64_t{0}}, const data_store* judge = nullptr) const {
    std::string all;
    for (const auto& [place, revision] : rows) {
      const auto& [stamp, key, what] = place;
      if (stamp <= after || stamp > upto) continue;
      if (judge == nullptr || !is_void(*judge, {stamp, what, key, revision})) all += text(stamp, key, what, revision);
    }
    return all;
  }

  std::map<std::tuple<timestamp, std::string, kind>, std::int64_t> rows;
};

// Realistic entries: mostly a new stamp for each write, sometimes a transaction with older stamps, or extensions.
struct history {
  explicit history(std::uint64_t seed) : dice(seed) {}

  std::vector<kv::mutation> next_entry() {
    std::vector<kv::mutation> mutations;
    const bool is_transaction = dice.chance(1, 4);
    std::uint64_t stamp = newest += dice.between(1, 30'000);
    if (is_transaction && dice.chance(1, 2)) stamp -= std::min(stamp - 1, dice.below(200'000));
    // Entries share no stamps.
    while (taken.contains(stamp)) stamp = ++newest;
    std::set<std::string> keys;
    for (auto writes = dice.below(6); writes > 0; --writes) {
      const auto number = dice.below(40);
      const auto key = "k" + std::to_string(number) + std::string(number % 30, 'x');
      if (!keys.insert(key).second) continue;
      if (!is_transaction) stamp = newest += dice.between(1, 2'000);
      const auto known = versions.find(key);
      // A transaction holds its keys until then.
      if (known != versions.end() && stamp <= known->second.modified.value) continue;
      const auto expiry = dice.chance(1, 4) ? unix_ms(timestamp{newest}) + dice.below(20) + 1 : 0;
      if (known != versions.end() && !known->second.is_tombstone && dice.chance(1, 4)) {
        known->second.modified = timestamp{newest};
        known->second.expires_at_ms = expiry;
      } else if (known != versions.end() && !known->second.is_tombstone && dice.chance(1, 4)) {
        known->second = deleted(known->second.revision, stamp);
      } else {
        versions[key] = made(known == versions.end() ? 0 : known->second.revision + 1, stamp, expiry);
      }
      mutations.push_back({key, versions[key]});
      taken.insert(stamp);
    }
    return mutations;
  }

  prng dice;
  std::uint64_t newest = 0;
  std::set<std::uint64_t> taken;
  std::map<std::string, kv::version> versions;
};

}  // namespace

CAF_TEST(changes are listed in the order of their stamps) {
  const auto disk = std::make_shared<memory_store>();
  auto store = open_store(disk);
  CAF_CHECK_EQUAL(listed(*store), "");
  CAF_CHECK_EQUAL(store->changes_since(), timestamp{0});
  apply_entry(*store, {{"b", made(0, 10)}, {"a", made(0, 10)}, {"c", made(0, 11)}});
  apply_entry(*store, {{"late", made(0, 9)}, {"b", deleted(0, 12)}});
  apply_entry(*store, {{"late/2", made(0, 12)}});
  const std::string all = "9 set late r0\n10 set a r0\n10 set b r0\n11 set c r0\n12 deleted b r0\n12 set late/2 r0\n";
  CAF_CHECK_EQUAL(listed(*store), all);
  CAF_CHECK_EQUAL(listed(*store, timestamp{10}, timestamp{11}), "11 set c r0\n");
  CAF_CHECK_EQUAL(listed(*store, timestamp{12}), "");
  std::size_t seen = 0;
  CAF_CHECK(!store->walk_changes({}, timestamp{100}, [&](const kv::change_row&) { return ++seen < 3; }));
  CAF_CHECK_EQUAL(seen, 3u);
  store->checkpoint({});
  store->write_out();
  CAF_CHECK_EQUAL(listed(*store), all);
  store.reset();
  CAF_CHECK_EQUAL(listed(*open_store(disk)), all);
}

CAF_TEST(an extension is not listed as a change and removes the row of a known expiry) {
  const auto store = open_store(std::make_shared<memory_store>());
  const auto second = timestamp_at(1).value;
  apply_entry(*store, {{"k", made(0, second, 5)}});
  auto extended = made(0, second, 9);
  extended.modified = timestamp{second + 1};
  apply_entry(*store, {{"k", extended}});
  // The set's expiry is not remembered: its row stays until that time.
  const auto left = text(timestamp_at(1), "k", kind::set, 0) + text(timestamp_at(5), "k", kind::expires, 0);
  CAF_CHECK_EQUAL(listed(*store), left + text(timestamp_at(9), "k", kind::expires, 0));
  // To the same moment.
  apply_entry(*store, {{"k", extended}});
  CAF_CHECK_EQUAL(listed(*store), left + text(timestamp_at(9), "k", kind::expires, 0));
  // To an earlier one.
  extended.expires_at_ms = 7;
  apply_entry(*store, {{"k", extended}});
  CAF_CHECK_EQUAL(listed(*store), left + text(timestamp_at(7), "k", kind::expires, 0));
  // Its expiry's row stays, even if the key exists again.
  auto again = made(1, timestamp_at(8).value, 20);
  apply_entry(*store, {{"k", again}});
  again.modified = again.modified + 1;
  again.expires_at_ms = 0;
  apply_entry(*store, {{"k", again}});
  CAF_CHECK_EQUAL(listed(*store), left + text(timestamp_at(7), "k", kind::expires, 0) +
                                      text(timestamp_at(8), "k", kind::set, 1) + text(timestamp_at(20), "k", kind::expires, 1));
}

CAF_TEST(every extension of a key stays listed) {
  const auto store = open_store(std::make_shared<memory_store>());
  const auto extensions = [&] {
    std::string rows;
    CAF_CHECK(!store->walk_changes({}, timestamp{~std::uint64_t{0}}, [&](const kv::change_row& row) {
      if (row.what == kind::extended)
        rows += std::to_string(unix_ms(row.stamp)) + ' ' + std::string(row.key) + 'r' + std::to_string(row.revision) + ' ';
      return true;
    }));
    return rows;
  };
  auto version = made(3, timestamp_at(1'000).value, 9'000'000);
  apply_entry(*store, {{"k", version}});
  for (std::uint64_t ms = 2'000; ms <= 40'000; ms += 2'000) {
    version.modified = timestamp_at(ms);
    apply_entry(*store, {{"k", version}});
  }
  const auto all = extensions();
  CAF_CHECK(all.starts_with("2000 kr3 4000 kr3 ") && all.ends_with("40000 kr3 "));
  for (int i = 0; i < 20; ++i) {
    apply_entry(*store, {{"other", made(i, timestamp_at(240'000 + static_cast<std::uint64_t>(i)).value)}});
    store->checkpoint({});
  }
  CAF_CHECK_EQUAL(extensions(), all);
}

CAF_TEST(locks are listed and internal records are left out) {
  const auto store = open_store(std::make_shared<memory_store>());
  apply_entry(
      *store,
      {{kv::lock_key("l"), made(0, 1)}, {replica::partition_map_key, made(0, 2, 7)}, {replica::access_record_key, made(0, 3)}});
  CAF_CHECK_EQUAL(listed(*store), "1 set __kahuna:lock:l r0\n");
}

CAF_TEST(many changes take few records) {
  const auto disk = std::make_shared<memory_store>();
  const auto store = open_store(disk);
  for (std::uint64_t i = 1; i <= 3'000; ++i) apply_entry(*store, {{"key-" + std::to_string(i % 100), made(0, i * 70'000)}});
  store->checkpoint({});
  store->write_out();
  // Blocks of changes of some 11 bytes, and the list's start.
  CAF_CHECK_LESS(records_in(*disk, family::change), 9u);
  CAF_CHECK_GREATER(records_in(*disk, family::change), 3u);
}

CAF_TEST(after any crash each change is listed once) {
  std::size_t deaths_with_less = 0, walks = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    history entries(seed);
    auto& dice = entries.dice;
    const write_behind_limits limits{dice.between(1, 3'000), dice.between(1, 600)};
    const auto disk = std::make_shared<memory_store>();
    auto store = open_store(disk, limits);
    std::vector<std::vector<kv::mutation>> log;
    model expected;
    for (int step = 0; step < 500; ++step) {
      log.push_back(entries.next_entry());
      expected.take(log.back());
      apply_entry(*store, log.back());
      if (dice.chance(1, 30)) store->checkpoint({});
      if (dice.chance(1, 60)) store->write_out();
      if (dice.chance(1, 10)) CAF_REQUIRE(!disk->flush());
      if (dice.chance(1, 20)) {
        const timestamp from{dice.below(entries.newest)}, to{dice.below(entries.newest * 2)};
        CAF_REQUIRE_EQUAL(listed(*store, from, to, true), expected.after(from, to, store.get()));
        ++walks;
      }
      if (!dice.chance(1, 40)) continue;
      store.reset();
      if (dice.chance(3, 4)) disk->lose_unsynced();
      store = open_store(disk, limits);
      deaths_with_less += store->applied_index().value < log.size() ? 1 : 0;
      while (store->applied_index().value < log.size()) {
        apply_entry(*store, log[store->applied_index().value]);
        if (dice.chance(1, 30)) store->checkpoint({});
      }
      CAF_REQUIRE_EQUAL(store->changes_since(), timestamp{0});
      const timestamp last{~std::uint64_t{0}};
      CAF_REQUIRE_EQUAL(listed(*store, {}, last, true), expected.after({}, last, store.get()));
    }
  }
  CAF_CHECK_GREATER(deaths_with_less, 200u);
  CAF_CHECK_GREATER(walks, 500u);
}

CAF_TEST(collected changes leave the list and younger ones stay) {
  const auto disk = std::make_shared<memory_store>();
  const auto store = open_store(disk);
  model expected;
  for (std::uint64_t ms = 10; ms <= 9'000; ms += 3) {
    // One row joins a block; two get their own records.
    const std::vector<kv::mutation> entry{{"k", made(0, timestamp_at(ms).value, ms + 10)},
                                          {"late", made(0, timestamp_at(ms - 5).value)}};
    expected.take(entry);
    apply_entry(*store, entry);
  }
  store->checkpoint({});
  store->write_out();
  const auto before = records_in(*disk, family::change);
  for (int i = 0; i < 20; ++i) apply_entry(*store, {}, 6'000);
  store->checkpoint({});
  store->write_out();
  CAF_CHECK_EQUAL(store->changes_since(), timestamp_at(6'000));
  CAF_CHECK_EQUAL(listed(*store, store->changes_since()), expected.after(timestamp_at(6'000)));
  CAF_CHECK_LESS(records_in(*disk, family::change), before / 2);
  // Old rows stay only in blocks with younger ones.
  std::size_t old_rows_alone = 0;
  const auto cursor = disk->cursor(family::change);
  for (cursor->seek(""); cursor->is_valid(); cursor->next())
    old_rows_alone += cursor->key()[4] == 'R' && timestamp{read_be64(cursor->key().data() + 5)} < timestamp_at(6'000) ? 1 : 0;
  CAF_CHECK_EQUAL(old_rows_alone, 0u);
}

namespace {

kv::version extended(kv::version version, std::uint64_t stamp, std::uint64_t expires_at_ms) {
  version.modified = timestamp{stamp};
  version.expires_at_ms = expires_at_ms;
  return version;
}

// Reported expiries, and the number of stale rows.
struct expiries {
  std::string told;
  std::size_t is_void = 0;
};

expiries expiries_in(const data_store& store, timestamp upto) {
  expiries found;
  const auto damage = store.walk_changes({}, upto, [&](const kv::change_row& row) {
    if (row.what != kind::expires) return true;
    const auto expired = kv::expired_by(store, row);
    if (!expired) CAF_FAIL(expired.error().message);
    if (*expired)
      found.told += text(row.stamp, row.key, row.what, (*expired)->revision);
    else
      ++found.is_void;
    return true;
  });
  CAF_REQUIRE(!damage);
  return found;
}

}  // namespace

CAF_TEST(a key that is extended all the time keeps no rows for its stale expiries) {
  const auto disk = std::make_shared<memory_store>();
  const auto store = open_store(disk);
  std::uint64_t ms = 100'000;
  const auto now = [&] { return timestamp_at(ms).value; };
  apply_entry(*store, {{"left", made(0, now(), ms + 500)}});
  const auto kept = made(0, now(), ms + 1'000);
  apply_entry(*store, {{"kept", kept}});
  for (int i = 1; i <= 100'000; ++i) {
    ms += 100;
    apply_entry(*store, {{"kept", extended(kept, now(), ms + 1'000)}});
    if (i % 1'024 == 0) store->checkpoint({});
  }
  // For both keys, the start of the list, the position of the check, and a block; the stale expiries of the last three minutes,
  // and all extensions.
  store->checkpoint({});
  store->write_out();
  CAF_CHECK_LESS(records_in(*disk, family::change), 7u + 1'801u + 100'000u);
  const auto last = timestamp_at(ms + 1'000);
  CAF_CHECK_EQUAL(expiries_in(*store, last).told,
                  text(timestamp_at(100'500), "left", kind::expires, 0) + text(last, "kept", kind::expires, 0));
}

CAF_TEST(rows of expiries stay where no key is extended) {
  const auto disk = std::make_shared<memory_store>();
  const auto store = open_store(disk);
  for (std::uint64_t i = 0; i < 1'000; ++i)
    apply_entry(*store, {{"k", made(static_cast<std::int64_t>(i), timestamp_at(100'000 + i * 100).value, 101'000 + i * 100)}});
  store->checkpoint({});
  CAF_CHECK_EQUAL(expiries_in(*store, timestamp_at(1'000'000)).is_void, 999u);
}

CAF_TEST(after any crash each true expiry is listed and void rows are removed) {
  std::size_t deaths_with_less = 0, expired = 0, written = 0, left = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    prng dice(seed);
    const write_behind_limits limits{dice.between(1, 6'000), dice.between(1, 1'200)};
    const auto disk = std::make_shared<memory_store>();
    auto store = open_store(disk, limits);
    std::vector<std::vector<kv::mutation>> log;
    std::map<std::string, kv::version> versions;
    std::set<std::pair<timestamp, std::string>> rows;
    std::uint64_t ms = 100'000;
    const auto apply_next = [&] {
      apply_entry(*store, log[store->applied_index().value]);
      if (dice.chance(1, 30)) store->checkpoint({});
    };
    // The check for stale rows begins here.
    const auto first = made(0, timestamp_at(ms).value, ms + 1);
    log.push_back({{"first", first}, {"first", extended(first, timestamp_at(ms).value + 1, 0)}});
    rows.emplace(timestamp_at(ms + 1), "first");
    apply_next();
    for (int step = 0; step < 3'000; ++step) {
      auto& entry = log.emplace_back();
      for (auto writes = dice.between(1, 3); writes > 0; --writes) {
        ms += dice.between(1, 60);
        const auto stamp = timestamp_at(ms).value;
        const auto key = "k" + std::to_string(dice.below(20));
        const auto expires = ms + dice.between(1, 3'000);
        auto& version = versions[key];
        const bool is_there = version.created != timestamp{} && version.is_live(ms);
        if (is_there && dice.chance(4, 5))
          version = extended(version, stamp, dice.chance(1, 20) ? 0 : expires);
        else if (is_there && dice.chance(1, 2))
          version = deleted(version.revision, stamp);
        else
          version = made(version.created == timestamp{} ? 0 : version.revision + 1, stamp, expires);
        if (version.expires_at_ms != 0) rows.emplace(timestamp_at(version.expires_at_ms), key);
        entry.push_back({key, version});
      }
      apply_next();
      if (dice.chance(1, 60)) store->write_out();
      if (dice.chance(1, 10)) CAF_REQUIRE(!disk->flush());
      if (!dice.chance(1, 100)) continue;
      store.reset();
      if (dice.chance(3, 4)) disk->lose_unsynced();
      store = open_store(disk, limits);
      deaths_with_less += store->applied_index().value < log.size() ? 1 : 0;
      while (store->applied_index().value < log.size()) apply_next();
    }
    // The report of a list with every row.
    std::string all;
    for (const auto& [stamp, key] : rows) {
      const auto found = kv::expired_by(*store, {stamp, kind::expires, key, 0});
      if (!found) CAF_FAIL(found.error().message);
      if (!*found) continue;
      all += text(stamp, key, kind::expires, (*found)->revision);
      ++expired;
    }
    CAF_REQUIRE_EQUAL(expiries_in(*store, timestamp_at(ms + 10'000)).told, all);
    // Rows are checked three minutes later.
    apply_entry(*store, {{"last", made(0, timestamp_at(ms + 180'000).value)}});
    for (int i = 0; i < 300; ++i) store->checkpoint({});
    left += expiries_in(*store, timestamp_at(ms) - 1).is_void;
    written += rows.size();
  }
  CAF_CHECK_GREATER(deaths_with_less, 250u);
  CAF_CHECK_GREATER(expired, 2'500u);
  CAF_CHECK_GREATER(written, 50'000u);
  CAF_CHECK_EQUAL(left, 0u);
}

namespace {

// Opens the data again, as a release without the list has left it.
void migrate(std::unique_ptr<data_store>& store, const std::shared_ptr<memory_store>& disk,
             const write_behind_limits& limits = {}) {
  store->checkpoint({});
  store->write_out();
  testing::erase_changes(*disk);
  store = open_store(disk, limits);
}

}  // namespace

CAF_TEST(after any crash the list gets the expiries of versions that are older than it) {
  std::size_t deaths_with_less = 0, expired = 0, pieces = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    prng dice(seed);
    // A piece of the older keys is as large as two of these.
    const write_behind_limits limits{dice.between(2'000, 60'000), dice.between(1, 12'000)};
    const auto disk = std::make_shared<memory_store>();
    auto store = open_store(disk, limits);
    std::vector<std::vector<kv::mutation>> log;
    std::vector<kv::version> versions(5'000);
    std::set<std::pair<timestamp, std::string>> rows;
    std::uint64_t ms = 100'000;
    const auto write = [&](std::size_t number) {
      ms += dice.between(1, 4);
      const auto stamp = timestamp_at(ms).value;
      const auto key = "k" + std::to_string(number);
      const auto expires = ms + dice.between(1, 40'000);
      auto& version = versions[number];
      const bool is_there = version.created != timestamp{} && version.is_live(ms);
      if (is_there && dice.chance(1, 2))
        version = extended(version, stamp, dice.chance(1, 10) ? 0 : expires);
      else if (is_there && dice.chance(1, 4))
        version = deleted(version.revision, stamp);
      else
        version = made(version.revision + 1, stamp, dice.chance(1, 10) ? 0 : expires);
      if (version.expires_at_ms != 0) rows.emplace(timestamp_at(version.expires_at_ms), key);
      log.push_back({{key, version}});
    };
    const auto apply_next = [&] {
      apply_entry(*store, log[store->applied_index().value]);
      if (dice.chance(1, 300)) store->checkpoint({});
    };
    for (std::size_t i = 0; i < versions.size() + 2'000; ++i) {
      write(i < versions.size() ? i : dice.below(versions.size()));
      apply_next();
    }
    migrate(store, disk, limits);
    CAF_REQUIRE_EQUAL(listed(*store), "");

    for (int step = 0; step < 200 || !store->has_all_expiries(); ++step) {
      for (auto writes = dice.below(6); writes > 0; --writes) {
        write(dice.below(versions.size()));
        apply_next();
      }
      if (dice.chance(1, 8)) {
        pieces += store->has_all_expiries() ? 0 : 1;
        CAF_REQUIRE(!store->list_older_expiries());
      }
      if (dice.chance(1, 20)) store->write_out();
      if (dice.chance(1, 10)) CAF_REQUIRE(!disk->flush());
      if (!dice.chance(1, 15)) continue;
      store.reset();
      if (dice.chance(3, 4)) disk->lose_unsynced();
      store = open_store(disk, limits);
      deaths_with_less += store->applied_index().value < log.size() ? 1 : 0;
      while (store->applied_index().value < log.size()) apply_next();
    }
    std::string all;
    for (const auto& [stamp, key] : rows) {
      if (stamp <= store->changes_since() || is_void(*store, {stamp, kind::expires, key, 0})) continue;
      const auto found = kv::expired_by(*store, {stamp, kind::expires, key, 0});
      all += text(stamp, key, kind::expires, (*found)->revision);
      ++expired;
    }
    CAF_REQUIRE_EQUAL(expiries_in(*store, timestamp_at(ms + 100'000)).told, all);
  }
  CAF_CHECK_GREATER(deaths_with_less, 20u);
  CAF_CHECK_GREATER(expired, 10'000u);
  // Several each time.
  CAF_CHECK_GREATER(pieces, 29u);
}

CAF_TEST(older expiries are listed a piece at a time) {
  const auto disk = std::make_shared<memory_store>();
  auto store = open_store(disk);
  std::vector<kv::mutation> written{{"few/1", made(0, 10, 7)}, {"few/2", made(0, 10)}};
  for (int i = 0; i < 1'000; ++i) written.push_back({"many/" + std::to_string(i), made(0, 10, 9)});
  apply_entry(*store, written);
  // No entry follows.
  migrate(store, disk);
  CAF_CHECK(!store->has_all_expiries());
  int pieces = 0;
  for (; !store->has_all_expiries(); ++pieces) {
    CAF_REQUIRE_LESS(pieces, 100);
    CAF_REQUIRE(!store->list_older_expiries());
    // It continues where it was.
    store->checkpoint({});
    store->write_out();
    store = open_store(disk);
  }
  CAF_CHECK_GREATER(pieces, 5);
  std::size_t rows = 0;
  CAF_CHECK(!store->walk_changes({}, timestamp_at(10), [&](const kv::change_row&) { return ++rows != 0; }));
  CAF_CHECK_EQUAL(rows, 1'001u);
}

CAF_TEST(a damaged version among older keys is found) {
  const auto disk = std::make_shared<memory_store>();
  auto store = open_store(disk);
  apply_entry(*store, {{"k", made(0, 10, 7)}});
  migrate(store, disk);
  const auto batch = disk->make_batch();
  const auto cursor = disk->cursor(family::main);
  cursor->seek("");
  batch->put(family::main, cursor->key(), "damaged");
  CAF_REQUIRE(!disk->write(*batch, persistence::sync::no));
  const auto damage = store->list_older_expiries();
  CAF_REQUIRE(damage);
  CAF_CHECK(damage->code == errc::data_corrupted);
  CAF_CHECK(!store->has_all_expiries());
}

CAF_TEST(what counts is the version that a key had when the list began) {
  std::size_t found = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    prng dice(seed);
    const auto disk = std::make_shared<memory_store>();
    auto store = open_store(disk);
    auto version = kv::version{};
    std::uint64_t ms = 1;
    const auto write = [&] {
      const auto stamp = timestamp_at(++ms).value;
      const bool is_deletion = version.created != timestamp{} && !version.is_tombstone && dice.chance(1, 3);
      const auto revision = version.created == timestamp{} ? 0 : version.revision + (is_deletion ? 0 : 1);
      version = is_deletion ? deleted(revision, stamp) : large(revision, stamp, 20 << 10, 1'000 + ms);
      apply_entry(*store, {{"k", version}});
    };
    // The key may be newer than the list.
    apply_entry(*store, {{"j", made(0, 1)}});
    for (auto writes = dice.below(10); writes > 0; --writes) write();
    const auto before = version;
    migrate(store, disk);
    for (auto writes = dice.below(dice.chance(1, 2) ? 4 : 200); writes > 0; --writes) write();

    CAF_REQUIRE(!store->list_older_expiries());
    CAF_CHECK(store->has_all_expiries());
    std::string older;
    CAF_CHECK(!store->walk_changes({}, timestamp_at(1'000 + ms), [&](const kv::change_row& row) {
      if (row.what == kind::expires && row.stamp <= timestamp_at(1'000 + unix_ms(before.created)))
        older += text(row.stamp, row.key, row.what, row.revision);
      return true;
    }));
    const bool is_mortal = before.expires_at_ms != 0;
    CAF_CHECK_EQUAL(older, is_mortal ? text(timestamp_at(before.expires_at_ms), "k", kind::expires, before.revision) : "");
    found += is_mortal ? 1 : 0;
  }
  CAF_CHECK_GREATER(found, 80u);
}

CAF_TEST(the list of migrated data begins after it) {
  const auto disk = std::make_shared<memory_store>();
  auto store = open_store(disk);
  apply_entry(*store, {{"old", made(0, 20)}});
  migrate(store, disk);
  CAF_CHECK_EQUAL(listed(*store), "");
  CAF_CHECK_EQUAL(store->changes_since(), timestamp{20});
  apply_entry(*store, {{"new", made(0, 30)}});
  CAF_CHECK_EQUAL(listed(*store), "30 set new r0\n");
  CAF_CHECK_EQUAL(store->changes_since(), timestamp{20});
  store->checkpoint({});
  store->write_out();
  store.reset();
  store = open_store(disk);
  apply_entry(*store, {{"newer", made(0, 40)}});
  CAF_CHECK_EQUAL(listed(*store), "30 set new r0\n40 set newer r0\n");
  CAF_CHECK_EQUAL(store->changes_since(), timestamp{20});
}

CAF_TEST(a list that begins in a new cluster is complete) {
  // Written before the list begins: the cluster's own records, and maybe keys next to them.
  for (const std::string other : {"", "__kahuna", "__kahuna;"})
    for (const bool is_at_rest : {true, false}) {
      const auto disk = std::make_shared<memory_store>();
      auto store = open_store(disk);
      apply_entry(*store, {{replica::partition_map_key, made(0, 10)}, {replica::access_record_key, made(0, 11)}});
      if (!other.empty()) apply_entry(*store, {{other, made(0, 12)}});
      migrate(store, disk);
      if (is_at_rest) CAF_REQUIRE(!store->list_older_expiries());
      apply_entry(*store, {{"a", made(0, 20)}});
      const timestamp begins_after{other.empty() ? 0u : 12u};
      for (int times = 0; times < 2; ++times) {
        CAF_CHECK_EQUAL(store->changes_since(), begins_after);
        CAF_CHECK_EQUAL(listed(*store), "20 set a r0\n");
        store->checkpoint({});
        store->write_out();
        store.reset();
        store = open_store(disk);
      }
    }
}

CAF_TEST(a snapshot has the list and sessions if its sender has them) {
  const raft::log_start at{{log_index{2}, term_id{3}}, {{node_id{1}}, {}, {}}};
  for (const auto written_at : {3, 4}) {
    const auto own_disk = std::make_shared<memory_store>();
    auto store = open_store(own_disk);
    apply_entry(*store, {{"a", made(0, 10)}, {"b", made(0, 11)}});
    kv::session_changes sessions;
    if (written_at == 4) {
      sessions.parts.emplace_back().session = 7;
      sessions.parts.back().opened = timestamp{12};
      sessions.holds.push_back({7, "a", timestamp{10}});
    }
    const std::vector<kv::mutation> late{{"c", made(0, 9)}};
    kv::applied_effects effects{log_index{2}, timestamp{12}, &late};
    effects.sessions = written_at == 4 ? &sessions : nullptr;
    store->apply(effects);
    store->checkpoint({});
    store->write_out();
    if (written_at == 3) migrate(store, own_disk);

    const auto disk = std::make_shared<memory_store>();
    auto target = open_store(disk);
    // Its own changes are removed, also those in no block yet.
    apply_entry(*target, {{"own", made(0, 5)}});
    const auto view = store->open_snapshot();
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
      const auto piece = view->next(20);
      CAF_REQUIRE(piece.has_value());
      CAF_REQUIRE(!target->stage(is_first, piece->bytes));
      is_last = piece->is_last;
    }
    CAF_REQUIRE(!target->install_staged(at));
    for (int times = 0; times < 2; ++times) {
      CAF_CHECK_EQUAL(listed(*target), written_at == 4 ? "9 set c r0\n10 set a r0\n11 set b r0\n" : "");
      CAF_CHECK_EQUAL(target->changes_since(), timestamp{written_at == 4 ? 0u : 12u});
      const auto found = target->load_sessions();
      CAF_REQUIRE(found.has_value());
      CAF_CHECK(found->parts == sessions.parts);
      CAF_CHECK(found->holds == sessions.holds);
      target.reset();
      target = open_store(disk);
    }
    apply_entry(*target, {{"d", made(0, 13)}});
    CAF_CHECK_EQUAL(listed(*target, timestamp{12}), "13 set d r0\n");
    CAF_CHECK_EQUAL(target->changes_since(), timestamp{written_at == 4 ? 0u : 12u});
  }
}

CAF_TEST(a snapshot with records of a kind that is not known is refused) {
  const auto store = open_store(std::make_shared<memory_store>());
  // One record, whose classes have version 0: kind 7, empty key, empty body.
  CAF_CHECK(store->stage(true, std::string_view("\0\1\0\7\0\0", 6)).has_value());
}

CAF_TEST(a damaged list gives an error and never a wrong change) {
  const auto disk = std::make_shared<memory_store>();
  auto store = open_store(disk);
  apply_entry(*store, {{"a", made(0, 10)}, {"b", made(0, 11)}});
  store->checkpoint({});
  store->write_out();
  const auto whole = *disk;
  const auto cursor = whole.cursor(family::change);
  std::size_t harmed = 0;
  for (cursor->seek(""); cursor->is_valid(); cursor->next(), ++harmed) {
    *disk = whole;
    auto record = std::string(cursor->value());
    record.front() = static_cast<char>(record.front() ^ 1);
    const auto batch = disk->make_batch();
    batch->put(family::change, cursor->key(), record);
    CAF_REQUIRE(!disk->write(*batch, persistence::sync::no));
    const auto opened = data_store::open(disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); });
    if (cursor->key().back() == 'S')
      CAF_CHECK(!opened && opened.error().code == errc::data_corrupted);
    else
      CAF_CHECK(listed(**opened).contains("the list of changes is damaged"));
  }
  CAF_CHECK_EQUAL(harmed, 2u);
}

namespace {

// As stored, by session.
std::string described(const kv::stored_sessions& sessions) {
  std::string all;
  for (const auto& part : sessions.parts)
    all += std::to_string(part.session) + " opened " + std::to_string(part.opened.value) + " floor " +
           std::to_string(part.floor) + '\n';
  for (const auto& hold : sessions.holds)
    all += std::to_string(hold.session) + " holds " + hold.key + " of " + std::to_string(hold.created.value) + '\n';
  return all;
}

struct session_model {
  void take(const kv::session_changes& changes) {
    for (const auto& part : changes.parts) parts[part.session] = part;
    for (const auto& hold : changes.holds) {
      holds.erase({hold.session, hold.key});
      if (hold.created != timestamp{}) holds[{hold.session, hold.key}] = hold;
    }
    for (const auto number : changes.forgotten) {
      parts.erase(number);
      std::erase_if(holds, [&](const auto& hold) { return hold.first.first == number; });
    }
  }

  std::string text() const {
    kv::stored_sessions all;
    for (const auto& [number, part] : parts) all.parts.push_back(part);
    for (const auto& [place, hold] : holds) all.holds.push_back(hold);
    return described(all);
  }

  std::map<std::uint64_t, kv::session_part> parts;
  std::map<std::pair<std::uint64_t, std::string>, kv::session_hold> holds;
};

}  // namespace

CAF_TEST(after any crash sessions are as the entries left them) {
  std::size_t deaths_with_less = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    prng dice(seed);
    const write_behind_limits limits{dice.between(1, 1'500), dice.between(1, 400)};
    const auto disk = std::make_shared<memory_store>();
    auto store = open_store(disk, limits);
    std::vector<kv::session_changes> log;
    session_model expected;
    const std::vector<kv::mutation> none;
    const auto apply_next = [&] {
      const auto index = store->applied_index() + 1;
      kv::applied_effects effects{index, timestamp{index.value}, &none};
      effects.sessions = &log[index.value - 1];
      store->apply(effects);
    };
    for (std::uint64_t step = 1; step <= 300; ++step) {
      kv::session_changes changes;
      // Some bytes are also kinds of records.
      const auto any_session = [&] { return dice.below(3) << 56 | 'K' << 8 | dice.below(4); };
      if (dice.chance(1, 3)) {
        auto& part = changes.parts.emplace_back();
        part.session = any_session();
        part.opened = timestamp{step};
        part.floor = dice.below(9);
      }
      for (auto holds = dice.below(3); holds > 0; --holds)
        changes.holds.push_back({any_session(), "k" + std::to_string(dice.below(5)), timestamp{dice.chance(1, 3) ? 0 : step}});
      if (dice.chance(1, 5)) changes.forgotten.push_back(any_session());
      log.push_back(changes);
      expected.take(changes);
      apply_next();
      if (dice.chance(1, 8)) store->checkpoint({});
      if (dice.chance(1, 40)) store->write_out();
      if (dice.chance(1, 6)) CAF_REQUIRE(!disk->flush());
      if (dice.chance(1, 15)) {
        store.reset();
        disk->lose_unsynced();
        store = open_store(disk, limits);
        deaths_with_less += store->applied_index().value < log.size() ? 1 : 0;
        while (store->applied_index().value < log.size()) apply_next();
      }
      const auto found = store->load_sessions();
      CAF_REQUIRE(found.has_value());
      CAF_REQUIRE_EQUAL(described(*found), expected.text());
    }
  }
  CAF_CHECK_GREATER(deaths_with_less, 100u);
}
