// Finds out whether an actor's turns take so long that they would delay the heartbeats on the network thread.
#pragma once

#include <atomic>
#include <chrono>

namespace kahuna::actors {

// Counts processor time, because a turn also takes long if the kernel runs other threads meanwhile.
class long_turns {
 public:
  using milliseconds = std::chrono::milliseconds;

  static constexpr milliseconds turn_max{25};
  // For so long after the last long turn, further ones are expected.
  static constexpr milliseconds expected_for{10'000};

  // `now` is a coarse time. These two are called by the same thread.
  static void begin(milliseconds now);
  void end(milliseconds began, milliseconds now);

  bool are_expected(milliseconds now) const { return now < expected_until_.load(std::memory_order_relaxed); }

 private:
  // The next turn may begin on another thread before end() is called.
  std::atomic<milliseconds> expected_until_{};
};

}  // namespace kahuna::actors
