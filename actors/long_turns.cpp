#include "actors/long_turns.hpp"

#include <unistd.h>

#include <ctime>

namespace kahuna::actors {

namespace {

// Reading a thread's processor time is a system call, so one reading serves all turns that begin within this time.
constexpr std::chrono::milliseconds reading_age_max{4};

thread_local std::chrono::milliseconds read_at{}, processor_time_read{};

std::chrono::milliseconds processor_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::milliseconds(time.tv_sec * 1000 + time.tv_nsec / 1'000'000);
}

}  // namespace

void long_turns::lower_priority_of_this_thread() {
  // On Linux this affects only the calling thread.
  [[maybe_unused]] thread_local const int niceness = ::nice(3);
}

void long_turns::begin(milliseconds now) {
  if (now - read_at < reading_age_max) return;
  read_at = now;
  processor_time_read = processor_time();
}

void long_turns::end(milliseconds began, milliseconds now) {
  if (now - began <= time_max || processor_time() - processor_time_read <= processor_time_max) return;
  const bool is_one_of_several = are_expected(began - several_within);
  expected_until_.store(now + (is_one_of_several ? expected_after_several : expected_after_one), std::memory_order_relaxed);
}

void long_turns::announce(milliseconds now) {
  if (!are_expected(now + expected_after_one)) expected_until_.store(now + expected_after_one, std::memory_order_relaxed);
}

}  // namespace kahuna::actors
