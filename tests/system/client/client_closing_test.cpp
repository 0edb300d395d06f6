// No call of the C++ client waits forever when the client is closed or a callback misbehaves, and no error hides a write that
// was applied.
#define CAF_SUITE system_client_closing
#include "caf/test/unit_test.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "client/access.hpp"
#include "client/client.hpp"
#include "client/client_actor.hpp"
#include "tests/support/callers/many_clients.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna::testing;

namespace {

// Keeps the client's thread in a callback while this object lives.
class held_thread {
 public:
  explicit held_thread(kahuna::client::client& db) {
    const auto is_held = std::make_shared<std::promise<void>>();
    db.submit(kahuna::kv::get_request{.key = "k"}, [is_held, until = may_continue_.get_future().share()](const auto&) {
      is_held->set_value();
      until.wait();
    });
    is_held->get_future().wait();
  }

 private:
  std::promise<void> may_continue_;  // its destructor ends the wait
};

// Makes the calls that are not operations on keys, and returns how many of them were not refused at once.
int unrefused_calls(kahuna::client::client& closed) {
  const auto left = std::make_shared<std::atomic<int>>(8);
  const auto count = [left](const auto& answer) { *left -= !answer && answer.error().code == kahuna::errc::unavailable; };
  closed.submit_inspection(std::nullopt, count);
  closed.submit_transfer(0, "n1", count);
  closed.submit_merge(count);
  closed.submit_change(kahuna::routing::remove_member{"n1"}, nullptr, count);
  closed.submit_drain("n1", {}, nullptr, count);
  closed.submit_access({}, count);
  closed.submit_list({kahuna::client::list_kind::scan, "", {}}, count);
  closed.submit_begin({}, count);
  return *left;
}

}  // namespace

CAF_TEST(a closed client refuses the calls of an operator) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  many_clients clients({.endpoints = nodes.endpoints()});
  clients.connect(1);
  auto& closed = *clients.all.front();
  {
    // The actor outlives close(), for example while it ends the client's session.
    const held_thread held(closed);
    closed.close();
    CAF_CHECK_EQUAL(unrefused_calls(closed), 0);
  }
  CAF_REQUIRE(eventually(std::chrono::seconds(60), [&] { return clients.system.registry().running() == 0; }));
  CAF_CHECK_EQUAL(unrefused_calls(closed), 0);
}

CAF_TEST(an inspection that a close cuts short does not report silent nodes as down) {
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints(), .timeout = std::chrono::seconds(60)});
  CAF_REQUIRE(kahuna.has_value());
  CAF_REQUIRE(kahuna->inspect_cluster().has_value());
  nodes.pause(nodes.least_leader());
  const auto began = steady_clock::now();
  const auto has_succeeded = std::make_shared<std::promise<bool>>();
  kahuna->submit_load_inspection([has_succeeded](const auto& overview) { has_succeeded->set_value(overview.has_value()); });
  // The other nodes answer the inspection meanwhile.
  for (int write = 0; write < 20; ++write) CAF_REQUIRE(kahuna->set({.key = "k", .value = "v"}).has_value());
  kahuna->close();
  const bool is_answered = has_succeeded->get_future().get();
  // An inspection that has waited for three seconds is complete.
  CAF_CHECK(!is_answered || steady_clock::now() - began >= std::chrono::seconds(3));
}

CAF_TEST(a closed client refuses each unlock) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints()});
  CAF_REQUIRE(kahuna.has_value());
  auto held = kahuna->lock("timed", {.expires = std::chrono::minutes(1)});
  CAF_REQUIRE(held.has_value());
  kahuna->close();
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto unlocked = held->unlock();
    CAF_CHECK(!unlocked && unlocked.error().code == kahuna::errc::unavailable);
  }
}

CAF_TEST(a closed client ends a sync that begins before its actor has stopped) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints()});
  CAF_REQUIRE(kahuna.has_value());
  auto changes = kahuna->watch({.key = "k", .with_state = true});
  CAF_REQUIRE(changes.next().has_value());
  std::optional<held_thread> held(std::in_place, *kahuna);
  kahuna->close();
  auto syncing = std::async(std::launch::async, [&] { return changes.sync(); });
  syncing.wait_for(std::chrono::seconds(1));  // it may also wait for the actor
  held.reset();
  const auto synced = syncing.get();
  CAF_CHECK(!synced && synced.error().code == kahuna::errc::unavailable);
}

