// Measures the longest turn of the actors that evaluate requests. Thread-safe.
#pragma once

#include <atomic>
#include <chrono>

namespace kahuna::actors {

class thread_load {
 public:
  // Exists during a turn. `of` may be nullptr. `began`: by messages::turn_list::coarse_time().
  class turn {
   public:
    turn(thread_load* of, bool is_on_network, std::chrono::milliseconds began);
    ~turn();
    turn(const turn&) = delete;
    turn& operator=(const turn&) = delete;

   private:
    thread_load* const load_;
    const bool is_on_network_;
    const std::chrono::milliseconds began_;
  };

  // The most CPU time that a turn has taken. On the network's thread it includes up to 4 ms of the turns before it.
  std::chrono::nanoseconds longest_turn() const { return longest_; }

 private:
  std::atomic<std::chrono::nanoseconds> longest_{};
};

}  // namespace kahuna::actors
