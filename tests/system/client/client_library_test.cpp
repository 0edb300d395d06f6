// The client library as its users meet it: the examples do what they say, and a program built elsewhere finds it installed.
#define CAF_SUITE system_client_library
#include "caf/test/unit_test.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <thread>

#include "client/client.hpp"
#include "client/client_actor.hpp"
#include "client/sequence.hpp"
#include "tests/support/callers/many_clients.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/forked_child.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

constexpr milliseconds patience(30'000);

std::string example(const std::string& name) { return KAHUNA_BIN_DIR "/../examples/example_" + name; }

void check_example(const cluster& nodes, const std::string& name, const std::string& output) {
  const auto ran = run({example(name), nodes.endpoint(1)});
  CAF_CHECK_EQUAL(name + ": " + ran.output, name + ": " + output);
  CAF_CHECK_EQUAL(ran.status, 0);
}

}  // namespace

CAF_TEST(the examples do what they say) {
  // A change of leader would lose an example's ephemeral keys.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  check_example(nodes, "blocking",
                "set, revision 0\ngot 10.0.0.7:8080\nthere is one already, at revision 0\ndeleted\nit was 10.0.0.7:8080\nephemeral too\n");
  check_example(nodes, "asynchronous", "registered at revision 0\nread back 10.0.0.9:25\n");
  check_example(nodes, "batches", "1000 set\nthe thirteenth is 144\n");
  check_example(nodes, "expiry_and_renewal", "taken\nrenewed 3 times\ngiven up\n");
  check_example(nodes, "compare_and_swap", "counted to 100\n");
  check_example(nodes, "sequence", "the first order is 1\n400 orders have numbers, the last is 401\n");
  check_example(nodes, "buckets", "250 instances\nthe first 100, and there are more\n250 are up\n100 by prefix\n");
  check_example(nodes, "transfer", "together they have 300\nrolled back\n");
  check_example(nodes, "configuration", "4 workers now\n8 workers now\n");
  check_example(nodes, "registry",
                "that was all\nservices/search/instance-1 came, at 10.0.0.7:9200\nservices/search/instance-1 went\n");
  check_example(nodes, "errors",
                "connecting: unavailable: not applied: repeat it later, or give up\n"
                "a reserved name: invalid_argument: the request is wrong: mend it, don't repeat it\n"
                "contradictory conditions: invalid_argument: the request is wrong: mend it, don't repeat it\n"
                "an absent key: no error, an answer\n");
}

CAF_TEST(a bucket of many pages is visited without holding it) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints(), .timeout = patience});
  CAF_REQUIRE(kahuna.has_value());
  for (const auto space : {kahuna::kv::durability::persistent, kahuna::kv::durability::ephemeral}) {
    std::vector<kahuna::kv::set_request> sets;
    for (int i = 0; i < 40; ++i) sets.push_back({.key = "pages/" + std::to_string(100 + i), .value = std::string(100'000, 'v'), .space = space});
    for (const auto& answer : kahuna->set_many(std::move(sets))) CAF_REQUIRE(answer.has_value());
    // What is changed under way is not seen: it is one moment that is read.
    int visited = 0;
    const auto failed = kahuna->visit_bucket("pages/", [&](const kahuna::kv::listed_key& item) {
      CAF_CHECK_EQUAL(item.key, "pages/" + std::to_string(100 + visited));
      CAF_CHECK_EQUAL(item.value.size(), 100'000u);
      if (++visited == 5) {
        CAF_CHECK(kahuna->erase({.key = "pages/139", .space = space}).has_value());
        CAF_CHECK(kahuna->set({.key = "pages/130", .value = "short", .space = space}).has_value());
      }
      return true;
    }, space);
    CAF_CHECK(!failed);
    CAF_CHECK_EQUAL(visited, 40);
    visited = 0;
    CAF_CHECK(!kahuna->visit_bucket("pages", [&](const kahuna::kv::listed_key&) { return ++visited < 7; }, space));
    CAF_CHECK_EQUAL(visited, 7);
  }
}

CAF_TEST(a transaction as of the future is refused when it begins) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints(), .timeout = patience});
  CAF_REQUIRE(kahuna.has_value());
  CAF_REQUIRE(kahuna->set({.key = "k", .value = "1"}).has_value());
  const auto now = kahuna->read_clock();
  CAF_REQUIRE(now.has_value());
  const auto in = [&](std::uint64_t ms) { return kahuna::timestamp_at(kahuna::unix_ms(*now) + ms); };

  const auto begun = kahuna->begin({.as_of = in(3'600'000)});
  CAF_REQUIRE(!begun.has_value());
  CAF_CHECK(begun.error().code == kahuna::errc::invalid_argument);
  const auto done = kahuna->run_transaction([](kahuna::client::transaction&) { return std::optional<kahuna::error>(); }, {.as_of = in(3'600'000)});
  CAF_CHECK(!done.has_value());

  // What comes in a moment is waited for.
  auto soon = kahuna->begin({.as_of = in(200)});
  CAF_REQUIRE(soon.has_value());
  CAF_CHECK_EQUAL(soon->get({.key = "k"})->value.str(), "1");
}

