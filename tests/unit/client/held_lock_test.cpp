// Locks while answers are lost. The test plays the nodes, and ends pauses.
#define CAF_SUITE held_lock
#include "client/held_lock.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "client/internal/session_state.hpp"
#include "core/api/claim_wait.hpp"

using namespace kahuna;
using namespace kahuna::client;
using std::chrono::milliseconds;

namespace {

struct fixture {
  struct request {
    kv::operation op;
    client_channel::answered heard;
  };

  fixture() {
    client_channel way;
    way.ask_within = [this](kv::operation op, milliseconds, client_channel::answered heard) {
      asked.push_back({std::move(op), std::move(heard)});
    };
    way.run_later = [this](duration pause, std::function<void()> then) {
      last_pause = pause;
      later.push_back(std::move(then));
    };
    way.slices = slices;
    way.timeout = milliseconds(5'000);
    of = std::make_shared<session::state>(std::move(way), session_options{});
  }

  void claim(const lock_options& options = {}) {
    submit_claim(of, "jobs", options, [this](result<held_lock> answer) {
      if (answer)
        held.emplace(std::move(*answer));
      else
        refusal = answer.error();
    });
  }
  void pass_pauses() {
    for (const auto& then : std::exchange(later, {})) then();
  }
  // Answers the first open request of this kind; false: there is none.
  template <class Request>
  bool answer(kv::operation_response response) {
    for (auto one = asked.begin(); one != asked.end(); ++one) {
      if (!std::holds_alternative<Request>(one->op)) continue;
      const auto heard = std::move(one->heard);
      asked.erase(one);
      heard(std::move(response));
      return true;
    }
    return false;
  }
  // Returns the only open request of this kind.
  template <class Request>
  Request only() {
    const Request* found = nullptr;
    for (const auto& one : asked) {
      if (!std::holds_alternative<Request>(one.op)) continue;
      CAF_REQUIRE(found == nullptr);
      found = &std::get<Request>(one.op);
    }
    CAF_REQUIRE(found != nullptr);
    return *found;
  }
  std::function<void(result<kv::release_response>)> hear_into(std::vector<std::string>& heard) {
    return [&heard](const result<kv::release_response>& said) {
      heard.emplace_back(said ? said->status() : to_string(said.error().code));
    };
  }
  std::uint64_t floor() {
    const auto partition = routing::partition_of_key(slices, kv::lock_key("jobs"));
    return of->with_core([&](const session_core& known, instant) { return known.floor(partition); });
  }
  static error refused() { return {errc::unauthenticated, "user ann is disabled"}; }
  static kv::claim_response granted(std::uint64_t token) {
    return {.is_locked = true, .token = timestamp{token}, .opened = timestamp{6}};
  }
  static constexpr milliseconds an_hour{3'600'000};

  const routing::hash_slices slices{4};
  std::vector<request> asked;
  std::vector<std::function<void()>> later;
  duration last_pause{};
  std::shared_ptr<session::state> of;
  std::optional<held_lock> held;
  std::optional<error> refusal;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(held_lock_tests, fixture)

CAF_TEST(an unlock is retried while its user is refused) {
  claim();
  CAF_REQUIRE(answer<kv::claim_request>(kv::claim_response{.is_locked = true, .token = timestamp{7}, .opened = timestamp{6}}));
  CAF_REQUIRE(held.has_value());
  held.reset();
  for (int i = 0; i < 3; ++i) {
    CAF_REQUIRE(answer<kv::release_request>(refused()));
    pass_pauses();
  }
  CAF_REQUIRE(answer<kv::release_request>(kv::release_response{.is_unlocked = true}));
  pass_pauses();
  CAF_CHECK(!answer<kv::release_request>(refused()));
}

CAF_TEST(the pauses between retries grow while a user is refused) {
  claim();
  CAF_REQUIRE(answer<kv::claim_request>(kv::claim_response{.is_locked = true, .token = timestamp{7}, .opened = timestamp{6}}));
  CAF_REQUIRE(held.has_value());
  held.reset();
  const auto pause_after = [&](error failure) {
    CAF_REQUIRE(answer<kv::release_request>(std::move(failure)));
    const auto pause = last_pause;
    pass_pauses();
    return pause;
  };
  for (const int seconds : {1, 2, 4, 8, 16, 32, 60, 60}) CAF_CHECK(pause_after(refused()) == std::chrono::seconds(seconds));
  // Logged in, but refused by a busy node.
  CAF_CHECK(pause_after({errc::unavailable, "retry"}) == milliseconds(100));
  CAF_CHECK(pause_after(refused()) == std::chrono::seconds(1));
}

CAF_TEST(the withdrawal of a claim is retried while its user is refused) {
  claim();
  CAF_REQUIRE(answer<kv::claim_request>(error{errc::timeout, "it may have been granted"}));
  CAF_REQUIRE(refusal.has_value());
  CAF_CHECK(refusal->code == errc::timeout);
  CAF_REQUIRE(answer<kv::release_request>(refused()));
  CAF_CHECK_EQUAL(floor(), 1u);  // a copy of the claim may still be granted
  pass_pauses();
  CAF_REQUIRE(answer<kv::release_request>(kv::release_response{}));
  CAF_CHECK_EQUAL(floor(), 2u);
}

CAF_TEST(a lock for an hour is first short and extended when the answer has come) {
  claim({.expires = an_hour});
  CAF_CHECK_EQUAL(only<kv::claim_request>().expires_ms, 10'000);
  CAF_REQUIRE(answer<kv::claim_request>(granted(7)));
  CAF_CHECK(!held && !refusal);
  const auto longer = only<kv::relock_request>();
  CAF_CHECK_EQUAL(longer.token, timestamp{7});
  CAF_CHECK_EQUAL(longer.expires_ms, an_hour.count());
  CAF_REQUIRE(answer<kv::relock_request>(kv::relock_response{true, 9}));
  CAF_REQUIRE(held.has_value());
  CAF_CHECK(held->is_sure());
  // It outlives its program.
  held.reset();
  CAF_CHECK(asked.empty());
}

CAF_TEST(a lock for a few seconds needs one request) {
  claim({.expires = milliseconds(10'000)});
  CAF_REQUIRE(answer<kv::claim_request>(granted(7)));
  CAF_REQUIRE(held.has_value());
  CAF_CHECK(asked.empty());
}

CAF_TEST(a lock that expired before its answer came is claimed anew as long as there is time) {
  claim({.wait = milliseconds(60'000), .expires = an_hour});
  const auto first = only<kv::claim_request>();
  CAF_REQUIRE(answer<kv::claim_request>(granted(7)));
  CAF_REQUIRE(answer<kv::relock_request>(kv::relock_response{}));
  const auto second = only<kv::claim_request>();
  CAF_CHECK(second.session.number != first.session.number);
  CAF_CHECK_EQUAL(second.asked_at, first.asked_at);  // it keeps its place in line
  // Or its first answer was lost, and the next reports the session's end.
  CAF_REQUIRE(answer<kv::claim_request>(error{errc::lost, "ended"}));
  CAF_REQUIRE(answer<kv::claim_request>(granted(9)));
  CAF_REQUIRE(answer<kv::relock_request>(kv::relock_response{true, 9}));
  CAF_REQUIRE(held.has_value());
  CAF_CHECK_EQUAL(held->token(), timestamp{9});

  held.reset();
  claim({.expires = an_hour});
  CAF_REQUIRE(answer<kv::claim_request>(granted(11)));
  CAF_REQUIRE(answer<kv::relock_request>(kv::relock_response{}));
  CAF_REQUIRE(refusal.has_value());
  CAF_CHECK(refusal->code == errc::lost);
}

CAF_TEST(a lock whose extension is not answered is unlocked and the error names its token) {
  claim({.expires = an_hour});
  CAF_REQUIRE(answer<kv::claim_request>(granted(7)));
  CAF_REQUIRE(answer<kv::relock_request>(error{errc::timeout, "no answer"}));
  CAF_REQUIRE(refusal.has_value());
  CAF_CHECK(refusal->code == errc::timeout);
  CAF_CHECK(refusal->message.contains("token 7 "));
  for (int i = 0; i < 3; ++i) {
    CAF_CHECK_EQUAL(only<kv::release_request>().token, timestamp{7});
    CAF_REQUIRE(answer<kv::release_request>(error{errc::unavailable, "no leader"}));
    pass_pauses();
  }
  CAF_REQUIRE(answer<kv::release_request>(kv::release_response{true}));
  CAF_CHECK(asked.empty());
}

CAF_TEST(a second unlock before the first answer gets that answer) {
  claim();
  CAF_REQUIRE(answer<kv::claim_request>(granted(7)));
  CAF_REQUIRE(held.has_value());
  std::vector<std::string> heard;
  held->submit_unlock(hear_into(heard));
  pass_pauses();
  CAF_CHECK((heard == std::vector<std::string>{"timeout"}));
  held->submit_unlock(hear_into(heard));
  static_cast<void>(only<kv::release_request>());
  CAF_REQUIRE(answer<kv::release_request>(kv::release_response{true}));
  CAF_CHECK((heard == std::vector<std::string>{"timeout", "unlocked"}));
  // A later unlock asks again.
  held->submit_unlock(hear_into(heard));
  CAF_REQUIRE(answer<kv::release_request>(kv::release_response{}));
  CAF_CHECK((heard == std::vector<std::string>{"timeout", "unlocked", "not held"}));
}

CAF_TEST(only a claim that will be repeated asks for the longest wait) {
  const auto asked_wait = [&](milliseconds wait, milliseconds expires) {
    asked.clear();
    submit_claim(of, "jobs", {.wait = wait, .expires = expires}, [](const result<held_lock>&) {});
    CAF_REQUIRE_EQUAL(asked.size(), 1u);
    return kv::wait_ms_of(asked.front().op);
  };
  for (const milliseconds expires : {milliseconds(0), milliseconds(4'000)}) {
    const auto longest = kv::longest_claim_wait_ms(expires.count());
    CAF_CHECK_EQUAL(asked_wait(milliseconds(longest + 5'000), expires), longest);
    CAF_CHECK(asked_wait(milliseconds(longest), expires) < longest);
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
