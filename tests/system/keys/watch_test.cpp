// Watches beside writing clients, while nodes are killed, stopped and suspended: each change is reported once, in order, as its
// writer was answered, and all together give the state. KAHUNA_WATCH_SECONDS: the least duration.
#define CAF_SUITE system_watch
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "core/base/clocks/hlc.hpp"
#include "core/base/prng.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna::testing;
namespace client = kahuna::client;
namespace kv = kahuna::kv;
using kahuna::timestamp;

namespace {

constexpr int writers = 4;
constexpr int buckets = 4;
constexpr std::int64_t expiry_ms = 300;
constexpr milliseconds wait_max(60'000);

std::chrono::seconds chosen_length() {
  const char* given = std::getenv("KAHUNA_WATCH_SECONDS");
  return std::chrono::seconds(given != nullptr ? std::max(1, std::atoi(given)) : 0);
}

// --- clients that write -------------------------------------------------------------------------------------------

// An answered write, which watches must match.
struct answered_write {
  std::string key;
  kv::change_kind kind = kv::change_kind::set;
  std::int64_t revision = kv::no_revision;
  std::string value;
  timestamp modified;
};

// Writes to keys of its own.
class writer {
 public:
  writer(std::vector<std::string> endpoints, int number)
      : connection_(connect_or_fail(std::move(endpoints))), number_(number) {}
  ~writer() { stop(); }
  writer(const writer&) = delete;
  writer& operator=(const writer&) = delete;

  void start() {
    thread_ = std::thread([this] {
      while (!should_stop_) {
        write();
        pause_briefly(milliseconds(1));
      }
    });
  }
  void stop() {
    should_stop_ = true;
    if (thread_.joinable()) thread_.join();
  }

  std::size_t acknowledged() const { return acknowledged_; }

  // After stop().
  const std::vector<answered_write>& answered() const { return answered_; }
  const std::set<std::string>& unknown_values() const { return unknown_values_; }
  const std::set<std::string>& unknown_deletions() const { return unknown_deletions_; }
  // Commits of two keys in two buckets.
  const std::vector<timestamp>& transactions() const { return transactions_; }

 private:
  std::string key_in(std::uint64_t bucket, std::uint64_t keys = 3) {
    return "w/" + std::to_string(bucket) + "/" + std::to_string(number_) + "-" + std::to_string(dice_.below(keys));
  }
  std::string next_value() { return std::to_string(number_) + "." + std::to_string(++written_); }

  void write() {
    const auto bucket = dice_.below(buckets);
    switch (dice_.below(10)) {
      case 0:
      case 1:
        return erase(key_in(bucket));
      case 2:
        return write_two(key_in(bucket), key_in((bucket + 1) % buckets));
      case 3:
        return set(key_in(bucket), expiry_ms);
      case 4:
        // Not a change: watches see it when the key expires.
        static_cast<void>(connection_.extend({.key = key_in(bucket, 1), .expires = std::chrono::milliseconds(expiry_ms)}));
        return;
      default:
        return set(key_in(bucket), 0);
    }
  }

  void note(answered_write write) {
    answered_.push_back(std::move(write));
    ++acknowledged_;
  }

  void set(const std::string& key, std::int64_t expires_ms) {
    const auto value = next_value();
    const auto done = connection_.set({.key = key, .value = value, .expires = std::chrono::milliseconds(expires_ms)});
    if (done)
      note({key, kv::change_kind::set, done->revision, value, done->modified});
    else if (is_outcome_unknown(done.error().code))
      unknown_values_.insert(value);
  }

  void erase(const std::string& key) {
    const auto done = connection_.erase({.key = key});
    if (done && done->is_deleted)
      note({key, kv::change_kind::deleted, done->revision, "", done->modified});
    else if (!done && is_outcome_unknown(done.error().code))
      unknown_deletions_.insert(key);
  }

  void write_two(const std::string& one, const std::string& other) {
    const auto value = next_value();
    std::optional<std::int64_t> revisions[2];
    const auto committed = connection_.run_transaction([&](client::transaction& t) -> std::optional<kahuna::error> {
      const auto answers = t.run({kv::set_request{.key = one, .value = value}, kv::set_request{.key = other, .value = value}});
      if (!answers) return answers.error();
      for (int i = 0; i < 2; ++i) revisions[i] = std::get<kv::set_response>((*answers)[static_cast<std::size_t>(i)]).revision;
      return std::nullopt;
    });
    if (committed) {
      note({one, kv::change_kind::set, *revisions[0], value, committed->modified});
      note({other, kv::change_kind::set, *revisions[1], value, committed->modified});
      transactions_.push_back(committed->modified);
    } else if (is_outcome_unknown(committed.error().code)) {
      unknown_values_.insert(value);
    }
  }

  client::client connection_;
  int number_;
  kahuna::prng dice_{static_cast<std::uint64_t>(number_) + 1};
  std::uint64_t written_ = 0;
  std::atomic<std::size_t> acknowledged_{0};
  std::atomic<bool> should_stop_{false};
  std::vector<answered_write> answered_;
  std::set<std::string> unknown_values_;
  std::set<std::string> unknown_deletions_;
  std::vector<timestamp> transactions_;
  std::thread thread_;
};

// --- clients that watch -------------------------------------------------------------------------------------------

struct told_change {
  kv::key_change change;
  std::size_t batch = 0;
};

struct watcher_options {
  client::watch_query query;
  bool goes_on_anew = false;  // sometimes continues its watch in a new one
  milliseconds rest{0};       // after every batch
};

class watcher {
 public:
  watcher(std::vector<std::string> endpoints, std::string name, watcher_options options)
      : connection_(connect_or_fail(std::move(endpoints), wait_max)),
        name_(std::move(name)),
        options_(std::move(options)),
        reading_(connection_.watch(options_.query)) {
    take(reading_.sync());  // later changes are reported
    thread_ = std::thread([this] { watch(); });
  }
  ~watcher() { end(); }
  watcher(const watcher&) = delete;
  watcher& operator=(const watcher&) = delete;

  // Returns when everything acknowledged was reported.
  void end() {
    should_stop_ = true;
    if (thread_.joinable()) thread_.join();
  }

  const std::string& name() const { return name_; }
  const client::watch_query& query() const { return options_.query; }
  std::size_t count() const { return count_; }
  // After end().
  const std::vector<told_change>& told() const { return told_; }
  const std::string& failure() const { return failure_; }

 private:
  void watch() {
    while (!should_stop_ && failure_.empty()) {
      take(reading_.next(milliseconds(100)));
      if (options_.goes_on_anew && batches_ % 20 == 19 && !position_.stamps.empty()) go_on_anew();
      if (options_.rest.count() != 0) pause_briefly(options_.rest);
    }
    if (failure_.empty()) take(reading_.sync());
  }

  void go_on_anew() {
    auto query = options_.query;
    query.with_state = false;
    query.after = query.order == client::watch_order::all ? client::watch_position(position_.moment()) : position_;
    reading_ = connection_.watch(query);
    ++batches_;
  }

  void take(const kahuna::result<client::watch_batch>& batch) {
    if (!batch) {
      failure_ = std::string(to_string(batch.error().code)) + ": " + batch.error().message;
      return;
    }
    if (batch->is_reset) failure_ = "it began anew, though nothing was collected";
    position_ = batch->position;
    if (batch->changes.empty()) return;
    ++batches_;
    for (const auto& change : batch->changes) told_.push_back({change, batches_});
    count_ = told_.size();
  }

  client::client connection_;
  std::string name_;
  watcher_options options_;
  client::watch reading_;
  client::watch_position position_;
  std::size_t batches_ = 0;
  std::vector<told_change> told_;
  std::atomic<std::size_t> count_{0};
  std::atomic<bool> should_stop_{false};
  std::string failure_;
  std::thread thread_;
};

// --- checks -------------------------------------------------------------------------------------------------------

std::string in_words(const kv::key_change& change) {
  static constexpr const char* kinds[] = {"set", "deleted", "expired", "present"};
  return change.key + " r" + std::to_string(change.revision) + " " + kinds[static_cast<std::size_t>(change.kind)] + " at " +
         std::to_string(change.modified.value);
}

// Writers extend only their first key in a bucket.
bool is_extended(const std::string& key) { return key.ends_with("-0"); }

// A key's replayed state.
struct replayed_key {
  bool is_live = false;
  std::int64_t revision = kv::no_revision;
  std::string value;
  std::uint64_t expires_at_ms = 0;  // as set: extensions are not reported
};

class replay {
 public:
  explicit replay(const watcher& by) : by_(by) {
    for (const auto& told : by.told()) take(told);
  }

  const std::map<std::string, replayed_key>& keys() const { return keys_; }
  const std::vector<std::string>& complaints() const { return complaints_; }

 private:
  void complain(const std::string& what) {
    if (complaints_.size() < 10) complaints_.push_back(by_.name() + ": " + what);
  }

  void take(const told_change& told) {
    const auto& change = told.change;
    const bool is_known = keys_.contains(change.key);
    auto& key = keys_[change.key];
    switch (change.kind) {
      case kv::change_kind::present:
        if (is_known) complain(in_words(change) + " came again");
        break;
      case kv::change_kind::set:
        // A watch with state does not know the last revision of absent keys.
        if (change.revision != key.revision + 1 && (is_known || !by_.query().with_state))
          complain(in_words(change) + " came after r" + std::to_string(key.revision));
        break;
      default:
        if (!key.is_live || change.revision != key.revision)
          complain(in_words(change) + " came when r" + std::to_string(key.revision) +
                   (key.is_live ? " was there" : " was gone"));
    }
    const bool is_overdue = key.is_live && key.expires_at_ms != 0 && unix_ms(change.modified) > key.expires_at_ms;
    if (is_overdue && !is_extended(change.key)) complain(in_words(change) + " came, and not that it had expired before");
    key.expires_at_ms = change.expires_at_ms;
    key.is_live = change.kind == kv::change_kind::set || change.kind == kv::change_kind::present;
    key.revision = change.revision;
    key.value = key.is_live ? change.value.str() : "";
    if (change.kind != kv::change_kind::present) check_order(told);
  }

  void check_order(const told_change& told) {
    const auto& change = told.change;
    const bool is_ordered_whole = by_.query().order == client::watch_order::all;
    const auto bucket = is_ordered_whole ? "" : change.key.substr(0, change.key.rfind('/'));
    auto& [stamp, batch] = last_[bucket];
    if (change.modified < stamp) complain(in_words(change) + " came after " + std::to_string(stamp.value));
    if (change.modified == stamp && told.batch != batch) complain(in_words(change) + " was parted from its commit");
    stamp = change.modified;
    batch = told.batch;
  }

  const watcher& by_;
  std::map<std::string, replayed_key> keys_;
  std::map<std::string, std::pair<timestamp, std::size_t>> last_;  // by bucket: last stamp and its batch
  std::vector<std::string> complaints_;
};

std::string in_words(const std::map<std::string, replayed_key>& keys, const std::string& prefix) {
  std::string text;
  for (const auto& [name, key] : keys)
    if (key.is_live && name.starts_with(prefix)) text += name + " r" + std::to_string(key.revision) + " " + key.value + "\n";
  return text;
}

// Acknowledged writes must be reported as answered, others only if their outcome is unknown.
std::vector<std::string> differences(const watcher& by, const std::vector<std::unique_ptr<writer>>& all) {
  std::vector<std::string> found;
  const auto complain = [&](const std::string& what) {
    if (found.size() < 10) found.push_back(by.name() + ": " + what);
  };
  using change_name = std::tuple<std::string, std::int64_t, kv::change_kind>;
  std::map<change_name, const kv::key_change*> told;
  for (const auto& [change, batch] : by.told())
    if (!told.emplace(change_name(change.key, change.revision, change.kind), &change).second)
      complain(in_words(change) + " was told twice");
  std::set<std::string> unknown_values, unknown_deletions;
  for (const auto& one : all) {
    unknown_values.insert(one->unknown_values().begin(), one->unknown_values().end());
    unknown_deletions.insert(one->unknown_deletions().begin(), one->unknown_deletions().end());
    for (const auto& write : one->answered()) {
      const auto at = told.find({write.key, write.revision, write.kind});
      const auto words = write.key + " r" + std::to_string(write.revision) + " at " + std::to_string(write.modified.value);
      if (at == told.end()) {
        complain(words + " was acknowledged and never told");
        continue;
      }
      if (at->second->modified != write.modified || at->second->value.str() != write.value)
        complain(words + " was told as " + in_words(*at->second));
      told.erase(at);
    }
  }
  for (const auto& [name, change] : told) {
    const bool may_be = change->kind == kv::change_kind::expired ||
                        (change->kind == kv::change_kind::set && unknown_values.contains(change->value.str())) ||
                        (change->kind == kv::change_kind::deleted && unknown_deletions.contains(change->key));
    if (!may_be) complain(in_words(*change) + " was told, and never happened");
  }
  return found;
}

// --- disturbances -------------------------------------------------------------------------------------------------

void kill_one(cluster& nodes) {
  const int victim = nodes.busiest_leader();
  nodes.kill(victim);
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, wait_max).value_or(""), "");
}

