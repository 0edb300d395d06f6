// The index of present keys against the versions: through expiries, crashes, snapshots and its migration.
#define CAF_SUITE present_index
#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/base/wrong_index.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/support/index_checks.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

const std::string first_place("\0\0\0\1", 4);

struct logged_entry {
  timestamp stamp;
  std::vector<kv::mutation> mutations{};
  std::vector<kv::removal> removals{};
  std::uint64_t collected_below_ms = 0;
};
using entry_log = std::vector<logged_entry>;

struct indexed_replica {
  explicit indexed_replica(index_limits given, std::size_t gaps_max = 0)
      : limits(given), disk(std::make_shared<memory_store>(gaps_max)) {
    open();
  }

  void open() {
    store = *data_store::open(disk, partition_id{1}, [](const error& e) { CAF_FAIL(e.message); }, {600, 100});
    store->limit_index(limits);
  }
  void apply_next(const entry_log& log) {
    const auto index = store->applied_index() + 1;
    const auto& entry = log.at(index.value - 1);
    store->apply({index, entry.stamp, &entry.mutations, &entry.removals, entry.collected_below_ms});
  }
  void catch_up(const entry_log& log) {
    while (store->applied_index().value < log.size()) apply_next(log);
  }
  void tend() { CAF_REQUIRE(!store->list_older_expiries() && !store->tend_index()); }
  void checkpoint() {
    store->checkpoint({});
    store->write_out();
  }
  // Opens the data as an earlier release has left it.
  void migrate(void (*leave_as_older)(ordered_store&)) {
    checkpoint();
    leave_as_older(*disk);
    open();
  }
  void install_from(indexed_replica& sender) {
    sender.checkpoint();
    const auto view = sender.store->open_snapshot();
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
      const auto piece = view->next(300);
      CAF_REQUIRE(piece.has_value() && !store->stage(is_first, piece->bytes));
      is_last = piece->is_last;
    }
    CAF_REQUIRE(!store->install_staged({{sender.store->applied_index(), term_id{1}}, {}}));
  }

  std::uint64_t digest() {
    store->write_out();
    kv::replica_digest sum;
    for (const auto view = store->open_digest(); !sum.is_done;) CAF_REQUIRE(!view->add_to(sum, 7, 1 << 20));
    return sum.value;
  }
  std::size_t rows(presence kind) { return records(rows_prefix({}, kind)); }
  // The prefix follows the partition's number. Without one, all records of the family count, including that of the progress.
  std::size_t records(const std::string& prefix = {}) {
    store->write_out();
    std::size_t count = 0;
    const auto cursor = disk->cursor(family::index);
    for (cursor->seek(""); cursor->is_valid(); cursor->next())
      count += cursor->key().substr(partition_bytes).starts_with(prefix) ? 1 : 0;
    return count;
  }
  // Writes or erases a record without the data_store.
  void overwrite(family f, const std::string& key, const std::optional<std::string>& record) {
    store->write_out();
    const auto batch = disk->make_batch();
    record ? batch->put(f, key, *record) : batch->erase(f, key);
    CAF_REQUIRE(!disk->write(*batch, persistence::sync::no));
  }
  // How many keys a walk of the present meets, and how many of them are live.
  std::pair<std::size_t, std::size_t> met() const {
    std::pair<std::size_t, std::size_t> counts;
    const auto now = store->applied_stamp();
    CAF_REQUIRE(!store->walk_range({.visible = now, .live_at_ms = unix_ms(now)}, [&](std::string_view, const kv::version* v) {
      ++counts.first;
      counts.second += v != nullptr && v->is_live(unix_ms(now)) ? 1 : 0;
      return kv::version_reader::step{};
    }));
    return counts;
  }

  index_limits limits;
  std::shared_ptr<memory_store> disk;
  std::unique_ptr<data_store> store;
};

std::string name_of(std::uint64_t number) { return "k/" + std::to_string(number); }

// Writes entries as a leader does. Each is a millisecond later.
class random_leader {
 public:
  explicit random_leader(prng& dice) : dice_(dice) {}

  logged_entry next() {
    logged_entry entry{timestamp_at(++now_ms_)};
    entry.collected_below_ms = now_ms_ - 300;
    const auto first = dice_.below(keys);
    for (auto count = dice_.below(4); count > 0; --count) change(name_of((first + 7 * count) % keys), entry);
    return entry;
  }

