// gRPC calls over HTTP/2: the server's session against a client's, with bytes in memory between them.
#define CAF_SUITE http2_session
#include "ports/http2_session.hpp"

#include <deque>

#include "caf/test/unit_test.hpp"
#include "tests/support/callers/grpc_client.hpp"

using namespace kahuna::ports;
using kahuna::testing::framed;
using kahuna::testing::grpc_client;

namespace {

struct fixture : http2_carrier {
  fixture() { exchange(); }

  bool serve(std::shared_ptr<rpc_exchange> call) override {
    if (call->asked().path() == "/none") return false;
    calls.push_back(call);
    if (listens_at_once) call->listen([&](std::optional<std::string> message) { heard.push_back(message.value_or("end")); });
    return true;
  }
  caller from() const override { return {}; }
  std::size_t message_bytes_max() const override { return 3'000'000; }
  bool hold_bytes(std::ptrdiff_t bytes) override {
    held += bytes;
    return held <= 10'000'000;
  }
  std::shared_ptr<kahuna::memory_budget> memory() const override { return budget; }
  void wake() override { ++wakes; }
  void post(std::function<void()> what) override { posted.push_back(std::move(what)); }

  // Lets both sides say everything.
  void exchange() {
    for (bool is_quiet = false; !is_quiet;) {
      const auto asked = client.output();
      if (!asked.empty()) CAF_CHECK(session.receive(asked));
      std::string told;
      while (true) {
        const auto more = session.take_output(10'000);
        if (more.empty()) break;
        told += more;
      }
      if (!told.empty())
        nghttp2_session_mem_recv(client.session, reinterpret_cast<const std::uint8_t*>(told.data()), told.size());
      is_quiet = asked.empty() && told.empty() && posted.empty();
      for (auto& what : std::exchange(posted, {})) what();
    }
  }

  // Lets the session look at its calls every second, and keeps its output from the client.
  void pass(int seconds) {
    using std::chrono::operator""s;
    for (int i = 0; i < seconds; ++i) {
      session.look(now += 1s, {30s, 10s, 60s});
      unread += session.take_output(1 << 20);
    }
  }
  void read_on() {
    const auto told = std::exchange(unread, {});
    nghttp2_session_mem_recv(client.session, reinterpret_cast<const std::uint8_t*>(told.data()), told.size());
    exchange();
  }

  std::shared_ptr<kahuna::memory_budget> budget = std::make_shared<kahuna::local_memory_budget>(32 << 20, 1);
  http2_session::clock::time_point now{};
  std::string unread;
  int wakes = 0;
  std::ptrdiff_t held = 0;
  std::deque<std::function<void()>> posted;
  grpc_client client;
  http2_session session{*this};
  std::vector<std::shared_ptr<rpc_exchange>> calls;
  bool listens_at_once = false;
  std::vector<std::string> heard;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http2_session_tests, fixture)

CAF_TEST(a call has one message each way and a status) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  CAF_REQUIRE_EQUAL(calls.size(), 1u);
  CAF_CHECK_EQUAL(calls[0]->asked().path(), "/s/M");
  CAF_CHECK_EQUAL(calls[0]->asked().head.find("Host").value_or(""), "http://any.name:2379");
  calls[0]->listen([&](std::optional<std::string> message) { heard.push_back(message.value_or("end")); });
  CAF_CHECK(heard == std::vector<std::string>({"question", "end"}));
  calls[0]->send("answer");
  calls[0]->end(0);
  exchange();
  const auto& told = client.answers[id];
  CAF_CHECK_EQUAL(told.body, framed("answer"));
  CAF_CHECK_EQUAL(told.fields.at("grpc-status"), "0");
  CAF_CHECK(told.is_closed);
  CAF_CHECK(!session.has_calls());
  CAF_CHECK_EQUAL(held, 0);
}

CAF_TEST(the parts of an answer are one message and count until they are read) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  const std::string page(100'000, 'p');
  calls[0]->answer_in_parts({"head", page, "", page, ""});
  CAF_CHECK_GREATER(calls[0]->unread_bytes(), 2 * page.size());
  exchange();
  CAF_CHECK(client.answers[id].body == framed("head" + page + page));
  CAF_CHECK_EQUAL(client.answers[id].fields.at("grpc-status"), "0");
  CAF_CHECK_EQUAL(budget->used(), 0u);
}

CAF_TEST(pings after many small messages wait for the next look or for a large message) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  const auto answered = [&] {
    exchange();
    return std::exchange(client.answered_pings, {});
  };
  const auto ping_after_message = [&](std::uint8_t number) {
    calls[0]->send("small");
    exchange();
    CAF_CHECK_EQUAL(std::exchange(client.answers[id].body, {}), framed("small"));
    client.ping(number);
    return answered();
  };
  for (int i = 0; i < ping_pace::burst_max; ++i) CAF_CHECK(ping_after_message(1) == std::vector{1});
  CAF_CHECK(ping_after_message(2).empty());
  pass(1);
  read_on();
  CAF_CHECK(answered() == std::vector{2});

