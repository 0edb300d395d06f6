// The pace of the loads in a test program. Loads run at full speed around each fault, and while the test waits for their
// progress. At other times their clients take one step at each tick, all at once, so that a test that waits for a timer leaves
// the cores to other tests. With KAHUNA_TIMING or KAHUNA_FULL, loads always run at full speed.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "tests/support/eventually.hpp"
#include "tests/support/timing.hpp"

namespace kahuna::testing {

// Each thread of a load has one.
class load_pace {
 public:
  // After a fault, the thread takes `burst_steps` steps without a rest. A step that waits for an election counts as one.
  explicit load_pace(int burst_steps, milliseconds tick = milliseconds(50)) : burst_steps_(burst_steps), tick_(tick) {}

  // Returns when the next step is due.
  void rest() {
    if (!is_paced()) return;
    std::unique_lock lock(mutex);
    if (steps_left_ == 0) {
      const auto now = steady_clock::now();
      ++resting;
      woken.wait_until(lock, now - now.time_since_epoch() % tick_ + tick_, [&] { return holds > 0 || seen_ != bursts; });
      --resting;
    }
    if (seen_ != bursts) steps_left_ = burst_steps_;
    seen_ = bursts;
    if (steps_left_ > 0) --steps_left_;
  }

  // Starts a burst, and returns when the threads are at work, so that a fault which follows meets requests in progress.
  static void before_fault() {
    std::unique_lock lock(mutex);
    ++bursts;
    if (resting == 0) return;
    lock.unlock();
    const full_speed hurried;
    pause_briefly(milliseconds(10));
  }

  // While one exists, all loads run at full speed. A burst follows, because the test's next step is often a fault.
  class full_speed {
   public:
    full_speed() { change(1); }
    ~full_speed() { change(-1); }
    full_speed(const full_speed&) = delete;
    full_speed& operator=(const full_speed&) = delete;

   private:
    static void change(int by) {
      const std::lock_guard guard(mutex);
      holds += by;
      ++bursts;
      woken.notify_all();
    }
  };

 private:
  static bool is_paced() {
    static const bool answer = !asserts_times() && !is_full();
    return answer;
  }

  static inline std::mutex mutex;
  static inline std::condition_variable woken;
  static inline int resting = 0;  // threads
  static inline int holds = 0;    // instances of full_speed
  static inline std::uint64_t bursts = 0;

  int burst_steps_;
  milliseconds tick_;
  int steps_left_ = 0;
  std::uint64_t seen_ = 0;  // the value of bursts at the last step
};

}  // namespace kahuna::testing