  std::optional<kv::version> newest_by(const std::string& key, timestamp moment = timestamp{UINT64_MAX}) {
    std::optional<kv::version> found;
    for (const auto& version : versions_[key])
      if (version.created <= moment) found = version;
    return found;
  }
  std::size_t remembered() const {
    return static_cast<std::size_t>(std::ranges::count_if(versions_, [](const auto& key) { return !key.second.empty(); }));
  }

  static constexpr std::uint64_t keys = 60;

 private:
  void change(const std::string& key, logged_entry& entry) {
    auto& versions = versions_[key];
    // A transaction commits with a stamp below that of earlier entries.
    auto stamp = dice_.chance(1, 5) ? entry.stamp - timestamp_at(dice_.below(10)).value : entry.stamp;
    if (!versions.empty()) stamp = std::max(stamp, versions.back().modified + 1);
    const auto expiry = dice_.chance(2, 3) ? unix_ms(stamp) + dice_.between(1, 80) : 0;
    const bool is_live = !versions.empty() && versions.back().is_live(unix_ms(stamp));
    if (dice_.chance(1, 5)) {
      const auto end = versions.end() - (is_live || (!versions.empty() && dice_.chance(1, 3)) ? 1 : 0);
      for (auto v = versions.begin(); v != end; ++v) entry.removals.push_back({key, v->revision, v->is_tombstone});
      versions.erase(versions.begin(), end);
      return;
    }
    if (is_live && dice_.chance(1, 3)) {
      versions.back().modified = stamp;
      versions.back().expires_at_ms = expiry;
    } else if (is_live && dice_.chance(1, 2)) {
      versions.push_back({versions.back().revision, true, stamp, stamp, 0, {}});
    } else {
      const auto revision = versions.empty() ? 0 : versions.back().revision + 1;
      versions.push_back({revision, false, stamp, stamp, expiry, std::string(dice_.below(40), static_cast<char>(now_ms_)),
                          dice_.chance(1, 4)});
    }
    entry.mutations.push_back({key, versions.back()});
  }

  prng& dice_;
  std::uint64_t now_ms_ = 1'000;
  std::map<std::string, std::vector<kv::version>> versions_;  // oldest first
};

void compare_a_walk(const indexed_replica& replica, prng& dice) {
  const auto visible = replica.store->applied_stamp() - timestamp_at(dice.chance(1, 2) ? dice.below(60) : 0).value;
  kv::key_walk asked{.visible = visible,
                     .is_reversed = dice.chance(1, 2),
                     .live_at_ms = unix_ms(visible) + dice.below(10) - dice.below(10),
                     .omits_values = dice.chance(1, 2)};
  if (dice.chance(1, 2)) asked.range.from = name_of(dice.below(random_leader::keys));
  if (dice.chance(1, 2)) asked.range.to = name_of(dice.below(random_leader::keys));
  CAF_REQUIRE_EQUAL(testing::fault_of_walk(*replica.store, asked), "");
}

void compare_lookups(const indexed_replica& replica, random_leader& model, prng& dice) {
  for (std::uint64_t number = 0; number < random_leader::keys; ++number) {
    const auto key = name_of(number);
    CAF_REQUIRE_EQUAL(testing::fault_of_lookup(*replica.store, key, model.newest_by(key)), "");
    const auto moment = replica.store->applied_stamp() - timestamp_at(dice.below(60)).value;
    CAF_REQUIRE(replica.store->latest_by(key, moment).value() == model.newest_by(key, moment));
    auto [found, rest] = replica.store->attempt_latest(key, kv::any_value_bytes);
    // A lookup that other threads cannot finish misses each of its few reads once.
    for (int misses = 0; !found && misses < 8 && rest != nullptr; ++misses) {
      found = rest();
      if (found) break;
      auto again = replica.store->attempt_latest(key, kv::any_value_bytes);
      found = std::move(again.found);
      rest = std::move(again.rest);
    }
    CAF_REQUIRE(found && found->newest == model.newest_by(key));
  }
}

// The log is repeated from the last checkpoint, while the replica goes on with its own work.
void crash(indexed_replica& replica, const entry_log& log, prng& dice) {
  if (dice.chance(2, 3)) CAF_REQUIRE(!replica.disk->flush());
  replica.disk->lose_unsynced();
  replica.open();
  for (; replica.store->applied_index().value < log.size(); replica.apply_next(log))
    if (dice.chance(1, 3)) replica.tend();
}

