// Requests that wait at simulated nodes for a change or a lock.
#define CAF_SUITE waiting_requests
#include "caf/test/unit_test.hpp"
#include "core/api/operation_routing.hpp"
#include "tests/unit/client/client_core_fixture.hpp"

using namespace kahuna;
using namespace kahuna::client;
using std::chrono::milliseconds;

namespace {

using fixture = tests::client_core_fixture;

struct waiting_fixture : fixture {
  waiting_fixture() {
    for (std::uint32_t node = 1; node <= 3; ++node) {
      auto said = welcome_of(node);
      said.version = format_level_max;
      core->node_opened(node - 1, said, now);
      drain();
    }
    lead(1, 1);
  }
  static kv::operation watch(std::uint32_t wait_ms) {
    kv::changes_request request;
    request.name = "k";
    request.after = timestamp{5};
    request.wait_ms = wait_ms;
    return request;
  }
  static kv::operation claim(std::uint32_t wait_ms) {
    kv::claim_request request;
    request.key = kv::lock_key("l");
    request.session.number = 7;
    request.number = 1;
    request.wait_ms = wait_ms;
    return request;
  }
};

}  // namespace

CAF_TEST(a waiting request is repeated only when its node refuses it) {
  waiting_fixture f;
  const auto t = f.submit(f.watch(25'000), milliseconds(5000));
  CAF_REQUIRE_EQUAL(f.requests.size(), 1u);
  CAF_CHECK_EQUAL(f.requests[0].slot, 0u);
  CAF_CHECK(f.requests[0].request.budget_ms >= 25'000);
  f.pass(milliseconds(20'000));
  // The old leader refuses the waiting requests.
  f.lead(2, 2);
  CAF_CHECK_EQUAL(f.requests.size(), 1u);
  f.reply(0, 1, f.fails(errc::not_leader));
  f.pass(milliseconds(200));
  CAF_REQUIRE_EQUAL(f.requests.size(), 2u);
  CAF_CHECK_EQUAL(f.requests[1].slot, 1u);
  // For as long as the first attempt would have waited.
  const auto left = kv::wait_ms_of(f.requests[1].request.op);
  CAF_CHECK(left > 4'000 && left <= 5'000);
  CAF_CHECK(f.requests[1].request.budget_ms > left);
  // Without an answer it is retried; its node still gets other requests.
  f.pass(milliseconds(6'500));
  CAF_CHECK_EQUAL(f.requests.size(), 3u);
  f.submit(f.get("k"));
  CAF_CHECK_EQUAL(f.requests.back().slot, 1u);
  f.pass(milliseconds(5'000));
  CAF_CHECK_EQUAL(f.answer(t), "unavailable");
}

CAF_TEST(a waiting request that is not at the leader is soon repeated) {
  waiting_fixture f;
  f.submit(f.watch(25'000));
  // The old leader forwarded it; the answer was lost.
  f.lead(2, 2);
  f.pass(milliseconds(1'100));
  CAF_REQUIRE_EQUAL(f.requests.size(), 2u);
  CAF_CHECK_EQUAL(f.requests[1].slot, 1u);
  f.pass(milliseconds(5'000));
  CAF_CHECK_EQUAL(f.requests.size(), 2u);
  // Without a leader any node forwards it.
  f.reply(1, 1, f.fails(errc::not_leader));
  f.pass(milliseconds(200));
  CAF_REQUIRE_EQUAL(f.requests.size(), 3u);
  f.pass(milliseconds(2'100));
  CAF_CHECK_EQUAL(f.requests.size(), 4u);
}

CAF_TEST(a waiting request is sent to another node when its connection breaks) {
  waiting_fixture f;
  const auto t = f.submit(f.watch(25'000));
  f.lose(0);
  CAF_REQUIRE_EQUAL(f.requests.size(), 2u);
  CAF_CHECK(f.requests[1].slot != 0u);
  f.reply(f.requests[1].slot, 1, kv::changes_response{});
  CAF_CHECK_EQUAL(f.answer(t), "answered");
}

CAF_TEST(a deadline beyond the span of the timer wheel is kept) {
  waiting_fixture f;
  for (node_slot slot = 0; slot < 3; ++slot) f.lose(slot);
  const auto t = f.submit(f.watch(50'000), milliseconds(60'000));
  f.pass(milliseconds(109'000));
  CAF_CHECK_EQUAL(f.answer(t), "none");
  f.pass(milliseconds(1'100));
  CAF_CHECK_EQUAL(f.answer(t), "unavailable");
}

CAF_TEST(a lost session and collected history are final answers) {
  waiting_fixture f;
  for (const auto code : {errc::lost, errc::history_collected}) {
    const auto t = f.submit(f.watch(25'000));
    f.reply(0, t, f.fails(code));
    CAF_CHECK_EQUAL(f.answer(t), std::string(to_string(code)));
  }
}

CAF_TEST(a claim that may have been granted ends with an unknown outcome) {
  waiting_fixture f;
  const auto t = f.submit(f.claim(1'000), milliseconds(1'000));
  f.pass(milliseconds(2'100));
  CAF_CHECK_EQUAL(f.answer(t), "timeout");
}

CAF_TEST(a claim that is repeated in its last moment still waits) {
  waiting_fixture f;
  f.submit(f.claim(1'000), milliseconds(3'000));
  f.pass(milliseconds(1'000));
  f.reply(0, 1, f.fails(errc::leadership_lost));
  f.pass(milliseconds(200));
  CAF_REQUIRE_EQUAL(f.requests.size(), 2u);
  CAF_CHECK_EQUAL(kv::wait_ms_of(f.requests[1].request.op), 1u);
}

CAF_TEST(waiting requests leave room for the others) {
  client_core_options options;
  options.endpoints = {"h:1"};
  options.pending_requests_max = 2;
  fixture f;
  client_core core(options, prng(1), f.now);
  const auto refused = [&](kv::operation op) {
    core.submit(1, std::move(op), milliseconds(5000), f.now);
    core.check_invariants();
    return !core.take_ready().answers.empty();
  };
  CAF_CHECK(!refused(waiting_fixture::watch(10)));
  CAF_CHECK(!refused(waiting_fixture::watch(10)));
  CAF_CHECK(refused(waiting_fixture::watch(10)));
  CAF_CHECK(!refused(f.get("k")));
  CAF_CHECK(!refused(f.get("k")));
  CAF_CHECK(refused(f.get("k")));
}

CAF_TEST(a lost view is reported only to callers that restart their lists) {
  waiting_fixture f;
  f.core->submit(90, f.get("k"), milliseconds(5000), f.now, true);
  f.core->submit(91, f.get("k"), milliseconds(5000), f.now);
  f.drain();
  f.reply(0, 1, f.fails(errc::view_lost));
  f.reply(0, 2, f.fails(errc::view_lost));
  CAF_CHECK_EQUAL(f.answer(90), "view_lost");
  CAF_CHECK_EQUAL(f.answer(91), "unavailable");
}
