// Lets flushes and compactions run in the time that requests leave over (docs/internals/storage.md, "Compaction").
//
// A thread has the policy SCHED_IDLE while it writes a table. On a busy machine it would starve, perhaps with a lock that a
// request needs. So a monitor thread gives it its usual policy back for a while. Linux allows that only with CAP_SYS_NICE or a
// sufficient RLIMIT_NICE; without them, no policy is changed.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include <rocksdb/listener.h>

#include "core/base/time.hpp"

namespace kahuna::persistence {

// Decides in which periods one thread has the idle policy. Pure.
class starvation_guard {
 public:
  static constexpr std::chrono::milliseconds period{50};
  static constexpr int usual_periods_max = 64;

  // Takes the CPU time that the thread got in the last period, and whether it wants more. Each time that it starves in a
  // row, it keeps its usual policy twice as long.
  void end_period(duration cpu_time, bool is_runnable);
  bool is_idle() const { return usual_periods_left_ == 0; }

 private:
  int usual_periods_left_ = 0;
  int usual_periods_next_ = 1;
};

// Thread safe.
class idle_priority final : public rocksdb::EventListener {
 public:
  // Whether a thread of this process can return from the idle policy.
  static bool is_available();

  // Requires is_available(). `may_yield` tells whether the work can wait; any thread may call it.
  explicit idle_priority(std::function<bool()> may_yield);

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo&) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo&) override;

 private:
  // It lasts as long as its thread, so that a new table does not make the guard forget a busy machine.
  struct writer {
    std::atomic<bool> is_writing{false};
    int job = -1;  // a flush writes a table for each column family
    int usual_policy = 0;
    clockid_t cpu_clock{};
    duration cpu_time{};
    starvation_guard guard{};
    instant yields_until = instant::max();
  };

  bool is_to_yield(const writer& one) const;
  void monitor(const std::stop_token& stop);

  static thread_local writer* this_writer;

  const std::function<bool()> may_yield_;
  std::mutex mutex_;
  std::condition_variable_any began_;
  std::map<pid_t, writer> writers_;
  std::jthread monitor_;
};

}  // namespace kahuna::persistence
