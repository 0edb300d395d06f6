// Finds out whether an actor's turns take so long that they would delay the heartbeats on the network thread.
#pragma once

#include <atomic>
#include <chrono>

namespace kahuna::actors {

// Also counts processor time: a turn that has only waited for the processor would not be shorter on another thread.
class long_turns {
 public:
  using milliseconds = std::chrono::milliseconds;

  // A turn is long if it exceeds both. An ordinary one may compute for 10 ms, and the coarse clocks add up to 8 ms.
  static constexpr milliseconds time_max{40}, processor_time_max{20};
  // For so long after a long turn, further ones are expected. Ordinary writes cause a single one now and then, when a memtable
  // is full.
  static constexpr milliseconds expected_after_one{500}, expected_after_several{10'000};
  // A long turn is one of several if it begins while they are expected, or up to this time later.
  static constexpr milliseconds several_within{3'000};

  // `now` is a coarse time. These two are called by the same thread.
  static void begin(milliseconds now);
  void end(milliseconds began, milliseconds now);

  // For a turn that is known to be long before it begins.
  void announce(milliseconds now);

  // For a thread that takes the long turns: where processors are short, the network thread comes first.
  static void lower_priority_of_this_thread();

  bool are_expected(milliseconds now) const { return now < expected_until_.load(std::memory_order_relaxed); }

 private:
  // The next turn may begin on another thread before end() is called.
  std::atomic<milliseconds> expected_until_{milliseconds::min()};
};

}  // namespace kahuna::actors
