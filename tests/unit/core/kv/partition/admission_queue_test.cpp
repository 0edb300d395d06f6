// When requests are evaluated, by a simulated clock.
#define CAF_SUITE admission_queue
#include "core/kv/partition/admission_queue.hpp"

#include <map>
#include <set>
#include <string>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t mib = 1 << 20;

operation set_of(std::size_t bytes) { return set_request{.key = "k", .value = shared_bytes(std::string(bytes, 'v'))}; }
operation get_of(const std::string& key) { return get_request{.key = key}; }
operation list() { return get_by_bucket_request{.bucket = "b"}; }

// A list takes 6 ms, and so does a get of the key "large".
struct fixture : admission_queue::host {
  instant clock() override { return now; }
  term_id leading_term(partition_id) override { return term; }
  bool is_serving(partition_id partition) override { return !paused.contains(partition); }
  partition_core::progress evaluate(partition_id, std::span<partition_request> requests) override {
    partition_core::progress done;
    while (done.taken < requests.size() && !done.is_last_large) {
      const auto& request = requests[done.taken++];
      const auto* get = std::get_if<get_request>(&request.op);
      done.is_last_large = get != nullptr && get->key == "large";
      if (done.is_last_large || cost_of(request.op).kind == cost_class::scan) now += 6ms;
      evaluated += std::to_string(request.origin);
    }
    return done;
  }
  bool has_slice() override { return slices != 0; }
  void run_slice() override {
    --slices;
    now += 6ms;
  }
  std::size_t proposed_bytes() override { return proposed; }
  bool is_store_lagging() override { return is_lagging; }
  void refuse(std::uint64_t origin, error why) override { refused.emplace(origin, why.code); }

  // The origins count from 1. Returns those that were evaluated.
  std::string send(const std::vector<operation>& all, partition_id partition = {}) {
    std::vector<partition_request> requests(all.size());
    for (std::size_t i = 0; i < all.size(); ++i) {
      requests[i].origin = ++origins;
      requests[i].op = all[i];
      requests[i].deadline = now + timeout;
    }
    queue.admit(*this, partition, requests, nullptr, now);
    return std::exchange(evaluated, {});
  }

  std::string go_on_after(duration time) {
    now += time;
    pause = queue.go_on(*this, now);
    return std::exchange(evaluated, {});
  }

  admission_queue queue{std::make_shared<time_budget>()};
  instant now{5s};
  duration timeout = 1min;
  std::optional<duration> pause;
  term_id term{1};
  std::set<partition_id> paused;
  std::size_t proposed = 0, slices = 0;
  bool is_lagging = false;
  std::uint64_t origins = 0;
  std::string evaluated;
  std::map<std::uint64_t, errc> refused;
};

}  // namespace

CAF_TEST(slow rounds of background work neither overlap nor fill the time) {
  sweep_rounds rounds;
  instant now{5s};
  for (int quick = 0; quick < 3; ++quick, now += 200ms) {
    CAF_REQUIRE(rounds.begin(now));
    CAF_CHECK(rounds.note_step(now, now + 1ms) == duration{});
    rounds.end();
  }
  CAF_REQUIRE(rounds.begin(now));
  CAF_CHECK(rounds.note_step(now, now + 300ms) == 100ms);
  now += 400ms;
  CAF_CHECK(!rounds.begin(now));
  rounds.note_step(now, now + 300ms);
  rounds.end();
  // A tick that has waited in the mailbox meanwhile is dropped.
  CAF_CHECK(!rounds.begin(now + 300ms));
  CAF_CHECK(rounds.begin(now + 400ms));
  CAF_CHECK(rounds.note_step(now + 1s, now + 1h) == 200ms);
}

CAF_TEST(expensive work gets three quarters of the time in bursts) {
  time_budget budget;
  const instant start{5s};
  auto now = start;
  duration worked{}, burst{}, longest{};
  while (now < start + 1s) {
    if (const auto pause = budget.pause_at(now); pause != duration{}) {
      now += pause;
      burst = {};
    }
    budget.spend(now, now + 1ms);
    now += 1ms;
    worked += 1ms;
    longest = std::max(longest, burst += 1ms);
  }
  CAF_CHECK(worked >= 740ms && worked <= 760ms);
  CAF_CHECK(longest <= 11ms);
  // Half of the time needs no pause.
  now += 1s;
  for (int i = 0; i < 1000; ++i, now += 2ms) {
    CAF_REQUIRE(budget.pause_at(now) == duration{});
    budget.spend(now, now + 1ms);
  }
}

CAF_TEST_FIXTURE_SCOPE(admission_queue_tests, fixture)

CAF_TEST(requests keep their order while there is time and room) {
  CAF_CHECK_EQUAL(send({set_of(mib), set_of(1), list(), get_of("k"), set_of(mib)}), "12345");
}

CAF_TEST(small requests and reads pass the scans that wait for time) {
  CAF_CHECK_EQUAL(send({list(), list(), list(), set_of(1), get_of("k"), list(), list()}), "1245");
  CAF_CHECK_EQUAL(go_on_after(0ms), "");
  CAF_REQUIRE(pause == 4ms);
  CAF_CHECK_EQUAL(go_on_after(4ms), "36");
  CAF_CHECK_EQUAL(go_on_after(pause.value()), "7");
  CAF_CHECK(!pause && queue.size() == 0);
}

