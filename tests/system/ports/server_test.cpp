// The server with real connections and all kinds of doors.
#define CAF_SUITE system_server
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <chrono>
#include <ctime>
#include <future>
#include <thread>

#include "ports/common/stream_writer.hpp"
#include "ports/web_system.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/process.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t piece_bytes = 100'000;
constexpr std::size_t short_piece_bytes = 30'000;
constexpr std::size_t long_bytes = 16'000'000;

// How long a busy machine may take for what must happen.
constexpr auto timeout = 30s;

// No caller's time ends during a test.
constexpr ports::connection_times no_limits{1h, 1h, 1h, 1h, 1h};

struct figures {
  std::atomic<int> left{0};
  std::atomic<int> pieces{0};        // that were written
  std::atomic<int> open{0};          // exchanges that are kept
  std::atomic<bool> is_held{false};  // the server's thread, by /hold until this is false again
};

// Answers by the path.
class trial_door final : public ports::door {
 public:
  trial_door(ports::executor& thread, figures& seen) : thread_(thread), seen_(seen) {}

  std::string_view name() const override { return "trial"; }
  bool takes(const ports::request& head) const override { return head.path() != "/nowhere"; }
  std::size_t body_bytes_max(const ports::request&) const override { return 100'000; }
  bool is_for_any_site(const ports::request& head) const override { return head.path() == "/health"; }

  void serve(std::shared_ptr<ports::exchange> asking) override {
    const auto path = asking->asked().path();
    if (path == "/throw") throw std::runtime_error("a defect");
    if (path == "/drop") return;
    if (path == "/keep") {
      ++seen_.open;
      return kept_.push_back(std::move(asking));
    }
    if (path == "/hold") {
      for (const auto& one : std::exchange(kept_, {})) one->answer(200, {}, "kept");
      seen_.is_held = true;
      static_cast<void>(eventually(timeout, [&] { return !seen_.is_held; }));
    }
    if (path == "/later") {
      timers_.push_back(thread_.after(50ms, [asking] { asking->answer(200, {}, "later"); }));
    } else if (path == "/worker") {
      thread_.work([] { return std::string("worked"); },
                   [asking](std::string made) { asking->answer(200, {}, std::move(made)); });
    } else if (path == "/drain") {
      ++seen_.open;
      until_drained_ = std::move(asking);
    } else if (path == "/wait") {
      ++seen_.open;
      asking->when_left([this, asking] {
        ++seen_.left;
        --seen_.open;
      });
    } else if (path == "/endless" || path == "/cut") {
      asking->begin(200, {});
      path == "/cut" ? asking->write("cut") : write(std::move(asking), piece_bytes);
    } else if (path == "/trickle") {
      asking->begin(200, {});
      write(std::move(asking), short_piece_bytes);
    } else if (path == "/failing") {
      write_until_failure(asking);
    } else if (path == "/long") {
      // More than the sockets hold; then the stream stays open.
      asking->begin(200, {});
      ++seen_.open;
      auto& to = *asking;
      to.write(std::string(long_bytes, 'x'), [this] { ++seen_.pieces; });
      asking->when_left([this, asking] { --seen_.open; });
    } else {
      asking->answer(200, {{"X-Path", path}}, asking->take_body() + "!");
    }
  }

  void drain() override {
    if (until_drained_ == nullptr) return;
    timers_.push_back(thread_.after(50ms, [asking = std::move(until_drained_)] { asking->answer(200, {}, "drained"); }));
  }

 private:
  // The exchange owns its writer until the caller leaves, as that of a watch does.
  void write_until_failure(const std::shared_ptr<ports::exchange>& asking) {
    asking->begin(200, {});
    const auto output = std::make_shared<ports::common::stream_writer>(asking, thread_, nullptr);
    asking->when_left([this, output] { ++seen_.left; });
    output->write({[] { return "first"; }});
    output->write({[]() -> std::string { throw std::bad_alloc(); }, long_bytes});
    output->write({[] { return "after the gap"; }});
  }

  void write(std::shared_ptr<ports::exchange> asking, std::size_t bytes) {
    ++seen_.pieces;
    auto& to = *asking;
    to.write(std::string(bytes, 'x'), [this, bytes, asking = std::move(asking)] { write(asking, bytes); });
  }

  ports::executor& thread_;
  figures& seen_;
  std::vector<ports::executor::timer> timers_;
  std::shared_ptr<ports::exchange> until_drained_;
  std::vector<std::shared_ptr<ports::exchange>> kept_;  // until /hold
};

struct fixture {
  explicit fixture(ports::server_options options = {}) {
    auto listening = messages::listen_on("127.0.0.1", static_cast<std::uint16_t>(port));
    CAF_REQUIRE(listening.has_value());
    options.answered = [this](std::string_view, int) { ++answered; };
    std::vector<std::unique_ptr<ports::door>> doors;
    doors.push_back(std::make_unique<trial_door>(system.thread(), seen));
    system.serve(*listening, options, std::move(doors));
  }