CAF_TEST(a node counts what it answers and not what clients send by themselves) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = nodes.endpoints(), .timeout = patience});
  CAF_REQUIRE(kahuna.has_value());
  const auto answered = [&] {
    auto seen = kahuna->inspect_cluster();
    // A node that does not answer within 1.5 s is shown as down.
    const auto is_alive = [&] { return seen && seen->members.front().is_alive; };
    for (const auto end = steady_clock::now() + patience; !is_alive() && steady_clock::now() < end;) seen = kahuna->inspect_cluster();
    CAF_REQUIRE(is_alive());
    return std::pair(seen->members.front().answered.reads, seen->members.front().answered.writes);
  };
  const auto before = answered();
  CAF_CHECK(answered() == before);
  CAF_REQUIRE(kahuna->get({.key = "a"}).has_value());
  CAF_CHECK(answered() == std::pair(before.first + 1, before.second));
  CAF_REQUIRE(kahuna->set({.key = "a", .value = "1"}).has_value());
  CAF_CHECK(answered() == std::pair(before.first + 1, before.second + 1));
  const auto done = kahuna->run_transaction([](kahuna::client::transaction& transaction) {
    const auto read = transaction.get({.key = "a"});
    return read ? std::nullopt : std::optional(read.error());
  });
  CAF_CHECK(done.has_value());
  const auto after = answered();
  CAF_CHECK_GREATER(after.first + after.second, before.first + before.second + 2);
  CAF_CHECK(kahuna->lock("l").has_value());
  CAF_CHECK_GREATER(answered().second, after.second);
}

CAF_TEST(a client survives the node that it was given) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = kahuna::client::client::connect({.endpoints = {nodes.endpoint(1)}, .timeout = time_limit(std::chrono::seconds(5))});
  CAF_REQUIRE(kahuna.has_value());
  CAF_REQUIRE(kahuna->set({.key = "k", .value = "1"}).has_value());
  nodes.kill(1);
  for (int i = 0; i < 20; ++i) {
    const auto set = kahuna->set({.key = "k" + std::to_string(i), .value = "2"});
    CAF_CHECK(set.has_value());
  }
}

CAF_TEST(the clients of a program share a beat that ends with the last of them) {
  namespace client = kahuna::client;
  namespace kv = kahuna::kv;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  caf::actor_system_config config;
  config.load<caf::io::middleman>();
  caf::actor_system system(config);
  caf::scoped_actor self(system);
  // Whether an answer comes; a silent node gives none, so only a tick can bring one by the deadline.
  const auto is_answered = [&](const client::client_handle& kahuna) {
    bool is_there = false;
    self->request(kahuna, time_limit(std::chrono::seconds(5)), kv::get_request{.key = "k"})
        .receive([&](const kv::get_response&) { is_there = true; }, [&](const caf::error& e) { is_there = e.category() == caf::atom("kahuna"); });
    return is_there;
  };
  const auto stop = [&](const client::client_handle& kahuna) {
    self->send(kahuna, client::stop_client{});
    self->wait_for(kahuna);
  };
  const auto spawn = [&] { return client::spawn_client(system, {.endpoints = {nodes.endpoint(1)}, .timeout = std::chrono::milliseconds(400)}); };
  for (int generation = 0; generation < 2; ++generation) {
    const auto first = spawn(), second = spawn();
    CAF_CHECK(is_answered(first));
    CAF_CHECK(is_answered(second));
    stop(first);
    nodes.pause(1);
    CAF_CHECK(is_answered(second));
    nodes.resume(1);
    stop(second);
  }
  // Neither a client nor what gave them the beat.
  CAF_CHECK(eventually(patience, [&] { return system.registry().running() == 1; }));
}

