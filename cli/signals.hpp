// How kahuna-cli handles signals. Each class changes that while it exists.
//
// Signals that were ignored at the start (nohup) stay ignored.
#pragma once

#include <signal.h>

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "cli/shell_names.hpp"
#include "client/shell/watch_command.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

bool is_ending_signal(int signal);

// Ends this process by the signal's default action. Process 1, which signals can't end, exits with 128 + signal.
[[noreturn]] void end_by_signal(int signal);

// Replaces the handlers of signals, and restores them.
class signal_handlers {
 public:
  signal_handlers(std::initializer_list<int> signals, void (*handler)(int));
  signal_handlers(const signal_handlers&) = delete;
  signal_handlers& operator=(const signal_handlers&) = delete;
  ~signal_handlers();

 private:
  std::vector<std::pair<int, struct sigaction>> before_;
};

// Makes signals readable by poll(). At most one per process.
class signal_watch {
 public:
  explicit signal_watch(std::initializer_list<int> signals);
  signal_watch(const signal_watch&) = delete;
  signal_watch& operator=(const signal_watch&) = delete;
  ~signal_watch();

  // Readable when take() has something.
  int descriptor() const { return pipe_[0]; }

  // nullopt: no signal has arrived.
  std::optional<int> take();

 private:
  int pipe_[2] = {-1, -1};
  std::optional<signal_handlers> handlers_;
};

// Makes signals readable by poll() while kahuna-cli runs another program. Threads that start later block them.
class program_signals {
 public:
  // Must be called before this process starts other threads.
  program_signals();
  program_signals(const program_signals&) = delete;
  program_signals& operator=(const program_signals&) = delete;
  ~program_signals();

  int descriptor() const { return descriptor_; }

  struct taken {
    int signal = 0;
    bool is_from_terminal = false;  // as with Ctrl-C: all foreground processes get it
  };
  std::optional<taken> take();

 private:
  owned_descriptor descriptor_;
  sigset_t before_{};
};

// Outside of the interactive shell, makes SIGTERM, SIGHUP, SIGINT and SIGQUIT release the program's locks and other claims in
// the cluster before they end it. A watch handles SIGINT itself (watch_signals).
class ending_signals {
 public:
  // `leave` runs at most once, on its own thread, and must return soon.
  explicit ending_signals(std::function<void()> leave);
  ending_signals(const ending_signals&) = delete;
  ending_signals& operator=(const ending_signals&) = delete;
  // Ends the program if a signal has arrived.
  ~ending_signals();

 private:
  void wait();

  std::function<void()> leave_;
  // Later signals are ignored: a closing terminal, for example, sends several.
  signal_watch signals_;
  owned_descriptor over_;  // readable once the destructor runs
  std::thread thread_;
};

// Returns milliseconds, and is called in a signal handler.
using signal_clock = std::int64_t (*)();
std::int64_t monotonic_ms();

// Turns signals into a request to stop at the next good place. At most one per process.
class stop_signals {
 public:
  // A signal that is repeated after some time has its former effect.
  explicit stop_signals(std::initializer_list<int> signals = {SIGINT, SIGTERM}, signal_clock now_ms = monotonic_ms);

  bool is_raised() const;

 private:
  signal_handlers handlers_;
};

// Ends a watch outside of the interactive shell on Ctrl-C, or when its output is closed.
class watch_signals {
 public:
  explicit watch_signals(signal_clock now_ms = monotonic_ms);
  watch_signals(const watch_signals&) = delete;
  watch_signals& operator=(const watch_signals&) = delete;
  ~watch_signals();

  // Never blocks.
  watch_wish look();

 private:
  stop_signals interrupts_;
  struct sigaction pipe_before_{};
};

}  // namespace kahuna::cli
