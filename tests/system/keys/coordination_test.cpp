// Sessions, locks and elections as users see them, by the client library and by shells, while leaders and these shells are
// killed or stopped. KAHUNA_LOCK_ROUNDS: how often a holder is stopped.
#define CAF_SUITE system_coordination
#include "caf/test/unit_test.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <regex>
#include <sstream>
#include <thread>

#include "client/election.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/terminal.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
namespace client = kahuna::client;
namespace kv = kahuna::kv;
using kahuna::errc;
using kahuna::timestamp;
using nlohmann::json;

namespace {

constexpr milliseconds wait_max(40'000);

client::client connect_to(const cluster& nodes) { return connect_or_fail(nodes.endpoints(), milliseconds(30'000)); }

int lock_rounds() {
  const char* given = std::getenv("KAHUNA_LOCK_ROUNDS");
  return given != nullptr ? std::max(1, std::atoi(given)) : 3;
}

#define CHECK_MATCHES(shell, pattern) \
  if (!(shell).shows_match(pattern, wait_max)) CAF_ERROR("nothing like [" << (pattern) << "] in\n" << (shell).output())

// A program with sessions and locks, which can be stopped and killed.
class shell_program {
 public:
  explicit shell_program(const cluster& nodes)
      : terminal_({cli_program(), "--connect", endpoints_of(nodes)}, {{"TERM", "xterm-256color"},
                                                                      {"INPUTRC", "/dev/null"},
                                                                      {"KAHUNA_HISTORY", "/dev/null"},
                                                                      {"LANG", "C.UTF-8"},
                                                                      {"NO_COLOR", "1"}}) {}

  void type(const std::string& command) {
    if (!terminal_.shows("> ", wait_max)) CAF_ERROR("no prompt in\n" << terminal_.output());
    terminal_.type(command + "\r");
    if (!terminal_.shows(command + "\r", wait_max)) CAF_ERROR("no echo of " << command << " in\n" << terminal_.output());
  }
  void check(const std::string& command, const std::string& pattern) {
    type(command);
    CHECK_MATCHES(terminal_, pattern);
  }
  // Returns the token.
  timestamp lock(const std::string& what) {
    type("lock " + what);
    CHECK_MATCHES(terminal_, "\nlocked [0-9]+ [0-9.]+ms\r\n");
    const auto& output = terminal_.output();
    const auto at = output.rfind("\nlocked ");
    CAF_REQUIRE(at != std::string::npos);
    return timestamp{std::strtoull(output.c_str() + at + 8, nullptr, 10)};
  }
  terminal& screen() { return terminal_; }

 private:
  static std::string endpoints_of(const cluster& nodes) {
    std::string all;
    for (const auto& endpoint : nodes.endpoints()) all += (all.empty() ? "" : ",") + endpoint;
    return all;
  }

  terminal terminal_;
};

std::vector<std::string> lines_of(const std::string& output) {
  std::vector<std::string> lines;
  std::istringstream in(output);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

std::string code_of(const std::optional<kahuna::error>& failed) {
  return failed ? std::string(to_string(failed->code)) : "done";
}

// Whether a claim with this note waits for the lock.
bool is_waiting(client::client& kahuna, const std::string& lock, const std::string& note) {
  const auto found = kahuna.locks({.prefix = lock});
  return found && !found->locks.empty() &&
         std::ranges::any_of(found->locks.front().claims, [&](const auto& claim) { return claim.note == note; });
}

std::string notes_of(client::client& kahuna, const std::string& lock) {
  const auto found = kahuna.holders(lock);
  if (!found) return std::string(to_string(found.error().code));
  std::string notes;
  for (const auto& holder : found->holders) notes += (notes.empty() ? "" : " ") + holder.note;
  return notes;
}

}  // namespace

CAF_TEST(a key of a session is kept while its program runs and deleted when that falls silent) {
  const milliseconds ttl(asserts_times() ? 3000 : 5000);
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  shell_program program(nodes);
  const auto ttl_text = std::to_string(ttl.count()) + "ms";
  program.check("session " + ttl_text, "\nsession [^\r]*" + ttl_text);
  program.check("set s/k \"here\" session", "\nr0 set ");
  const auto is_there = [&] {
    const auto found = kahuna.get(get_of("s/k"));
    return !found || found->is_found;
  };
  // Each node, so also the key's leader, stands still for longer than the TTL: that is not the program's silence.
  for (int node = 1; node <= nodes.size(); ++node) {
    nodes.pause(node);
    CAF_CHECK(!eventually(ttl + milliseconds(500), [&] { return !is_there(); }, milliseconds(50)));
    nodes.resume(node);
    CAF_REQUIRE(nodes.wait_ready(wait_max));
    CAF_CHECK(is_there());
  }
  const auto still = kahuna.get(get_of("s/k"));
  CAF_REQUIRE(still.has_value());
  CAF_CHECK(still->is_found && still->revision == 0);

  program.screen().send(SIGKILL);
  const auto killed_at = steady_clock::now();
  const auto open = kahuna.sessions("s/");
  const milliseconds silent = open && !open->empty() ? open->front().silent : ttl;
  CAF_REQUIRE(eventually(wait_max, [&] { return !is_there(); }));
  const auto gone_after = elapsed_ms(killed_at, steady_clock::now());
  CAF_MESSAGE("the key went " << gone_after << " ms after its program was killed");
  CAF_CHECK_GREATER_OR_EQUAL(gone_after, static_cast<double>((ttl - silent).count()));
  CAF_CHECK_LESS(gone_after, time_limit_ms(is_sanitized ? 15'000 : 6'000));
}

CAF_TEST(ending a session deletes its keys and frees its locks at once) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  {
    auto other = connect_to(nodes);
    for (int i = 0; i < 20; ++i) CAF_REQUIRE(other.session().set(set_of("many-" + std::to_string(i), "v")).has_value());
    CAF_REQUIRE(other.session().set(set_of("many-0", "mine")).has_value());
    CAF_REQUIRE(kahuna.set(set_of("many-1", "set anew by another one")).has_value());
    const auto held = other.lock("many", {.note = "other"});
    CAF_REQUIRE(held.has_value());
    CAF_CHECK(held->is_sure());
    CAF_CHECK_EQUAL(notes_of(kahuna, "many"), "other");
    CAF_CHECK_EQUAL(code_of(other.session().end()), "done");
    CAF_CHECK(!held->is_sure());
  }
  const auto left = kahuna.scan_by_prefix("many-");
  CAF_REQUIRE(left.has_value());
  CAF_REQUIRE_EQUAL(left->items.size(), 1u);
  CAF_CHECK_EQUAL(left->items[0].key, "many-1");
  CAF_CHECK_EQUAL(notes_of(kahuna, "many"), "");
}

CAF_TEST(a session has ended once every partition says so) {
  cluster nodes;
  nodes.start_all_and_wait();
  const auto ended = [&](milliseconds timeout) {
    const temporary_directory files;
    const auto input = files.path() / "input", output = files.path() / "output";
    CAF_REQUIRE_EQUAL(::mkfifo(input.c_str(), 0600), 0);
    const int pipe = ::open(input.c_str(), O_RDWR | O_CLOEXEC);
    const auto say = [&](const std::string& line) {
      CAF_REQUIRE_EQUAL(::write(pipe, line.data(), line.size()), static_cast<ssize_t>(line.size()));
    };
    process script({cli_program(), "--connect", nodes.endpoint(1), "--timeout", std::to_string(timeout.count())},
                   {input, output, {}});
    say("session 3s\nset s/k here session\n");
    CAF_REQUIRE(eventually(wait_max, [&] { return lines_of(read_file(output)).size() == 2; }));
    nodes.kill(2);
    nodes.kill(3);
    say("end session\n");
    CAF_REQUIRE(eventually(wait_max, [&] { return lines_of(read_file(output)).size() == 3; }));
    script.send(SIGKILL);
    script.wait(wait_max);
    ::close(pipe);
    return lines_of(read_file(output)).back();
  };
  // No leader lasts for the TTL, which each new one restarts, so no part expires.
  const auto said = ended(milliseconds(7'500));
  CAF_CHECK(said.starts_with("error: timeout: the session may not have ended "));
  CAF_MESSAGE(said);
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  CAF_CHECK(eventually(wait_max, [&] {
    const auto found = kahuna.get(get_of("s/k"));
    return found && !found->is_found;
  }));
}

CAF_TEST(a lock for an hour is held only if its program got the answer) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  const auto began_at = steady_clock::now();
  const auto told = nodes.run_cli(1, {"-e", "lock told ex 1h note told"});
  CAF_CHECK(told.output.starts_with("locked "));

  auto first = kahuna.lock("job", {.note = "first"});
  CAF_REQUIRE(first.has_value());
  shell_program waiting(nodes);
  waiting.type("lock job ex 1h wait 1m note waiting");
  CAF_REQUIRE(eventually(wait_max, [&] { return is_waiting(kahuna, "job", "waiting"); }));
  waiting.screen().send(SIGSTOP);
  CAF_REQUIRE(first->unlock().has_value());
  CAF_REQUIRE(eventually(wait_max, [&] { return notes_of(kahuna, "job") == "waiting"; }));
  auto next = kahuna.lock("job", {.wait = wait_max, .note = "next"});
  CAF_REQUIRE(next.has_value());
  // It ignores its outdated grant, and queues again.
  waiting.screen().send(SIGCONT);
  CAF_CHECK(eventually(wait_max, [&] { return is_waiting(kahuna, "job", "waiting"); }));
  CAF_CHECK_EQUAL(notes_of(kahuna, "job"), "next");
  CAF_REQUIRE(next->unlock().has_value());
  CHECK_MATCHES(waiting.screen(), "\nlocked [0-9]+ [0-9.]+ms\r\n");
  const auto holders = kahuna.holders("job");
  CAF_REQUIRE(holders.has_value());
  CAF_REQUIRE_EQUAL(holders->holders.size(), 1u);
  CAF_CHECK_GREATER(holders->holders[0].token.value, next->token().value);

  CAF_REQUIRE(eventually(wait_max, [&] { return elapsed_ms(began_at, steady_clock::now()) > 11'000; }));
  CAF_CHECK_EQUAL(notes_of(kahuna, "told"), "told");
}

CAF_TEST(a transaction fails when its own lock is lost and not when others unlock) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  auto other = connect_to(nodes);
  for (const auto locking : {kv::locking_mode::pessimistic, kv::locking_mode::optimistic}) {
    auto mine = kahuna.lock("readers", {.shared = true});
    auto theirs = other.lock("readers", {.shared = true});
    CAF_REQUIRE(mine && theirs);
    auto reading = kahuna.begin({.locking = locking, .timeout = milliseconds(60'000)});
    CAF_REQUIRE(reading.has_value());
    CAF_CHECK_EQUAL(code_of(reading->require(*mine)), "done");
    CAF_REQUIRE(theirs->unlock().has_value());
    const auto late = other.lock("readers", {.shared = true});
    CAF_REQUIRE(late.has_value());
    CAF_REQUIRE(reading->set(set_of("result", "read")).has_value());
    const auto committed = reading->commit();
    CAF_CHECK_EQUAL(committed ? "committed" : committed.error().message, "committed");

    auto writing = kahuna.begin({.locking = locking, .timeout = milliseconds(60'000)});
    CAF_REQUIRE(writing.has_value());
    CAF_CHECK_EQUAL(code_of(writing->require(*mine)), "done");
    CAF_REQUIRE(writing->set(set_of("result", "late")).has_value());
    CAF_REQUIRE(other.unlock("readers", mine->token()).has_value());
    const auto refused = writing->commit();
    CAF_REQUIRE(!refused.has_value());
    CAF_CHECK(refused.error().code == errc::lost);
    CAF_CHECK_EQUAL(kahuna.get(get_of("result"))->value.str(), "read");
  }
}

CAF_TEST(a shell that is ended by a signal gives up its keys and locks at once) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  const auto is_held = [&] {
    const auto found = kahuna.get(get_of("s/k"));
    return found && found->is_found && !notes_of(kahuna, "s/lock").empty();
  };
  const auto check_let_go = [&](const std::optional<exit_state>& ended, int signal, steady_clock::time_point told_at) {
    CAF_REQUIRE(ended.has_value());
    CAF_CHECK(ended->was_signalled);
    CAF_CHECK_EQUAL(ended->status, 128 + signal);
    // Its session would last for 60 s.
    CAF_CHECK_LESS(elapsed_ms(told_at, steady_clock::now()), time_limit_ms(15'000));
    const auto found = kahuna.get(get_of("s/k"));
    CAF_REQUIRE(found.has_value());
    CAF_CHECK(!found->is_found);
    CAF_CHECK_EQUAL(notes_of(kahuna, "s/lock"), "");
  };
  ::signal(SIGINT, SIG_DFL);  // ignored if a script runs this test in the background
  ::signal(SIGQUIT, SIG_DFL);
  for (const int signal : {SIGTERM, SIGHUP, SIGQUIT, SIGINT}) {
    // Ctrl-C never ends a shell at a terminal.
    if (signal != SIGINT) {
      shell_program program(nodes);
      program.check("session 60s", "\nsession [^\r]*60000ms");
      program.lock("s/lock note person");
      program.check("set s/k \"here\" session", "\nr-?[0-9]+ set ");
      CAF_REQUIRE(is_held());
      const auto told_at = steady_clock::now();
      program.screen().send(signal);
      check_let_go(program.screen().wait(wait_max), signal, told_at);
    }
    // A script that waits for its next line.
    const temporary_directory files;
    const auto input = files.path() / "input";
    CAF_REQUIRE_EQUAL(::mkfifo(input.c_str(), 0600), 0);
    const int pipe = ::open(input.c_str(), O_RDWR | O_CLOEXEC);
    const std::string commands = "session 60s\nlock s/lock note script\nset s/k \"here\" session\n";
    CAF_REQUIRE_EQUAL(::write(pipe, commands.data(), commands.size()), static_cast<ssize_t>(commands.size()));
    process script({cli_program(), "--connect", nodes.endpoint(1)}, {input, {}, {}});
    CAF_REQUIRE(eventually(wait_max, is_held));
    auto told_at = steady_clock::now();
    script.send(signal);
    check_let_go(script.wait(wait_max), signal, told_at);
    ::close(pipe);
    if (signal == SIGINT) continue;  // ends a watch, but not the program

    // Several commands; the last does not end.
    process watching({cli_program(), "--connect", nodes.endpoint(1), "-e", "session 60s", "-e", "lock s/lock note command",
                      "-e", "set s/k \"here\" session", "-e", "watch nothing"},
                     {});
    CAF_REQUIRE(eventually(wait_max, is_held));
    told_at = steady_clock::now();
    watching.send(signal);
    check_let_go(watching.wait(wait_max), signal, told_at);
  }
}

CAF_TEST(a lock is granted in the order of the claims) {
  // The order is not promised across a failover.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  auto first = kahuna.lock("turn", {.note = "first"});
  CAF_REQUIRE(first.has_value());
  const auto busy = kahuna.lock("turn");
  CAF_REQUIRE(!busy.has_value());
  CAF_CHECK(busy.error().code == errc::aborted);
  CAF_CHECK(busy.error().message.contains("first"));

  constexpr int waiting = 6;
  std::mutex mutex;
  std::vector<int> order;
  std::vector<timestamp> tokens{first->token()};
  std::atomic<int> inside{0}, most{0};
  std::atomic<bool> has_given_up{false};
  std::vector<std::thread> threads;
  for (int i = 0; i < waiting; ++i) {
    threads.emplace_back([&, i] {
      // The third gives up before its turn.
      auto held = kahuna.lock("turn", {.wait = i == 2 ? milliseconds(1000) : wait_max, .note = std::to_string(i)});
      if (!held) {
        has_given_up = true;
        return;
      }
      most = std::max(most.load(), ++inside);
      {
        const std::lock_guard guard(mutex);
        order.push_back(i);
        tokens.push_back(held->token());
      }
      pause_briefly(milliseconds(20));
      --inside;
      static_cast<void>(held->unlock());
    });
    // The requests must arrive in this order.
    CAF_CHECK(eventually(wait_max, [&] { return is_waiting(kahuna, "turn", std::to_string(i)) || (i == 2 && has_given_up); }));
  }
  CAF_CHECK(eventually(wait_max, [&] { return has_given_up.load(); }));
  const auto unlocked = first->unlock();
  CAF_REQUIRE(unlocked.has_value());
  CAF_CHECK(unlocked->is_unlocked);
  for (auto& thread : threads) thread.join();
  CAF_CHECK((order == std::vector<int>{0, 1, 3, 4, 5}));
  CAF_CHECK(std::adjacent_find(tokens.begin(), tokens.end(), std::greater_equal<>()) == tokens.end());
  CAF_CHECK_EQUAL(most.load(), 1);
  CAF_CHECK_EQUAL(notes_of(kahuna, "turn"), "");
}

CAF_TEST(a holder that was paused can not write after its lock was lost) {
  // A change of leader would abort the holder's transaction too early.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  shell_program program(nodes);
  program.check("session 5s", "\nsession [^\r]*5000ms");
  timestamp last{};
  for (int round = 0; round < lock_rounds(); ++round) {
    const auto token = program.lock("job wait 20s note stopped");
    CAF_CHECK_GREATER(token.value, last.value);
    const auto mine = std::to_string(token.value);
    // The next claim waits for this timeout.
    program.check("begin timeout=8s", "\nbegun ");
    program.check("require job " + mine, "\nrequired ");
    program.check("set job/result \"late\"", "\nr-?[0-9]+ set ");
    program.screen().send(SIGSTOP);

    auto held = kahuna.lock("job", {.wait = wait_max, .note = "next"});
    CAF_REQUIRE(held.has_value());
    last = held->token();
    CAF_CHECK_GREATER(last.value, token.value);
    const auto value = "round " + std::to_string(round);
    const auto write = [&] {
      return kahuna.run_transaction([&](client::transaction& t) -> std::optional<kahuna::error> {
        if (auto gone = t.require(*held)) return gone;
        t.set_at_commit(set_of("job/result", value));
        return std::nullopt;
      });
    };
    CAF_REQUIRE(write().has_value());

    // It still believes in its lock, in this transaction and the next.
    program.screen().send(SIGCONT);
    // The transaction may have timed out by then, too.
    program.check("commit", "\nerror: (lost|aborted): ");
    program.check("begin timeout=1m", "\nbegun ");
    program.check("require job " + mine, "\nerror: lost: ");
    program.check("set job/result \"later\"", "\nerror: aborted: ");
    program.check("commit", "\nerror: aborted: ");
    program.check("rollback", "\nrolled back ");
    const auto found = kahuna.get(get_of("job/result"));
    CAF_REQUIRE(found.has_value());
    CAF_CHECK_EQUAL(found->value.str(), value);
    const auto asked_at = steady_clock::now();
    const auto unlocked = held->unlock();
    CAF_REQUIRE_EQUAL(unlocked ? "unlocked" : unlocked.error().message, "unlocked");
    // The late program's transaction blocks nothing.
    CAF_CHECK_LESS(elapsed_ms(asked_at, steady_clock::now()), time_limit_ms(15'000));
  }
}

CAF_TEST(a semaphore has as many holders at a time as places) {
  constexpr int places = 3, programs = 9;
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  std::atomic<int> inside{0}, most{0}, served{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < programs; ++i)
    threads.emplace_back([&] {
      const auto held = kahuna.lock("rooms", {.wait = wait_max, .of = places});
      if (!held) return;
      const int now = ++inside;
      for (auto seen = most.load(); seen < now && !most.compare_exchange_weak(seen, now);) {
      }
      // Gives the waiting claims time to take all places at once.
      eventually(wait_max / 2, [&] { return most == places; });
      --inside;
      ++served;
    });
  for (auto& thread : threads) thread.join();
  CAF_CHECK_EQUAL(most.load(), places);
  CAF_CHECK_EQUAL(served.load(), programs);
}

CAF_TEST(a standby leads soon after the leader was killed) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  client::election who(kahuna, {.name = "db", .value = "standby"});
  std::mutex mutex;
  std::vector<std::string> seen;
  const auto observing = who.observe([&](const std::optional<kv::lock_holder>& leader) {
    const std::lock_guard guard(mutex);
    const auto note = leader ? leader->note : "nobody";
    if (seen.empty() || seen.back() != note) seen.push_back(note);
  });
  const auto has_seen = [&](const std::string& note) {
    return eventually(wait_max, [&] {
      const std::lock_guard guard(mutex);
      return !seen.empty() && seen.back() == note;
    });
  };
  CAF_CHECK(has_seen("nobody"));
  shell_program program(nodes);
  program.check("session 5s", "\nsession [^\r]*5000ms");
  const auto token = program.lock("db note primary");
  CAF_CHECK(has_seen("primary"));
  const auto leader = who.leader();
  CAF_REQUIRE(leader.has_value() && leader->has_value());
  CAF_CHECK((*leader)->token == token);

  // No other candidate leads while it exists.
  CAF_CHECK(!who.campaign(milliseconds(5500)).has_value());
  program.screen().send(SIGKILL);
  nodes.kill(nodes.busiest_leader());
  const auto killed_at = steady_clock::now();
  auto term = who.campaign(time_limit(milliseconds(20'000)));
  CAF_REQUIRE(term.has_value());
  CAF_MESSAGE("the standby leads after " << elapsed_ms(killed_at, steady_clock::now()) << " ms");
  CAF_CHECK_GREATER(term->token().value, token.value);
  CAF_CHECK(term->is_sure());
  CAF_CHECK(has_seen("standby"));
  CAF_REQUIRE(term->unlock().has_value());
  CAF_CHECK(has_seen("nobody"));
}

CAF_TEST(an observer reports a missing leader once and continues) {
  cluster nodes;
  nodes.start_all_and_wait();
  nodes.kill(2);
  nodes.kill(3);
  const temporary_directory files;
  const auto output = files.path() / "output", error = files.path() / "error";
  const auto count = [](const std::string& all, std::string_view text) {
    int times = 0;
    for (auto at = all.find(text); at != std::string::npos; at = all.find(text, at + 1)) ++times;
    return times;
  };
  const auto told = [&](std::string_view text) { return count(read_file(error), text); };
  const std::vector<std::string> command{cli_program(), "--connect", nodes.endpoint(1), "--timeout", "1000", "--format",
                                         "json",        "-e",        "observe who"};
  std::optional<process> observing;
  CAF_CHECK(eventually(wait_max, [&] {
    // The shell ends with status 3 if a busy machine keeps it from connecting within its timeout.
    if (!observing || observing->wait(milliseconds(0)).value_or(exit_state{}).status == 3) {
      std::filesystem::remove(output);
      std::filesystem::remove(error);
      observing.emplace(command, process_files{{}, output, error});
    }
    return told("has no leader that answers") == 1;
  }));
  // Longer than requests are retried.
  CAF_CHECK(!eventually(milliseconds(3000), [&] { return told("-- ") != 1; }));
  CAF_CHECK_EQUAL(read_file(output), "");
  nodes.start_all_and_wait();
  CAF_CHECK(eventually(wait_max, [&] { return told("-- the watch continues") >= 1; }));
  CAF_CHECK(eventually(wait_max, [&] { return read_file(output).contains("\"free\""); }));
  // A busy machine may interrupt it again: then that is said once more, and its end.
  const auto all = read_file(error);
  const int ends = count(all, "-- the watch continues"), interruptions = count(all, "-- ") - ends;
  CAF_CHECK(interruptions == ends || interruptions == ends + 1);
}

CAF_TEST(the shell locks and unlocks and lists holders) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  const auto elsewhere = kahuna.lock("taken", {.note = "somebody else"});
  CAF_REQUIRE(elsewhere.has_value());
  const auto token = std::to_string(elsewhere->token().value);
  struct row {
    std::string command;
    std::string answer;  // regular expression, without the final time
  };
  const std::vector<row> rows{
      {"lock mine note \"worker 1\"", "locked [0-9]+"},
      {"holders mine", "held [0-9]+ worker 1"},
      {"lock mine", "busy"},
      {"unlock mine", "unlocked"},
      {"holders mine", "free"},
      {"lock taken", "busy"},
      {"unlock taken 1", "not held"},
      {"relock taken 1 5s", "not held"},
      {"holders taken", "held " + token + " somebody else"},
      {"lock shared shared", "locked [0-9]+"},
      {"lock rooms of 2", "locked [0-9]+"},
      {"lock long ex 1h", "locked [0-9]+"},
      {"set s/k \"v\" session", "r0 set"},
      {"get s/k", "r0 v"},
      {"set s/n 41 session", "r0 set"},
      {"add s/n 1", "r1 added 42"},
      {"end session", "ended"},
      {"get s/k", "r-1 not found"},
      {"get s/n", "r-1 not found"},
      {"add n 42", "r0 added 42"},
      {"set w \"1\"", "r0 set"},
  };
  std::string commands;
  for (const auto& r : rows) commands += r.command + "\n";
  const auto answered = nodes.run_cli(1, {}, commands);
  const auto lines = lines_of(answered.output);
  CAF_MESSAGE(answered.output << answered.error);
  CAF_REQUIRE_EQUAL(lines.size(), rows.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto said = std::regex_replace(lines[i], std::regex(" [0-9.]+ms$"), "");
    if (!std::regex_match(said, std::regex(rows[i].answer)))
      CAF_ERROR(rows[i].command << ": " << said << " instead of " << rows[i].answer);
  }

  // On a busy machine the state may come after the end of the first watch.
  CAF_CHECK(eventually(wait_max, [&] {
    const auto watched = nodes.run_cli(1, {"-e", "watch w state for 500ms"});
    CAF_CHECK_EQUAL(watched.status, 0);
    return watched.output.starts_with("r0 is w 1\n0 events ");
  }));
}

CAF_TEST(a watch prints changes as text and as json) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  auto kahuna = connect_to(nodes);
  // A new cluster's list of changes begins once all nodes know its format level.
  const auto began = kahuna.watch({.prefix = "j/"}).sync();
  CAF_REQUIRE(began.has_value());
  CAF_REQUIRE(kahuna.set(set_of("j/k", "1")).has_value());
  CAF_REQUIRE(kahuna.set(set_of("j/k", "2")).has_value());
  CAF_REQUIRE(kahuna.erase({.key = "j/k"}).has_value());
  const auto since = " from " + std::to_string(began->position.moment().value);
  const auto console = nodes.run_cli(1, {"-e", "watch by bucket j" + since + " limit 3"});
  CAF_CHECK_EQUAL(console.status, 0);
  const auto lines = lines_of(console.output);
  CAF_REQUIRE_EQUAL(lines.size(), 4u);
  CAF_CHECK_EQUAL(lines[0], "r0 set j/k 1");
  CAF_CHECK_EQUAL(lines[1], "r1 set j/k 2");
  CAF_CHECK_EQUAL(lines[2], "r1 deleted j/k");
  CAF_CHECK(lines[3].starts_with("3 events "));

  const auto told = nodes.run_cli(1, {"--format", "json", "-e", "watch by prefix j/" + since + " previous limit 3"});
  CAF_CHECK_EQUAL(told.status, 0);
  std::vector<json> events;
  for (const auto& line : lines_of(told.output)) {
    auto event = json::parse(line, nullptr, false);
    CAF_REQUIRE(!event.is_discarded());
    if (event["status"] != "current") events.push_back(std::move(event));
  }
  CAF_REQUIRE_EQUAL(events.size(), 4u);
  for (const auto& event : events) CAF_CHECK(event["op"].get<std::string>().starts_with("watch"));
  CAF_CHECK_EQUAL(events[0]["status"].get<std::string>(), "set");
  CAF_CHECK_EQUAL(events[1]["value"].get<std::string>(), "2");
  CAF_CHECK_EQUAL(events[1]["previous"]["value"].get<std::string>(), "1");
  CAF_CHECK_EQUAL(events[2]["status"].get<std::string>(), "deleted");
  CAF_CHECK_EQUAL(events[3]["status"].get<std::string>(), "finished");
  CAF_CHECK_EQUAL(events[3]["count"].get<int>(), 3);

  const auto locked =
      nodes.run_cli(1, {"--format", "json"}, "lock l note \"me\"\nlock l\nunlock l\nholders l\nsession\nend session\n");
  const auto answers = lines_of(locked.output);
  CAF_REQUIRE_EQUAL(answers.size(), 6u);
  const std::vector<std::string> statuses{"locked", "busy", "unlocked", "free", "open", "ended"};
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const auto answer = json::parse(answers[i], nullptr, false);
    CAF_REQUIRE(!answer.is_discarded());
    const auto status = answer["status"].get<std::string>();
    // Nothing is attached to the session by then.
    CAF_CHECK_EQUAL(status == "closed" ? "open" : status, statuses[i]);
  }
  const auto busy = json::parse(answers[1]);
  CAF_CHECK_EQUAL(busy["holders"][0]["note"].get<std::string>(), "me");
  CAF_CHECK(busy["holders"][0]["token"].is_string());
}

// --- commands of the system's shell --------------------------------------------------------------------------------

namespace {

struct command_fixture {
  std::vector<std::string> command(const std::vector<std::string>& words, const std::string& program) const {
    std::vector<std::string> all{cli_program(), "--connect", nodes.endpoint(1)};
    all.insert(all.end(), words.begin(), words.end());
    all.insert(all.end(), {"--", "sh", "-c", program});
    return all;
  }
  std::string file(const std::string& name) const { return (files.path() / name).string(); }
  // Ignores SIGTERM, and shows in a child process that it still runs.
  std::string stubborn() const {
    return "trap '' TERM; (while :; do date +%s%N > " + file("beat") + "; sleep 0.05; done) & wait";
  }
  bool beats() const {
    const auto before = read_file(file("beat"));
    return eventually(milliseconds(is_sanitized ? 2000 : 500), [&] { return read_file(file("beat")) != before; });
  }

  cluster nodes{{.nodes = 1}};
  client::client kahuna = [this] {
    nodes.start_all_and_wait();
    return connect_to(nodes);
  }();
  temporary_directory files;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(system_command_tests, command_fixture)

CAF_TEST(a command runs under a lock and ends with its own status) {
  const auto ran = run(command({"lock", "job", "note", "me"}, "cat; echo $KAHUNA_LOCK; kahuna() { " + cli_program() +
                                                                  " \"$@\"; }; kahuna holders job; exit 3"),
                       "input ");
  CAF_CHECK_EQUAL(ran.status, 3);
  CAF_CHECK(std::regex_match(ran.output, std::regex("input job\nheld [0-9]+ me\n")));
  CAF_CHECK_EQUAL(notes_of(kahuna, "job"), "");
  CAF_CHECK_EQUAL(run(command({"lock", "job"}, "kill -9 $$")).status, 128 + SIGKILL);
  CAF_CHECK_EQUAL(run({cli_program(), "-c", nodes.endpoint(1), "lock", "job", "--", "/no/such/program"}).status, 127);
  CAF_CHECK_EQUAL(run({cli_program(), "-c", nodes.endpoint(1), "lock", "job", "--", "/"}).status, 126);

  // Only one of the two runs.
  process first(command({"lock", "job", "note", "machine-1"}, "exec sleep 60"), {});
  CAF_REQUIRE(eventually(wait_max, [&] { return notes_of(kahuna, "job") == "machine-1"; }));
  const auto second = run(command({"lock", "job"}, "echo runs twice"));
  CAF_CHECK_EQUAL(second.status, 124);
  CAF_CHECK_EQUAL(second.output, "");
  CAF_CHECK(second.error.contains("machine-1"));
  // The command gets the signal, and its end frees the lock.
  first.send(SIGTERM);
  const auto ended = first.wait(wait_max);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 128 + SIGTERM);
  CAF_CHECK_EQUAL(run(command({"lock", "job"}, "true")).status, 0);
}

CAF_TEST(a command does not continue without its lock) {
  for (const int signal : {SIGKILL, SIGSTOP}) {
    process holder(command({"lock", "job", "ttl", "4s", "grace", "500ms", "note", "holder"}, stubborn()), {});
    CAF_REQUIRE(eventually(wait_max, [&] { return beats(); }));
    process next(command({"lock", "job", "wait", "1m"}, "cp " + file("beat") + " " + file("then") + "; sleep 0.5; cmp -s " +
                                                            file("beat") + " " + file("then")),
                 {});
    holder.send(signal);
    const auto followed = next.wait(time_limit(milliseconds(20'000)));
    CAF_REQUIRE(followed.has_value());
    CAF_CHECK_EQUAL(followed->status, 0);
    CAF_CHECK(!beats());
    if (signal != SIGSTOP) continue;
    holder.send(SIGCONT);
    const auto told = holder.wait(wait_max);
    CAF_REQUIRE(told.has_value());
    CAF_CHECK_EQUAL(told->status, 125);
  }
}

CAF_TEST(a lock that is taken away ends its command) {
  process holder(command({"lock", "job", "grace", "500ms", "note", "holder"}, stubborn()), {{}, {}, file("error")});
  CAF_REQUIRE(eventually(wait_max, [&] { return beats(); }));
  const auto held = kahuna.holders("job");
  CAF_REQUIRE(held && held->holders.size() == 1);
  CAF_REQUIRE(kahuna.unlock("job", held->holders[0].token).has_value());
  const auto ended = holder.wait(time_limit(milliseconds(20'000)));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 125);
  CAF_CHECK(!beats());
  CAF_CHECK(read_file(file("error")).contains("the lock job was lost"));
}

CAF_TEST(a second candidate leads when the first one ends) {
  const auto candidate = [&](const std::string& name) {
    return command({"elect", "svc", "grace", "500ms", "note", name}, "echo " + name + " >> " + file("led") + "; exec sleep 60");
  };
  process one(candidate("a"), {});
  CAF_REQUIRE(eventually(wait_max, [&] { return read_file(file("led")) == "a\n"; }));
  process other(candidate("b"), {});
  CAF_CHECK(!eventually(milliseconds(500), [&] { return read_file(file("led")) != "a\n"; }));
  one.send(SIGTERM);
  CAF_CHECK(eventually(wait_max, [&] { return read_file(file("led")) == "a\nb\n"; }));
  CAF_CHECK_EQUAL(notes_of(kahuna, "svc"), "b");
  // After losing the lead it is a candidate again.
  const auto leader = kahuna.holders("svc");
  CAF_REQUIRE(leader && leader->holders.size() == 1);
  CAF_REQUIRE(kahuna.unlock("svc", leader->holders[0].token).has_value());
  CAF_CHECK(eventually(wait_max, [&] { return read_file(file("led")) == "a\nb\nb\n"; }));
  other.send(SIGTERM);
  const auto ended = other.wait(wait_max);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 128 + SIGTERM);
}

CAF_TEST(a command runs for each change) {
  CAF_REQUIRE(kahuna.set(set_of("w/1", "there")).has_value());
  // The other changes arrive during the slow first run.
  const auto program = "[ -e " + file("seen") +
                       " ] || sleep 1; echo \"$KAHUNA_CHANGE $KAHUNA_KEY $KAHUNA_REVISION $KAHUNA_VALUE\" >> " + file("seen") +
                       "; cat >> " + file("json") + "; [ \"$KAHUNA_VALUE\" != bad ]";
  process watching(command({"watch", "by", "prefix", "w/", "state", "limit", "4"}, program), {{}, {}, file("error")});
  CAF_REQUIRE(eventually(wait_max, [&] { return !read_file(file("error")).empty() || std::filesystem::exists(file("seen")); }));
  CAF_REQUIRE(kahuna.set(set_of("w/2", "two\nlines")).has_value());
  CAF_REQUIRE(kahuna.set(set_of("w/1", "bad")).has_value());
  CAF_REQUIRE(kahuna.erase({.key = "w/1"}).has_value());
  CAF_REQUIRE(kahuna.set(set_of("w/3", std::string(100'000, 'x'))).has_value());
  const auto ended = watching.wait(wait_max);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);
  CAF_CHECK_EQUAL(read_file(file("seen")), "is w/1 0 there\nset w/2 0 two\nlines\nset w/1 1 bad\ndeleted w/1 1 \nset w/3 0 \n");
  const auto lines = lines_of(read_file(file("json")));
  CAF_REQUIRE_EQUAL(lines.size(), 5u);
  CAF_CHECK_EQUAL(json::parse(lines[1])["value"].get<std::string>(), "two\nlines");
  CAF_CHECK_EQUAL(json::parse(lines[4])["value"].get<std::string>().size(), 100'000u);
  CAF_CHECK_EQUAL(read_file(file("error")), "kahuna-cli: the command ended with status 1 for: r1 set w/1 bad\n");
  // Waits for one change, then runs a command.
  process deploying(command({"--on-error", "stop", "watch", "deploy"}, "exit 7"), {});
  CAF_CHECK(eventually(wait_max,
                       [&] { return !kahuna.set(set_of("deploy", "now")) || deploying.wait(milliseconds(200)).has_value(); }));
  const auto deployed = deploying.wait(wait_max);
  CAF_REQUIRE(deployed.has_value());
  CAF_CHECK_EQUAL(deployed->status, 7);
}

CAF_TEST(a command at a terminal reads from the keyboard) {
  const std::map<std::string, std::string> environment{
      {"TERM", "dumb"}, {"PATH", std::getenv("PATH")}, {"KAHUNA_CONNECT", nodes.endpoint(1)}, {"PS1", "shell> "}};
  terminal shell({"/bin/bash", "--norc", "--noprofile", "--noediting", "-i"}, environment);
  CAF_CHECK(shell.shows("shell> "));
  const temporary_directory files;
  const auto id_file = (files.path() / "id").string();
  shell.type(cli_program() + " lock motd ttl 1m -- sh -c 'echo $$ >" + id_file + "; exec cat'\r");
  CAF_CHECK(eventually(wait_max, [&] { return !notes_of(kahuna, "motd").empty(); }));
  shell.type("hello\r");
  CAF_CHECK(shell.shows("hello\r\nhello\r\n"));
  shell.type("\x1a");
  CAF_CHECK(shell.shows("Stopped"));
  CAF_CHECK(shell.shows("shell> "));
  // The shell waits only for its own child. Until cat has stopped too, it could take the next line.
  const auto state = "/proc/" + lines_of(read_file(id_file)).at(0) + "/stat";
  CAF_CHECK(eventually(wait_max, [&] { return read_file(state).contains(") T "); }));
  shell.type("fg\r");
  CAF_CHECK(shell.shows("exec cat'\r\n"));
  shell.type("again\r");
  CAF_CHECK(shell.shows("again\r\nagain\r\n"));
  shell.type("\x04");
  CAF_CHECK(shell.shows("shell> "));
  shell.type("echo ended with $?\r");
  CAF_CHECK(shell.shows("\nended with 0\r\n"));
  // Typed earlier, the line would be echoed before the prompt.
  CAF_CHECK(shell.shows("shell> "));
  shell.type(cli_program() + " lock motd -- sh -c 'echo runs; exec sleep 60'\r");
  CAF_CHECK(shell.shows("\nruns\r\n"));
  shell.type("\x03");
  CAF_CHECK(shell.shows("shell> "));
  shell.type("echo ended with $?\r");
  CAF_CHECK(shell.shows("\nended with 130\r\n"));
}

CAF_TEST(process 1 of a container passes signals on and ends) {
  const std::vector<std::string> container{"/usr/bin/unshare", "--pid", "--fork", "--mount-proc", "--kill-child"};
  auto probe = container;
  probe.push_back("/bin/true");
  if (run(probe).status != 0) {
    CAF_MESSAGE("skipped: no namespaces of processes can be made here");
    return;
  }
  const auto in_container = [&](std::vector<std::string> words) {
    words.insert(words.begin(), container.begin(), container.end());
    return words;
  };
  // It neither waits for an orphan of the command, nor leaves it to the container.
  CAF_CHECK_EQUAL(run(in_container(command({"lock", "job"}, "sh -c 'sleep 0.2 &'; exit 4"))).status, 4);
  for (const auto& words :
       {command({"lock", "job", "note", "held"}, "exec sleep 60"),
        std::vector<std::string>{cli_program(), "-c", nodes.endpoint(1), "-e", "lock job note held", "-e", "watch nothing"}}) {
    process contained(in_container(words), {});
    CAF_REQUIRE(eventually(wait_max, [&] { return notes_of(kahuna, "job") == "held"; }));
    const auto id = std::to_string(contained.id());
    const auto first = std::atoi(read_file("/proc/" + id + "/task/" + id + "/children").c_str());
    CAF_REQUIRE(first > 0);
    ::kill(first, SIGTERM);
    const auto ended = contained.wait(wait_max);
    CAF_REQUIRE(ended.has_value());
    CAF_CHECK_EQUAL(ended->status, 128 + SIGTERM);
    CAF_CHECK_EQUAL(notes_of(kahuna, "job"), "");
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
