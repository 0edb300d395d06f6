#include "actors/disk/reading_threads.hpp"

#include <pthread.h>

#include <algorithm>
#include <array>
#include <memory>
#include <system_error>
#include <utility>

#include "core/base/thread_role.hpp"
#include "persistence/disk_calls.hpp"

namespace kahuna::actors {

void reading_threads::run(fetch_order order, std::function<void()> done) {
  if (order.of != fetch_order::purpose::request || order.fetches.size() <= 1) {
    auto in_a_row = [this, all = std::move(order.fetches), done = std::move(done)] {
      for (const auto& one : all) {
        // The order must not count as done: a piece of a snapshot that was never read would be sent.
        if (is_stopped_) return;
        one();
      }
      done();
    };
    return add(std::move(in_a_row), order.of);
  }
  struct parallel_order {
    std::atomic<std::size_t> left;
    std::function<void()> done;
  };
  const auto shared = std::make_shared<parallel_order>();
  shared->left = order.fetches.size();
  shared->done = std::move(done);
  for (auto& one : order.fetches) {
    auto job = [shared, one = std::move(one)] {
      one();
      if (--shared->left == 0) shared->done();
    };
    add(std::move(job), order.of);
  }
}

void reading_threads::add(std::function<void()> job, fetch_order::purpose of) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) return;
  auto& queue = of == fetch_order::purpose::log ? of_logs_ : of == fetch_order::purpose::request ? of_requests_ : background_;
  const auto due = of_logs_.size() + of_requests_.size() + (has_background_job() ? background_.size() : 0);
  if (threads_allowed_ < threads_max_ && std::chrono::steady_clock::now() > refused_at_ + idle_time_max_)
    threads_allowed_ = threads_max_;
  if (due >= idle_ && threads_.size() < threads_allowed_) start_thread();
  const bool has_threads = !threads_.empty();
  if (has_threads) queue.push_back(std::exchange(job, nullptr));
  lock.unlock();
  has_threads ? has_job_.notify_one() : job();
}

// Requires the lock, so the new thread finds itself in the list.
void reading_threads::start_thread() {
  // For the lookups of other nodes' names, and for other programs under the same limit.
  constexpr std::size_t threads_left_free = 4;
  const auto place = threads_.emplace(threads_.end());
  try {
    *place = std::jthread([this, place] { work(place); });
    all_busy_at_ = std::chrono::steady_clock::now();
  } catch (const std::system_error&) {
    threads_.erase(place);
    refused_at_ = std::chrono::steady_clock::now();
    threads_allowed_ = std::max(threads_.size(), threads_left_free + 1) - threads_left_free;
  }
}

std::size_t reading_threads::size() {
  const std::lock_guard lock(mutex_);
  return threads_.size();
}

void reading_threads::work(threads::iterator self) {
  ::pthread_setname_np(::pthread_self(), "reading");
  assume_role(thread_role::reading);
  persistence::disk_calls::share_place_of_fetches();
  for (std::unique_lock lock(mutex_);;) {
    ++idle_;
    // A light load wakes all threads in turn, so it is not the time since this thread's last job that counts.
    const auto is_needed = [this] { return std::chrono::steady_clock::now() < all_busy_at_ + idle_time_max_; };
    while (!is_stopped_ && next_queue().empty() && is_needed()) has_job_.wait_until(lock, all_busy_at_ + idle_time_max_);
    --idle_;
    if (is_stopped_) return;
    if (next_queue().empty() || threads_.size() > threads_allowed_) {
      const auto earlier = std::exchange(ended_, {});
      ended_.splice(ended_.end(), threads_, self);
      lock.unlock();
      // This thread may have been woken for a job.
      return has_job_.notify_one();
    }
    if (idle_ == 0) all_busy_at_ = std::chrono::steady_clock::now();
    auto& queue = next_queue();
    const std::size_t background = &queue == &background_ ? 1 : 0;
    auto job = std::move(queue.front());
    queue.pop_front();
    in_background_ += background;
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
    in_background_ -= background;
  }
}

void reading_threads::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  const auto dropped = std::array{std::exchange(of_logs_, {}), std::exchange(of_requests_, {}), std::exchange(background_, {})};
  const auto ending = std::array{std::exchange(threads_, {}), std::exchange(ended_, {})};
  lock.unlock();
  has_job_.notify_all();
}

}  // namespace kahuna::actors
