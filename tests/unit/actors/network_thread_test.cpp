#define CAF_SUITE network_thread
#include "actors/network_thread.hpp"

#include <atomic>
#include <ctime>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "tests/support/eventually.hpp"

using namespace kahuna::actors;
using namespace std::chrono_literals;

namespace {

void compute_for(std::chrono::milliseconds time) {
  const auto used = [] {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
  };
  for (const auto end = used() + time; used() < end;) {
  }
}

struct small_machine : caf::actor_system_config {
  small_machine() {
    load<caf::io::middleman>();
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", 1);
    put(content, on_network_thread_option, true);
  }
};

using busy_handle = caf::typed_actor<caf::replies_to<int>::with<bool>>;
struct busy_state {};

// Computes for so many milliseconds, and answers whether it did so on the network's thread.
busy_handle::behavior_type busy_actor(evaluating_pointer<busy_handle, busy_state> self) {
  return {[self](int time) {
    compute_for(std::chrono::milliseconds(time));
    return std::this_thread::get_id() == self->home_system().middleman().backend().thread_id();
  }};
}

busy_handle::behavior_type blocking_actor(evaluating_pointer<busy_handle, busy_state> self,
                                          const std::atomic<bool>* may_block) {
  self->expect_long_turns_while([may_block] { return may_block->load(); });
  return busy_actor(self);
}

}  // namespace

CAF_TEST(long turns are expected for a while after one that has computed for long) {
  long_turns turns;
  const auto take_turn = [&](std::chrono::milliseconds began, std::chrono::milliseconds computed) {
    long_turns::begin(began);
    compute_for(computed);
    turns.end(began, began + 1s);
  };
  take_turn(1s, 0ms);
  CAF_CHECK(!turns.are_expected(2s));
  // A full turn of short messages that was interrupted.
  take_turn(2s, kahuna::messages::turn_list::time_max + 2ms);
  CAF_CHECK(!turns.are_expected(3s));
  take_turn(3s, 2 * long_turns::processor_time_max);
  CAF_CHECK(turns.are_expected(4499ms));
  CAF_CHECK(!turns.are_expected(4500ms));
  take_turn(7s, 2 * long_turns::processor_time_max);
  CAF_CHECK(turns.are_expected(17999ms));
  CAF_CHECK(!turns.are_expected(18s));
  take_turn(21s, 2 * long_turns::processor_time_max);
  CAF_CHECK(!turns.are_expected(22500ms));
}

CAF_TEST(announcing a long turn never shortens the time in which they are expected) {
  long_turns turns;
  turns.announce(1s);
  CAF_CHECK(turns.are_expected(1499ms));
  CAF_CHECK(!turns.are_expected(1500ms));
  long_turns::begin(100s);
  turns.announce(100s);
  compute_for(2 * long_turns::processor_time_max);
  turns.end(100s, 101s);
  turns.announce(102s);
  CAF_CHECK(turns.are_expected(110s));
}

CAF_TEST(an actor leaves the network thread after long turns) {
  small_machine config;
  caf::actor_system system(config);
  const auto busy = system.spawn(busy_actor);
  auto is_on_network_thread = caf::make_function_view(busy);
  CAF_CHECK(*is_on_network_thread(0));
  CAF_CHECK(*is_on_network_thread(60));
  for (int message = 0; message < 4; ++message) is_on_network_thread(0);
  is_on_network_thread(60);
  // The long turn may go on with a few further messages.
  for (int message = 0; message < 4; ++message) is_on_network_thread(0);
  for (int turn = 0; turn < 1000; ++turn) CAF_REQUIRE(!*is_on_network_thread(0));
  caf::anon_send_exit(busy, caf::exit_reason::user_shutdown);
}

CAF_TEST(an actor leaves the network thread before a turn that may block) {
  std::atomic<bool> may_block{false};
  small_machine config;
  caf::actor_system system(config);
  const auto blocking = system.spawn(blocking_actor, &may_block);
  auto is_on_network_thread = caf::make_function_view(blocking);
  CAF_CHECK(*is_on_network_thread(0));
  may_block = true;
  for (int turn = 0; turn < 2; ++turn) {
    std::this_thread::sleep_for(long_turns::expected_after_one + 100ms);
    CAF_CHECK(!*is_on_network_thread(0));
  }
  may_block = false;
  CAF_CHECK(kahuna::testing::eventually(20s, [&] { return *is_on_network_thread(0); }));
  caf::anon_send_exit(blocking, caf::exit_reason::user_shutdown);
}