  tcp_socket connect() const {
    tcp_socket one(port);
    CAF_REQUIRE(one.is_open());
    return one;
  }

  // Returns everything until the other side closes.
  std::string ask(const std::string& request) const {
    auto one = connect();
    CAF_REQUIRE(one.send(request));
    return one.receive_all(timeout);
  }

  int port = free_port();
  figures seen;
  std::atomic<int> answered{0};
  ports::web_system system{1, silent_log()};
};

std::string get(const std::string& path, const std::string& more = "Connection: close\r\n") {
  return "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n" + more + "\r\n";
}

int count(const std::string& text, const std::string& part) {
  int found = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++found;
  return found;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(web_server_tests, fixture)

CAF_TEST(one connection serves one request after the other) {
  auto one = connect();
  for (const std::string path : {"/a", "/later", "/worker", "/b"}) {
    CAF_REQUIRE(one.send(get(path, "")));
    const auto answer = one.receive_next(timeout);
    CAF_REQUIRE(answer.has_value());
    CAF_CHECK(answer->starts_with("HTTP/1.1 200 OK\r\n"));
  }
  // Requests sent together are answered in order.
  const auto answers = ask(get("/first", "") + get("/later", "") + get("/third"));
  CAF_CHECK_EQUAL(count(answers, "HTTP/1.1 200 "), 3);
  CAF_CHECK_LESS(answers.find("/first"), answers.find("later"));
  CAF_CHECK_LESS(answers.find("later"), answers.find("/third"));
  std::string many;
  for (int i = 0; i < 5000; ++i) many += get("/x", "");
  CAF_CHECK_EQUAL(count(ask(many + get("/last")), "HTTP/1.1 200 "), 5001);
  CAF_CHECK_EQUAL(answered.load(), 4 + 3 + 5001);
}

CAF_TEST(a body is read whole up to a limit) {
  const std::string put = "PUT /k HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
  CAF_CHECK(ask(put + "Content-Length: 5\r\n\r\nhello").ends_with("hello!"));
  auto patient = connect();
  CAF_REQUIRE(patient.send(put + "Content-Length: 5\r\nExpect: 100-continue\r\n\r\n"));
  CAF_CHECK_EQUAL(patient.receive_next(timeout).value_or(""), "HTTP/1.1 100 Continue\r\n\r\n");
  CAF_REQUIRE(patient.send("hello"));
  CAF_CHECK(patient.receive_all(timeout).ends_with("hello!"));
  // Refused before the body is sent, or after.
  CAF_CHECK(ask(put + "Content-Length: 100001\r\nExpect: 100-continue\r\n\r\n").starts_with("HTTP/1.1 413 "));
  CAF_CHECK(ask(put + "Content-Length: 200000\r\n\r\n" + std::string(200'000, 'x')).starts_with("HTTP/1.1 413 "));
}

CAF_TEST(a request that its door does not answer gets an error) {
  for (const std::string path : {"/throw", "/drop"}) {
    const auto answer = ask(get(path));
    CAF_CHECK(answer.starts_with("HTTP/1.1 500 "));
    CAF_CHECK_NOT_EQUAL(answer.find("\"code\":\"internal\""), std::string::npos);
  }
  CAF_CHECK(ask(get("/nowhere")).starts_with("HTTP/1.1 404 "));
  CAF_CHECK(ask("nonsense\r\n\r\n").starts_with("HTTP/1.1 400 "));
  // An abandoned stream has no last chunk.
  CAF_CHECK(ask(get("/cut")).ends_with("3\r\ncut\r\n"));
  CAF_CHECK(ask("GET /cut HTTP/1.0\r\n\r\n").ends_with("\r\n\r\ncut"));
}

CAF_TEST(a stream is cut off if a worker fails to make a piece) {
  CAF_CHECK(ask(get("/failing")).ends_with("5\r\nfirst\r\n"));
  CAF_CHECK(eventually(timeout, [&] { return seen.left == 1; }));
}

CAF_TEST(pages of other sites can use only public paths) {
  CAF_CHECK(ask(get("/a", "Connection: close\r\nOrigin: https://evil.example\r\n")).starts_with("HTTP/1.1 403 "));
  CAF_CHECK(ask("GET /a HTTP/1.1\r\nHost: evil.example\r\n\r\n").starts_with("HTTP/1.1 421 "));
  CAF_CHECK(ask("GET /health HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n").starts_with("HTTP/1.1 200 "));
}

CAF_TEST(no more is produced than a slow caller reads) {
  auto slow = connect();
  CAF_REQUIRE(slow.send(get("/endless")));
  int before = -1;
  // Until the socket is full.
  CAF_REQUIRE(eventually(timeout, [&] {
    std::this_thread::sleep_for(100ms);
    return std::exchange(before, seen.pieces.load()) == seen.pieces.load() && before != 0;
  }));
  CAF_CHECK_LESS(before, 200);
  CAF_REQUIRE(slow.receive(static_cast<std::size_t>(before + 20) * piece_bytes, timeout).has_value());
  CAF_CHECK_GREATER(seen.pieces.load(), before);
}

CAF_TEST(the server rests while a caller does not read its short pieces) {
  auto slow = connect();
  CAF_REQUIRE(slow.send(get("/trickle")));
  CAF_REQUIRE(eventually(timeout, [&] {
    const auto before = std::clock();
    std::this_thread::sleep_for(500ms);
    return seen.pieces != 0 && std::clock() - before < CLOCKS_PER_SEC / 100;
  }));
  CAF_CHECK(slow.receive(static_cast<std::size_t>(seen.pieces + 20) * short_piece_bytes, timeout).has_value());
}

CAF_TEST(the answers of a batch are sent when all are made) {
  auto leaving = connect(), staying = connect(), holding = connect();
  CAF_REQUIRE(leaving.send(get("/keep")) && staying.send(get("/keep")));
  CAF_REQUIRE(eventually(timeout, [&] { return seen.open == 2; }));
  CAF_REQUIRE(holding.send(get("/hold")));
  CAF_REQUIRE(eventually(timeout, [&] { return seen.is_held.load(); }));
  CAF_CHECK_EQUAL(staying.receive_all(100ms), "");
  leaving = connect();
  seen.is_held = false;
  CAF_CHECK(staying.receive_all(timeout).ends_with("kept"));
}

CAF_TEST(only an actor of the same thread may run a task at once) {
  auto& thread = system.thread();
  const auto is_run = [&] {
    bool has_run = false;
    return thread.try_run([&] { has_run = true; }) && has_run;
  };
  CAF_CHECK(!is_run());
  std::promise<bool> in_task, in_actor, nested;
  thread.post([&] { in_task.set_value(is_run()); });
  CAF_CHECK(!in_task.get_future().get());
  system.actors().middleman().backend().post([&] {
    static_cast<void>(thread.try_run([&] {
      nested.set_value(is_run());
      throw std::runtime_error("a defect");
    }));
    in_actor.set_value(is_run());
  });
  CAF_REQUIRE(in_actor.get_future().get());
  CAF_CHECK(!nested.get_future().get());
}

CAF_TEST(a door is told that its caller has disconnected) {
  {
    auto one = connect();
    CAF_REQUIRE(one.send(get("/wait")));
    CAF_REQUIRE(eventually(timeout, [&] { return seen.open == 1; }));
  }
  CAF_CHECK(eventually(timeout, [&] { return seen.left == 1 && seen.open == 0; }));
  // A client that only stops sending gets its answer, like `printf … | nc`.
  auto half = connect();
  CAF_REQUIRE(half.send(get("/later")));
  half.finish_sending();
  CAF_CHECK(half.receive_all(timeout).ends_with("later"));
}

CAF_TEST(a caller whose request has come keeps its connection) {
  // The oldest one. Its next request comes while the server is busy, and before it is read all places are wanted.
  auto oldest = connect();
  CAF_REQUIRE(oldest.send(get("/first", "")));
  CAF_REQUIRE(oldest.receive_next(timeout).has_value());
  auto holding = connect();
  CAF_REQUIRE(holding.send(get("/hold")));
  CAF_REQUIRE(eventually(timeout, [&] { return seen.is_held.load(); }));
  std::vector<tcp_socket> many;
  many.reserve(100);
  many.push_back(connect());
  CAF_REQUIRE(oldest.send(get("/second")));
  while (many.size() < 100) many.push_back(connect());
  seen.is_held = false;
  CAF_CHECK_NOT_EQUAL(oldest.receive_all(timeout).find("/second"), std::string::npos);
  CAF_CHECK(many.front().is_closed_within(timeout));
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(a caller is answered when streams have taken all places) {
  constexpr int places = 8;
  ports::server_options options;
  options.connections_max = places;
  options.times = no_limits;
  const fixture server(std::move(options));
  // Streams whose callers do not read are not counted as served, so that all are admitted.
  std::vector<tcp_socket> streams;
  for (int i = 0; i < places; ++i) {
    streams.push_back(server.connect());
    CAF_REQUIRE(streams.back().send(get("/long")));
    CAF_REQUIRE(eventually(timeout, [&] { return server.seen.open == i + 1; }));
  }
  for (auto& one : streams) CAF_REQUIRE(one.receive(long_bytes, timeout).has_value());
  CAF_REQUIRE(eventually(timeout, [&] { return server.seen.pieces == places; }));
  for (int i = 0; i < 3; ++i) {
    CAF_CHECK(server.ask(get("/a")).starts_with("HTTP/1.1 503 "));
    CAF_CHECK(server.ask(get("/health")).starts_with("HTTP/1.1 200 "));
  }
  CAF_CHECK_EQUAL(server.seen.open.load(), places);
}

CAF_TEST(callers are answered while hundreds of connections are stuck) {
  ports::server_options options;
  options.times = no_limits;
  const fixture server(std::move(options));
  std::vector<tcp_socket> kept;
  kept.reserve(400);
  for (int i = 0; i < 400; ++i) {
    kept.push_back(server.connect());
    // Silent, half a head, half a body, an unread answer, an awaited one.
    const std::string begun[] = {"", "GET / HT", "PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nx",
                                 get("/endless"), get("/wait")};
    static_cast<void>(kept.back().send(begun[i % 5]));
    if (i % 50 != 49) continue;
    CAF_CHECK(server.ask(get("/health")).starts_with("HTTP/1.1 200 "));
  }
  // With seven of eight places taken by requests that are being served, others are told to retry.
  constexpr int served_max = 56;
  CAF_REQUIRE(eventually(timeout, [&] {
    kept.push_back(server.connect());
    static_cast<void>(kept.back().send(get("/wait")));
    return server.seen.open == served_max;
  }));
  CAF_CHECK(server.ask(get("/a")).starts_with("HTTP/1.1 503 "));
}

CAF_TEST(slow callers are disconnected after their time) {
  // One short time each: a busy machine may pause a caller before its next bytes.
  const auto with_short = [](std::chrono::milliseconds ports::connection_times::* time) {
    ports::server_options options;
    options.times = no_limits;
    options.times.*time = 300ms;
    return options;
  };
  CAF_CHECK(fixture(with_short(&ports::connection_times::head_max)).ask("GET / HT").starts_with("HTTP/1.1 408 "));
  CAF_CHECK(fixture(with_short(&ports::connection_times::body_max))
                .ask("PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nx")
                .starts_with("HTTP/1.1 408 "));
  const fixture server(with_short(&ports::connection_times::idle_max));
  auto served = server.connect();
  CAF_REQUIRE(served.send(get("/wait")));
  CAF_CHECK(server.connect().is_closed_within(timeout));
  CAF_CHECK(eventually(timeout, [&] { return server.ask(get("/a", "")).ends_with("!"); }));
  // A door may take longer.
  CAF_CHECK_EQUAL(server.seen.left.load(), 0);
}

CAF_TEST(a server that stops answers the requests that it has) {
  tcp_socket one(tcp_socket::accepted{-1}), idle(tcp_socket::accepted{-1});
  {
    const fixture server;
    one = server.connect();
    idle = server.connect();
    CAF_REQUIRE(one.send(get("/drain", "")));
    CAF_REQUIRE(idle.send(get("/a", "")));
    CAF_REQUIRE(idle.receive_next(timeout).has_value());
    CAF_REQUIRE(eventually(timeout, [&] { return server.seen.open == 1; }));
  }
  const auto answer = one.receive_all(timeout);
  CAF_CHECK(answer.ends_with("drained"));
  CAF_CHECK_NOT_EQUAL(answer.find("Connection: close"), std::string::npos);
  CAF_CHECK(idle.is_closed_within(timeout));
}
