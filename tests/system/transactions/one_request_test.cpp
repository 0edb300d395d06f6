// Transactions in one request, lists of operations and scripts, on real nodes: in one turn, and under locks.
#define CAF_SUITE system_one_request
#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "client/client.hpp"
#include "client/internal/answers.hpp"
#include "core/base/prng.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/scripts/script_model.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

cluster& started(cluster& nodes) {
  if (!nodes.is_running(1)) nodes.start_all_and_wait();
  return nodes;
}

// Here all keys are in one log. The tests use different keys.
cluster& one_log() {
  static cluster nodes({.node_arguments = slow_elections});
  return started(nodes);
}

// Heartbeats go before requests. On a busy machine, those of 16 logs at the usual rate leave a sanitized node no time.
cluster& many_logs() {
  static cluster nodes({.node_arguments = {"--election-timeout", "3000", "--heartbeat-interval", "500ms", "--logs", "own"}});
  return started(nodes);
}

client::client connect_to(const cluster& nodes) { return connect_or_fail(nodes.endpoints(), milliseconds(30'000)); }

template <class Test>
void on_both(const Test& test) {
  for (auto* nodes : {&one_log(), &many_logs()}) {
    auto db = connect_to(*nodes);
    test(db);
  }
}

std::string stored(client::client& db, const std::string& key) {
  const auto found = db.get({.key = key});
  CAF_REQUIRE(found.has_value());
  return found->is_found ? found->value.str() : "absent";
}

// The outcome, and then each value of the result or the message.
std::string words_of(const result<kv::script_response>& ran) {
  if (!ran) return std::string(to_string(ran.error().code)) + ": " + ran.error().message;
  std::string words(to_string(ran->outcome));
  if (ran->is_result_omitted) words += " omitted";
  for (const auto& value : ran->result)
    if (value.type != kv::script_type::array)
      words += ' ' + (value.type == kv::script_type::string ? value.text.str() : std::to_string(value.number));
  return ran->message.empty() ? words : words + ": " + ran->message;
}

std::string run(client::client& db, const std::string& text) { return words_of(db.run_script({.text = text})); }

// As a node does it for a caller of the HTTP API.
result<kv::script_response> run_as(client::client& db, std::uint64_t number, std::uint32_t tries, const std::string& text) {
  const client::submit_options how{.origin =
                                       client::request_origin{.client = 77, .number = number, .floor = 1, .tries = tries}};
  return client::wait_for<result<kv::script_response>>(
      [&](auto done) { db.submit_script({.text = text}, how, std::move(done)); });
}

std::vector<kv::step_operation> transfer(const std::string& from, const std::string& to, std::int64_t amount) {
  return {kv::add_request{.key = from, .amount = -amount, .min = 0}, kv::add_request{.key = to, .amount = amount}};
}

}  // namespace

CAF_TEST(a list of operations is done as a whole or not at all) {
  on_both([](client::client& db) {
    CAF_REQUIRE(db.set({.key = "from", .value = "10"}).has_value());
    auto operations = transfer("from", "to", 7);
    operations.emplace_back(kv::get_request{.key = "to"});
    operations.emplace_back(kv::delete_request{.key = "never set"});
    const auto done = db.run_and_commit(operations);
    CAF_REQUIRE(done && done->is_done());
    CAF_CHECK_EQUAL(std::get<kv::add_response>(done->answers.at(0)).number, 3);
    const auto& own = std::get<kv::get_response>(done->answers.at(2));
    CAF_CHECK_EQUAL(own.value.str(), "7");
    CAF_CHECK(own.modified == done->modified && std::get<kv::add_response>(done->answers.at(1)).modified == done->modified);
    for (const auto* key : {"from", "to"}) CAF_CHECK(db.get({.key = key})->modified == done->modified);

    std::swap(operations[0], operations[1]);
    const auto refused = db.run_and_commit(operations);
    CAF_REQUIRE(refused.has_value());
    CAF_CHECK(refused->refused == 1u && refused->modified == timestamp{});
    CAF_CHECK_EQUAL(stored(db, "from") + ' ' + stored(db, "to"), "3 7");

    CAF_REQUIRE(db.set({.key = "word", .value = "ten"}).has_value());
    const auto failed = db.run_and_commit(transfer("from", "word", 1));
    CAF_CHECK(!failed && failed.error().code == errc::invalid_argument);
    CAF_CHECK_EQUAL(stored(db, "from"), "3");
  });
}

CAF_TEST(a script sees buckets and history and ephemeral keys) {
  on_both([](client::client& db) {
    CAF_CHECK_EQUAL(run(db, "SET `q/1` 3 SET `q/2` 4 SET old 1 RETURN 0"), "committed 0");
    CAF_CHECK_EQUAL(run(db, "SET old 2 SET `q/3` 5 DELETE `q/1` LET all = GET BY BUCKET q RETURN all"), "committed 4 5");
    CAF_CHECK_EQUAL(run(db, "LET now = GET old LET first = GET old AT 0 RETURN [now, first]"), "committed 2 1");
    CAF_CHECK_EQUAL(run(db, "ESET passing 8 SET lasting 9 RETURN 0"), "committed 0");
    CAF_CHECK_EQUAL(run(db, "LET e = EGET passing LET p = GET lasting RETURN e + p"), "committed 17");
    CAF_CHECK_EQUAL(run(db, "SCAN BY PREFIX `q/`"), "committed 4 5");
    CAF_CHECK_EQUAL(run(db, "ESET passing 0 SET lasting 0 THROW 'no'"), "thrown: no");
    CAF_CHECK_EQUAL(run(db, "LET e = EGET passing LET p = GET lasting RETURN e + p"), "committed 17");
    CAF_CHECK(run(db, "SET lasting 0 GET old AS OF 99999999999999").starts_with("failed: "));
    CAF_CHECK(run(db, "SET lasting 0 IF").starts_with("invalid: "));
    CAF_CHECK_EQUAL(stored(db, "lasting"), "9");
  });
}

CAF_TEST(random scripts do what a model does) {
  on_both([](client::client& db) {
    prng dice(chosen_seed(53));
    script_store model;
    const auto began = steady_clock::now();
    for (int round = 0; round < 400; ++round) {
      // A node forgets an absent ephemeral key after 30 s, and the model does not. A slow run therefore changes its names.
      const auto r = "r" + std::to_string((steady_clock::now() - began) / std::chrono::seconds(15));
      const random_script_options any{{r + "a", r + "b", r + "q/1", r + "q/2", r + "q/3", r + "r/1"}, {r + "q", r + "r"}};
      // In one log, these run in one turn.
      const random_script_options plain{any.keys, {}, false};
      const auto script = draw_script(dice, round % 2 == 0 ? any : plain);
      const auto expected = summary_of(run_model(script, model));
      const auto ran = db.run_script(script.step);
      const auto found = ran ? summary_of(*ran) : words_of(ran);
      if (found != expected) CAF_FAIL(script.step.text.str() << "\ngives " << found << "\nand not " << expected);
    }
    for (const auto& [name, expected] : model) {
      const auto found = db.get({.key = name.second, .space = name.first});
      CAF_REQUIRE(found.has_value());
      CAF_CHECK_EQUAL(found->is_found ? found->value.str() : "absent", expected.value.value_or("absent"));
      if (found->is_found) CAF_CHECK(found->revision == expected.revision && (found->expires_at_ms != 0) == expected.expires);
    }
  });
}

CAF_TEST(a script cannot move the clock ahead) {
  auto db = connect_to(one_log());
  const auto words = run(db, "LET now = current_time() FOR i IN 1..1000 DO GET moved AS OF now + i * 400 END");
  CAF_CHECK(words.starts_with("failed: ") && words.contains("future"));
}

CAF_TEST(a repeated script gets its first answer) {
  on_both([](client::client& db) {
    std::uint64_t number = 0;
    // Reading a bucket makes a script take locks.
    for (const std::string more : {"", "LET none = GET BY BUCKET nothing "}) {
      CAF_CHECK_EQUAL(run(db, "SET counted 0 SET gate 0 RETURN 0"), "committed 0");
      const auto count = more + "LET n = GET counted SET counted n + 1 RETURN n + 1";
      const auto first = run_as(db, ++number, 1, count);
      const auto again = run_as(db, number, 2, count);
      CAF_CHECK_EQUAL(words_of(first), "committed 1");
      CAF_CHECK(first && again && *first == *again);
      CAF_CHECK(words_of(run_as(db, number, 3, count + " + 1")).starts_with("invalid_argument: a different request"));

      // A late copy must not commit after the caller has heard that the script threw.
      const auto gated = more + "LET open = GET gate IF open == 0 THEN THROW 'closed' END SET counted 100";
      CAF_CHECK_EQUAL(words_of(run_as(db, ++number, 2, gated)), "thrown: closed");
      CAF_REQUIRE(db.set({.key = "gate", .value = "1"}).has_value());
      CAF_CHECK_EQUAL(words_of(run_as(db, number, 1, gated)), "thrown: closed");

      const auto wordy =
          more + "LET n = GET counted SET counted n + 1 LET s = 'x' FOR i IN 1..15 DO LET s = concat(s, s) END RETURN s";
      CAF_CHECK_EQUAL(words_of(run_as(db, ++number, 1, wordy)), "committed " + std::string(32 << 10, 'x'));
      CAF_CHECK_EQUAL(words_of(run_as(db, number, 2, wordy)), "committed omitted");
      CAF_CHECK_EQUAL(stored(db, "counted"), "2");
    }
  });
}

CAF_TEST(it waits for a lock until its timeout) {
  auto db = connect_to(one_log());
  // Only a younger transaction waits, and ages are compared in milliseconds.
  const auto now = std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  client::transaction_options older{.timeout = milliseconds(60'000)};
  older.began_at = timestamp_at(static_cast<std::uint64_t>(now.count() - 1'000));
  auto holder = db.begin(older);
  CAF_REQUIRE(holder && holder->set({.key = "held", .value = "5"}).has_value());
  const auto late = run_as(db, 100, 1, "BEGIN (timeout=200ms, autoCommit=true) SET held 0 END");
  CAF_CHECK(!late && late.error().code == errc::aborted);

  auto waiting = std::async(std::launch::async,
                            [&] { return db.run_and_commit(transfer("held", "freed", 5), {.timeout = milliseconds(30'000)}); });
  CAF_CHECK(waiting.wait_for(milliseconds(300)) == std::future_status::timeout);
  CAF_REQUIRE(holder->commit().has_value());
  const auto done = waiting.get();
  CAF_CHECK(done && done->is_done());
  CAF_CHECK_EQUAL(stored(db, "held") + ' ' + stored(db, "freed"), "0 5");
}

CAF_TEST(each bound is refused and nothing is written) {
  auto db = connect_to(one_log());
  const auto check = [&](const kv::script_step& script, const std::string& beginning, const std::string& limit) {
    const auto words = words_of(db.run_script(script));
    if (!words.starts_with(beginning) || !words.contains(limit)) CAF_ERROR(words.substr(0, 300) << " lacks " << limit);
  };
  const std::string begin = "BEGIN (timeout=30000, autoCommit=true) SET bounded 1 ";
  const auto doubled = [&](int times) {
    return begin + "LET s = 'x' FOR i IN 1.." + std::to_string(times) + " DO LET s = concat(s, s) END ";
  };
  std::string names;
  for (int i = 0; i < 256; ++i) names += " GET k" + std::to_string(i);
  std::vector<kv::script_parameter> parameters;
  for (int i = 0; i < 257; ++i) parameters.push_back({"p" + std::to_string(i), "v"});
  check({begin + std::string(64 << 10, ' ') + "END"}, "invalid_argument", "65536");
  check({begin + "END", parameters}, "invalid_argument", "256");
  check({begin + names + " END"}, "invalid", "256");
  check({begin + "LET x = " + std::string(300, '(') + '1' + std::string(300, ')') + " END"}, "invalid", "256");
  check({begin + "FOR i IN 1..9999 DO FOR j IN 1..9999 DO LET x = j END END END"}, "failed", "steps");
  check({doubled(30) + "END"}, "failed", "memory");
  check({doubled(21) + "RETURN s END"}, "failed", "result");
  check({doubled(21) + "SET bounded s RETURN 0 END"}, "failed", "1048576");
  check({doubled(20) + "SET b1 s SET b2 s SET b3 s RETURN 0 END"}, "failed", "what a transaction writes");
  CAF_CHECK_EQUAL(stored(db, "bounded"), "absent");
}

CAF_TEST(transfers of all forms keep their sum while leaders are killed) {
  constexpr std::uint64_t accounts = 5;
  cluster nodes;
  nodes.start_all_and_wait();
  auto db = connect_to(nodes);
  const auto account = [](std::uint64_t number) { return "account" + std::to_string(number); };
  for (std::uint64_t i = 0; i < accounts; ++i) CAF_REQUIRE(db.set({.key = account(i), .value = "100"}).has_value());

  // Each transfer counts itself in the same transaction.
  std::atomic<bool> is_over = false;
  std::atomic<std::int64_t> committed = 0;
  std::atomic<std::int64_t> failed = 0;
  const auto count = [&](const auto& done) { !done ? ++failed : committed += done->is_done() ? 1 : 0; };
  const auto work = [&](std::uint64_t number) {
    prng dice(number);
    while (!is_over) {
      const auto first = dice.below(accounts);
      const auto from = account(first);
      const auto to = account((first + 1 + dice.below(accounts - 1)) % accounts);
      auto operations = transfer(from, to, 30);
      operations.emplace_back(kv::add_request{.key = "transfers"});
      if (number % 3 == 0) {
        count(db.run_and_commit(operations, {.timeout = milliseconds(30'000)}));
      } else if (number % 3 == 1) {
        count(
            db.run_script({"BEGIN (timeout=30000, autoCommit=true) "
                           "LET a = GET @from IF a < 30 THEN THROW 'poor' END LET b = GET @to LET n = GET transfers "
                           "SET @from a - 30 SET @to b + 30 SET transfers n + 1 END",
                           {{"from", from}, {"to", to}}}));
      } else if (auto open = db.begin();
                 open && open->lock({{.key = from}, {.key = to}, {.key = "transfers"}}) == std::nullopt) {
        for (const auto& operation : operations) open->add_at_commit(std::get<kv::add_request>(operation));
        const auto done = open->commit();
        done ? ++committed : failed += done.error().code == errc::aborted || done.error().code == errc::unavailable ? 0 : 1;
      }
    }
  };
  CAF_REQUIRE(db.set({.key = "transfers", .value = "0"}).has_value());
  std::vector<std::thread> workers;
  for (std::uint64_t number = 0; number < 12; ++number) workers.emplace_back(work, number);
  const auto go_on = [&] {
    const auto goal = committed + 200;
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return committed >= goal; }));
  };
  for (int round = 0; round < 3; ++round) {
    go_on();
    const auto leader = nodes.busiest_leader();
    nodes.kill(leader);
    go_on();
    nodes.start_all_and_wait();
  }
  is_over = true;
  for (auto& worker : workers) worker.join();

  std::int64_t sum = 0;
  for (std::uint64_t i = 0; i < accounts; ++i) {
    const auto balance = std::stoll(stored(db, account(i)));
    CAF_CHECK_GREATER_OR_EQUAL(balance, 0);
    sum += balance;
  }
  CAF_CHECK_EQUAL(sum, 500);
  CAF_CHECK_EQUAL(failed.load(), 0);
  CAF_CHECK_GREATER(committed.load(), 100);
  CAF_CHECK_EQUAL(stored(db, "transfers"), std::to_string(committed.load()));
}

CAF_TEST(long scripts change no leader) {
  // Other work on this machine must change no leader.
  const bool is_shared = !asserts_times() && !is_sanitized;
  cluster nodes({.node_arguments = is_shared ? slow_elections : std::vector<std::string>()});
  nodes.start_all_and_wait();
  const auto terms = nodes.settled_terms();
  auto db = connect_to(nodes);
  // Each ends only at a bound: of steps by computing, of steps by copying, and of memory.
  const std::vector<std::string> longest{
      "FOR i IN 1..9999 DO FOR j IN 1..9999 DO LET x = j END END",
      "LET s = 'x' FOR i IN 1..21 DO LET s = concat(s, s) END FOR i IN 1..9999 DO LET t = upper(s) END",
      "FOR i IN 1..9999 DO LET all = split('" + std::string(60'000, ',') + "', ',') END"};
  std::atomic<bool> is_over = false;
  std::atomic<int> ended = 0;
  std::vector<std::thread> callers;
  callers.reserve(16);
  for (std::size_t number = 0; number < 16; ++number)
    callers.emplace_back([&, number] {
      const auto text =
          "BEGIN (timeout=30000) SET long" + std::to_string(number) + " 1 " + longest[number % longest.size()] + " END";
      while (!is_over) ended += run(db, text).starts_with("failed") ? 1 : 0;
    });
  auto slowest = std::chrono::steady_clock::duration{};
  // The load outlasts several election timeouts. A busy machine gets more time to end enough scripts.
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  const auto more = std::chrono::seconds(asserts_times() ? 0 : 110);
  for (int done = 0; std::chrono::steady_clock::now() < (done < 10 || ended < 16 ? end + more : end); ++done) {
    const auto began = std::chrono::steady_clock::now();
    CAF_CHECK_EQUAL(run(db, "SET short 1 RETURN 1"), "committed 1");
    slowest = std::max(slowest, std::chrono::steady_clock::now() - began);
    std::this_thread::sleep_for(milliseconds(20));
  }
  is_over = true;
  for (auto& caller : callers) caller.join();
  CAF_MESSAGE(ended.load() << " long scripts ended; the slowest short one took " << slowest / milliseconds(1) << " ms");
  CAF_CHECK_GREATER_OR_EQUAL(ended.load(), 16);
  CAF_CHECK(slowest < time_limit(std::chrono::seconds(2)));
  CAF_CHECK(nodes.settled_terms() == terms);
}

CAF_TEST(a script and a list of operations can require a lock) {
  on_both([](client::client& db) {
    auto held = db.lock("fence").value();
    const auto token = held.token();
    const auto fenced = [&](const std::string& more) {
      return words_of(
          db.run_script({"STRICT ADD 'fenced/n' 1 REQUIRE fence @token " + more, {{"token", std::to_string(token.value)}}}));
    };
    const auto listed = [&] {
      return db.run_and_commit({kv::add_request{.key = "fenced/n"}, kv::require_request{kv::lock_key("fence"), token}});
    };
    const std::string under_locks = "GET BY BUCKET fenced RETURN 7";
    CAF_CHECK_EQUAL(fenced("RETURN 7"), "committed 7");
    CAF_CHECK_EQUAL(fenced(under_locks), "committed 7");
    CAF_CHECK(listed().value().is_done());
    CAF_REQUIRE(db.unlock("fence", token).has_value());
    CAF_CHECK(fenced("RETURN 7").starts_with("lost: "));
    CAF_CHECK(fenced(under_locks).starts_with("lost: "));
    CAF_CHECK(listed().error().code == errc::lost);
    CAF_CHECK(run(db, "REQUIRE fence 1").starts_with("lost: "));
    CAF_CHECK_EQUAL(stored(db, "fenced/n"), "3");
    CAF_CHECK(!held.wait_while_sure(milliseconds(60'000)));
    CAF_CHECK(held.is_lost());
  });
}

CAF_TEST(a script can keep the expiry and the session of a key) {
  on_both([](client::client& db) {
    CAF_REQUIRE(db.session().set({.key = "kept/own", .value = "1"}).has_value());
    CAF_REQUIRE(db.set({.key = "kept/timed", .value = "1", .expires = std::chrono::milliseconds(3'600'000)}).has_value());
    const auto expiry = db.get({.key = "kept/timed"}).value().expires_at_ms;
    CAF_CHECK_EQUAL(run(db,
                        "SET 'kept/own' 2 KEEPTTL ADD 'kept/own' 1 SET 'kept/timed' 2 KEEPTTL EX 1s SET 'kept/new' 2 KEEPTTL "
                        "EX 1h RETURN 1"),
                    "committed 1");
    CAF_CHECK(db.get({.key = "kept/timed"}).value().expires_at_ms == expiry);
    CAF_CHECK(db.get({.key = "kept/new"}).value().expires_at_ms != 0);
    CAF_CHECK_EQUAL(stored(db, "kept/own"), "3");
    CAF_REQUIRE(!db.session().end());
    CAF_CHECK_EQUAL(stored(db, "kept/own"), "absent");
  });
}

CAF_TEST(lists with an end and in reverse order show own writes and span partitions) {
  const auto names = [](const result<client::key_list>& list) {
    std::string all;
    for (const auto& item : list.value().items) all += item.key.substr(item.key.find('/') + 1) + ' ';
    return all + (list->has_more ? "more" : "end");
  };
  on_both([&](client::client& db) {
    for (const auto space : {kv::durability::persistent, kv::durability::ephemeral}) {
      for (const auto* key : {"range/1", "range/2", "range/3", "range/3/a", "range/4", "range/5/b", "range/6"})
        CAF_REQUIRE(db.set({.key = key, .value = "v", .space = space}).has_value());
      CAF_CHECK_EQUAL(
          names(db.scan_by_prefix("range/", {.space = space, .limit = 4, .before = "range/6", .is_reversed = true})),
          "5/b 4 3/a 3 more");
      CAF_CHECK_EQUAL(names(db.scan_by_prefix("range/", {.space = space, .after = "range/2", .before = "range/4"})),
                      "3 3/a end");
      auto open = db.begin({.timeout = milliseconds(60'000)}).value();
      CAF_REQUIRE(open.erase({.key = "range/4", .space = space}).has_value());
      CAF_REQUIRE(open.set({.key = "range/5", .value = "v", .space = space}).has_value());
      CAF_CHECK_EQUAL(names(open.get_by_bucket("range", {.space = space, .limit = 3, .after = "range/1", .is_reversed = true})),
                      "6 5 3 more");
      CAF_REQUIRE(open.commit().has_value());
      CAF_CHECK(db.erase_by_prefix("range/", space).value() == 7);
    }
    CAF_CHECK(!db.erase_by_prefix("").has_value());
  });
}
