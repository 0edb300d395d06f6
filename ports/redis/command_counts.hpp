// Counts the commands of the Redis port and their errors, for INFO. All threads of the port share it.
//
// A client may send any bytes as the name of a command, even a password, and a script may return any code of error. So only the
// names and codes of fixed lists are counted, and the others count as `unknown` and `OTHER`.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ports/served_call.hpp"

namespace kahuna::ports::redis {

// A place in the list of Redis's commands, which also has those that Kahuna lacks.
enum class command_id : std::uint16_t {};

// Ignores the case of letters.
command_id id_of_command(std::string_view name);

class command_counts {
 public:
  command_counts();

  // The command has run, whether with an error or not.
  void count_call(command_id command, std::uint64_t took_us);
  // `text` begins with the code. A rejected command has not run. Returns the error for the node's counts, with constant views.
  failed_request count_error(command_id command, std::string_view text, bool is_rejected);

  std::uint64_t errors() const;
  // These return the lines of INFO's sections Commandstats and Errorstats.
  std::string command_lines() const;
  std::string error_lines() const;

 private:
  struct of_command {
    std::atomic<std::uint64_t> calls{0};
    std::atomic<std::uint64_t> took_us{0};
    std::atomic<std::uint64_t> rejected{0};
    std::atomic<std::uint64_t> failed{0};
  };

  std::vector<of_command> commands_;
  std::vector<std::atomic<std::uint64_t>> errors_;  // by code
};

// For a command whose connection is closed instead of a reply, because its outcome is unknown.
failed_request unanswered_command(command_id command);

}  // namespace kahuna::ports::redis
