#include "node/crash_report.hpp"

#include <unistd.h>

#include <csignal>
#include <stacktrace>
#include <string>
#include <string_view>

#include "actors/fatal.hpp"

namespace kahuna::node {

namespace {

constexpr unsigned trace_seconds_max = 5;
constexpr std::size_t traced_frames_max = 64;

void write_to_standard_error(std::string_view text) { static_cast<void>(::write(STDERR_FILENO, text.data(), text.size()) + 0); }

[[maybe_unused]] void on_fatal_signal(int number) {
  std::signal(number, SIG_DFL);
  write_to_standard_error("kahuna-node: the process has crashed; report this defect with the lines below\n");
  write_stack_trace(static_cast<int>(actors::fatal_status::failed));
  std::raise(number);
}

}  // namespace

// A trace allocates memory, so it would wait for ever after a crash within the allocator.
void write_stack_trace(int status) {
  static volatile std::sig_atomic_t exit_status = 0;
  exit_status = status;
  std::signal(SIGALRM, [](int) { ::_exit(exit_status); });
  ::alarm(trace_seconds_max);
  write_to_standard_error("kahuna-node: stack trace:\n" + std::to_string(std::stacktrace::current(1, traced_frames_max)));
}

void trace_fatal_signals() {
  // A sanitizer's own report says more.
#ifndef KAHUNA_SANITIZED
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL}) std::signal(number, on_fatal_signal);
#endif
}

}  // namespace kahuna::node
