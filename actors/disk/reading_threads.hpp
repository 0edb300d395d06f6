// Runs the fetches of a node's partitions and logs, so that no thread that serves requests waits for the disk. Thread safe.
//
// A thread is started whenever all others are busy, since a disk serves many reads at a time. The orders of logs go first.
// Each order in the background takes one thread, and together they take at most a quarter. Up to that share they go before
// requests, which could otherwise starve them.
//
// Threads end again when there have been more than enough for a while. If the system refuses a thread, a few of the others end
// too, so that the rest of the node can still start some.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

#include "core/base/read_attempt.hpp"

namespace kahuna::actors {

class reading_threads {
 public:
  // With 0, each order is run at once by the thread that gives it.
  explicit reading_threads(std::size_t threads_max = 0, std::chrono::milliseconds idle_time_max = std::chrono::seconds(10))
      : threads_max_(threads_max), idle_time_max_(idle_time_max), threads_allowed_(threads_max) {}
  ~reading_threads() { stop(); }

  // Calls `done` after the order's last fetch, on any thread.
  void run(fetch_order order, std::function<void()> done);
  // Drops the orders that wait, and all later ones. Returns when no fetch runs any more.
  void stop();
  std::size_t size();

 private:
  using jobs = std::deque<std::function<void()>>;
  using threads = std::list<std::jthread>;

  void add(std::function<void()> job, fetch_order::purpose of);
  bool has_background_job() const { return !background_.empty() && 4 * in_background_ < threads_allowed_; }
  jobs& next_queue() { return !of_logs_.empty() ? of_logs_ : has_background_job() ? background_ : of_requests_; }
  void start_thread();
  void work(threads::iterator self);

  const std::size_t threads_max_;
  const std::chrono::milliseconds idle_time_max_;
  std::mutex mutex_;
  std::condition_variable has_job_;
  jobs of_logs_;
  jobs of_requests_;
  jobs background_;
  std::size_t in_background_ = 0;  // threads
  threads threads_;
  threads ended_;                // the next thread that ends joins it
  std::size_t threads_allowed_;  // less than the maximum for a while after a refusal
  std::chrono::steady_clock::time_point refused_at_;
  std::chrono::steady_clock::time_point all_busy_at_;
  std::size_t idle_ = 0;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace kahuna::actors