CAF_TEST(the end of a transaction does not pass its waiting request) {
  const auto step_of = [](std::uint64_t number, auto body) -> operation {
    return participant_request{{}, txn::transaction_id{{}, 1, number}, {}, {}, 0, std::move(body)};
  };
  CAF_CHECK_EQUAL(send({list(), list(), step_of(1, participant_list{}), step_of(1, participant_resolve{}),
                        step_of(2, participant_resolve{})}),
                  "125");
  CAF_CHECK_EQUAL(go_on_after(4ms), "34");
  CAF_CHECK_EQUAL(send({list(), step_of(1, participant_resolve{})}), "67");
}

CAF_TEST(reads wait once large answers have used up the time) {
  CAF_CHECK_EQUAL(send({get_of("large"), get_of("large"), get_of("large"), get_of("k"), set_of(1)}), "125");
  CAF_CHECK_EQUAL(go_on_after(4ms), "34");
  CAF_CHECK_EQUAL(send({get_of("k")}), "6");
}

CAF_TEST(short reads that wait are not taken in turns with long scans) {
  send({get_of("large"), get_of("large"), list(), list(), list(), get_of("k"), get_of("k"), get_of("k"), get_of("k")});
  CAF_CHECK_EQUAL(go_on_after(4ms), "678934");
}

CAF_TEST(bulk requests wait for room in the log) {
  proposed = admission_queue::proposed_bytes_max;
  CAF_CHECK_EQUAL(send({set_of(mib), set_of(1), get_of("k"), list()}), "234");
  CAF_CHECK_EQUAL(go_on_after(1s), "");
  --proposed;
  CAF_CHECK_EQUAL(go_on_after(0s), "1");
  // It has room for two of the largest ones.
  ++proposed;
  CAF_CHECK_EQUAL(send({set_of(proposed)}), "5");
}

CAF_TEST(while the store lags bulk requests go on at a rate of bytes) {
  constexpr auto eighth = admission_queue::lagging_bytes_a_second / 8;
  is_lagging = true;
  CAF_CHECK_EQUAL(send({set_of(eighth), set_of(4 * eighth), set_of(eighth), set_of(eighth), set_of(eighth), set_of(1)}), "126");
  CAF_CHECK_EQUAL(go_on_after(350ms), "");
  CAF_CHECK_EQUAL(go_on_after(50ms), "3");
  is_lagging = false;
  CAF_CHECK_EQUAL(go_on_after(0ms), "45");
}

CAF_TEST(slices spend the same time first and the requests of a paused partition hold up no others) {
  paused.insert(partition_id{1});
  slices = 3;
  CAF_CHECK_EQUAL(send({list()}, partition_id{1}), "");
  CAF_CHECK_EQUAL(send({list(), list()}), "");
  CAF_CHECK_EQUAL(go_on_after(0ms), "");
  CAF_CHECK_EQUAL(slices, 1u);
  CAF_CHECK_EQUAL(go_on_after(pause.value()), "2");
  CAF_CHECK_EQUAL(go_on_after(1s), "3");
  paused.clear();
  CAF_CHECK_EQUAL(go_on_after(1s), "1");
  CAF_CHECK_EQUAL(slices, 0u);
}

CAF_TEST(reads that come during a pause spend the budget afterwards) {
  paused.insert(partition_id{});
  CAF_CHECK_EQUAL(send({get_of("large"), get_of("large"), get_of("large")}), "");
  paused.clear();
  CAF_CHECK_EQUAL(go_on_after(0ms), "12");
  CAF_CHECK_EQUAL(go_on_after(pause.value()), "3");
}

CAF_TEST(a waiting request ends with its deadline or its leadership or its client) {
  paused.insert(partition_id{});
  timeout = 1s;
  send({list()});
  timeout = 1min;
  send({list(), set_of(mib)});
  go_on_after(950ms);
  queue.forget({2});
  ++term;
  CAF_CHECK_EQUAL(go_on_after(0ms), "");
  CAF_CHECK((refused == std::map<std::uint64_t, errc>{{1, errc::unavailable}, {3, errc::not_leader}}));
  CAF_CHECK_EQUAL(queue.size(), 0u);
}

CAF_TEST(the requests that wait are bounded) {
  paused.insert(partition_id{});
  send(std::vector<operation>(1'000, scan_by_prefix_request{.prefix = std::string(16'000, 'p')}));
  CAF_CHECK(queue.size() > 500 && queue.size() < 530);
  CAF_CHECK(refused.at(1'000) == errc::overloaded);
}

CAF_TEST(the cost that a request brings is not computed again) {
  proposed = admission_queue::proposed_bytes_max;
  partition_request request;
  request.op = set_of(10);
  request.cost = {cost_class::bulk, mib};
  queue.admit(*this, {}, {&request, 1}, nullptr, now);
  CAF_CHECK_EQUAL(queue.size(), 1u);
}

CAF_TEST_FIXTURE_SCOPE_END()
