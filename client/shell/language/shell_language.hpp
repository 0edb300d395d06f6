// A line of the shell: a statement of the command language, or one of the few words that only the shell knows.
//
//   line = statement (client/shell/language/command_language.hpp)
//        | "cluster" | "status" | "describe" "partition" number      asked of the nodes, for operators
//        | "cluster" "transfer-leader" number node | "cluster" "compact" | "cluster" "verify"
//        | "cluster" "add" node "=" address | "cluster" "remove" node | "cluster" "replace" node node "=" address
//        | "cluster" "address" node address
//        | "cluster" "drain" node [ "wait" time ]
//        | "cluster" "promote" { "wait" time | "anyway" }
//        | "cluster" "set" "leaders" ( "auto" | "spread" | "gather" )
//        | "cluster" "set" "replication-factor" number
//        | "cluster" "set" "mode" ( "read-only" | "open" )
//        | "cluster" "set" [ "history-max-age" ( time | "off" ) | "history-max-revisions" ( number | "off" ) ]
//        | "cluster" "set" "history" prefix ( "off" | [ time | "forever" ] { "revisions" number | "no" "backups" } )
//        | "top" { "limit" number | "once" }
//        | one about users, roles and rights (client/shell/language/access_language.hpp)
//        | "help" { word } | "clear" | "exit" | "quit"               done by the shell itself
//
// Blanks, comments and the case of keywords are as in the command language.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "client/shell/language/access_language.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/leader_setting.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::shell {

enum class inspection : std::uint8_t { cluster, status, partition, transfer_leader, add, remove, replace, compact, address, settings, set, drain, set_mode, top, verify, promote };

struct operator_command {
  std::string op_name;  // as in kv::statement
  inspection what = inspection::cluster;
  std::uint32_t partition = 0;  // of inspection::partition and transfer_leader
  std::string node{};           // of transfer_leader, drain, add, remove, replace and address
  std::string by{};             // of replace
  std::string address{};        // of add, replace and address: HOST:PORT
  routing::history_setting history{};  // of set: what is to change
  std::optional<routing::leader_choice> leaders{};  // likewise
  std::int64_t wait_ms = 0;            // of drain: for the permission; of promote: for the follower, 0 for the default
  kv::partition_mode mode = kv::partition_mode::open;  // of set_mode
  std::uint32_t rows = 5;              // of top: in each table
  bool is_once = false;                // of top: it is not refreshed at a terminal
  std::uint32_t replication_factor = 0;  // of set; 0: it is not to change
  bool is_anyway = false;  // of promote: without the follower
  std::optional<std::string> leader_zone{};  // of set; "": no zone is to be preferred
  bool is_verbose = false;                   // of inspection::partition
  std::string removed_rule{};                // of set: the prefix whose rule of history is to go
};

enum class shell_action : std::uint8_t { help, clear, exit };

struct shell_command {
  shell_action action = shell_action::help;
  std::string topic{};  // of help, in lower case with one blank between words; empty = everything
};

// What is asked of the cluster.
using request = std::variant<kv::statement, operator_command, access_order>;

// Returns nullptr if the request is anything but this command.
template <class Command, class Request>
auto* command_of(Request& asked) {
  auto* statement = std::get_if<kv::statement>(&asked);
  return statement != nullptr ? std::get_if<Command>(&statement->what) : nullptr;
}

// Whether it has more than one answer (watch_command.hpp).
bool is_watch(const request& asked);

using parsed_input = std::variant<std::monostate, request, shell_command, kv::syntax_error>;

// `line` is one line without its newline. `now_ms`: the Unix time from which "5m ago" counts.
parsed_input parse_input(std::string_view line, std::uint64_t now_ms = unix_now_ms(), line_author author = line_author::person);

}  // namespace kahuna::shell
