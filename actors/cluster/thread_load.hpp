// Measures how busy the parts are that serve clients: the network's thread, and each actor that evaluates requests on the
// scheduler's threads. Such an actor runs on one thread at a time, so it is saturated long before they are.
//
// Thread-safe.
#pragma once

#include <ctime>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace kahuna::actors {

class thread_load {
 public:
  // The CPU time of an actor's turns, in nanoseconds.
  struct account {
    std::atomic<std::int64_t> used{0};  // on the scheduler's threads, since the last look
    std::atomic<std::int64_t> longest{0};
  };

  // Exists during a turn. `began`: by messages::turn_list::coarse_time().
  class turn {
   public:
    turn(account* of, bool is_on_network, std::chrono::milliseconds began);
    ~turn();
    turn(const turn&) = delete;
    turn& operator=(const turn&) = delete;

   private:
    account* const account_;
    const bool is_on_network_;
    const std::chrono::milliseconds began_;
  };

  std::shared_ptr<account> open_account();

  // The share of a core, in percent, that the busiest part has used since the last call. To be called on the network's thread.
  std::uint32_t busiest_percent();
  // The most CPU time that a turn has taken. On the network's thread it includes up to 4 ms of the turns before it.
  std::chrono::nanoseconds longest_turn() const;

 private:
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<account>> accounts_;
  std::chrono::nanoseconds network_used_{};
  std::optional<std::chrono::steady_clock::time_point> looked_at_;
  std::int64_t longest_seen_ = 0;  // at the last look
};

}  // namespace kahuna::actors