// --- clients in the program's own actor system --------------------------------------------------------------------

namespace {

std::size_t threads_here() {
  const std::filesystem::directory_iterator tasks("/proc/self/task");
  return static_cast<std::size_t>(std::distance(begin(tasks), end(tasks)));
}

}  // namespace

CAF_TEST(hundreds of clients share the threads of their program) {
  cluster nodes;
  nodes.start_all_and_wait();
  many_clients clients({.endpoints = nodes.endpoints(), .timeout = patience, .connect_timeout = patience});
  clients.connect(1);
  const auto threads = threads_here();
  const auto heap = ::mallinfo2().uordblks;
  constexpr std::size_t more = 200;
  clients.connect(more);
  for (std::size_t i = 0; i <= more; ++i) CAF_CHECK(clients.all[i]->set({.key = "many/" + std::to_string(i), .value = "1"}).has_value());
  CAF_CHECK_EQUAL(threads_here(), threads);
  const auto bytes_each = (::mallinfo2().uordblks - heap) / more;
  CAF_MESSAGE("bytes of each client: " << bytes_each);
  if (!is_sanitized) CAF_CHECK_LESS(bytes_each, 100'000u);
  clients.all.clear();
  CAF_CHECK(eventually(patience, [&] { return clients.system.registry().running() == 0; }));
}

CAF_TEST(a client in the system of its program ends without waiting and answers all that is open once) {
  namespace client = kahuna::client;
  namespace kv = kahuna::kv;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  many_clients clients({.endpoints = nodes.endpoints(), .timeout = patience, .connect_timeout = patience});
  clients.connect(2);
  auto& other = *clients.all[1];
  const auto held = other.lock("taken");
  CAF_REQUIRE(held.has_value());
  auto& kahuna = clients.all[0];
  CAF_REQUIRE(!kahuna->session().set_ttl(std::chrono::minutes(2)));
  CAF_REQUIRE(kahuna->session().set({.key = "in its session", .value = "1"}).has_value());

  std::atomic<int> errors{0}, answers{0};
  const auto count = [&](const auto& answer) { answer ? ++answers : ++errors; };
  auto changes = kahuna->watch({.key = "never"});
  changes.submit_next(count);
  // Its next look is a minute away.
  auto slow = kahuna->watch({.key = "never", .every = std::chrono::minutes(1)}, count);
  kahuna->submit_lock("taken", {.wait = std::chrono::minutes(1)}, count);
  kahuna->submit_transfer(0, "n1", count);
  CAF_REQUIRE(eventually(patience, [&] { return answers == 1; }));

  // On the network thread, which must not be waited for there.
  std::promise<void> is_over;
  kahuna->submit(kv::get_request{.key = "k"}, [&](const auto&) {
    kahuna.reset();
    is_over.set_value();
  });
  is_over.get_future().wait();
  CAF_CHECK(eventually(std::chrono::seconds(20), [&] { return errors == 3; }));
  // Sooner than by the session's TTL.
  CAF_CHECK(eventually(time_limit(std::chrono::seconds(8)), [&] { return !other.exists({.key = "in its session"})->is_found; }));
  CAF_CHECK(eventually(patience, [&] { return clients.system.registry().running() == 2; }));
  CAF_CHECK_EQUAL(errors, 3);
  CAF_CHECK_EQUAL(answers, 1);
}

CAF_TEST(a client that can not connect says so without waiting) {
  namespace client = kahuna::client;
  many_clients clients({.endpoints = {"127.0.0.1:" + std::to_string(free_port())}, .connect_timeout = std::chrono::milliseconds(100), .connections = 3});
  const auto code_of = [](client::client_options options) {
    std::promise<kahuna::errc> told;
    client::client::submit_connect(std::move(options), [&](const kahuna::result<client::client>& made) { told.set_value(made ? kahuna::errc{} : made.error().code); });
    return told.get_future().get();
  };
  CAF_CHECK(code_of(clients.options) == kahuna::errc::unavailable);
  CAF_CHECK(code_of({}) == kahuna::errc::invalid_argument);
  caf::actor_system_config plain;
  caf::actor_system without_network(plain);
  CAF_CHECK(code_of({.system = &without_network}) == kahuna::errc::invalid_argument);
}

// --- programs that fork -------------------------------------------------------------------------------------------

namespace {

// The status with which a forked child ends that does this, and -1 where it is not over within 20 s.
template <class Body>
int status_of_child(Body&& body) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(20);
    // What the test framework has yet to print is printed by the parent.
    const int nowhere = ::open("/dev/null", O_WRONLY);
    ::dup2(nowhere, STDOUT_FILENO);
    ::dup2(nowhere, STDERR_FILENO);
    ::_exit(body());
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

template <class Answer>
bool is_refused(const Answer& answer) {
  return !answer.has_value() && answer.error().code == kahuna::errc::invalid_argument && answer.error().message.ends_with("connect again in this process");
}

bool is_refused(const std::optional<kahuna::error>& failure) { return failure && is_refused(kahuna::result<int>(*failure)); }

// One of everything that a client gives. A program has such things in static storage, too, where exit() destroys them.
struct handles {
  kahuna::client::client connected;
  kahuna::client::transaction transfer;
  kahuna::client::held_lock lock;
  kahuna::client::kept_key key;
  kahuna::client::session session;
  kahuna::client::watch changes;
  kahuna::client::watch_handle told;
  std::shared_ptr<kahuna::client::prefix_reading> reading;
};
std::optional<handles> of_the_program;

// In a forked child; the number of the first call that did not answer as it should, or 0.
int find_wrong_answer(handles& all) {
  using namespace std::chrono_literals;
  auto& kahuna = all.connected;
  int number = 0, wrong = 0;
  const auto check = [&](bool is_right) {
    ++number;
    if (!is_right && wrong == 0) wrong = number;
  };
  check(is_refused(kahuna.set({.key = "k", .value = "child"})));
  check(is_refused(kahuna.set_many({{.key = "k", .value = "child"}}).front()));
  check(is_refused(kahuna.get_by_bucket("b")));
  check(is_refused(kahuna.scan_by_prefix("b")));
  check(is_refused(kahuna.visit_bucket("b", [](const kahuna::kv::listed_key&) { return true; })));
  check(is_refused(kahuna.begin()));
  check(is_refused(kahuna.run_transaction([](kahuna::client::transaction&) { return std::optional<kahuna::error>(); })));
  check(is_refused(kahuna.read_clock()));
  check(is_refused(kahuna.lock("another")));
  check(is_refused(kahuna.holders("lock")));
  check(is_refused(kahuna.keep({.key = "kept", .value = "child"})));
  check(is_refused(kahuna.session().set({.key = "kept", .value = "child"})));
  check(is_refused(kahuna.watch({.key = "k"}).next()));
  check(is_refused(kahuna.inspect_cluster()));
  check(is_refused(kahuna.transfer_leader(0, "n1")));
  check(is_refused(kahuna.merge_files()));
  bool is_told = false;
  const auto late = kahuna.watch({.key = "k"}, [&](const auto& batch) { is_told = is_refused(batch); });
  check(is_told);

  all.transfer.set_at_commit({.key = "k", .value = "child"});
  check(!all.transfer.is_open() && all.transfer.touched().empty() && is_refused(all.transfer.commit()));
  check(!all.lock.is_sure() && all.lock.is_lost() && is_refused(all.lock.unlock()));
  check(all.session.number() == 0 && all.session.certainty() == kahuna::client::session_certainty::closed);
  check(all.session.open() == 0 && is_refused(all.session.end()));
  check(is_refused(all.changes.next(10ms)) && is_refused(all.changes.sync()) && all.changes.partitions().empty());
  all.changes.stop();
  bool is_read = true;
  all.reading->next([&](const auto& batch) { is_read = !is_refused(batch); });
  check(!is_read);
  return wrong;
}

}  // namespace

CAF_TEST(a forked child is answered at once and does its parent no harm) {
  namespace client = kahuna::client;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  const client::client_options options{.endpoints = nodes.endpoints(), .timeout = patience, .connections = 2};
  {
    auto kahuna = client::client::connect(options);
    CAF_REQUIRE(kahuna.has_value());
    auto transfer = kahuna->begin({.timeout = std::chrono::minutes(1)});
    CAF_REQUIRE(transfer && transfer->set({.key = "transferred", .value = "1"}));
    auto lock = kahuna->lock("lock");
    auto key = kahuna->keep({.key = "kept", .value = "parent"});
    CAF_REQUIRE(lock && key);
    auto session = kahuna->session();
    auto changes = kahuna->watch({.key = "never"});
    auto told = kahuna->watch({.bucket = "busy"}, [](const auto&) {});
    auto reading = kahuna->read_prefix("");
    of_the_program.emplace(handles{std::move(*kahuna), std::move(*transfer), std::move(*lock), std::move(*key), std::move(session),
                                   std::move(changes), std::move(told), std::move(reading)});
  }
  auto& all = *of_the_program;
  client::sequence numbers(all.connected, {.key = "numbers", .block = 10});
  const auto draws = [&](std::int64_t expected) {
    const auto drawn = numbers.next();
    return drawn && *drawn == expected;
  };
  CAF_CHECK(draws(1));

  // So that mutexes are locked and threads at work whenever the process is forked.
  std::atomic<bool> is_over{false};
  std::vector<std::thread> busy;
  for (int i = 0; i < 2; ++i)
    busy.emplace_back([&, i] {
      while (!is_over)
        if (!all.connected.set({.key = "busy/" + std::to_string(i), .value = "1"})) std::abort();
    });
  busy.emplace_back([&] { static_cast<void>(all.changes.next()); });

  for (int i = 0; i < 8; ++i) CAF_CHECK_EQUAL(status_of_child([&] { return find_wrong_answer(all); }), 0);
  // What the child inherits it may destroy: by itself, or as exit() does.
  CAF_CHECK_EQUAL(status_of_child([&] {
    of_the_program.reset();
    return 0;
  }), 0);
  CAF_CHECK_EQUAL(status_of_child([]() -> int { exit_without_leak_check(); }), 0);
  // A program that it becomes has none of the parent's connections.
  CAF_CHECK_EQUAL(status_of_child([]() -> int {
    ::execl("/bin/sh", "sh", "-c", "! ls -l /proc/self/fd | grep -q 'socket:\\|eventpoll'", nullptr);
    return 127;
  }), 0);
  // With a client of its own it goes on. A child of the child is one, too.
  const auto connect_anew = [&] {
    if (!is_refused(numbers.next())) return 1;
    auto own = client::client::connect(options);
    if (!own) return 2;
    all.connected = std::move(*own);
    if (!all.connected.set({.key = "child", .value = "1"}) || !all.connected.keep({.key = "kept/child", .value = "1"})) return 3;
    // Another number than those that its parent has left.
    const auto number = numbers.next();
    if (!number || *number <= 10) return 4;
    if (status_of_child([&] { return is_refused(all.connected.get({.key = "child"})) ? 0 : 1; }) != 0) return 5;
    return all.connected.get({.key = "child"}).has_value() ? 0 : 6;
  };
  for (int i = 0; i < 3; ++i) CAF_CHECK_EQUAL(status_of_child(connect_anew), 0);
  // Where a callback forks and returns, the child has nothing to go on with.
  std::promise<pid_t> forked;
  all.connected.submit(kahuna::kv::get_request{.key = "k"}, [&](const auto&) { forked.set_value(::fork()); });
  int status = 0;
  ::waitpid(forked.get_future().get(), &status, 0);
  CAF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == EXIT_FAILURE);

  is_over = true;
  all.changes.stop();
  for (auto& thread : busy) thread.join();
  CAF_CHECK(draws(2));
  CAF_CHECK(all.lock.is_sure());
  CAF_CHECK(all.session.is_sure());
  CAF_CHECK_EQUAL(all.connected.get({.key = "kept"})->value.str(), "parent");
  CAF_CHECK(all.transfer.commit().has_value());
  CAF_CHECK_EQUAL(all.connected.get({.key = "transferred"})->value.str(), "1");
  of_the_program.reset();
}

