// Requests to the leader of partition 0, and repetitions.
#define CAF_SUITE change_requests
#include "caf/test/unit_test.hpp"

#include <string>

#include "client/internal/change_requests.hpp"

using namespace kahuna;
using namespace kahuna::client;
using namespace std::chrono_literals;

namespace {

struct fixture {
  change_requests changes;
  instant now{1h};
  std::string heard;

  void ask(std::uint64_t token, std::chrono::milliseconds timeout = 5s, access::access_command what = access::add_user{"ann"}) {
    changes.add(
        messages::access_request{token, std::move(what)}, now + timeout,
        [=, this](const result<messages::access_reply>& reply) {
          heard += std::to_string(token) + " " +
                   (reply ? "version " + std::to_string(reply->record.version) : std::string(to_string(reply.error().code))) +
                   "; ";
        });
  }
  std::size_t due(node_slot slot = 0) { return changes.take_due(slot, now).size(); }
  void refuse(std::uint64_t token, errc code, node_slot slot = 0) { changes.reply_came(slot, token, error{code, "why"}, now); }
  void answer(std::uint64_t token) {
    messages::access_reply reply{token, std::nullopt, {}};
    reply.record.version = 7;
    changes.reply_came(0, token, std::move(reply), now);
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(changes_asked, fixture)

CAF_TEST(a request is repeated until it is answered once) {
  ask(1);
  CAF_CHECK_EQUAL(due(), 1u);
  CAF_CHECK_EQUAL(due(), 0u);
  now += 250ms;
  CAF_CHECK_EQUAL(due(), 1u);
  answer(2);
  CAF_CHECK_EQUAL(heard, "");
  answer(1);
  answer(1);
  CAF_CHECK_EQUAL(heard, "1 version 7; ");
  CAF_CHECK(changes.is_empty());
}

CAF_TEST(a request is soon repeated after a node says that it does not lead) {
  ask(1);
  CAF_CHECK_EQUAL(due(), 1u);
  refuse(1, errc::not_leader);
  CAF_CHECK_EQUAL(due(), 0u);
  now += 20ms;
  CAF_CHECK_EQUAL(due(), 1u);
  refuse(1, errc::permission_denied);
  CAF_CHECK_EQUAL(heard, "1 permission_denied; ");
}

CAF_TEST(a request that no leader has taken is not repeated just before its deadline) {
  ask(1, 1s);
  CAF_CHECK_EQUAL(due(), 1u);
  now += 900ms;
  refuse(1, errc::not_leader);
  now += 99ms;
  CAF_CHECK_EQUAL(due(), 0u);
  changes.end_late(now + 1ms);
  CAF_CHECK_EQUAL(heard, "1 unavailable; ");
}

CAF_TEST(a late request ends as a timeout only if it was sent) {
  ask(1, 1s);
  CAF_CHECK_EQUAL(due(), 1u);
  ask(2, 1s);
  ask(3, 2s);
  now += 1s;
  changes.end_late(now);
  CAF_CHECK_EQUAL(heard, "1 timeout; 2 unavailable; ");
  changes.end_all();
  CAF_CHECK_EQUAL(heard, "1 timeout; 2 unavailable; 3 unavailable; ");
  CAF_CHECK(changes.is_empty());
}

CAF_TEST(without a leader a change fails as unavailable) {
  ask(1, 1s);
  for (node_slot i = 0; i < 4; ++i) {
    CAF_CHECK_EQUAL(due(i % 2), 1u);
    refuse(1, i == 3 ? errc::overloaded : errc::not_leader, i % 2);
    now += 20ms;
  }
  now += 1s;
  changes.end_late(now);
  CAF_CHECK_EQUAL(heard, "1 unavailable; ");
}

CAF_TEST(the outcome is unknown if an attempt was not refused) {
  // Its answer is lost with the connection, never comes, or reports a lost leadership.
  for (const int how : {0, 1, 2}) {
    heard.clear();
    ask(1, 1s);
    CAF_CHECK_EQUAL(due(), 1u);
    if (how == 0) changes.node_lost(0);
    if (how == 1) refuse(1, errc::leadership_lost);
    now += 250ms;
    CAF_CHECK_EQUAL(due(1), 1u);
    refuse(1, errc::not_leader, 1);
    now += 1s;
    changes.end_late(now);
    CAF_CHECK_EQUAL(heard, "1 timeout; ");
  }
  // The next leader's permanent refusal says nothing about the previous one.
  heard.clear();
  ask(2);
  CAF_CHECK_EQUAL(due(), 1u);
  refuse(2, errc::leadership_lost);
  now += 20ms;
  CAF_CHECK_EQUAL(due(), 1u);
  refuse(2, errc::unavailable);
  CAF_CHECK_EQUAL(heard, "2 timeout; ");
}

CAF_TEST(a refusal of one attempt does not settle earlier ones) {
  // 1. The leader writes the change, but answers only when all nodes apply it.
  // 2. The next leader cannot be reached: the repetition is refused permanently.
  const auto ask_twice = [&](std::uint64_t token, access::access_command what = access::add_user{"ann"}) {
    heard.clear();
    ask(token, 5s, std::move(what));
    CAF_CHECK_EQUAL(due(), 1u);
    now += 250ms;
    CAF_CHECK_EQUAL(due(), 1u);
    refuse(token, errc::unavailable);
    now += 250ms;
    CAF_CHECK_EQUAL(due(), 0u);
    changes.end_late(now);
  };
  ask_twice(1);
  CAF_CHECK_EQUAL(heard, "");
  answer(1);
  CAF_CHECK_EQUAL(heard, "1 version 7; ");
  // Both are refused.
  ask_twice(2);
  refuse(2, errc::unavailable);
  CAF_CHECK_EQUAL(heard, "2 unavailable; ");
  ask_twice(3);
  refuse(3, errc::not_leader);
  CAF_CHECK_EQUAL(heard, "3 unavailable; ");
  // The first is never answered.
  ask_twice(4);
  changes.node_lost(0);
  changes.end_late(now);
  CAF_CHECK_EQUAL(heard, "4 timeout; ");
  ask_twice(5);
  now += 5s;
  changes.end_late(now);
  CAF_CHECK_EQUAL(heard, "5 timeout; ");
  // The command changes nothing.
  ask_twice(6, access::show_access{});
  CAF_CHECK_EQUAL(heard, "6 unavailable; ");
  CAF_CHECK(changes.is_empty());
}

CAF_TEST(a late request that only reads ends as unavailable) {
  ask(1, 1s, access::show_access{});
  CAF_CHECK_EQUAL(due(), 1u);
  now += 1s;
  changes.end_late(now);
  CAF_CHECK_EQUAL(heard, "1 unavailable; ");
}

CAF_TEST(a refused login fails unsent requests with the reason and sent ones as a timeout) {
  ask(1);
  CAF_CHECK_EQUAL(due(), 1u);
  ask(2);
  changes.refuse_all({errc::unauthenticated, "user ann is disabled"});
  CAF_CHECK_EQUAL(heard, "1 timeout; 2 unauthenticated; ");
  CAF_CHECK(changes.is_empty());
}

CAF_TEST_FIXTURE_SCOPE_END()
