// Every command of the shell, in one table. A row says how a command is written, what each of its arguments and options puts into
// it, and what help tells: shell_language.cpp reads lines by it, completion.cpp and command_help.cpp offer what it has. A new word
// is a new row.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/shell/language/shell_language.hpp"

namespace kahuna::shell {

class argument_reader;

// A command while its line is read.
struct command_draft {
  std::optional<std::string> key{};  // of a statement on one key
  std::variant<std::monostate, kv::command, operator_command, access_order, shell_command> what{};
};

// Takes the next argument from the line into the draft (argument_setters.hpp). False: the reader says what is wrong.
using argument_taker = std::function<bool(argument_reader&, command_draft&)>;

struct command_argument {
  std::string_view label;  // "KEY"; "[TOKEN]" may be left out; keywords in small letters, with | between those to choose from
  argument_taker take{};   // none: an argument before this one takes it too
};

struct command_option {
  std::string_view words;     // "as of", or "locking=" where the argument follows without a blank
  std::string_view argument;  // "REVISION"; empty where it takes none
  std::string_view summary;
  argument_taker take{};                           // what follows the words, or notes that they were there
  std::vector<std::string_view> excludes{};        // the words of options that contradict it
  std::vector<std::string_view> argument_words{};  // what may stand for the argument as a keyword
  bool is_judged_by_nodes = false;                 // they refuse the contradiction, not the shell
};

enum class command_group { keys, lists, transactions, scripts, coordination, operators, access, shell };

struct command_row {
  std::string name;  // without arguments, in lower case: "get by bucket"
  command_group group = command_group::keys;
  command_draft blank;  // the command before its arguments are known. None: the row explains a form that another row reads
  std::vector<command_argument> arguments;  // in their order
  std::vector<command_option> options;      // in any order
  std::string_view summary;
  std::string_view example{};
  bool has_ephemeral_twin = false;  // under the same name with an e before it
  bool is_offered = true;           // else it is understood, and explained to those who ask for it by its whole name
  std::string_view from_outside{};  // what the system's shell can do with it besides

  // Under the same name with "etcd " before it, for the keys of etcd's clients.
  bool has_etcd_twin() const;

  // More keys may follow the first one.
  bool takes_more_keys() const;

  // The whole form: "set KEY VALUE [nx] …".
  std::string usage() const { return name + usage_after(0); }

  // What can follow so many arguments, with a blank before it; "" where nothing can.
  std::string usage_after(std::size_t argument_count) const;
};

// "limit N"
std::string text_of(const command_option& option);

const std::vector<command_row>& command_table();

// The table with the twins as rows of their own.
const std::vector<command_row>& all_commands();

}  // namespace kahuna::shell
