#include "persistence/rocksdb/idle_priority.hpp"

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

namespace {

// In a period. A thread that gets less has starved.
constexpr std::chrono::milliseconds cpu_time_min{1};
// Memtables fill up meanwhile, and the log is not shortened.
constexpr std::chrono::seconds flush_yield_max{1};

void set_policy(pid_t thread, int policy) {
  const sched_param no_priority{};
  static_cast<void>(::sched_setscheduler(thread, policy, &no_priority));
}

// Without a class of its own, an idle thread is also idle for the disk. The log's syncs may have to wait for its writes.
void keep_io_class() {
  // These numbers are from ioprio_set(2). Some releases of <linux/ioprio.h> do not compile as C++.
  constexpr int one_thread = 1, class_shift = 13, no_class = 0, best_effort = 2;
  if (::syscall(SYS_ioprio_get, one_thread, 0) >> class_shift != no_class) return;
  const int level = (::getpriority(PRIO_PROCESS, 0) + 20) / 5;  // as the kernel derives it
  static_cast<void>(::syscall(SYS_ioprio_set, one_thread, 0, best_effort << class_shift | level));
}

// nullopt: the thread has ended.
std::optional<duration> cpu_time_of(clockid_t clock) {
  timespec time{};
  if (::clock_gettime(clock, &time) != 0) return std::nullopt;
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_nsec / 1000);
}

// Also true if the state cannot be read.
bool is_runnable(pid_t thread) {
  std::string line;
  std::getline(std::ifstream("/proc/self/task/" + std::to_string(thread) + "/stat"), line);
  const auto name_end = line.rfind(')');
  return name_end == std::string::npos || line.compare(name_end, 3, ") R") == 0;
}

}  // namespace

void starvation_guard::end_period(duration cpu_time, bool is_runnable) {
  if (usual_periods_left_ > 0)
    --usual_periods_left_;
  else if (cpu_time >= cpu_time_min)
    usual_periods_next_ = std::max(1, usual_periods_next_ / 2);
  else if (is_runnable)
    usual_periods_left_ = std::exchange(usual_periods_next_, std::min(2 * usual_periods_next_, usual_periods_max));
}

// Returning to a nice value needs the same permission, and a thread that fails at it does not starve.
bool idle_priority::is_available() {
  bool has_returned = false;
  std::thread([&] {
    const int niceness = ::getpriority(PRIO_PROCESS, 0);
    has_returned = ::nice(1) == niceness + 1 && ::setpriority(PRIO_PROCESS, 0, niceness) == 0;
  }).join();
  return has_returned;
}

idle_priority::idle_priority(std::function<bool()> may_yield)
    : may_yield_(std::move(may_yield)), monitor_([this](const std::stop_token& stop) { monitor(stop); }) {}

thread_local idle_priority::writer* idle_priority::this_writer = nullptr;

bool idle_priority::is_to_yield(const writer& one) const {
  return one.guard.is_idle() && steady_now() < one.yields_until && may_yield_();
}

void idle_priority::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& table) {
  using reason = rocksdb::TableFileCreationReason;
  const int policy = ::sched_getscheduler(0);
  clockid_t cpu_clock{};
  if (table.reason == reason::kRecovery || (policy != SCHED_OTHER && policy != SCHED_BATCH)) return;
  if (::pthread_getcpuclockid(::pthread_self(), &cpu_clock) != 0) return;
  keep_io_class();
  std::unique_lock guard(mutex_);
  std::erase_if(writers_, [](const auto& entry) { return !cpu_time_of(entry.second.cpu_clock); });
  auto& self = writers_[::gettid()];
  this_writer = &self;
  self.usual_policy = policy;
  self.cpu_clock = cpu_clock;
  if (std::exchange(self.job, table.job_id) != table.job_id)
    self.yields_until = table.reason == reason::kFlush ? steady_now() + flush_yield_max : instant::max();
  self.is_writing = true;
  const bool yields = is_to_yield(self);
  guard.unlock();
  began_.notify_one();
  if (yields) set_policy(0, SCHED_IDLE);
}

// Takes no lock: if this thread starved with it, the monitor could not help.
void idle_priority::OnTableFileCreated(const rocksdb::TableFileCreationInfo&) {
  auto* self = std::exchange(this_writer, nullptr);
  if (self == nullptr) return;
  set_policy(0, self->usual_policy);
  self->is_writing = false;
  // The monitor may have come in between.
  set_policy(0, self->usual_policy);
}

void idle_priority::monitor(const std::stop_token& stop) {
  const auto is_writing = [](const auto& entry) { return entry.second.is_writing.load(); };
  std::unique_lock guard(mutex_);
  while (began_.wait(guard, stop, [&] { return std::ranges::any_of(writers_, is_writing); }) && !stop.stop_requested()) {
    guard.unlock();
    std::this_thread::sleep_for(starvation_guard::period);
    guard.lock();
    for (auto& [thread, one] : writers_) {
      const auto cpu_time = one.is_writing ? cpu_time_of(one.cpu_clock) : std::nullopt;
      if (!cpu_time) continue;
      one.guard.end_period(*cpu_time - std::exchange(one.cpu_time, *cpu_time), is_runnable(thread));
      const bool yields = is_to_yield(one);
      if (yields) set_policy(thread, SCHED_IDLE);
      // The table may have ended meanwhile.
      if (!yields || !one.is_writing) set_policy(thread, one.usual_policy);
    }
  }
}

}  // namespace kahuna::persistence