CAF_TEST(a client actor answers a forked child at once) {
  namespace client = kahuna::client;
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  caf::actor_system_config config;
  config.load<caf::io::middleman>();
  caf::actor_system system(config);
  caf::scoped_actor self(system);
  const auto kahuna = client::spawn_client(system, {.endpoints = nodes.endpoints(), .timeout = patience});
  const auto ask = [&] {
    auto code = kahuna::errc::internal;
    self->request(kahuna, caf::infinite, kahuna::kv::set_request{.key = "k", .value = "1"})
        .receive([&](const kahuna::kv::set_response&) { code = kahuna::errc{}; }, [&](const caf::error& e) { code = client::error_of(e).code; });
    return code;
  };
  CAF_CHECK(ask() == kahuna::errc{});
  for (int i = 0; i < 3; ++i) CAF_CHECK_EQUAL(status_of_child([&] { return ask() == kahuna::errc::invalid_argument ? 0 : 1; }), 0);
  CAF_CHECK(ask() == kahuna::errc{});
  self->send(kahuna, client::stop_client{});
}

namespace {

void must(const std::vector<std::string>& command) {
  const auto ran = run(command, "", milliseconds(300'000));
  if (ran.status != 0) CAF_MESSAGE(ran.output << ran.error);
  CAF_REQUIRE_EQUAL(ran.status, 0);
}

// tests/external, with the compiler that this tree is built with.
std::vector<std::string> configure_program(const std::string& build, const std::vector<std::string>& definitions) {
  std::vector<std::string> command{KAHUNA_CMAKE,  "-S", KAHUNA_SOURCE_DIR "/tests/external",   "-B", build, "-G",
                                   "Ninja",       "-DCMAKE_CXX_COMPILER=" KAHUNA_CXX, "-DCMAKE_CXX_FLAGS=" KAHUNA_EXTERNAL_FLAGS};
  command.insert(command.end(), definitions.begin(), definitions.end());
  return command;
}

}  // namespace

CAF_TEST(a program built elsewhere finds the installed library) {
  const temporary_directory directory;
  const auto prefix = (directory.path() / "prefix").string();
  const auto build = (directory.path() / "build").string();
  must({KAHUNA_CMAKE, "--install", KAHUNA_BIN_DIR "/..", "--prefix", prefix, "--component", "library"});
  must(configure_program(build, {"-DCMAKE_PREFIX_PATH=" + prefix}));
  must({KAHUNA_CMAKE, "--build", build});
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  const auto ran = run({build + "/external", nodes.endpoint(1)});
  CAF_CHECK_EQUAL(ran.status, 0);
  CAF_CHECK_EQUAL(ran.output, "built elsewhere\n");

  // An example that was copied from its documentation compiles, and a watch that ends before it begins is warned of.
  const auto compile = [&](const std::string& file) {
    return run({"/usr/bin/env", "g++", "-std=c++23", "-Wall", "-Werror", "-fsyntax-only", "-isystem", prefix + "/include", file}, "",
               milliseconds(120'000));
  };
  const auto example = compile(prefix + "/share/doc/kahuna/examples/leader.cpp");
  CAF_CHECK_EQUAL(example.error, "");
  CAF_CHECK_EQUAL(example.status, 0);
  const auto dropped = compile(KAHUNA_SOURCE_DIR "/tests/external/dropped_watch.cpp");
  CAF_CHECK(dropped.error.find("nodiscard") != std::string::npos);
  CAF_CHECK_NOT_EQUAL(dropped.status, 0);

  // Where something that the library needs is missing, only a program that requires it ends.
  const std::vector<std::string> without_caf{"-DCMAKE_PREFIX_PATH=" + prefix, "-DCAF_INCLUDE_DIR=/nowhere"};
  auto optional = without_caf;
  optional.push_back("-DKAHUNA_OPTIONAL=ON");
  const auto goes_on = run(configure_program(build + "-optional", optional), "", milliseconds(120'000));
  CAF_CHECK_EQUAL(goes_on.status, 0);
  CAF_CHECK(goes_on.output.find("without kahuna: CAF 0.17.6 is needed") != std::string::npos);
  const auto ends = run(configure_program(build + "-required", without_caf), "", milliseconds(120'000));
  CAF_CHECK_NOT_EQUAL(ends.status, 0);
  CAF_CHECK(ends.error.find("CAF 0.17.6 is needed") != std::string::npos);
}

// Building the library once more takes minutes: scripts/test package does that.
CAF_TEST(a program that has these sources as a part of it needs nothing of the server) {
  const temporary_directory directory;
  const auto build = (directory.path() / "build").string();
  must(configure_program(build, {"-DKAHUNA_REPOSITORY=unused", "-DFETCHCONTENT_SOURCE_DIR_KAHUNA=" KAHUNA_SOURCE_DIR}));
  must({KAHUNA_CMAKE, "--build", build, "--target", "CMakeFiles/external.dir/main.cpp.o"});
  const auto cache = read_file(build + "/CMakeCache.txt");
  CAF_CHECK_NOT_EQUAL(cache.find("CAF_INCLUDE_DIR"), std::string::npos);
  for (const char* unwanted : {"rocksdb", "spdlog", "prometheus", "readline", "httplib", "KAHUNA_SANITIZE", "ccache"})
    CAF_CHECK_EQUAL(std::string(unwanted) + std::to_string(cache.find(unwanted)), std::string(unwanted) + std::to_string(std::string::npos));
}
