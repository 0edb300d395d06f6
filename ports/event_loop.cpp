#include "ports/event_loop.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <exception>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/thread_role.hpp"

namespace kahuna::ports {

namespace {

constexpr std::uint64_t bell_number = ~std::uint64_t{0};
constexpr std::uint64_t alarm_number = bell_number - 1;

// The loop of this thread, while none of its tasks and handlers is running.
thread_local const event_loop* resting_loop = nullptr;

class loop_at_work {
 public:
  loop_at_work() = default;
  loop_at_work(const loop_at_work&) = delete;
  loop_at_work& operator=(const loop_at_work&) = delete;
  ~loop_at_work() { resting_loop = before_; }

 private:
  const event_loop* const before_ = std::exchange(resting_loop, nullptr);
};

}  // namespace

// Removes its task from the plan with the last copy of the timer.
struct event_loop::planned {
  planned(const std::shared_ptr<plan>& all, moment when) : in(all), at(when) {}
  planned(const planned&) = delete;
  planned& operator=(const planned&) = delete;
  ~planned() {
    // Destroyed outside of the plan: the task may own other timers.
    if (const auto all = in.lock()) const auto cancelled = all->extract(at);
  }

  std::weak_ptr<plan> in;
  moment at;
};

event_loop::event_loop(event_loop& first, event_log& events)
    : first_(first),
      events_(events),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      bell_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      alarm_(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK)) {
  KAHUNA_CHECK(epoll_ >= 0 && bell_ >= 0 && alarm_ >= 0, errno);
  KAHUNA_CHECK(watch(bell_, EPOLLIN, bell_number) && watch(alarm_, EPOLLIN, alarm_number), errno);
}

event_loop::event_loop(std::size_t workers, event_log& events) : event_loop(*this, events) {
  for (std::size_t i = 0; i < workers; ++i)
    workers_.emplace_back([this] {
      assume_role(thread_role::http_worker);
      serve_jobs(usual_);
    });
  for (std::size_t i = 0; i < probe_workers; ++i) workers_.emplace_back([this] { serve_jobs(probes_); });
}

event_loop::~event_loop() { stop(); }

void event_loop::stop() {
  {
    const std::lock_guard guard(mutex_);
    is_ending_ = true;
  }
  for (auto* queue : {&usual_, &probes_}) queue->wanted.notify_all();
  for (auto& worker : std::exchange(workers_, {})) worker.join();
  is_stopped_ = true;
  // On this thread, to which their captured objects belong.
  std::exchange(posted_, {}).clear();
  for (auto* queue : {&usual_, &probes_}) std::exchange(queue->jobs, {}).clear();
  plan_.reset();
}

bool event_loop::watch(int descriptor, std::uint32_t events, std::uint64_t number) {
  epoll_event wanted{};
  wanted.events = events;
  wanted.data.u64 = number;
  return ::epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &wanted) == 0;
}

void event_loop::change(int descriptor, std::uint32_t events, std::uint64_t number) {
  epoll_event wanted{};
  wanted.events = events;
  wanted.data.u64 = number;
  KAHUNA_CHECK(::epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &wanted) == 0, errno);
}

void event_loop::run_safely(const task& what) {
  try {
    what();
  } catch (const std::exception& thrown) {
    events_.write(severity::error, "a task of the http server failed", {{"reason", thrown.what()}});
  }
}

void event_loop::turn(std::chrono::milliseconds timeout) {
  const loop_at_work working;
  std::array<epoll_event, 64> happened;
  const auto count =
      ::epoll_wait(epoll_, happened.data(), static_cast<int>(happened.size()), static_cast<int>(timeout.count()));
  for (int i = 0; i < count; ++i) {
    const auto& [events, data] = happened[static_cast<std::size_t>(i)];
    std::uint64_t ignored = 0;
    if (data.u64 == bell_number) {
      static_cast<void>(::read(bell_, &ignored, sizeof ignored));
      run_posted();
    } else if (data.u64 == alarm_number) {
      static_cast<void>(::read(alarm_, &ignored, sizeof ignored));
      alarm_at_ = clock::time_point::max();
      run_due();
    } else if (handles_) {
      handles_(data.u64, events);
    }
  }
}

void event_loop::wake_by(task wakes) {
  const std::lock_guard guard(mutex_);
  wakes_ = std::move(wakes);
  thread_ = std::this_thread::get_id();
  resting_loop = wakes_ ? this : nullptr;
}

void event_loop::post(task what) {
  if (is_stopped_) return;
  const std::lock_guard guard(mutex_);
  posted_.push_back(std::move(what));
  if (posted_.size() != 1) return;
  if (wakes_ && std::this_thread::get_id() == thread_)
    wakes_();
  else
    ::eventfd_write(bell_, 1);
}

bool event_loop::try_run(const task& what) {
  if (resting_loop != this) return false;
  const loop_at_work working;
  run_safely(what);
  return true;
}

void event_loop::run_posted() {
  const loop_at_work working;
  std::vector<task> all;
  {
    const std::lock_guard guard(mutex_);
    all.swap(posted_);
  }
  for (const auto& one : all) run_safely(one);
}

executor::timer event_loop::after(std::chrono::milliseconds delay, task what) {
  const moment at{clock::now() + delay, next_timer_++};
  plan_->emplace(at, std::move(what));
  set_alarm();
  return std::make_shared<planned>(plan_, at);
}

// Saves a system call if an earlier alarm is set.
void event_loop::set_alarm() {
  if (plan_->empty() || plan_->begin()->first.first >= alarm_at_) return;
  alarm_at_ = plan_->begin()->first.first;
  const auto left = std::max(alarm_at_ - clock::now(), clock::duration(1));
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(left);
  itimerspec wanted{};
  wanted.it_value.tv_sec = seconds.count();
  wanted.it_value.tv_nsec = std::chrono::nanoseconds(left - seconds).count();
  ::timerfd_settime(alarm_, 0, &wanted, nullptr);
}

void event_loop::run_due() {
  // Timers set meanwhile wait for the next turn.
  for (const auto now = clock::now(); !plan_->empty() && plan_->begin()->first.first <= now;) {
    const auto due = plan_->extract(plan_->begin());
    run_safely(due.mapped());
  }
  set_alarm();
}

void event_loop::enqueue(job_queue& queue, job next) {
  {
    const std::lock_guard guard(mutex_);
    if (is_ending_) return;
    queue.jobs.push_back(std::move(next));
  }
  queue.wanted.notify_one();
}

void event_loop::serve_jobs(job_queue& queue) {
  std::unique_lock guard(mutex_);
  for (;;) {
    queue.wanted.wait(guard, [&] { return is_ending_ || !queue.jobs.empty(); });
    if (is_ending_) return;
    auto next = std::move(queue.jobs.front());
    queue.jobs.pop_front();
    guard.unlock();
    // The job's captured objects belong to the server's thread, and are destroyed there, even after an exception.
    run_safely(next.run);
    auto& loop = *next.of;
    loop.post([next = std::move(next)] { next.done(); });
    guard.lock();
  }
}

}  // namespace kahuna::ports
