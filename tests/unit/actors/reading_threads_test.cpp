#define CAF_SUITE reading_threads
#include "actors/disk/reading_threads.hpp"

#include <atomic>
#include <future>
#include <latch>
#include <string>
#include <utility>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using actors::reading_threads;

CAF_TEST(the fetches of an order run at the same time and end before it) {
  std::latch all_run(8);
  std::atomic<int> ended{0};
  std::promise<int> done;
  reading_threads threads(8);
  const fetch one = [&] {
    all_run.arrive_and_wait();
    ++ended;
  };
  threads.run({1, std::vector(8, one)}, [&] { done.set_value(ended); });
  CAF_CHECK_EQUAL(done.get_future().get(), 8);
}

CAF_TEST(work in the background leaves threads to requests) {
  std::promise<void> may_go_on;
  std::promise<void> served;
  const auto awaited = may_go_on.get_future().share();
  reading_threads threads(4);
  for (int order = 0; order < 10; ++order)
    threads.run({1, std::vector<fetch>(10, [awaited] { awaited.wait(); }), fetch_order::purpose::background}, [] {});
  threads.run({2, {[] {}}}, [&] { served.set_value(); });
  CAF_CHECK(served.get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready);
  may_go_on.set_value();
}

CAF_TEST(the order of a log goes before those that have waited longer) {
  using enum fetch_order::purpose;
  std::promise<void> may_go_on;
  std::latch has_begun(1);
  std::latch all_done(3);
  std::string sequence;
  reading_threads threads(1);
  const fetch blocking = [&] {
    has_begun.count_down();
    may_go_on.get_future().wait();
  };
  threads.run({1, {blocking}}, [] {});
  has_begun.wait();
  for (const auto& [name, purpose] : {std::pair('r', request), std::pair('b', background), std::pair('l', log)})
    threads.run({2, {[&sequence, name = name] { sequence += name; }}, purpose}, [&] { all_done.count_down(); });
  may_go_on.set_value();
  all_done.wait();
  CAF_CHECK_EQUAL(sequence, "lbr");
}

CAF_TEST(no fetch runs after the stop) {
  std::atomic<int> begun{0};
  std::atomic<int> ended{0};
  reading_threads threads(4);
  const fetch one = [&] {
    ++begun;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    ++ended;
  };
  threads.run({1, std::vector(1'000, one)}, [] {});
  while (begun == 0) std::this_thread::yield();
  threads.stop();
  const int at_stop = ended;
  threads.run({2, {one}}, [] {});
  std::this_thread::sleep_for(std::chrono::milliseconds(20));
  CAF_CHECK_EQUAL(begun.load(), at_stop);
}

CAF_TEST(an order that the stop cuts short is not done) {
  std::atomic<int> ended{0};
  std::atomic<bool> is_done{false};
  reading_threads threads(4);
  const fetch one = [&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    ++ended;
  };
  threads.run({1, std::vector(100'000, one), fetch_order::purpose::background}, [&] { is_done = true; });
  while (ended == 0) std::this_thread::yield();
  threads.stop();
  CAF_CHECK(!is_done);
}

CAF_TEST(threads end under a light load and come back for a burst) {
  reading_threads threads(8, std::chrono::milliseconds(50));
  const auto run_together = [&](std::size_t count) {
    std::latch all_run(static_cast<std::ptrdiff_t>(count));
    std::promise<void> done;
    threads.run({1, std::vector<fetch>(count, [&] { all_run.arrive_and_wait(); })}, [&] { done.set_value(); });
    done.get_future().wait();
  };
  for (int burst = 0; burst < 2; ++burst) {
    run_together(8);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (threads.size() > 2 && std::chrono::steady_clock::now() < deadline) run_together(1);
    CAF_CHECK_LESS_OR_EQUAL(threads.size(), 2u);
    while (threads.size() != 0 && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    CAF_CHECK_EQUAL(threads.size(), 0u);
  }
}
