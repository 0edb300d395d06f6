// When the threads of flushes and compactions have the idle policy.
#define CAF_SUITE idle_priority
#include "persistence/rocksdb/idle_priority.hpp"

#include <sched.h>

#include <atomic>
#include <string>

#include "caf/test/unit_test.hpp"

using namespace kahuna::persistence;
using namespace std::chrono_literals;
using reason = rocksdb::TableFileCreationReason;

namespace {

// Returns "i" for each period with the idle policy, and "." for the others.
std::string periods(starvation_guard& guard, int count, kahuna::duration cpu_time, bool is_runnable = true) {
  std::string found;
  for (; count > 0; --count) {
    guard.end_period(cpu_time, is_runnable);
    found += guard.is_idle() ? 'i' : '.';
  }
  return found;
}

bool gets_policy(int policy) {
  for (int tries = 0; tries < 1000; ++tries, std::this_thread::sleep_for(10ms))
    if (::sched_getscheduler(0) == policy) return true;
  return false;
}

void begin_table(idle_priority& priority, reason why) {
  rocksdb::TableFileCreationBriefInfo table{};
  table.reason = why;
  table.job_id = static_cast<int>(why);
  priority.OnTableFileCreationStarted(table);
}

}  // namespace

CAF_TEST(a thread that works or sleeps stays idle) {
  starvation_guard guard;
  CAF_CHECK_EQUAL(periods(guard, 3, 5ms), "iii");
  CAF_CHECK_EQUAL(periods(guard, 3, 0ms, false), "iii");
}

CAF_TEST(a thread that starves is idle less and less often until the machine has time again) {
  starvation_guard guard;
  CAF_CHECK_EQUAL(periods(guard, 10, 0ms), ".i..i....i");
  CAF_CHECK_EQUAL(periods(guard, 500, 0ms).find(std::string(starvation_guard::usual_periods_max + 1, '.')), std::string::npos);
  CAF_CHECK(periods(guard, 80, 5ms).ends_with("iii"));
  CAF_CHECK_EQUAL(periods(guard, 2, 0ms), ".i");
}

CAF_TEST(a thread is idle only while it writes a table that can wait) {
  if (!idle_priority::is_available()) {
    CAF_MESSAGE("skipped: this process may not return from SCHED_IDLE");
    return;
  }
  const int usual = ::sched_getscheduler(0);
  std::atomic<bool> may_yield{true};
  idle_priority priority([&] { return may_yield.load(); });
  begin_table(priority, reason::kCompaction);
  CAF_CHECK(gets_policy(SCHED_IDLE));
  may_yield = false;
  CAF_CHECK(gets_policy(usual));
  may_yield = true;
  CAF_CHECK(gets_policy(SCHED_IDLE));
  priority.OnTableFileCreated({});
  CAF_CHECK_EQUAL(::sched_getscheduler(0), usual);

  begin_table(priority, reason::kRecovery);
  CAF_CHECK_EQUAL(::sched_getscheduler(0), usual);
  priority.OnTableFileCreated({});

  // A flush stops yielding by itself, also for its next table.
  begin_table(priority, reason::kFlush);
  CAF_CHECK(gets_policy(usual));
  priority.OnTableFileCreated({});
  std::this_thread::sleep_for(1s);
  begin_table(priority, reason::kFlush);
  CAF_CHECK_EQUAL(::sched_getscheduler(0), usual);
  priority.OnTableFileCreated({});
}
