#include "actors/disk/reading_threads.hpp"

#include <pthread.h>

#include <memory>
#include <system_error>
#include <utility>

#include "core/base/thread_role.hpp"
#include "persistence/disk_calls.hpp"

namespace kahuna::actors {

void reading_threads::run(fetch_order order, std::function<void()> done) {
  if (threads_max_ == 0 || order.is_in_background || order.fetches.size() <= 1)
    return add([this, all = std::move(order.fetches), done = std::move(done)] {
      for (const auto& one : all)
        if (!is_stopped_) one();
      done();
    });
  struct parallel_order {
    std::atomic<std::size_t> left;
    std::function<void()> done;
  };
  const auto shared = std::make_shared<parallel_order>();
  shared->left = order.fetches.size();
  shared->done = std::move(done);
  for (auto& one : order.fetches)
    add([shared, one = std::move(one)] {
      one();
      if (--shared->left == 0) shared->done();
    });
}

void reading_threads::add(std::function<void()> job) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) return;
  if (jobs_.size() >= idle_ && threads_.size() < threads_max_) {
    try {
      threads_.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
      // The process may have no more threads, so the existing ones have to do.
    }
  }
  const bool has_threads = !threads_.empty();
  if (has_threads) jobs_.push_back(std::exchange(job, nullptr));
  lock.unlock();
  has_threads ? has_job_.notify_one() : job();
}

void reading_threads::work() {
  ::pthread_setname_np(::pthread_self(), "reading");
  take_role(thread_role::reading);
  persistence::disk_calls::share_place_of_fetches();
  for (;;) {
    std::unique_lock lock(mutex_);
    ++idle_;
    has_job_.wait(lock, [this] { return is_stopped_ || !jobs_.empty(); });
    --idle_;
    if (is_stopped_) return;
    const auto job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
  }
}

void reading_threads::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  const auto dropped = std::exchange(jobs_, {});
  const auto ending = std::exchange(threads_, {});
  lock.unlock();
  has_job_.notify_all();
}

}  // namespace kahuna::actors