void suspend_one(cluster& nodes) {
  const int victim = nodes.busiest_leader();
  nodes.pause(victim);
  // The pause itself is tested, and waits for nothing.
  pause_briefly(milliseconds(1500));
  nodes.resume(victim);
  CAF_REQUIRE(nodes.wait_ready(wait_max));
}

void restart_all(cluster& nodes) {
  for (int node = 1; node <= nodes.size(); ++node) {
    CAF_REQUIRE(nodes.stop(node).has_value());
    nodes.start_all_and_wait();
    CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, wait_max).value_or(""), "");
  }
}

}  // namespace

CAF_TEST(every change is told once and in order while nodes fail) {
  cluster nodes;
  nodes.start_all_and_wait();
  std::vector<std::unique_ptr<watcher>> watching;
  const auto watch = [&](const std::string& name, watcher_options options) {
    watching.push_back(std::make_unique<watcher>(nodes.endpoints(), name, std::move(options)));
  };
  const client::watch_query everything{.prefix = "w/", .order = client::watch_order::partition};
  const client::watch_query in_order{.prefix = "w/"};
  CAF_CHECK(in_order.order == client::watch_order::all);
  watch("in order", {.query = in_order});
  watch("in order, again and again", {.query = in_order, .goes_on_anew = true});
  watch("by partition, again and again", {.query = everything, .goes_on_anew = true});
  watch("a slow reader", {.query = everything, .rest = milliseconds(700)});
  std::vector<std::unique_ptr<writer>> writing;
  for (int i = 0; i < writers; ++i) writing.push_back(std::make_unique<writer>(nodes.endpoints(), i));
  for (auto& one : writing) one->start();

  const auto acknowledged = [&] {
    std::size_t sum = 0;
    for (const auto& one : writing) sum += one->acknowledged();
    return sum;
  };
  // Writes and reports continue.
  const auto go_on = [&] {
    const auto written = acknowledged();
    CAF_REQUIRE(eventually(wait_max, [&] { return acknowledged() > written + 100; }));
    for (const auto& one : watching) {
      const auto before = one->count();
      if (eventually(wait_max, [&] { return one->count() > before; })) continue;
      one->end();
      CAF_FAIL(one->name() << " hears nothing more: " << one->failure());
    }
  };
  go_on();
  const auto ends_at = steady_clock::now() + chosen_length();
  void (*const happenings[])(cluster&) = {kill_one, suspend_one, restart_all};
  for (std::size_t i = 0; i < 2 * std::size(happenings) || steady_clock::now() < ends_at; ++i) {
    happenings[i % std::size(happenings)](nodes);
    go_on();
    if (i == 0) {
      auto with_state = in_order;
      with_state.with_state = true;
      watch("with the state", {.query = with_state});
      watch("a bucket with its state", {.query = {.bucket = "w/1", .with_state = true}});
    }
  }
  for (auto& one : writing) one->stop();

  auto reader = connect_or_fail(nodes.endpoints(), wait_max);
  std::map<std::string, replayed_key> state;
  // Constant once nothing is left to expire.
  CAF_REQUIRE(eventually(wait_max, [&] {
    const auto listed = reader.scan_by_prefix("w/", {.is_as_of_now = true});
    if (!listed) return false;
    state.clear();
    bool is_at_rest = true;
    for (const auto& item : listed->items) {
      state[item.key] = {true, item.revision, item.value.str(), 0};
      is_at_rest = is_at_rest && item.expires_at_ms == 0;
    }
    return is_at_rest;
  }));
  for (auto& one : watching) one->end();

  std::size_t expired = 0, transactions = 0;
  for (const auto& one : watching) {
    CAF_CHECK_EQUAL(one->failure(), "");
    const replay replayed(*one);
    CAF_CHECK_EQUAL(joined(replayed.complaints()), "");
    const auto within = one->query().bucket ? *one->query().bucket + "/" : "w/";
    CAF_CHECK_EQUAL(one->name() + "\n" + in_words(replayed.keys(), within), one->name() + "\n" + in_words(state, within));
    if (!one->query().with_state) CAF_CHECK_EQUAL(joined(differences(*one, writing)), "");
  }
  for (const auto& [change, batch] : watching.front()->told()) expired += change.kind == kv::change_kind::expired ? 1 : 0;
  for (const auto& one : writing) transactions += one->transactions().size();
  CAF_MESSAGE(acknowledged() << " writes acknowledged, " << transactions << " transactions, " << watching.front()->count()
                             << " changes told, " << expired << " of them expiries");
  CAF_CHECK_GREATER(expired, 0u);
  CAF_CHECK_GREATER(transactions, 0u);
}

