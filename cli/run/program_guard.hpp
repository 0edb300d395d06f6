// Runs a program through a process of its own, the guard:
//
//   kahuna-cli (holds the lock) ══ socket ══ guard ── COMMAND ── its children
//
// 1. If kahuna-cli ends, even by `kill -9`, or is suspended for longer than its lock allows, the guard ends the program and its
// descendants (program_lease.hpp). If the guard is killed too, the kernel kills the program, but not its children.
// 2. The guard has one thread and no connection, and is forked before any other thread starts.
// 3. At a terminal, all share a process group, so the program can read from it, and gets Ctrl-C and Ctrl-Z. Elsewhere, guard
//    and program have their own: a signal to kahuna-cli's group reaches the program once, through pass_on().
// 4. The guard adopts and reaps orphaned descendants.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

class program_guard {
 public:
  struct settings {
    std::vector<std::string> program{};        // with its arguments
    std::chrono::milliseconds grace{0};        // between SIGTERM and SIGKILL
    std::chrono::milliseconds silence_max{0};  // 0: the program may outlive kahuna-cli
  };

  // Must be called before this process starts other threads.
  explicit program_guard(const settings& what);
  program_guard(const program_guard&) = delete;
  program_guard& operator=(const program_guard&) = delete;
  // Waits for the guard. It first ends the program, unless that may outlive kahuna-cli.
  ~program_guard();

  // Starts the program; one at a time. `variables` change its environment: "NAME=value" sets one, "NAME" removes it. `input`:
  // its standard input; -1: that of kahuna-cli.
  void start(const std::vector<std::string>& variables, int input = -1);
  void pass_on(int signal);
  // Ends the program and its descendants, since the lock is lost.
  void end();
  // Call it several times within `silence_max`.
  void tell_alive();

  // Readable when take() has something.
  int descriptor() const { return socket_; }
  struct ending {
    int status = 0;          // as in shells: the program's, or 128 + signal
    bool was_ended = false;  // by the guard
  };
  // nullopt: the program has not ended.
  std::optional<ending> take();

 private:
  void send(char what, const std::string& more = {}, int descriptor = -1);

  owned_descriptor socket_;
  pid_t guard_ = 0;
};

// Whether this process has a controlling terminal.
bool has_terminal();

}  // namespace kahuna::cli