  // No message has caused this ping.
  client.ping(3);
  CAF_CHECK(answered() == std::vector{3});

  CAF_CHECK(ping_after_message(4).empty());
  client.ping(5);
  CAF_CHECK(answered() == std::vector({4, 5}));

  CAF_CHECK(ping_after_message(6).empty());
  calls[0]->send(std::string(ping_pace::large_bytes_min, 'v'));
  CAF_CHECK(answered() == std::vector{6});
  client.ping(7);
  CAF_CHECK(answered() == std::vector{7});
}

CAF_TEST(a caller cannot pile up answers to pings) {
  for (int i = 0; i < 2'000; ++i) client.ping(1);
  CAF_CHECK(!session.receive(client.output()));
}

CAF_TEST(a door that listens at once gets the message before its end) {
  listens_at_once = true;
  client.call("/s/M", framed("question"));
  exchange();
  CAF_CHECK(heard == std::vector<std::string>({"question", "end"}));
}

CAF_TEST(an error before the first message is one block of fields) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  calls[0]->end(5, "no 100% of \xc3\xa4");
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].fields.at("grpc-status"), "5");
  CAF_CHECK_EQUAL(client.answers[id].fields.at("grpc-message"), "no 100%25 of %C3%A4");
  CAF_CHECK(client.answers[id].is_closed);
  // A call that the server drops unanswered gets an error.
  const auto lost = client.call("/s/M", framed("question"));
  exchange();
  calls.clear();
  exchange();
  CAF_CHECK_EQUAL(client.answers[lost].fields.at("grpc-status"), "13");
}

CAF_TEST(a stream goes both ways until one side ends it) {
  const auto id = client.call("/s/M", framed("1") + framed("2"), false);
  exchange();
  calls[0]->listen([&](std::optional<std::string> message) { heard.push_back(message.value_or("end")); });
  CAF_CHECK(heard == std::vector<std::string>({"1", "2"}));
  int taken = 0;
  calls[0]->send("a", [&] { ++taken; });
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].body, framed("a"));
  CAF_CHECK_EQUAL(taken, 1);
  bool has_left = false;
  calls[0]->when_left([&] { has_left = true; });
  nghttp2_submit_rst_stream(client.session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
  exchange();
  CAF_CHECK(has_left);
  calls[0]->send("b");
  calls[0]->end(0);
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].body, framed("a"));
}

CAF_TEST(a stream begins without a message and pauses) {
  const auto id = client.call("/s/M", framed("1") + framed("2") + framed("3"));
  exchange();
  calls[0]->begin();
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].fields[":status"], "200");
  calls[0]->listen([&](std::optional<std::string> message) {
    heard.push_back(message.value_or("end"));
    if (heard.size() == 2) calls[0]->listen({});
  });
  CAF_CHECK(heard == std::vector<std::string>({"1", "2"}));
  CAF_CHECK_EQUAL(held, 1 + 128);  // with the overhead of a message
  calls[0]->listen([&](std::optional<std::string> message) { heard.push_back(message.value_or("end")); });
  CAF_CHECK(heard == std::vector<std::string>({"1", "2", "3", "end"}));
  calls[0]->end(0);
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].fields.at("grpc-status"), "0");
}

