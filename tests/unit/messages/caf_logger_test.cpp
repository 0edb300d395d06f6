// CAF's logger stays off on a thread that spawns actors.
#define CAF_SUITE caf_logger
#include "messages/connection/caf_logger.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>

#include "caf/test/unit_test.hpp"
#include "tests/support/spawn_function.hpp"

using namespace kahuna::messages;

CAF_TEST(a guard leaves the logger as it was before the spawn) {
  caf::actor_system_config config;
  caf::actor_system system(config);
  const auto spawn_guarded = [&] {
    const logger_guard guard;
    kahuna::testing::spawn_function(system, [] {});
  };
  turn_off_logger_of_this_thread();
  spawn_guarded();
  CAF_CHECK(caf::logger::current_logger() == nullptr);
  kahuna::testing::spawn_function(system, [] {});
  spawn_guarded();
  CAF_CHECK(caf::logger::current_logger() != nullptr);
}
