// A program that kahuna-cli runs while it holds a lock, while it is the leader, or for each change. Pure.
//
//   lock NAME { an option of `lock` but `ex` | "grace" time | "ttl" time } "--" COMMAND…
//   elect NAME { "note" text | "wait" time | "delay" time | "grace" time | "ttl" time } "--" COMMAND…
//   watch …, observe NAME …, as in the shell, "--" COMMAND…
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "cli/shell_names.hpp"
#include "client/shell/language/shell_language.hpp"

namespace kahuna::cli {

struct program_command {
  enum class occasion : std::uint8_t { lock, election, change };

  occasion when = occasion::lock;
  request asked{};                        // a lock_command or watch_command
  std::vector<std::string> words{};       // the program and its arguments
  std::chrono::milliseconds grace{5000};  // between SIGTERM and SIGKILL if the lock is lost
  std::chrono::milliseconds ttl{10'000};  // of the lock's session
};

// Whether words after -- are a program, not arguments of the command.
bool takes_program(const std::vector<std::string>& words);

// Returns the order, or an error message. Requires takes_program().
std::expected<program_command, std::string> read_program(const std::vector<std::string>& words,
                                                         std::vector<std::string> program);

}  // namespace kahuna::cli