CAF_TEST(a client continues after its callbacks have thrown and can be closed) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  std::atomic<int> thrown{0};
  const auto fail = [&](const auto&...) {
    ++thrown;
    throw std::runtime_error("thrown by the program");
  };
  const auto has_thrown = [&](int count) { return eventually(std::chrono::seconds(60), [&] { return thrown >= count; }); };
  many_clients clients({.endpoints = nodes.endpoints(),
                        .timeout = std::chrono::seconds(60),
                        .connection_changed = fail,
                        .session = {.changed = fail}});
  clients.connect(1);
  auto& ended = *clients.all.front();
  CAF_REQUIRE(has_thrown(1));
  ended.submit(kahuna::kv::get_request{.key = "k"}, fail);
  ended.submit_list({kahuna::client::list_kind::scan, "", {}}, fail);
  ended.submit_inspection(std::nullopt, fail);
  ended.submit_access({}, fail);
  ended.submit_script({.text = "RETURN 1"}, {}, fail);
  ended.submit_begin({.is_as_of_now = true}, fail);
  CAF_REQUIRE(has_thrown(7));
  // The session reports that it has opened. The lock is released, since nobody has taken it from the callback.
  ended.submit_lock("l", {}, fail);
  CAF_REQUIRE(has_thrown(9));
  CAF_CHECK(ended.lock("l", {.wait = std::chrono::seconds(60)}).has_value());
  const auto outcome = std::make_shared<std::promise<bool>>();
  ended.submit_transaction(fail, {}, [outcome](const auto& committed) {
    outcome->set_value(!committed && committed.error().message.contains("has thrown"));
  });
  CAF_CHECK(outcome->get_future().get());
  ended.close();
  CAF_REQUIRE(eventually(std::chrono::seconds(60), [&] { return clients.system.registry().running() == 0; }));
  const auto got = ended.get({.key = "k"});
  CAF_CHECK(!got && got.error().code == kahuna::errc::unavailable);
}

CAF_TEST(an actor that is killed answers its requests) {
  many_clients clients({});
  const auto actor = kahuna::client::spawn_client(clients.system, {.endpoints = {"127.0.0.1:" + std::to_string(free_port())}});
  const auto queue = std::make_shared<kahuna::client::submission_queue>();
  const auto is_refused = std::make_shared<std::atomic<bool>>(false);
  queue->waiting.push_back({kahuna::kv::get_request{.key = "k"}, std::chrono::hours(1),
                            [is_refused](const auto& answer) { *is_refused = std::holds_alternative<kahuna::error>(answer); }});
  caf::anon_send(actor, kahuna::client::submissions_waiting{queue});
  caf::anon_send(actor, kahuna::client::client_errand{[actor] { caf::anon_send_exit(actor, caf::exit_reason::kill); }});
  CAF_CHECK(eventually(std::chrono::seconds(60), [&] { return is_refused->load(); }));
}

namespace {

// Each function makes one call, and returns its error.
using outcome = std::optional<kahuna::error>;
using caller = outcome (*)(kahuna::client::client&, const std::string& key);

template <class Value>
outcome error_of(const kahuna::result<Value>& answer) {
  return answer ? std::nullopt : outcome(answer.error());
}

bool is_refusal(const outcome& failure) { return failure && failure->code == kahuna::errc::unavailable; }

// These add 1 to the key.
constexpr std::array<caller, 3> adders{
    [](auto& db, const auto& key) { return error_of(db.add({.key = key})); },
    [](auto& db, const auto& key) {
      return error_of(db.run_and_commit({kahuna::kv::add_request{.key = key}, kahuna::kv::add_request{.key = "twin-" + key}}));
    },
    [](auto& db, const auto& key) {
      return error_of(db.run_transaction([&](auto& transaction) { return error_of(transaction.add({.key = key})); }));
    },
};

// The two transfers undo each other, so they spend most of their time in the pause between two inspections.
constexpr std::array<caller, 9> others{
    [](auto& db, const auto& key) { return error_of(db.get({.key = key})); },
    [](auto& db, const auto&) { return error_of(db.scan_by_prefix("")); },
    [](auto& db, const auto& key) { return error_of(db.watch({.key = key}).next()); },
    [](auto& db, const auto& key) { return error_of(db.watch({.key = key}).sync()); },
    [](auto& db, const auto& key) { return error_of(db.lock(key, {.wait = std::chrono::minutes(10)})); },
    [](auto& db, const auto& key) { return error_of(db.session().set({.key = key, .value = "1"})); },
    [](auto& db, const auto&) { return error_of(db.inspect_cluster()); },
    [](auto& db, const auto&) { return error_of(db.transfer_leader(0, "n1")); },
    [](auto& db, const auto&) { return error_of(db.transfer_leader(0, "n2")); },
};

struct counter {
  std::string key;
  std::int64_t acknowledged = 0;
  std::int64_t unknown = 0;
};

// Calls `db` from many threads, closes it after `delay`, and returns what each adding thread was told. With `awaits_success`,
// the delay begins when an addition has succeeded.
std::vector<counter> close_during_calls(kahuna::client::client& db, const std::string& name, milliseconds delay,
                                        bool awaits_success) {
  std::vector<counter> counters(2 * adders.size());
  std::atomic<bool> is_closed{false};
  std::atomic<bool> has_succeeded{false};
  std::vector<std::jthread> threads;
  for (std::size_t i = 0; i < counters.size(); ++i)
    threads.emplace_back([&, i] {
      auto& own = counters[i];
      own.key = name + "-" + std::to_string(i) + "/count";
      while (!is_closed) {
        const auto failed = adders.at(i % adders.size())(db, own.key);
        own.acknowledged += !failed;
        if (!failed) has_succeeded = true;
        own.unknown += failed && kahuna::is_outcome_unknown(failed->code);
      }
    });
  for (std::size_t i = 0; i < 2 * others.size(); ++i)
    threads.emplace_back([&, i] {
      while (!is_closed) others.at(i % others.size())(db, name + "/other-" + std::to_string(i % others.size()));
    });
  if (awaits_success) CAF_CHECK(eventually(std::chrono::seconds(120), [&] { return has_succeeded.load(); }));
  pause_briefly(delay);
  db.close();
  is_closed = true;
  threads.clear();  // A call that hangs here ends the program by its timeout.
  return counters;
}

}  // namespace

