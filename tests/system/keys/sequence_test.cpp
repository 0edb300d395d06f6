// Threads draw numbers from one key while nodes are killed in turn: none twice, and gaps only by unknown outcomes.
#define CAF_SUITE system_sequence
#include "client/sequence.hpp"

#include "caf/test/unit_test.hpp"

#include <atomic>
#include <mutex>
#include <set>
#include <thread>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"

using namespace kahuna::testing;
namespace client = kahuna::client;

namespace {

struct drawn_numbers {
  std::mutex mutex;
  std::set<std::int64_t> numbers;
  std::size_t doubled = 0;
  std::size_t unknown = 0;
  std::atomic<bool> is_over{false};

  void draw(client::sequence& from) {
    std::int64_t last = 0;
    while (!is_over) {
      const auto next = from.next();
      const std::lock_guard guard(mutex);
      if (next) {
        doubled += numbers.insert(*next).second ? 0 : 1;
        doubled += *next > last ? 0 : 1;
        last = *next;
      } else if (is_outcome_unknown(next.error().code)) {
        ++unknown;
      }
    }
  }
  std::size_t count() {
    const std::lock_guard guard(mutex);
    return numbers.size();
  }
};

// -1: an error.
std::int64_t next_of(client::sequence& from) {
  const auto next = from.next();
  return next ? *next : -1;
}

}  // namespace

CAF_TEST(no number is drawn twice while nodes are killed) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto kahuna = client::client::connect({.endpoints = nodes.endpoints(), .timeout = milliseconds(30'000)});
  CAF_REQUIRE(kahuna.has_value());
  client::sequence orders(*kahuna, {.key = "orders"});
  drawn_numbers drawn;
  std::vector<std::thread> threads;
  for (int t = 0; t < 8; ++t) threads.emplace_back([&] { drawn.draw(orders); });
  const auto go_on = [&] {
    const auto before = drawn.count();
    CAF_REQUIRE(eventually(std::chrono::seconds(60), [&] { return drawn.count() > before + 200; }));
  };
  go_on();
  for (const int victim : {1, 2, 3}) {
    nodes.kill(victim);
    go_on();
    nodes.start_all_and_wait();
    CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(victim, milliseconds(60'000)).value_or(""), "");
  }
  drawn.is_over = true;
  for (auto& thread : threads) thread.join();

  CAF_CHECK_EQUAL(drawn.doubled, 0u);
  const auto last = kahuna->add({.key = "orders", .amount = 0});
  CAF_REQUIRE(last.has_value());
  CAF_MESSAGE(drawn.numbers.size() << " numbers, the last is " << last->number << "; " << drawn.unknown
                                   << " answers were unknown");
  const auto missing = static_cast<std::size_t>(last->number) - drawn.numbers.size();
  CAF_CHECK(missing <= drawn.unknown);
}

CAF_TEST(a block is drawn at once and no other program gets its numbers) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto kahuna = client::client::connect({.endpoints = nodes.endpoints(), .timeout = milliseconds(30'000)});
  CAF_REQUIRE(kahuna.has_value());
  client::sequence first(*kahuna, {.key = "s", .block = 3}), second(*kahuna, {.key = "s", .block = 2});
  std::vector<std::int64_t> seen;
  for (client::sequence* from : {&first, &second, &first, &first, &first, &second, &second}) seen.push_back(next_of(*from));
  CAF_CHECK((seen == std::vector<std::int64_t>{1, 4, 2, 3, 6, 5, 9}));

  CAF_REQUIRE(kahuna->set({.key = "s", .value = "9223372036854775806"}).has_value());
  client::sequence last(*kahuna, {.key = "s"});
  CAF_CHECK_EQUAL(next_of(last), 9'223'372'036'854'775'807);
  CAF_CHECK(last.next().error().code == kahuna::errc::invalid_argument);
}
