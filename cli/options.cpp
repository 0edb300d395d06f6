#include "cli/options.hpp"

#include <algorithm>
#include <array>
#include <boost/program_options.hpp>
#include <cstdint>
#include <limits>
#include <sstream>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "client/shell/language/command_help.hpp"
#include "client/shell/output/conditions.hpp"
#include "client/shell/output/output.hpp"
#include "cli/transfer/transfer_arguments.hpp"
#include "client/shell/language/command_arguments.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/misspelt_variables.hpp"
#include "core/base/text/nearest_word.hpp"
#include "core/base/text/units.hpp"
#include "client/shell/language/command_lexer.hpp"

namespace kahuna::cli {

namespace {

namespace po = boost::program_options;

// No option that can be written: the command that follows the options as plain words.
const std::string words_name = "command words";
// Likewise: the program that it runs, with its arguments.
const std::string program_name = "program words";

// Leaves parse_options() as a usage_error; nothing else throws or catches it.
struct usage_failure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

po::options_description describe_general() {
  po::options_description general("Options");
  auto add = general.add_options();
  add("connect,c", po::value<std::string>()->value_name("HOST:PORT[,...]"), "connect to one of these nodes (default: KAHUNA_CONNECT, the profile that cluster create has saved, or 127.0.0.1:4870)");
  add("certs", po::value<std::string>()->value_name("DIR"), "use TLS with ca.crt, tls.crt and tls.key from this folder (default: KAHUNA_CERTS)");
  add("user", po::value<std::string>()->value_name("NAME"),
      "log in as this user (default: KAHUNA_USER). The password comes from KAHUNA_PASSWORD_FILE, KAHUNA_PASSWORD or a prompt. --certs then needs only ca.crt.");
  add("format", po::value<std::string>()->value_name("console|json"), "print the answers in this format (default: console)");
  add("timeout", po::value<std::string>()->value_name("TIME"), "timeout of each command, from 1ms to 60s (default: 5s)");
  add("execute,e", po::value<std::vector<std::string>>()->value_name("COMMAND"), "run this command; may be repeated");
  add("raw", "print only the value, number, token or result of get, add, count, ttl, lock, eval or run");
  add("check", "also exit with status 4 if a key is not found, a lock is free, or the cluster is degraded. KAHUNA_CHECK=1 does the same.");
  add("on-error", po::value<std::string>()->value_name("continue|rollback|stop"),
      "choose what follows an error, or a failed condition in a transaction. continue goes on, rollback rolls the open transaction back, "
      "and stop also skips the remaining commands. The default is continue at a terminal, and otherwise rollback.");
  add("at-once", po::value<std::string>()->value_name("N"), "send up to N commands from standard input together; they keep their order (default: 256)");
  add("no-pager", "do not show long answers in a pager (KAHUNA_PAGER, PAGER or less)");
  add("help,h", "print this help");
  add("version", "print the version");
  return general;
}

po::options_description describe_one_shot() {
  po::options_description one_shot("Options that run one command");
  auto add = one_shot.add_options();
  const auto text = [](const char* name) { return po::value<std::string>()->value_name(name); };
  add("set", text("KEY"), "set KEY to the value of --value");
  add("get", text("KEY"), "print the value of KEY");
  add("exists", text("KEY"), "check whether KEY exists");
  add("delete", text("KEY"), "delete KEY");
  add("extend", text("KEY"), "let KEY expire after the time of --expires");
  add("get-by-bucket", text("BUCKET"), "list the keys of BUCKET");
  add("get-by-prefix", text("BUCKET"), "the same as --get-by-bucket, or as --scan-by-prefix if the name ends with a slash");
  add("scan-by-prefix", text("PREFIX"), "list the keys that start with PREFIX");
  add("cluster", "show members, leaders and lag");
  add("status", "show whether the cluster is healthy");
  add("describe-partition", text("N"), "show the state of each replica of partition N, in the verbose form");
  add("value", text("VALUE"), "the value for --set; - reads it from standard input");
  add("expires", text("TIME"), "the expiry for --set or --extend, such as 500ms, 60s or 5m; 0 means never");
  add("nx", "set the key only if it is absent");
  add("xx", "set the key only if it exists");
  add("cmp", text("VALUE"), "set, extend or delete the key only if its value is VALUE");
  add("cmprev", text("REVISION"), "set, extend or delete the key only if its revision is REVISION; -1 means that the key is absent");
  add("at", text("REVISION"), "make --get read this revision from the history");
  add("ephemeral", "work on ephemeral keys");
  return one_shot;
}

// Options that may stand after the command too, where people write them.
constexpr std::array<std::string_view, 10> options_anywhere{"--connect", "-c",    "--certs", "--user", "--format",
                                                            "--timeout", "--raw", "--check", "--help", "-h"};

// `get --prefix x` does not ask for two keys. A single key may begin so, with the options that follow one in every release.
void refuse_option_as_key(const std::vector<std::string>& command, const std::string& token, const std::string& next) {
  constexpr std::array<std::string_view, 5> after_one_key{"", "at", "as", "cmp", "cmprev"};
  const auto& verb = command.empty() ? token : command.back();
  const bool takes_keys = command.size() == 1 ? verb == "get" || verb == "eget" || verb == "delete" || verb == "edelete"
                                              : command.size() == 2 && command.front() == "etcd" && (verb == "get" || verb == "delete");
  if (!takes_keys || token.size() < 3 || !token.starts_with("--")) return;
  if (std::find(after_one_key.begin(), after_one_key.end(), next) != after_one_key.end()) return;
  const std::string list = token != "--prefix" ? "" : verb.ends_with("get") ? " For all keys with that prefix: scan by prefix PREFIX."
                                                                            : " For all keys with that prefix: delete by prefix PREFIX.";
  throw usage_failure("unknown option " + escape_text(token) + "; a command's own options have no dashes." + list +
                      " To use it as a key, put it after --: " + verb + " -- " + escape_text(token));
}

// The command: whatever follows, but for those options, which are left. After a -- all belongs to it, or to the program that it runs.
std::vector<po::option> take_words(std::vector<std::string>& tokens) {
  po::option command(words_name, {});
  std::vector<po::option> found;
  std::vector<std::string> left;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const auto& token = tokens[i];
    if (token == "--") {
      const std::vector<std::string> rest(tokens.begin() + static_cast<std::ptrdiff_t>(i) + 1, tokens.end());
      if (takes_program(command.value)) {
        if (rest.empty()) throw usage_failure("no program follows --; name one, as in: lock NAME -- PROGRAM ARGUMENTS");
        found.emplace_back(program_name, rest).original_tokens = rest;
      } else {
        command.value.insert(command.value.end(), rest.begin(), rest.end());
      }
      break;
    }
    const auto name = token.substr(0, token.find('='));
    const bool is_about_program = name == "--on-error" && takes_program(command.value) && std::find(tokens.begin(), tokens.end(), "--") != tokens.end();
    if (!is_about_program && std::find(options_anywhere.begin(), options_anywhere.end(), name) == options_anywhere.end()) {
      refuse_option_as_key(command.value, token, i + 1 < tokens.size() ? tokens[i + 1] : std::string());
      command.value.push_back(token);
      continue;
    }
    left.push_back(token);
    const bool has_value = (is_about_program || name == "--connect" || name == "-c" || name == "--certs" || name == "--user" || name == "--format" || name == "--timeout") && name == token;
    if (has_value && i + 1 < tokens.size()) left.push_back(tokens[++i]);
  }
  command.original_tokens = command.value;
  found.push_back(std::move(command));
  tokens = std::move(left);
  return found;
}

std::string guess_for_option(const po::options_description& known, const std::string& name) {
  if (name.size() < 3) return "";
  std::vector<std::string_view> names;
  for (const auto& option : known.options())
    if (option->long_name() != words_name && option->long_name() != program_name) names.push_back(option->long_name());
  const auto near = nearest_word(name, names);
  return near.empty() ? "" : "; did you mean --" + std::string(near) + "?";
}

// Takes one option and its value off the front. Ours instead of Boost's, which would take neither `--value=` nor a
// value that looks like an option, and would guess at names that are cut short.
std::vector<po::option> take_option(const po::options_description& known, std::vector<std::string>& tokens) {
  const std::string token = tokens.front();
  if (token.size() < 2 || token[0] != '-') return take_words(tokens);
  std::string name = token;
  std::optional<std::string> value;
  if (token.starts_with("--")) {
    const auto equals = std::min(token.find('='), token.size());
    name = token.substr(2, equals - 2);
    if (equals < token.size()) value = token.substr(equals + 1);
  } else if (token.size() > 2) {
    name = token.substr(0, 2);
    value = token.substr(2);
  }
  // A long name that starts with a dash would find a short one ("---c").
  const bool is_name = !name.empty() && (!token.starts_with("--") || name[0] != '-');
  const auto* description = is_name ? known.find_nothrow(name, false) : nullptr;
  if (!description) throw usage_failure("unknown option " + escape_text(token) + guess_for_option(known, name));
  const auto shown_name = "--" + description->long_name();
  tokens.erase(tokens.begin());

  po::option found(description->long_name(), {});
  found.original_tokens.push_back(token);
  if (description->semantic()->max_tokens() == 0) {
    if (value) throw usage_failure(shown_name + " takes no value");
    return {found};
  }
  if (!value) {
    if (tokens.empty()) throw usage_failure(shown_name + " needs a value");
    // `--value $VALUE --nx` with an empty variable would store the word.
    constexpr std::array<std::string_view, 6> after_value{"--expires", "--nx", "--xx", "--cmp", "--cmprev", "--ephemeral"};
    if (const auto& next = tokens.front(); shown_name == "--value" && std::ranges::contains(after_value, next))
      throw usage_failure(next + " may be the option or the value; for the option, give the value before it, and for the text, write --value=" + next);
    value = std::move(tokens.front());
    tokens.erase(tokens.begin());
  }
  found.value.push_back(std::move(*value));
  return {found};
}

struct one_shot_option {
  std::string_view name;
  std::string_view command;  // of the language, for persistent keys
  std::vector<std::string_view> details;  // the options that may stand with it
};

const std::array<one_shot_option, 11>& one_shot_options() {
  static const std::array<one_shot_option, 11> table{{
      {"set", "set", {"value", "expires", "nx", "xx", "cmp", "cmprev", "ephemeral"}},
      {"get", "get", {"at", "ephemeral"}},
      {"exists", "exists", {"ephemeral"}},
      {"delete", "delete", {"cmp", "cmprev", "ephemeral"}},
      {"extend", "extend", {"expires", "cmp", "cmprev", "ephemeral"}},
      {"get-by-bucket", "get by bucket", {"ephemeral"}},
      {"get-by-prefix", "get by prefix", {"ephemeral"}},
      {"scan-by-prefix", "scan by prefix", {"ephemeral"}},
      {"cluster", "cluster", {}},
      {"status", "status", {}},
      {"describe-partition", "describe partition", {}},
  }};
  return table;
}

constexpr std::array<std::string_view, 8> detail_names{"value", "expires", "nx", "xx", "cmp", "cmprev", "at", "ephemeral"};

constexpr std::string_view only_begun =
    "begin alone does nothing; give each command of the transaction with -e, or put them in a file: kahuna-cli < FILE";

class reader {
 public:
  reader(const po::variables_map& given, const option_variables& variables) : given_(given), variables_(variables) {}

