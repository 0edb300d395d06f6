// Changes the clocks of a node that loads it (LD_PRELOAD), at any moment, by two numbers in the file that CLOCK_AHEAD names:
// seconds that the wall clock is ahead, and milliseconds that the steady clocks have missed, as in a paused virtual machine.
// There the host's tools correct the wall clock.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

#include "tests/support/preload/interposing.hpp"

using namespace kahuna::testing;

namespace {

struct change {
  long wall_ahead_s = 0;
  long missed_ms = 0;
};

// Mapped once, as every stamp reads it.
change read_change() {
  static const char* const text = mapped_text("CLOCK_AHEAD");
  change read;
  char* rest = nullptr;
  read.wall_ahead_s = std::strtol(text, &rest, 10);
  read.missed_ms = std::strtol(rest, nullptr, 10);
  return read;
}

void add_ms(timespec& time, long ms) {
  constexpr long second_ns = 1'000'000'000;
  const long ns = time.tv_nsec + ms % 1'000 * 1'000'000;
  time.tv_sec += ms / 1'000 + (ns < 0 ? -1 : ns / second_ns);
  time.tv_nsec = ns < 0 ? ns + second_ns : ns % second_ns;
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto failed = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  if (failed != 0) return failed;
  const auto changed = read_change();
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) time->tv_sec += changed.wall_ahead_s;
  if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME) add_ms(*time, -changed.missed_ms);
  return 0;
}

// Converts the moment to the kernel's clock.
extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                                      const timespec* until) {
  using function = int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static const auto original = reinterpret_cast<function>(::dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  timespec moment = *until;
  if (clock == CLOCK_MONOTONIC) add_ms(moment, read_change().missed_ms);
  return original(condition, mutex, clock, &moment);
}

extern "C" int gettimeofday(timeval* time, void*) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  time->tv_sec = now.tv_sec;
  time->tv_usec = now.tv_nsec / 1'000;
  return 0;
}

extern "C" std::time_t time(std::time_t* to) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (to != nullptr) *to = now.tv_sec;
  return now.tv_sec;
}
