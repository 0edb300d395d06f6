// An operator's command in a simulation. Its code waits for answers and sleeps, as it does in `kahuna-cli`, so it needs a stack
// of its own. It gets a thread for that, which runs only while the simulation's thread waits for it. The order of all events is
// therefore still decided by the seed.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <exception>
#include <functional>
#include <mutex>
#include <thread>

#include "tests/sim/cluster/world.hpp"

namespace kahuna::testing {

// It must outlive the world's events.
class blocking_command {
 public:
  // The body begins in a later event.
  blocking_command(world& shared, std::function<void(blocking_command&)> body);
  ~blocking_command() { kill(); }

  // --- for the simulation's thread
  bool is_running() const { return is_running_; }
  // Ends the body where it waits, by an exception that it must not catch.
  void kill();
  // Lets the body look at its condition again. Rethrows what the body has thrown.
  void wake();

  // --- for the body
  void wait_until(const std::function<bool()>& is_reached);
  void sleep(std::int64_t length_us);

 private:
  struct killed {};

  void run(const std::function<void(blocking_command&)>& body);
  void give_turn(bool to_body);
  void await_turn(bool of_body);

  world& world_;
  std::mutex mutex_;
  std::condition_variable turn_changed_;
  bool is_turn_of_body_ = false;
  bool is_running_ = true;
  bool is_killed_ = false;
  std::exception_ptr failure_;
  std::thread thread_;
};

}  // namespace kahuna::testing
