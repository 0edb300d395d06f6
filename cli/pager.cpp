#include "cli/pager.hpp"

#include <spawn.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "cli/shell_names.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/write_all.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

std::string pager_command(const std::function<const char*(const char*)>& environment) {
  const char* terminal = environment("TERM");
  if (terminal == nullptr || std::string_view(terminal) == "dumb") return {};
  for (const char* name : {"KAHUNA_PAGER", "PAGER"})
    if (const char* chosen = environment(name)) return chosen;
  return "less";
}

std::size_t rows_of(std::string_view text, std::size_t columns) {
  std::size_t rows = 0;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    rows += std::max<std::size_t>(1, (columns_of(text.substr(0, end)) + columns - 1) / columns);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return rows;
}

std::optional<pid_t> start_pager(const std::string& command, std::string_view text) {
  // A memory file instead of a pipe, so that a slow pager blocks nothing.
  const owned_descriptor input(::memfd_create("kahuna-cli", MFD_CLOEXEC));
  if (input < 0) return std::nullopt;
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) variables.push_back(*variable);
  // less exits if the text fits, shows colours, and leaves the text on the screen.
  std::string less = "LESS=FRX";
  if (std::getenv("LESS") == nullptr) variables.push_back(less.data());
  variables.push_back(nullptr);
  std::string shell = "sh";
  std::string option = "-c";
  std::string line = command;
  char* arguments[] = {shell.data(), option.data(), line.data(), nullptr};

  pid_t started = 0;
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  const bool is_started = write_all(input, text) == text.size() && ::lseek(input, 0, SEEK_SET) == 0 &&
                          ::posix_spawn(&started, "/bin/sh", &files, nullptr, arguments, variables.data()) == 0;
  ::posix_spawn_file_actions_destroy(&files);
  return is_started ? std::optional(started) : std::nullopt;
}

}  // namespace kahuna::cli