CAF_TEST(calls end while a callback blocks the thread of their client) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto db = kahuna::client::client::connect(
      {.endpoints = nodes.endpoints(), .timeout = std::chrono::seconds(2), .connect_timeout = std::chrono::seconds(60)});
  CAF_REQUIRE(db.has_value());
  constexpr std::array<caller, 4> reads{
      [](auto& db, const auto& key) { return error_of(db.get({.key = key})); },
      [](auto& db, const auto& key) { return error_of(db.get_many({{.key = key}, {.key = key}}).back()); },
      [](auto& db, const auto&) { return error_of(db.scan_by_prefix("")); },
      [](auto& db, const auto& key) { return error_of(db.begin()->get({.key = key})); },
  };
  constexpr std::array<caller, 6> writes{
      [](auto& db, const auto& key) { return error_of(db.add({.key = key})); },
      [](auto& db, const auto& key) { return error_of(db.run_and_commit({kahuna::kv::add_request{.key = key}})); },
      [](auto& db, const auto& key) { return error_of(db.lock(key)); },
      [](auto& db, const auto& key) { return error_of(db.lock(key + "/timed", {.expires = std::chrono::hours(1)})); },
      [](auto& db, const auto& key) { return error_of(db.keep({.key = key, .value = "1"})); },
      [](auto& db, const auto&) { return error_of(db.borrow().erase_by_prefix("other/")); },
  };
  auto open = db->begin();
  CAF_REQUIRE(open.has_value());
  {
    const held_thread held(*db);
    const auto start = [&](caller call) {
      return std::async(std::launch::async, [&db, call] { return call(*db, "blocked"); });
    };
    std::vector<std::pair<kahuna::errc, std::future<outcome>>> calls;
    for (const auto call : reads) calls.emplace_back(kahuna::errc::unavailable, start(call));
    for (const auto call : writes) calls.emplace_back(kahuna::errc::timeout, start(call));
    CAF_CHECK(!open->set({.key = "in_transaction", .value = "1"}));
    for (auto& [code, call] : calls) {
      const auto failure = call.get();  // A call that hangs here ends the program by its timeout.
      CAF_CHECK(failure && failure->code == code && failure->message.contains("thread is blocked"));
    }
  }
  // A write that was reported as failed cannot be committed.
  CAF_CHECK(!open->is_open() && !open->commit());
  // The locks that are granted to calls that have given up are released.
  CAF_CHECK(eventually(std::chrono::seconds(60), [&] { return db->lock("blocked/timed").has_value(); }));
  CAF_CHECK(eventually(std::chrono::seconds(60), [&] { return db->lock("blocked").has_value(); }));
}

CAF_TEST(a client is closed while many threads call it) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto reader = kahuna::client::client::connect({.endpoints = nodes.endpoints(), .timeout = std::chrono::seconds(60)});
  CAF_REQUIRE(reader.has_value());
  many_clients sharing({.endpoints = nodes.endpoints(), .connections = 2});
  std::mt19937_64 random(chosen_seed(1));
  std::int64_t acknowledged = 0;
  for (int round = 0; round < (is_full() ? 200 : 20); ++round) {
    std::optional<kahuna::client::client> separate;
    if (round % 2 == 0)
      separate.emplace(connect_or_fail(nodes.endpoints()));
    else
      sharing.connect(1);
    auto& db = separate ? *separate : *sharing.all.back();
    const auto name = "round-" + std::to_string(round);
    for (const auto& told : close_during_calls(db, name, milliseconds(random() % 400), round < 2)) {
      const auto stored = reader->get({.key = told.key});
      CAF_REQUIRE(stored.has_value());
      const std::int64_t applied = stored->is_found ? std::stoll(std::string(stored->value.view())) : 0;
      CAF_CHECK_GREATER_OR_EQUAL(applied, told.acknowledged);
      CAF_CHECK_LESS_OR_EQUAL(applied, told.acknowledged + told.unknown);
      acknowledged += told.acknowledged;
    }
    for (const auto call : adders) CAF_CHECK(is_refusal(call(db, name)));
    for (const auto call : others) CAF_CHECK(is_refusal(call(db, name)));
    sharing.all.clear();
  }
  CAF_CHECK_GREATER(acknowledged, 0);
}
