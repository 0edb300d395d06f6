#include "actors/disk/reading_threads.hpp"

#include <pthread.h>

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
  if (due >= idle_ && threads_.size() < threads_max_) {
    try {
      threads_.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
      // The process may have no more threads, so the existing ones have to do.
    }
  }
  const bool has_threads = !threads_.empty();
  if (has_threads) queue.push_back(std::exchange(job, nullptr));
  lock.unlock();
  has_threads ? has_job_.notify_one() : job();
}

void reading_threads::work() {
  ::pthread_setname_np(::pthread_self(), "reading");
  take_role(thread_role::reading);
  persistence::disk_calls::share_place_of_fetches();
  for (std::unique_lock lock(mutex_);;) {
    ++idle_;
    has_job_.wait(lock, [this] { return is_stopped_ || !next_queue().empty(); });
    --idle_;
    if (is_stopped_) return;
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
  const auto ending = std::exchange(threads_, {});
  lock.unlock();
  has_job_.notify_all();
}

}  // namespace kahuna::actors