  options read() const {
    options chosen;
    if (has("connect"))
      chosen.endpoints = read_endpoints(text("connect"), "--connect");
    else if (variables_.connect != nullptr && *variables_.connect != '\0')
      chosen.endpoints = read_endpoints(variables_.connect, "KAHUNA_CONNECT");
    chosen.certs = has("certs") ? text("certs") : variables_.certs != nullptr ? variables_.certs : "";
    if (has("certs") && chosen.certs.empty()) throw usage_failure("--certs needs the folder of certificates that kahuna-cli certs makes");
    take_profile(chosen);
    chosen.user = has("user") ? text("user") : variables_.user != nullptr ? variables_.user : "";
    if (has("user") && chosen.user.empty()) throw usage_failure("--user needs the name of a user");
    if (!chosen.user.empty() && chosen.certs.empty())
      throw usage_failure(std::string(has("user") ? "--user" : "KAHUNA_USER") + " needs --certs too: a folder with the cluster's ca.crt, so that the login reaches only that cluster");
    if (has("format")) chosen.format = read_format();
    if (has("timeout")) {
      const auto timeout_ms = time("timeout");
      if (timeout_ms < 1 || timeout_ms > 60'000) throw usage_failure("--timeout must be 1 to 60000 ms");
      chosen.timeout = std::chrono::milliseconds(timeout_ms);
    }
    if (has("execute")) chosen.commands = given_["execute"].as<std::vector<std::string>>();
    chosen.is_checked = has("check") || is_check_wanted();
    if (has("on-error")) chosen.on_error = read_policy();
    if (has("at-once")) {
      const auto count = number("at-once");
      if (count < 1 || count > 10'000) throw usage_failure("--at-once must be 1 to 10000");
      chosen.at_once = static_cast<std::size_t>(count);
    }
    read_one_shot(chosen);
    if (has(program_name))
      read_program_command(chosen);
    else if (has(words_name))
      read_words(given_[words_name].as<std::vector<std::string>>(), chosen);
    // A single command after -e is answered as one in plain words.
    if (has("raw") && !has(words_name) && chosen.commands.size() == 1) read_words(std::exchange(chosen.commands, {}), chosen);
    if (!chosen.commands.empty()) {
      const auto last = parse_input(chosen.commands.back());
      if (const auto* asked = std::get_if<request>(&last)) refuse_brief(*asked);
    }
    chosen.is_raw = has("raw");
    chosen.is_paged = !has("no-pager");
    if (chosen.is_raw && chosen.format == output_format::json) throw usage_failure("--raw cannot be combined with --format json; leave one of them out");
    if (chosen.is_raw && (!chosen.one_shot || !has_one_value(*chosen.one_shot)))
      throw usage_failure("--raw works only with a single get, add, count, ttl, lock, eval or run, whose answer is one value");
    return chosen;
  }

  void refuse_misspelt_variables() const {
    static const std::vector<std::string_view> settings{"connect", "certs", "user", "check", "password", "password-file", "new-password-file",
                                                        "pager", "history", "profile"};
    // Options without a variable.
    static constexpr std::array<std::pair<std::string_view, std::string_view>, 2> options_alone{{{"format", "format"}, {"timeout", "timeout"}}};
    for (const auto& found : find_misspelt(variables_.all, settings, options_alone)) {
      if (has(found.setting)) continue;  // maybe by this variable
      const bool is_settable = std::find(settings.begin(), settings.end(), found.setting) != settings.end();
      throw usage_failure(is_settable ? text_of(found) : found.name + " is not a setting; give --" + found.setting + ", or unset it");
    }
  }

 private:
  bool has(std::string_view name) const { return given_.count(std::string(name)) > 0; }
  const std::string& text(std::string_view name) const { return given_[std::string(name)].as<std::string>(); }

  std::int64_t number(std::string_view name) const {
    const auto& digits = text(name);
    if (const auto value = parse_whole<std::int64_t>(digits)) return *value;
    throw usage_failure("--" + std::string(name) + " must be a whole number of 64 bits, not " +
                        (digits.empty() ? "nothing" : escape_text(digits)));
  }

  std::int64_t time(std::string_view name) const {
    if (const auto why = why_unit_is_needed(text(name))) throw usage_failure("--" + std::string(name) + ' ' + text(name) + ' ' + *why);
    const auto ms = parse_duration_ms(text(name));
    if (const auto advice = advice_on_time(text(name)); !ms && !advice.empty())
      throw usage_failure("--" + std::string(name) + " must be a time, not " + escape_text(text(name)) + advice);
    return ms ? *ms : number(name);
  }

  bool is_creation() const {
    return has(words_name) && std::ranges::starts_with(given_[words_name].as<std::vector<std::string>>(), std::array<std::string_view, 2>{"cluster", "create"});
  }

  // The profile's login is used only for the profile's nodes.
  void take_profile(options& chosen) const {
    const bool is_told = has("connect") || (variables_.connect != nullptr && *variables_.connect != '\0');
    if (!variables_.saved || (is_told && !chosen.certs.empty()) || is_creation()) return;
    const auto saved = variables_.saved();
    if (!saved) throw usage_failure(saved.error().message);
    if (!*saved) return;
    const auto is_saved = [&](const std::string& endpoint) { return std::ranges::contains((*saved)->endpoints, endpoint); };
    chosen.is_of_profile = !is_told || std::ranges::all_of(chosen.endpoints, is_saved);
    if (!is_told) chosen.endpoints = (*saved)->endpoints;
    if (chosen.is_of_profile && chosen.certs.empty()) chosen.certs = (*saved)->certs;
  }

  bool is_check_wanted() const {
    const std::string_view said = variables_.check != nullptr ? variables_.check : "";
    if (said == "1") return true;
    if (said.empty() || said == "0") return false;
    throw usage_failure("KAHUNA_CHECK must be 1 or 0, not " + escape_text(said));
  }

  error_policy read_policy() const {
    const auto& word = text("on-error");
    if (word == "continue") return error_policy::go_on;
    if (word == "rollback") return error_policy::roll_back;
    if (word == "stop") return error_policy::stop;
    throw usage_failure("--on-error must be continue, rollback or stop, not " + escape_text(word));
  }

  static std::vector<std::string> read_endpoints(std::string_view rest, const std::string& origin) {
    std::vector<std::string> endpoints;
    for (;;) {
      const auto comma = std::min(rest.find(','), rest.size());
      if (comma == 0) throw usage_failure(origin + " needs HOST:PORT, or several with commas between them");
      endpoints.emplace_back(rest.substr(0, comma));
      if (comma == rest.size()) return endpoints;
      rest.remove_prefix(comma + 1);
    }
  }

  output_format read_format() const {
    if (text("format") == "console") return output_format::console;
    if (text("format") == "json") return output_format::json;
    throw usage_failure("--format must be console or json, not " + escape_text(text("format")));
  }

  template <class Order>
  static Order usable(std::expected<Order, std::string> order) {
    if (!order) throw usage_failure(order.error());
    return std::move(*order);
  }

  void read_program_command(options& chosen) const {
    if (chosen.one_shot || !chosen.commands.empty()) throw usage_failure("a program after -- needs exactly one command, without -e; leave out the others");
    chosen.program = usable(read_program(given_[words_name].as<std::vector<std::string>>(), given_[program_name].as<std::vector<std::string>>()));
  }

  static console_command read_console(const std::vector<std::string>& words) {
    console_command order;
    if (words.size() == 1) return order;
    order.port = parse_whole<std::uint16_t>(words[1]).value_or(0);
    if (words.size() > 2 || order.port == 0)
      throw usage_failure("console takes a port from 1 to 65535; leave it out to get a free one");
    return order;
  }

  // These commands take addresses and NAME=ADDRESS, which must stay unquoted. Only the prefix of a rule is free text.
  static std::string operators_line_of(const std::vector<std::string>& words) {
    std::string line;
    for (const auto& word : words) {
      if (word.empty() && words.size() > 2)
        throw usage_failure("the argument after '" + escape_text(line) + "' is empty; if it comes from a variable, set that variable");
      const bool is_prefix = to_lower(line) == "cluster set history";
      // Programs have given a prefix with its own quotes.
      const bool is_quoted = word.size() > 1 && is_quote(word.front()) && word.back() == word.front();
      line += (line.empty() ? "" : " ") + (is_prefix && !is_quoted && !is_bare_word(word) ? quote(word) : word);
    }
    return line;
  }

  void read_words(const std::vector<std::string>& words, options& chosen) const {
    if (chosen.one_shot) throw usage_failure("unexpected argument " + escape_text(words.front()) + "; give one command, by options or as plain words");
    const bool is_line = words.size() == 1 && words.front().find(' ') != std::string::npos;
    if (!is_bare_word(words.front()) && !is_line) throw usage_failure("unknown command " + escape_text(words.front()));
    if (words.front() == "backup" || words.front() == "restore") {
      if (!chosen.commands.empty()) throw usage_failure(words.front() + " and -e exclude each other; give one of them");
      auto order = usable(read_backup_arguments(words));
      if (auto* saved = std::get_if<backup_command>(&order)) chosen.transfer = std::move(*saved);
      if (auto* restored = std::get_if<restore_command>(&order)) chosen.transfer = std::move(*restored);
      return;
    }
    if (is_creation()) {
      if (!chosen.commands.empty()) throw usage_failure("cluster create and -e exclude each other; give one of them");
      chosen.creation.emplace(words.begin() + 2, words.end());
      return;
    }
    if (words.size() > 1 && words[0] == "cluster" && words[1] == "move") {
      if (!chosen.commands.empty()) throw usage_failure("cluster move and -e exclude each other; give one of them");
      chosen.transfer = usable(read_move_arguments(words));
      return;
    }
    if (is_etcd_import(words)) {
      if (!chosen.commands.empty()) throw usage_failure("import and -e exclude each other; give one of them");
      chosen.transfer = usable(read_etcd_import(words));
      return;
    }
    if (is_redis_import(words)) {
      if (!chosen.commands.empty()) throw usage_failure("import and -e exclude each other; give one of them");
      chosen.transfer = usable(read_redis_import(words));
      return;
    }
    if (is_transfer(words)) {
      if (!chosen.commands.empty()) throw usage_failure(words.front() + " and -e exclude each other; give one of them");
      auto order = usable(read_transfer(words));
      // A command to go on with asks the same cluster as the same user.
      std::string program = "kahuna-cli";
      for (const std::string name : {"connect", "certs", "user"})
        if (has(name)) program += " --" + name + " " + shell_quoted(text(name));
      if (words.front() == "etcd") program += " etcd";
      if (auto* out = std::get_if<export_command>(&order)) {
        out->program = program;
        chosen.transfer = std::move(*out);
      }
      if (auto* in = std::get_if<import_command>(&order)) {
        in->program = program;
        chosen.transfer = std::move(*in);
      }
      return;
    }
    if (words.front() == "console") {
      if (!chosen.commands.empty()) throw usage_failure("console and -e exclude each other; give one of them");
      chosen.console = read_console(words);
      return;
    }
    // Operators' commands are answered as in the shell, and commands after -e are further ones.
    const bool is_operators = words.front() == "cluster" || words.front() == "status" || words.front() == "describe";
    if (is_operators || !chosen.commands.empty()) {
      chosen.commands.push_back(is_operators ? operators_line_of(words) : line_of(words));
      return;
    }
    const auto line = line_of(words);
    // A single command can't have the option `session`, so the value is meant.
    const bool has_session_as_value = words.size() == 3 && to_lower(words[2]) == "session";
    auto parsed = parse_input(line, unix_now_ms(), has_session_as_value ? shell::line_author::program : shell::line_author::person);
    if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) {
      if (words.front() == "begin") throw usage_failure(std::string(only_begun));
      const auto message = is_line ? wrong->message : in_plain_words(*wrong, line);
      const bool has_dashes = std::any_of(words.begin(), words.end(), [](const auto& word) { return word.size() > 2 && word.starts_with("--"); });
      const bool needs_quotes = !is_line && message.ends_with("with the quotes");
      throw usage_failure(message + (has_dashes ? "; a command's own options have no dashes" : needs_quotes ? ", and give the whole command as one argument" : ""));
    }
    auto* asked = std::get_if<request>(&parsed);
    if (asked == nullptr) throw usage_failure(escape_text(words.front()) + " works only in the interactive shell; to open it, run kahuna-cli without a command");
    if (command_of<kv::begin_command>(*asked) != nullptr) throw usage_failure(std::string(only_begun));
    refuse_brief(*asked);
    chosen.is_value_from_input = is_value_from_input(words, *asked);
    chosen.one_shot = std::move(*asked);
  }

  // What would be over again as soon as the program has ended, which is at once.
  static void refuse_brief(const request& asked) {
    const auto* lock = command_of<kv::lock_command>(asked);
    if (lock != nullptr && lock->expires_ms == 0)
      throw usage_failure("the lock would be released as soon as this command ends; give ex TIME, or a command after --: kahuna-cli lock " +
                          shell_quoted(lock->name) + " -- COMMAND");
    if (command_of<kv::attach_request>(asked) != nullptr)
      throw usage_failure("the key would be deleted as soon as this command ends; give ex TIME instead of session, or set it in an "
                          "interactive shell");
  }

  void read_one_shot(options& chosen) const {
    const one_shot_option* found = nullptr;
    for (const auto& candidate : one_shot_options()) {
      if (!has(candidate.name)) continue;
      if (found) throw usage_failure("--" + std::string(found->name) + " and --" + std::string(candidate.name) + " exclude each other; give one of them");
      found = &candidate;
    }
    if (found && has("execute")) throw usage_failure("--" + std::string(found->name) + " and -e exclude each other; give one of them");
    for (const auto detail : detail_names) {
      if (!has(detail)) continue;
      if (!found) throw usage_failure("--" + std::string(detail) + " needs an operation, such as --set");
      if (std::find(found->details.begin(), found->details.end(), detail) == found->details.end())
        throw usage_failure("--" + std::string(detail) + " does not go with --" + std::string(found->name));
    }
    if (!found) return;

    if (found->name == "cluster") {
      chosen.one_shot = operator_command{"cluster", inspection::cluster};
      return;
    }
    if (found->name == "status") {
      chosen.one_shot = operator_command{"status", inspection::status};
      return;
    }
    if (found->name == "describe-partition") {
      const auto partition = number("describe-partition");
      if (partition < 0 || partition > std::numeric_limits<std::uint32_t>::max())
        throw usage_failure("--describe-partition must be the number of a partition");
      chosen.one_shot = operator_command{.op_name = "describe partition", .what = inspection::partition, .partition = static_cast<std::uint32_t>(partition), .is_verbose = true};
      return;
    }

    const bool is_ephemeral = has("ephemeral");
    kv::statement statement{.op_name = (is_ephemeral ? "e" : "") + std::string(found->command), .key = text(found->name), .what = {}};
    const auto space = is_ephemeral ? kv::durability::ephemeral : kv::durability::persistent;
    if (found->name == "set") {
      if (!has("value")) throw usage_failure("--set needs --value");
      statement.what = read_set(space);
      chosen.is_value_from_input = text("value") == "-";
    } else if (found->name == "get") {
      kv::get_request request{.key = text("get"), .space = space};
      if (has("at")) request.at_revision = number("at");
      statement.what = std::move(request);
    } else if (found->name == "exists") {
      statement.what = kv::exists_request{.key = text("exists"), .space = space};
    } else if (found->name == "delete") {
      statement.what = with_conditions(kv::delete_request{.key = text("delete"), .space = space});
    } else if (found->name == "extend") {
      if (!has("expires")) throw usage_failure("--extend needs --expires");
      statement.what = with_conditions(kv::extend_request{.key = text("extend"), .space = space, .expires = std::chrono::milliseconds(time("expires"))});
    } else {
      statement.key.reset();
      const bool is_scan = found->name == "scan-by-prefix" || (found->name == "get-by-prefix" && !kv::names_bucket(text(found->name)));
      statement.what = kv::list_command{.is_scan = is_scan, .prefix_or_bucket = text(found->name), .space = space};
    }
    chosen.one_shot = std::move(statement);
  }

  kv::set_request read_set(kv::durability space) const {
    kv::set_request request{.key = text("set"), .space = space, .if_absent = has("nx"), .if_present = has("xx")};
    if (text("value") != "-") request.value = shared_bytes(text("value"));
    if (has("expires")) request.expires = std::chrono::milliseconds(time("expires"));
    return with_conditions(std::move(request));
  }

  template <class Request>
  Request with_conditions(Request request) const {
    if (has("cmp")) request.if_value = shared_bytes(text("cmp"));
    if (has("cmprev")) request.if_revision = number("cmprev");
    return request;
  }

  const po::variables_map& given_;
  const option_variables& variables_;
};

}  // namespace

namespace {

// The longest beginning of a command or a topic that help knows.
std::string help_topic(const std::vector<std::string>& words, std::size_t first) {
  std::string known;
  std::string topic;
  for (auto i = first; i < words.size() && i < first + 4; ++i) {
    topic += (topic.empty() ? "" : " ") + words[i];
    if (!help_on(topic).empty()) known = topic;
  }
  return known;
}

}  // namespace

parsed_options parse_options(const std::vector<std::string>& arguments, const option_variables& variables) {
  try {
    po::options_description known;
    known.add(describe_general()).add(describe_one_shot());
    const auto several = [] { return po::value<std::vector<std::string>>()->multitoken(); };
    known.add_options()(words_name.c_str(), several())(program_name.c_str(), several());
    po::variables_map given;
    po::store(po::command_line_parser(arguments)
                  .options(known)
                  .extra_style_parser([&known](std::vector<std::string>& tokens) { return take_option(known, tokens); })
                  .run(),
              given);
    if (given.count("version")) return version_request{};
    const auto words = given.count(words_name) ? given[words_name].as<std::vector<std::string>>() : std::vector<std::string>();
    if (given.count("help")) return help_request{help_topic(words, 0)};
    if (!words.empty() && words.front() == "help") {
      auto topic = help_topic(words, 1);
      if (topic.empty() && words.size() > 1) return usage_error{"there is no command or topic " + escape_text(shown(words[1]))};
      return help_request{std::move(topic)};
    }
    const reader reading(given, variables);
    reading.refuse_misspelt_variables();
    return reading.read();
  } catch (const usage_failure& e) {
    return usage_error{e.what()};
  } catch (const po::multiple_occurrences& e) {
    return usage_error{e.get_option_name() + " is given twice"};
  } catch (const po::error& e) {
    return usage_error{e.what()};
  }
}

std::vector<option_shape> all_options() {
  po::options_description known;
  known.add(describe_general()).add(describe_one_shot());
  std::vector<option_shape> shapes;
  for (const auto& option : known.options()) {
    // One with a letter is shown by it.
    const auto shown = option->canonical_display_name(po::command_line_style::allow_dash_for_short);
    shapes.push_back({option->long_name(), shown.size() == 2 ? shown.substr(1) : "", option->semantic()->max_tokens() != 0});
  }
  return shapes;
}

std::string help_text() {
  std::ostringstream text;
  text << "Usage: kahuna-cli [options]\n"
          "       kahuna-cli [options] COMMAND [ARGUMENT...]\n"
          "       kahuna-cli [options] -e COMMAND [-e COMMAND]...\n"
          "       kahuna-cli [options] lock|elect NAME [OPTION...] -- PROGRAM [ARGUMENT...]\n"
          "       kahuna-cli [options] watch KEY [OPTION...] -- PROGRAM [ARGUMENT...]\n\n"
          "Description:\n"
          "kahuna-cli runs commands on a Kahuna cluster. Without a command, it opens a\n"
          "shell at a terminal, and otherwise reads commands from standard input. To learn\n"
          "about a command or a topic, run kahuna-cli help TOPIC.\n\n"
       << describe_general() << '\n'
       << describe_one_shot()
       << "\nCommands:\n"
       << help_overview() << "\nExit status:\n"
          "  0  Every command has done its job.\n"
          "  1  A command failed, lacked a confirmation, or had incomplete input.\n"
          "  2  The usage was wrong.\n"
          "  3  No node could be reached.\n"
          "  4  A write was refused, a lock was not had, or the cluster is impaired.\n"
          "     With --check, also any other answer was negative.\n"
          "  5  With --check, the cluster serves no requests.\n";
  return text.str();
}

}  // namespace kahuna::cli