CAF_TEST(a stopped watch continues from its last position) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_or_fail(nodes.endpoints(), wait_max);
  CAF_REQUIRE(kahuna.set(set_of("c/k", "0")).has_value());
  auto reading = kahuna.watch({.key = "c/k", .with_state = true, .with_previous = true});
  const auto state = reading.next(wait_max);
  CAF_REQUIRE(state.has_value() && state->changes.size() == 1);
  CAF_CHECK(state->changes[0].kind == kv::change_kind::present);
  CAF_CHECK_EQUAL(state->changes[0].value.str(), "0");
  reading.stop();

  CAF_REQUIRE(kahuna.set(set_of("c/k", "1")).has_value());
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.start_all_and_wait();
  CAF_REQUIRE(kahuna.erase({.key = "c/k"}).has_value());
  auto again = kahuna.watch({.key = "c/k", .after = state->position, .with_previous = true});
  const auto missed = again.sync();
  CAF_REQUIRE(missed.has_value());
  CAF_REQUIRE_EQUAL(missed->changes.size(), 2u);
  const auto& [set, deleted] = std::tie(missed->changes[0], missed->changes[1]);
  CAF_CHECK(set.kind == kv::change_kind::set && set.value.str() == "1" && set.revision == 1);
  CAF_CHECK(set.previous && set.previous->value && set.previous->value->str() == "0");
  CAF_CHECK(deleted.kind == kv::change_kind::deleted && deleted.revision == 1);
}

