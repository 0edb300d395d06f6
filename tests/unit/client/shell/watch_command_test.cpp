// Output and end of a watch.
#define CAF_SUITE watch_command
#include "client/shell/watch_command.hpp"
#include "cli/signals.hpp"

#include <atomic>
#include <csignal>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace std::chrono_literals;

namespace {

kv::key_change change(kv::change_kind kind, std::string key, std::int64_t revision) {
  kv::key_change made;
  made.kind = kind;
  made.key = std::move(key);
  made.revision = revision;
  if (kind == kv::change_kind::set || kind == kv::change_kind::present) made.value = "v" + std::to_string(revision);
  return made;
}

// `upto` 0: no position yet.
client::watch_batch batch(std::vector<kv::key_change> changes, std::uint64_t upto) {
  client::watch_batch made;
  made.changes = std::move(changes);
  if (upto != 0) made.position = client::watch_position(timestamp{upto});
  return made;
}

// As the shell prints them; in JSON with the lines for programs.
std::string shown(std::vector<outcome> lines, output_format format = output_format::console) {
  std::string text;
  for (auto& line : lines) text += format_answer({"watch", std::nullopt, std::move(line), 0ms}, {format});
  return text;
}

}  // namespace

CAF_TEST(each change is printed on a line) {
  watch_report report({.name = "k"});
  auto replaced = change(kv::change_kind::set, "k", 3);
  replaced.previous = kv::replaced_version{2, shared_bytes("old")};
  CAF_CHECK_EQUAL(
      shown(report.take(batch({change(kv::change_kind::set, "k", 2), replaced, change(kv::change_kind::deleted, "k", 3),
                               change(kv::change_kind::expired, "a\nb", 4)},
                              9),
                        5ms)),
      "r2 set k v2\nr3 set k v3 was r2 old\nr3 deleted k\nr4 expired a\\nb\n");
  CAF_CHECK_EQUAL(report.changes(), 4u);
  CAF_CHECK(!report.is_over(1h));
}

CAF_TEST(the state does not count as changes and json marks its end) {
  watch_report report({.name = "k", .with_state = true, .limit = 1});
  CAF_CHECK_EQUAL(shown(report.take(batch({change(kv::change_kind::present, "k", 2)}, 9), 5ms), output_format::json),
                  R"({"op":"watch","status":"is","key":"k","value":"v2","revision":2,"modified":"0","elapsed_ms":0.0})"
                  "\n"
                  R"({"op":"watch","status":"current","modified":"9","elapsed_ms":0.0})"
                  "\n");
  CAF_CHECK_EQUAL(report.changes(), 0u);
  CAF_CHECK(!report.is_over(5ms));
  CAF_CHECK_EQUAL(
      shown(report.take(batch({change(kv::change_kind::set, "k", 3), change(kv::change_kind::set, "k", 4)}, 12), 6ms)),
      "r3 set k v3\n");
  CAF_CHECK(report.is_over(6ms));
}

CAF_TEST(no position is printed before the state is complete) {
  watch_report report({.kind = kv::watched_kind::prefix, .with_state = true});
  CAF_CHECK_EQUAL(report.take(batch({change(kv::change_kind::present, "a", 2)}, 0), 5ms).size(), 1u);
  CAF_CHECK(report.take(batch({}, 0), 3s).empty());
  CAF_CHECK_EQUAL(report.take(batch({change(kv::change_kind::present, "b", 2)}, 9), 4s).size(), 2u);
}

CAF_TEST(json output has the position after a second without changes) {
  watch_report report({.name = "k"});
  const auto current_at = [&](std::uint64_t upto, std::chrono::milliseconds now) {
    return shown(report.take(batch({}, upto), now), output_format::json).contains(R"("status":"current")");
  };
  CAF_CHECK(!current_at(5, 10ms));
  CAF_CHECK_EQUAL(report.take(batch({change(kv::change_kind::set, "k", 2)}, 9), 500ms).size(), 1u);
  CAF_CHECK(!current_at(9, 1499ms));
  CAF_CHECK(current_at(9, 1500ms));
  CAF_CHECK(!current_at(9, 20s));  // nothing new
  CAF_CHECK(current_at(10, 20s));
  CAF_CHECK(!current_at(11, 29s));
  CAF_CHECK(current_at(11, 30s));
  CAF_CHECK_EQUAL(shown(report.take(batch({}, 99), 60s)), "");
}