void run_seed(std::uint64_t seed) {
  prng dice(seed);
  random_leader leader(dice);
  entry_log log;
  const auto limits = [&] { return index_limits{dice.between(1, 12), dice.chance(1, 2) ? std::size_t{400} : 100'000, 20}; };
  // An index without values is found at once, while it is being built, or afterwards.
  const int filled_after = std::array{0, 8, 150}[seed % 3];
  const auto leave_as_older = seed % 2 == 0 ? testing::erase_changes : testing::erase_index;
  indexed_replica one(limits(), dice.below(4)), other(limits(), dice.below(4));
  one.disk->cool(2);
  for (int round = 0; round < 500; ++round) {
    log.push_back(leader.next());
    if (round == 100) one.migrate(leave_as_older);
    if (round == 130) other.migrate(leave_as_older);
    if (round == 100 + filled_after) one.migrate(testing::empty_index);
    if (round == 130 + filled_after) other.migrate(testing::empty_index);
    const bool is_swapped = dice.chance(1, 2);
    auto &sender = is_swapped ? one : other, &receiver = is_swapped ? other : one;
    sender.catch_up(log);
    dice.chance(1, 25) ? receiver.install_from(sender) : receiver.catch_up(log);
    for (auto* replica : {&one, &other}) {
      if (dice.chance(1, 4)) replica->tend();
      if (dice.chance(1, 15)) replica->checkpoint();
      if (dice.chance(1, 40)) crash(*replica, log, dice);
      if (dice.chance(1, 2)) compare_a_walk(*replica, dice);
      if (dice.chance(1, 4)) compare_lookups(*replica, leader, dice);
    }
    if (!dice.chance(1, 20)) continue;
    CAF_REQUIRE_EQUAL(one.digest(), other.digest());
    CAF_REQUIRE_NOT_EQUAL(one.digest(), kv::digest_of_wrong_index);
  }
  for (auto* replica : {&one, &other}) {
    for (int step = 0; step < 500; ++step) replica->tend();
    const auto [met, live] = replica->met();
    CAF_CHECK_EQUAL(met, live);
    CAF_CHECK_EQUAL(replica->rows(presence::present), live);
    CAF_CHECK_GREATER_OR_EQUAL(replica->rows(presence::absent), leader.remembered() - live);
    CAF_CHECK_LESS_OR_EQUAL(replica->rows(presence::absent), leader.remembered());
  }
}

// An entry that sets so many keys at this Unix time.
logged_entry sets_at(std::uint64_t ms, std::uint64_t keys, std::uint64_t expires_at_ms = 0) {
  logged_entry entry{timestamp_at(ms)};
  for (std::uint64_t i = 0; i < keys; ++i)
    entry.mutations.push_back({name_of(i), {0, false, entry.stamp, entry.stamp, expires_at_ms, "v"}});
  return entry;
}

// Leaves k/0 deleted, k/1 expired and k/2 present.
entry_log set_then_deleted_and_expired() {
  const auto later = timestamp_at(2'000);
  entry_log log{sets_at(1'000, 3), {later, {{"k/0", {0, true, later, later, 0, {}}}}}};
  log[0].mutations[1].version.expires_at_ms = 1'500;
  return log;
}

}  // namespace

CAF_TEST(reads by the index agree with a model and with the versions) {
  for (std::uint64_t seed = 1; seed <= 18; ++seed) run_seed(seed);
}

CAF_TEST(a missing index is built in slices) {
  indexed_replica replica(index_limits{10, 1'000});
  replica.catch_up({sets_at(1'000, 35)});
  replica.migrate(testing::erase_index);
  CAF_CHECK_EQUAL(replica.records(), 0u);
  CAF_CHECK(!replica.store->index_built_percent());
  for (const std::size_t rows : {10, 20, 30, 35}) {
    replica.tend();
    CAF_CHECK_EQUAL(replica.store->index_built_percent().has_value(), rows < 35);
    CAF_CHECK_EQUAL(replica.records(), rows + 1);
    CAF_CHECK_EQUAL(replica.met().second, 35u);
    replica.checkpoint();
    replica.open();
  }
}

CAF_TEST(keys that expire together leave in slices though their history is collected) {
  indexed_replica replica(index_limits{10, 1'000});
  entry_log log{sets_at(1'000, 35, 2'000), {timestamp_at(1'999)}};
  replica.catch_up(log);
  replica.tend();
  CAF_CHECK_EQUAL(replica.store->next_indexed_expiry(), timestamp_at(2'000));
  for (const std::size_t rows : {25, 15, 5, 0}) {
    log.push_back({.stamp = timestamp_at(60'000), .collected_below_ms = 50'000});
    replica.catch_up(log);
    CAF_CHECK_EQUAL(replica.met().first, rows);
  }
}

CAF_TEST(an older view uses the index as long as the names of departed keys are known) {
  indexed_replica replica(index_limits{100, 500});
  entry_log log{sets_at(1'000, 40)};
  const auto met_at = [&](std::uint64_t ms) {
    std::size_t met = 0;
    CAF_REQUIRE(!replica.store->walk_range({.visible = timestamp_at(ms), .live_at_ms = ms}, [&](auto, const kv::version*) {
      ++met;
      return kv::version_reader::step{};
    }));
    return met;
  };
  for (std::uint64_t i = 0; i < 30; ++i) {
    const auto stamp = timestamp_at(1'001 + i);
    log.push_back({stamp, {{name_of(i), {0, true, stamp, stamp, 0, {}}}}});
  }
  replica.catch_up(log);
  CAF_CHECK_EQUAL(met_at(1'030), 10u);
  CAF_CHECK_EQUAL(met_at(1'027), 13u);
  CAF_CHECK_EQUAL(met_at(1'005), 40u);
}

CAF_TEST(a verification finds a row that is missing or wrong or has no version) {
  const auto digest_after = [](const std::string& name, const std::optional<index_row>& row) {
    indexed_replica replica(index_limits{});
    replica.catch_up({sets_at(1'000, 20)});
    const auto key = row_key(first_place, presence::present, name);
    replica.overwrite(family::index, key, row ? std::optional(encode_index_row(key, *row)) : std::nullopt);
    return replica.digest();
  };
  // A healthy index adds nothing, so that a replica which has none yet has the same digest.
  indexed_replica older(index_limits{});
  older.catch_up({sets_at(1'000, 20)});
  older.migrate(testing::erase_index);
  const auto healthy = older.digest();
  auto row = index_row_of(sets_at(1'000, 1).mutations.front().version);
  CAF_CHECK_EQUAL(digest_after("k/5", row), healthy);
  CAF_CHECK_EQUAL(digest_after("k/5", std::nullopt), kv::digest_of_wrong_index);
  for (const auto* stray : {"a", "k/55", "z"}) CAF_CHECK_EQUAL(digest_after(stray, row), kv::digest_of_wrong_index);
  ++row.value_bytes;
  CAF_CHECK_EQUAL(digest_after("k/5", row), kv::digest_of_wrong_index);
}

CAF_TEST(a verification compares values and the rows of absent keys) {
  const auto log = set_then_deleted_and_expired();
  const auto digest_after = [&](presence kind, const std::string& name, const std::optional<index_row>& row) {
    indexed_replica replica(index_limits{});
    replica.catch_up(log);
    replica.tend();
    const auto key = row_key(first_place, kind, name);
    replica.overwrite(family::index, key, row ? std::optional(encode_index_row(key, *row)) : std::nullopt);
    return replica.digest();
  };
  auto present = index_row_of(log[0].mutations[2].version, 1);
  auto deleted = index_row_of(log[1].mutations[0].version);
  const auto healthy = digest_after(presence::present, "k/2", present);
  CAF_CHECK_NOT_EQUAL(healthy, kv::digest_of_wrong_index);
  CAF_CHECK_EQUAL(digest_after(presence::absent, "k/0", deleted), healthy);
  CAF_CHECK_EQUAL(digest_after(presence::absent, "k/2", deleted), healthy);
  CAF_CHECK_EQUAL(digest_after(presence::absent, "k/7", deleted), kv::digest_of_wrong_index);
  for (const auto* name : {"k/0", "k/1"})
    CAF_CHECK_EQUAL(digest_after(presence::absent, name, std::nullopt), kv::digest_of_wrong_index);
  ++deleted.version.revision;
  CAF_CHECK_EQUAL(digest_after(presence::absent, "k/0", deleted), kv::digest_of_wrong_index);
  present.version.value = "w";
  CAF_CHECK_EQUAL(digest_after(presence::present, "k/2", present), kv::digest_of_wrong_index);
}

CAF_TEST(once the index is filled the present reads no version) {
  const auto log = set_then_deleted_and_expired();
  indexed_replica replica(index_limits{1, 1'000});
  replica.catch_up(log);
  replica.tend();
  replica.migrate(testing::empty_index);
  CAF_CHECK_EQUAL(replica.records(), 2u);
  int slices = 0;
  do {
    replica.tend();
    replica.checkpoint();
    replica.open();
    CAF_REQUIRE_EQUAL(testing::fault_of_index(*replica.store), "");
  } while (++slices < 10 && replica.store->index_built_percent());
  CAF_CHECK_EQUAL(slices, 4);

  for (const auto* name : {"k/0", "k/1", "k/2", "k/3"})
    for (const bool is_tombstone : {false, true})
      replica.overwrite(family::main, version_key(first_place, name, 0, is_tombstone), "damaged");
  const auto& store = *replica.store;
  CAF_CHECK(store.latest("k/0").value() == log[1].mutations[0].version);
  CAF_CHECK_EQUAL(store.latest_within("k/1", 0).value().newest.value().expires_at_ms, 1'500u);
  CAF_CHECK(store.latest("k/2").value() == log[0].mutations[2].version);
  CAF_CHECK(store.latest_by("k/2", store.applied_stamp()).value() == log[0].mutations[2].version);
  CAF_CHECK(!store.latest("k/3").value());
  const auto listed = testing::live_keys(store, {.visible = store.applied_stamp(), .live_at_ms = 2'000}, 2'000).value();
  CAF_CHECK(listed.size() == 1 && listed.front().value == "v");
  CAF_CHECK(!store.at_revision("k/2", 0).has_value());
}

CAF_TEST(on a tight disk the index is filled without values) {
  indexed_replica replica(index_limits{});
  replica.catch_up({sets_at(1'000, 1)});
  replica.migrate(testing::empty_index);
  replica.store->spare_disk_while([] { return true; });
  replica.tend();
  CAF_CHECK(!replica.store->index_built_percent());
  CAF_CHECK_EQUAL(replica.store->latest_within("k/0", 0).value().omitted_bytes, 1u);
  CAF_CHECK_EQUAL(testing::fault_of_index(*replica.store), "");
  replica.overwrite(family::main, version_key(first_place, "k/0", 0, false), "damaged");
  CAF_CHECK(!replica.store->latest("k/0").has_value());
}

CAF_TEST(a rescue reads the versions though their rows are damaged) {
  indexed_replica replica(index_limits{});
  replica.catch_up({sets_at(1'000, 3)});
  replica.overwrite(family::index, row_key(first_place, presence::present, "k/1"), "damaged");
  const auto unread = replica.store->latest("k/1");
  CAF_REQUIRE(!unread.has_value());
  CAF_CHECK(unread.error().code == errc::data_corrupted && unread.error().message.contains("k/1"));
  replica.store->read_without_index();
  CAF_CHECK_EQUAL(replica.store->latest("k/1").value().value().value.str(), "v");
  CAF_CHECK_EQUAL(replica.met().second, 3u);
}

CAF_TEST(a deleted key without history loses its row when it is forgotten) {
  const std::string key(kv::mode_key);
  const auto stamp = timestamp_at(1'000);
  indexed_replica replica(index_limits{});
  replica.catch_up({{stamp, {{key, {3, true, stamp, stamp, 0, {}}}}}, {stamp + 1, {}, {{key, 3, true}}}});
  CAF_CHECK(!replica.store->latest(key).value());
}

CAF_TEST(a row has all fields and notices damage) {
  const index_row row{{INT64_MAX, false, timestamp_at(5'000), timestamp_at(6'000), 1, {}, true}, 16 << 20};
  const auto record = encode_index_row("key", row);
  CAF_CHECK(decode_index_row("key", record).value() == row);
  CAF_CHECK(!decode_index_row("other key", record).has_value());
  CAF_CHECK_EQUAL(encode_index_row("key", index_row_of(sets_at(1'000, 1).mutations.front().version)).size(), 14u);
}