CAF_TEST(a cluster that is formed anew resets the watches of its predecessor) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_or_fail(nodes.endpoints(), wait_max);
  for (const auto space : {kv::durability::persistent, kv::durability::ephemeral})
    for (const std::string key : {"c/kept", "c/gone"})
      CAF_REQUIRE(kahuna.set({.key = key, .value = "1", .space = space}).has_value());
  const auto lock = kahuna.lock("lock");
  CAF_REQUIRE(lock.has_value());
  auto open = kahuna.watch({.bucket = "c", .with_state = true});
  auto ephemeral = kahuna.watch({.bucket = "c", .space = kv::durability::ephemeral, .with_state = true});
  const auto state = open.next(wait_max);
  CAF_REQUIRE(state.has_value() && state->changes.size() == 2);
  const auto ephemeral_state = ephemeral.next(wait_max);
  CAF_REQUIRE(ephemeral_state.has_value() && ephemeral_state->changes.size() == 2);

  nodes.kill(1);
  std::filesystem::remove_all(nodes.data_directory(1));
  nodes.start_all_and_wait();
  // Waits for the list of changes: without earlier writes it refuses every position.
  CAF_REQUIRE(eventually(wait_max, [&] { return kahuna.lock("new").has_value(); }));
  CAF_REQUIRE(kahuna.set(set_of("c/kept", "1")).has_value());
  // Returns the keys known from the watch. It may have read the state before the set above, and then reports that as a change.
  const auto known_after_reset = [](client::watch& watch) {
    std::set<std::string> known;
    const auto batch = watch.sync();
    CAF_REQUIRE(batch.has_value());
    CAF_CHECK(batch->is_reset);
    for (const auto& change : batch->changes) known.insert(change.key);
    return known;
  };
  CAF_CHECK(known_after_reset(open) == std::set<std::string>{"c/kept"});
  CAF_CHECK(known_after_reset(ephemeral).empty());
  // A program that was stopped meanwhile.
  const auto late = kahuna.watch({.bucket = "c", .after = state->position}).next(wait_max);
  CAF_REQUIRE(!late.has_value());
  CAF_CHECK(late.error().code == kahuna::errc::history_collected);
  const auto everything = kahuna.watch({.bucket = "c", .after = client::watch_position(timestamp{1})}).next(wait_max);
  CAF_CHECK(everything.has_value() && everything->changes.size() == 1);
  CAF_CHECK(eventually(wait_max, [&] { return lock->is_lost(); }));
}