CAF_TEST(a watch of a lock says when it is free) {
  watch_report report({.kind = kv::watched_kind::lock, .name = "db", .with_state = true, .limit = 2});
  CAF_CHECK(report.take(batch({}, 0), 100ms).empty());
  CAF_CHECK_EQUAL(shown(report.take(batch({}, 5), 200ms)), "free\n");
  CAF_CHECK(report.take(batch({}, 6), 9s).empty());
  auto taken = change(kv::change_kind::set, "db", 0);
  taken.holders = {{timestamp{7}, "worker-1"}, {timestamp{8}, ""}};
  CAF_CHECK_EQUAL(shown(report.take(batch({taken}, 8), 10s)), "held 7 worker-1\nheld 8\n");
  CAF_CHECK_EQUAL(shown(report.take(batch({change(kv::change_kind::deleted, "db", 0)}, 9), 11s)), "free\n");
  CAF_CHECK(report.is_over(11s));
}

CAF_TEST(a lock that is free at the beginning does not count as a change) {
  watch_report report({.kind = kv::watched_kind::lock, .name = "db", .with_state = true});
  CAF_CHECK_EQUAL(shown(report.take(batch({change(kv::change_kind::deleted, "db", 0)}, 5), 1ms)), "free\n");
  CAF_CHECK_EQUAL(report.changes(), 0u);
  report.take(batch({change(kv::change_kind::deleted, "db", 0)}, 6), 2ms);
  CAF_CHECK_EQUAL(report.changes(), 1u);
}

CAF_TEST(a watch that begins anew says so) {
  watch_report report({.name = "k", .with_state = true});
  CAF_CHECK_EQUAL(report.take(batch({change(kv::change_kind::present, "k", 1)}, 5), 1ms).size(), 2u);
  auto anew = batch({change(kv::change_kind::present, "k", 7)}, 50);
  anew.is_reset = true;
  CAF_CHECK_EQUAL(shown(report.take(std::move(anew), 9ms)), "reset\nr7 is k v7\n");
  CAF_CHECK_EQUAL(report.changes(), 0u);
}

CAF_TEST(a watch ends after its time) {
  watch_report report({.name = "k", .for_ms = 1050});
  CAF_CHECK(!report.is_over(1049ms));
  CAF_CHECK(report.is_over(1050ms));
  CAF_CHECK(report.timeout(0ms) == 100ms);
  CAF_CHECK(report.timeout(1000ms) == 50ms);
  CAF_CHECK(report.timeout(2000ms) == 0ms);
}

CAF_TEST(a watch of a prefix tells changes in the order of commits) {
  const auto query = query_of({.kind = kv::watched_kind::prefix, .name = "a/", .from = timestamp{5}, .latest = true});
  CAF_CHECK(query.prefix == "a/");
  CAF_CHECK(!query.key && !query.bucket && !query.lock);
  CAF_CHECK(query.order == client::watch_order::all);
  CAF_CHECK(query.after == client::watch_position(timestamp{5}));
  CAF_CHECK(query.latest && !query.with_state);
  CAF_CHECK(!query_of({.name = "a"}).after);
}

// Outside, Ctrl-C releases the program's locks before it ends.
CAF_TEST(a second Ctrl C has its usual effect if the watch has not stopped) {
  static std::atomic<int> taken_outside{0};
  struct sigaction outside{};
  struct sigaction before{};
  outside.sa_handler = [](int) { ++taken_outside; };
  CAF_REQUIRE_EQUAL(::sigaction(SIGINT, &outside, &before), 0);
  {
    static std::atomic<std::int64_t> now_ms{0};
    watch_signals signals([] { return now_ms.load(); });
    ::raise(SIGINT);
    now_ms += 500;
    ::raise(SIGINT);  // the same Ctrl-C
    CAF_CHECK(signals.look() == watch_wish::stop);
    CAF_CHECK_EQUAL(taken_outside.load(), 0);
    ++now_ms;
    ::raise(SIGINT);
    CAF_CHECK_EQUAL(taken_outside.load(), 1);
  }
  ::raise(SIGINT);
  CAF_CHECK_EQUAL(taken_outside.load(), 2);
  ::sigaction(SIGINT, &before, nullptr);
}