CAF_TEST(a caller that does not read holds up its own call alone) {
  const auto slow = client.call("/s/M", framed("1"));
  exchange();
  // Far more than the window: the rest waits until the client has taken what is there.
  bool is_taken = false;
  const std::string large(1'000'000, 'v');
  calls[0]->send(large, [&] { is_taken = true; });
  std::string told;
  for (std::string more; !(more = session.take_output(100'000)).empty();) told += more;
  CAF_CHECK(told.size() < 100'000);
  CAF_CHECK(!is_taken && posted.empty());
  nghttp2_session_mem_recv(client.session, reinterpret_cast<const std::uint8_t*>(told.data()), told.size());
  exchange();
  CAF_CHECK(is_taken);
  calls[0]->end(0);
  exchange();
  CAF_CHECK_EQUAL(client.answers[slow].body.size(), large.size() + 5);
}

// Each wake-up is a write to the socket.
CAF_TEST(an answer and its end leave together) {
  const auto id = client.call("/s/M", framed("1"));
  exchange();
  wakes = 0;
  calls[0]->answer("hello");
  calls[0]->answer("again");
  CAF_CHECK_EQUAL(wakes, 1);
  exchange();
  CAF_CHECK(client.answers[id].body == framed("hello"));
  CAF_CHECK_EQUAL(client.answers[id].fields.at("grpc-status"), "0");
  CAF_CHECK(client.answers[id].is_closed);
}

CAF_TEST(requests that are not calls are refused) {
  const auto page = client.call("/", "", true, "text/html");
  const auto unknown = client.call("/none", framed("1"));
  const auto packed = client.call("/s/M", framed("1", 1));
  const auto huge = client.call("/s/M", std::string("\0\x7f\xff\xff\xff", 5) + "1", false);
  exchange();
  CAF_CHECK_EQUAL(client.answers[page].error, static_cast<std::uint32_t>(NGHTTP2_HTTP_1_1_REQUIRED));
  CAF_CHECK_EQUAL(client.answers[unknown].fields.at("grpc-status"), "12");
  CAF_CHECK_EQUAL(client.answers[packed].fields.at("grpc-status"), "12");
  CAF_CHECK_EQUAL(client.answers[huge].fields.at("grpc-status"), "8");
  CAF_CHECK(client.answers[huge].is_closed);
  calls.clear();
  exchange();
  CAF_CHECK_EQUAL(held, 0);
  session.receive("GET / HTTP/1.1\r\n\r\n");
  while (!session.take_output(1'000).empty()) {
  }
  CAF_CHECK(session.is_over());
}

CAF_TEST(a session that drains ends its lasting calls and lets the others finish) {
  const auto lasting = client.call("/s/M", framed("1"), false);
  const auto write = client.call("/s/M", framed("2"), true);
  exchange();
  CAF_REQUIRE_EQUAL(calls.size(), 2u);
  calls[0]->record().is_lasting = true;
  session.drain();
  exchange();
  CAF_CHECK_EQUAL(client.answers[lasting].fields.at("grpc-status"), "14");
  CAF_CHECK(session.has_calls());
  calls[1]->answer("done");
  exchange();
  CAF_CHECK_EQUAL(client.answers[write].fields.at("grpc-status"), "0");
  CAF_CHECK(!session.has_calls());
}

CAF_TEST(a call whose message does not come ends after 30 s unless it lasts) {
  const auto silent = client.call("/s/M", "", false);
  const auto half = client.call("/s/M", framed("question").substr(0, 8), false);
  const auto lasting = client.call("/s/M", "", false);
  exchange();
  CAF_REQUIRE_EQUAL(calls.size(), 3u);
  calls[1]->record().is_lasting = calls[2]->record().is_lasting = true;
  pass(30);
  read_on();
  CAF_CHECK(client.answers.empty());
  pass(1);
  read_on();
  CAF_CHECK_EQUAL(client.answers[silent].fields["grpc-status"], "4");
  CAF_CHECK_EQUAL(client.answers[half].fields["grpc-status"], "4");
  CAF_CHECK(!client.answers.contains(lasting));
}

CAF_TEST(an answer that is not read is counted and then dropped) {
  const auto unary = client.call("/s/M", framed("question"));
  const auto stream = client.call("/s/M", framed("question"));
  exchange();
  CAF_REQUIRE_EQUAL(calls.size(), 2u);
  bool has_left = false;
  calls[1]->record().is_lasting = true;
  calls[1]->when_left([&] { has_left = true; });
  calls[0]->answer(std::string(2 << 20, 'a'));
  calls[1]->send(std::string(1 << 20, 'b'));
  pass(9);
  CAF_CHECK_GREATER(budget->used(), 3u << 20);
  CAF_CHECK_GREATER(calls[0]->unread_bytes(), 3u << 20);
  pass(5);
  CAF_CHECK(budget->used() > 1u << 20 && budget->used() < 2u << 20);
  pass(50);
  CAF_CHECK_EQUAL(budget->used(), 0u);
  read_on();
  CAF_CHECK_EQUAL(client.answers[unary].error, static_cast<std::uint32_t>(NGHTTP2_CANCEL));
  CAF_CHECK_EQUAL(client.answers[stream].error, static_cast<std::uint32_t>(NGHTTP2_CANCEL));
  CAF_CHECK(has_left);
}

CAF_TEST(a caller that reads slowly keeps its answer) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  calls.at(0)->answer(std::string(500'000, 'a'));
  for (int turn = 0; turn < 30 && session.has_calls(); ++turn) {
    pass(8);
    const auto told = std::exchange(unread, {});
    nghttp2_session_mem_recv(client.session, reinterpret_cast<const std::uint8_t*>(told.data()), told.size());
    CAF_CHECK(session.receive(client.output()));
  }
  CAF_CHECK_EQUAL(client.answers[id].body.size(), 500'005u);
  CAF_CHECK_EQUAL(client.answers[id].fields["grpc-status"], "0");
}

CAF_TEST(at the budget a large message is refused and a small one served) {
  budget->take(budget->bytes_max());
  listens_at_once = true;
  const auto large = client.call("/s/M", framed(std::string(100'000, 'a')));
  static_cast<void>(client.call("/s/M", framed("small")));
  exchange();
  CAF_CHECK_EQUAL(client.answers[large].fields["grpc-status"], "8");
  CAF_CHECK(heard == std::vector<std::string>({"small", "end"}));
}

CAF_TEST(a refusal names its pause and the last frame of a connection is GOAWAY) {
  const auto id = client.call("/s/M", framed("question"));
  exchange();
  calls.at(0)->ask_for_pause(std::chrono::milliseconds(250));
  calls.at(0)->end(8, "too many");
  exchange();
  CAF_CHECK_EQUAL(client.answers[id].fields["grpc-retry-pushback-ms"], "250");
  // Without an error; it names stream 1 as the last one that was served.
  CAF_CHECK(session.close() == std::string("\0\0\x08\x07\0\0\0\0\0\0\0\0\x01\0\0\0\0", 17));
}

CAF_TEST(a drain lets a lasting call finish and passes on no message of one that it has ended) {
  const auto finishing = client.call("/s/M", framed("taken"), false);
  const auto ended = client.call("/s/M", framed("waiting"), false);
  exchange();
  CAF_REQUIRE_EQUAL(calls.size(), 2u);
  for (const auto& call : calls) call->record().is_lasting = true;
  int finishes = 0;
  calls[0]->when_draining([&] { ++finishes; });
  session.drain();
  calls[1]->listen([&](const std::optional<std::string>& message) { heard.push_back(message.value_or("end")); });
  exchange();
  CAF_CHECK_EQUAL(finishes, 1);
  CAF_CHECK(heard.empty());
  CAF_CHECK_EQUAL(client.answers[ended].fields["grpc-status"], "14");
  calls[0]->send("answer");
  calls[0]->end(14);
  exchange();
  CAF_CHECK_EQUAL(client.answers[finishing].body, framed("answer"));
  CAF_CHECK(!session.has_calls());
}

CAF_TEST_FIXTURE_SCOPE_END()
