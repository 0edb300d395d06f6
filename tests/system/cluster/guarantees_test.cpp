// The promises of docs/start/guarantees.md on five real nodes with three replicas, where partitions have different leaders and
// logs, and no node has all of them. All loads run side by side while a node is killed, a node is paused, and all are killed.
#define CAF_SUITE system_guarantees
#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "tests/checkers/counter_checker.hpp"
#include "tests/support/cluster/partition_probe.hpp"
#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/loads/append_load.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/recorded_load.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds patience(90'000);
// Outlasts a restart of all nodes, so that clients retry the writes that it has interrupted.
constexpr milliseconds timeout(60'000);
// Outlasts that restart too, also on a busy machine.
constexpr milliseconds session_ttl(20'000);

// Repeats a step on its own thread and connection. The step returns whether it got anywhere.
class repeater {
 public:
  repeater(const cluster& nodes, std::function<bool(client::client&)> step)
      : db_(connect_or_fail(nodes.endpoints(), timeout)), thread_([this, step = std::move(step)](const std::stop_token& stop) {
          for (load_pace pace(10, milliseconds(200)); !stop.stop_requested(); pace.rest(), pause_briefly())
            steps_ += step(db_) ? 1 : 0;
        }) {}

  bool wait_for_steps(int count) const {
    const load_pace::full_speed hurried;
    return eventually(patience, [&, goal = steps_ + count] { return steps_ >= goal; });
  }
  void stop() { thread_ = {}; }

 private:
  client::client db_;
  std::atomic<int> steps_ = 0;
  std::jthread thread_;
};

// An addition that is applied twice, or after a definite error, leaves a gap in the numbers.
class counter_load {
 public:
  bool step(client::client& db) {
    const auto began = history_now();
    const auto added = db.add({.key = key_});
    if (added) history_.answered.push_back({added->number, began, history_now()});
    if (!added && is_outcome_unknown(added.error().code)) ++history_.unknown;
    return added.has_value();
  }
  std::string violation(client::client& db) const {
    return find_violation(history_, std::stoll(must(db.get(get_of(key_))).value.str())).value_or("");
  }

 private:
  std::string key_ = "counter";
  counter_history history_;
};

// Checks that a watch of all keys keeps the order of commits, and has each revision of the keys that are never deleted.
class watch_load {
 public:
  explicit watch_load(client::client& db) : watch_(db.watch({.prefix = "", .order = client::watch_order::all})) {
    take(watch_.sync());
  }

  bool step() { return take(watch_.next(milliseconds(100))); }
  // Requires that the writers have ended.
  std::string violation(client::client& db) {
    take(watch_.sync());
    for (const auto& item : must(db.scan_by_prefix("")).items)
      if (is_never_deleted(item.key) && counts_[item.key] != item.revision + 1) note(item.key + " lacks its last changes");
    return wrong_;
  }

 private:
  static bool is_never_deleted(const std::string& key) {
    return key.starts_with("register-") || key.starts_with("list-") || key == "counter";
  }

  void note(const std::string& what) {
    if (wrong_.empty()) wrong_ = what;
  }

  bool take(const result<client::watch_batch>& batch) {
    if (!batch || batch->is_reset) {
      note(batch ? "the watch has started over" : batch.error().message);
      return false;
    }
    for (const auto& change : batch->changes) {
      if (change.modified < newest_) note(change.key + " came after a later commit");
      newest_ = change.modified;
      if (is_never_deleted(change.key) && change.revision != counts_[change.key]++)
        note(change.key + " has a gap or a repetition at revision " + std::to_string(change.revision));
    }
    return !batch->changes.empty();
  }

  client::watch watch_;
  timestamp newest_;
  std::map<std::string, std::int64_t> counts_;
  std::string wrong_;
};

// One of the programs that take turns at a lock. Each writes its token in a transaction that requires the lock.
class lock_load {
 public:
  bool step(client::client& db) {
    auto held = db.lock("turns", {.wait = milliseconds(2'000)});
    if (!held) return false;
    std::uint64_t before = 0;
    const auto write = [&](client::transaction& open) -> std::optional<error> {
      if (auto lost = open.require("turns", held->token())) return lost;
      const auto found = open.get(get_of("token"));
      if (!found) return found.error();
      before = found->is_found ? std::stoull(found->value.str()) : 0;
      open.set_at_commit(set_of("token", std::to_string(held->token().value)));
      return std::nullopt;
    };
    if (!db.run_transaction(write)) return false;
    if (before >= held->token().value) wrong_ = "a holder has written after one whose token is not lower";
    if (held->unlock() && db.run_transaction(write)) wrong_ = "a former holder has written";
    return true;
  }
  const std::string& violation() const { return wrong_; }

 private:
  std::string wrong_;
};

// Sets one short-lived key after the other, and keeps reading those that it has seen expire.
class expiry_load {
 public:
  bool step(client::client& db) {
    const auto key = "expiring-" + std::to_string(++made_);
    if (!db.set({.key = key, .value = "v", .expires = std::chrono::milliseconds(100)})) return false;
    const auto is_gone = [&] {
      const auto found = db.get(get_of(key));
      return found && !found->is_found;
    };
    if (!eventually(patience, is_gone, milliseconds(20))) wrong_ = key + " does not expire";
    expired_.push_back(get_of(key));
    const auto answers = db.get_many(expired_);
    for (std::size_t i = 0; i < answers.size(); ++i)
      if (answers[i] && answers[i]->is_found) wrong_ = expired_[i].key + " is seen again";
    return true;
  }
  const std::string& violation() const { return wrong_; }

 private:
  int made_ = 0;
  std::vector<kv::get_request> expired_;
  std::string wrong_;
};

// A program whose session has a lock, and keys in many partitions.
class session_holder {
 public:
  explicit session_holder(const cluster& nodes)
      : db_(must(client::client::connect({.endpoints = nodes.endpoints(),
                                          .timeout = timeout,
                                          .connect_timeout = timeout,
                                          .session = {.ttl = session_ttl}}))),
        lock_(must(db_.lock("kept"))) {
    for (int i = 0; i < keys; ++i) must(db_.session().set(set_of("session-" + std::to_string(i), "here")));
  }

  static void check_alive(client::client& other) {
    CAF_CHECK_EQUAL(count_keys(other), keys);
    const auto taken = other.lock("kept");
    CAF_CHECK(!taken && taken.error().code == errc::aborted);
  }
  void end_and_check(client::client& other) {
    CAF_REQUIRE(!db_.session().end().has_value());
    CAF_CHECK_EQUAL(count_keys(other), 0);
    CAF_CHECK(must(other.lock("kept")).token() > lock_.token());
  }

 private:
  static constexpr int keys = 32;

  static int count_keys(client::client& db) { return static_cast<int>(must(db.scan_by_prefix("session-")).items.size()); }

  client::client db_;
  client::held_lock lock_;
};

void require_spread_partitions(const cluster& nodes) {
  const auto are_spread = [&] {
    const auto seen = nodes.view(1);
    return seen && seen->has_leader_everywhere() && seen->led().size() == 5 &&
           !std::ranges::all_of(seen->partitions, &partition_view::is_hosted);
  };
  CAF_REQUIRE(eventually(patience, are_spread, milliseconds(100)));
}

// Restores each moment in turn, and compares the keys with those that a watch has seen then.
void check_restores(const std::string& archive, const std::vector<timestamp>& moments, const recorded_load& recorded) {
  cluster other({.nodes = 1});
  other.start_all_and_wait();
  auto db = connect_or_fail(other.endpoints(), timeout);
  // Backups leave out the keys of sessions, and the short-lived keys have expired since.
  const auto is_left_out = [](const auto& one) {
    return one.first.starts_with("session-") || one.first.starts_with("expiring-");
  };
  for (const auto moment : moments) {
    const auto said = other.run_cli(
        1, {"--timeout", "60s", "restore", archive, "by", "prefix", "", "as", "of", std::to_string(moment.value), "yes"});
    if (said.status != 0) CAF_FAIL(said.error);
    auto expected = recorded.at(moment, kv::durability::persistent);
    std::erase_if(expected, is_left_out);
    CAF_CHECK_GREATER(expected.size(), 20u);
    recorded_load::state found;
    for (const auto& item : must(db.scan_by_prefix("")).items) found[item.key] = item.value.str();
    std::vector<std::pair<std::string, std::string>> differing;
    std::ranges::set_symmetric_difference(expected, found, std::back_inserter(differing));
    if (!differing.empty()) CAF_ERROR("as of " << moment.value << ", the restored " << differing.front().first << " differs");
  }
}

}  // namespace

CAF_TEST(five nodes with three replicas keep every promise while one or all of them fail) {
  cluster nodes({.nodes = 5, .node_arguments = {"--election-timeout", "1000"}});
  nodes.start_all_and_wait();
  require_spread_partitions(nodes);
  auto db = connect_or_fail(nodes.endpoints(), timeout);
  recorded_load recorded(nodes.endpoints(), {}, /*is_paced=*/true);
  watch_load watched(db);
  partition_probe probe(nodes.endpoints());
  session_holder holder(nodes);
  const auto held_since = steady_clock::now();

  register_load registers(nodes.endpoints(), {.clients = 3, .timeout = timeout});
  append_load appends(nodes.endpoints(), {.clients = 3});
  counter_load counter;
  lock_load first_locker, second_locker;
  expiry_load expiring;
  registers.start();
  appends.start();
  repeater others[] = {{nodes, [&](auto& own) { return counter.step(own); }},
                       {nodes, [&](auto& own) { return first_locker.step(own); }},
                       {nodes, [&](auto& own) { return second_locker.step(own); }},
                       {nodes, [&](auto& own) { return expiring.step(own); }},
                       {nodes, [&](auto&) { return watched.step(); }}};

  const temporary_directory folder;
  const auto archive = folder.path().string();
  const auto back_up = [&](int node) {
    const auto said = nodes.run_cli(node, {"--timeout", "60s", "backup", archive, "keep", "14d"});
    if (said.status != 0) CAF_FAIL(said.error);
  };
  std::vector<timestamp> moments;
  const auto check_service = [&](int running) {
    CAF_REQUIRE(probe.wait_until_all_serve(patience).has_value());
    moments.push_back(must(db.read_clock()));
    CAF_REQUIRE(registers.wait_for_answers(100, patience));
    CAF_REQUIRE(appends.wait_for_commits(20, patience));
    for (const auto& load : others) CAF_REQUIRE(load.wait_for_steps(3));
    session_holder::check_alive(db);
    back_up(running);
  };
  CAF_REQUIRE(appends.wait_for_commits(20, patience));
  back_up(1);

  CAF_MESSAGE("a node is killed");
  const int killed = nodes.busiest_leader();
  const int paused = killed % nodes.size() + 1;
  nodes.kill(killed);
  check_service(paused);
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(killed, patience).value_or(""), "");

  CAF_MESSAGE("another node is paused");
  nodes.pause(paused);
  check_service(killed);
  // Only the renewals can have kept the session for so long.
  std::this_thread::sleep_until(held_since + 2 * session_ttl);
  nodes.resume(paused);
  check_service(paused);

  CAF_MESSAGE("all nodes are killed, and one stays down");
  nodes.kill_all();
  for (int node = 1; node <= nodes.size(); ++node)
    if (node != killed) nodes.start(node);
  check_service(paused);
  holder.end_and_check(db);

  registers.stop();
  appends.stop();
  for (auto& load : others) load.stop();
  recorded.stop();
  CAF_MESSAGE(recorded.changes() << " changes; appends: " << appends.summary());
  CAF_CHECK_EQUAL(joined(registers.violations(db)), "");
  CAF_CHECK_EQUAL(appends.violation(db), "");
  CAF_CHECK_EQUAL(counter.violation(db), "");
  CAF_CHECK_EQUAL(watched.violation(db), "");
  CAF_CHECK_EQUAL(first_locker.violation(), "");
  CAF_CHECK_EQUAL(second_locker.violation(), "");
  CAF_CHECK_EQUAL(expiring.violation(), "");
  check_restores(archive, moments, recorded);
}
