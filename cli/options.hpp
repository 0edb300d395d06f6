// The command line of kahuna-cli (docs/reference/shell.md), read and checked without doing anything yet.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/transfer/backup_commands.hpp"
#include "cli/command_pipeline.hpp"
#include "cli/shell_names.hpp"
#include "client/shell/output/output.hpp"
#include "cli/run/program_command.hpp"
#include "cli/session.hpp"
#include "client/shell/language/shell_language.hpp"
#include "cli/transfer/etcd/etcd_import.hpp"
#include "cli/transfer/redis/redis_import.hpp"
#include "cli/transfer/transfer_keys.hpp"
#include "cli/setup/profile.hpp"
#include "cli/web_console.hpp"

namespace kahuna::cli {

struct options {
  std::vector<std::string> endpoints{"127.0.0.1:4870"};
  std::string certs{};  // a folder; empty: in clear text
  std::string user{};   // who logs in by password; empty: by the certificate in `certs`
  output_format format = output_format::console;
  std::chrono::milliseconds timeout{5000};
  std::vector<std::string> commands{};        // of -e, in their order; empty where there is a one-shot
  std::optional<request> one_shot{};          // named as its command is: --set with --ephemeral is "eset"
  std::optional<std::variant<export_command, import_command, backup_command, restore_command, etcd_import_command, redis_import_command, move_command>> transfer{};
  std::optional<std::vector<std::string>> creation{};  // the words after `cluster create`
  bool is_of_profile = false;                   // the cluster is that of the profile
  std::optional<console_command> console{};     // the web console is served here
  std::optional<program_command> program{};     // what is run under a lock, or for each change
  bool is_value_from_input = false;           // the one-shot set's value is still to be read from standard input
  bool is_paged = true;                       // long answers at a terminal
  bool is_raw = false;                        // the one-shot get's value is wanted as it is
  bool is_checked = false;                    // a read that finds nothing has the exit status of a refusal
  std::optional<error_policy> on_error{};     // what was chosen, if anything was
  std::size_t at_once = command_pipeline::bounds{}.commands_max;  // commands from standard input under way
};

struct help_request {
  std::string topic{};  // a command; empty: everything
};
struct version_request {};

struct usage_error {
  std::string message;  // one line
};

using parsed_options = std::variant<options, help_request, version_request, usage_error>;

// What stands for options that are not given: KAHUNA_CONNECT and so on; nullptr: nothing does.
struct option_variables {
  const char* connect = nullptr;
  const char* certs = nullptr;
  const char* user = nullptr;
  const char* check = nullptr;
  const char* const* all = nullptr;  // the environment, searched for misspelt names
  std::function<result<std::optional<profile>>()> saved{};  // reads the profile; empty: there is none
};

// `arguments` without the program's name. What is a number of 64 bits but of no sense for the operation passes: that is
// answered like the same mistake in a command.
parsed_options parse_options(const std::vector<std::string>& arguments, const option_variables& variables = {});

std::string help_text();

struct option_shape {
  std::string name;    // without its dashes
  std::string letter;  // "": none
  bool has_value = false;
};
std::vector<option_shape> all_options();

}  // namespace kahuna::cli
