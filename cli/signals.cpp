#include "cli/signals.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <ctime>

#include "core/base/check.hpp"

namespace kahuna::cli {

namespace {

std::atomic<int> handler_pipe{-1};

void write_to_pipe(int signal) {
  const int error_before = errno;
  const auto number = static_cast<char>(signal);
  // If the pipe is full, it has enough signals to process.
  [[maybe_unused]] const auto written = ::write(handler_pipe.load(), &number, 1);
  errno = error_before;
}

volatile std::sig_atomic_t is_stop_raised = 0;
std::atomic<std::int64_t> stop_raised_at_ms{0};
static_assert(std::atomic<std::int64_t>::is_always_lock_free);
std::atomic<signal_clock> stop_clock{monotonic_ms};
std::array<struct sigaction, NSIG> actions_before_stop{};

// One Ctrl-C may raise two signals, for the process and for its group.
constexpr std::int64_t same_wish_ms = 500;

void on_stop_signal(int signal) {
  const auto now_ms = stop_clock.load()();
  if (is_stop_raised == 0) {
    stop_raised_at_ms = now_ms;
    is_stop_raised = 1;
  } else if (now_ms - stop_raised_at_ms > same_wish_ms) {
    ::sigaction(signal, &actions_before_stop[static_cast<std::size_t>(signal)], nullptr);
    ::raise(signal);
  }
}

// Stores the former handlers of the signals, which on_stop_signal() needs from the first signal on.
const std::initializer_list<int>& prepare_stop(const std::initializer_list<int>& signals, signal_clock now_ms) {
  stop_clock = now_ms;
  is_stop_raised = 0;
  for (const int signal : signals) ::sigaction(signal, nullptr, &actions_before_stop[static_cast<std::size_t>(signal)]);
  return signals;
}

bool is_output_closed() {
  pollfd output{STDOUT_FILENO, 0, 0};  // poll() always reports its errors
  return ::poll(&output, 1, 0) > 0;
}

}  // namespace

bool is_ending_signal(int signal) { return signal == SIGHUP || signal == SIGINT || signal == SIGQUIT || signal == SIGTERM; }

void end_by_signal(int signal) {
  ::signal(signal, SIG_DFL);
  sigset_t it;
  ::sigemptyset(&it);
  ::sigaddset(&it, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &it, nullptr);
  ::raise(signal);
  ::_exit(128 + signal);
}

// --- handlers -----------------------------------------------------------------------------------------------------

signal_handlers::signal_handlers(std::initializer_list<int> signals, void (*handler)(int)) {
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART;  // system calls of any thread may be interrupted, and must continue
  for (const int signal : signals) {
    struct sigaction before{};
    KAHUNA_CHECK(::sigaction(signal, nullptr, &before) == 0, signal);
    if (before.sa_handler == SIG_IGN) continue;
    ::sigaction(signal, &action, nullptr);
    before_.emplace_back(signal, before);
  }
}

signal_handlers::~signal_handlers() {
  for (const auto& [signal, before] : before_) ::sigaction(signal, &before, nullptr);
}

signal_watch::signal_watch(std::initializer_list<int> signals) {
  KAHUNA_CHECK(::pipe2(pipe_, O_CLOEXEC | O_NONBLOCK) == 0, errno);
  KAHUNA_CHECK(handler_pipe.exchange(pipe_[1]) == -1);
  handlers_.emplace(signals, write_to_pipe);
}

signal_watch::~signal_watch() {
  handlers_.reset();
  // The pipe stays open: a handler may be about to write to it.
  handler_pipe = -1;
}

std::optional<int> signal_watch::take() {
  char number = 0;
  if (::read(pipe_[0], &number, 1) != 1) return std::nullopt;
  return number;
}

// --- programs -----------------------------------------------------------------------------------------------------

program_signals::program_signals() {
  sigset_t taken;
  ::sigemptyset(&taken);
  for (const int signal : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
    struct sigaction action{};
    ::sigaction(signal, nullptr, &action);
    if (action.sa_handler != SIG_IGN) ::sigaddset(&taken, signal);
  }
  ::sigprocmask(SIG_BLOCK, &taken, &before_);
  descriptor_.reset(::signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK));
  KAHUNA_CHECK(descriptor_ >= 0, errno);
  // As process 1 of a container, this process adopts orphans; the kernel then reaps them.
  ::signal(SIGCHLD, SIG_IGN);
}

program_signals::~program_signals() { ::sigprocmask(SIG_SETMASK, &before_, nullptr); }

std::optional<program_signals::taken> program_signals::take() {
  signalfd_siginfo found{};
  if (::read(descriptor_, &found, sizeof found) != sizeof found) return std::nullopt;
  return taken{static_cast<int>(found.ssi_signo), found.ssi_code == SI_KERNEL};
}

// --- commands -----------------------------------------------------------------------------------------------------

ending_signals::ending_signals(std::function<void()> leave)
    : leave_(std::move(leave)), signals_({SIGTERM, SIGHUP, SIGINT, SIGQUIT}), over_(::eventfd(0, EFD_CLOEXEC)) {
  KAHUNA_CHECK(over_ >= 0, errno);
  thread_ = std::thread([this] { wait(); });
}

ending_signals::~ending_signals() {
  ::eventfd_write(over_, 1);
  thread_.join();
}

void ending_signals::wait() {
  for (;;) {
    pollfd waiting[] = {{signals_.descriptor(), POLLIN, 0}, {over_, POLLIN, 0}};
    if (::poll(waiting, 2, -1) < 0) continue;
    if (const auto signal = signals_.take()) {
      leave_();
      end_by_signal(*signal);
    }
    if (waiting[1].revents != 0) return;
  }
}

std::int64_t monotonic_ms() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

stop_signals::stop_signals(std::initializer_list<int> signals, signal_clock now_ms)
    : handlers_(prepare_stop(signals, now_ms), on_stop_signal) {}

bool stop_signals::is_raised() const { return is_stop_raised != 0; }

watch_signals::watch_signals(signal_clock now_ms) : interrupts_({SIGINT}, now_ms) {
  // A closed pipe is a normal end: `kahuna-cli watch k | head -1`.
  struct sigaction ignored{};
  ignored.sa_handler = SIG_IGN;
  ::sigaction(SIGPIPE, &ignored, &pipe_before_);
}

watch_signals::~watch_signals() {
  // If the reader has gone, the flush at the program's end must not raise SIGPIPE.
  if (!is_output_closed()) ::sigaction(SIGPIPE, &pipe_before_, nullptr);
}

watch_wish watch_signals::look() {
  if (interrupts_.is_raised()) return watch_wish::stop;
  return is_output_closed() ? watch_wish::unread : watch_wish::go_on;
}

}  // namespace kahuna::cli
