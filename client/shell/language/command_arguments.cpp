#include "client/shell/language/command_arguments.hpp"

#include <algorithm>
#include <utility>

#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::shell {

namespace {

enum class second_word { as_it_is, as_name };

std::string words_line(const std::vector<std::string>& words, second_word second) {
  std::string line;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool is_name = i == 1 && second == second_word::as_name;
    if (i > 0) line += ' ';
    line += is_bare_word(words[i]) && !is_name ? words[i] : quote(words[i]);
  }
  return line;
}

bool makes_command(std::string_view line) { return !std::holds_alternative<kv::syntax_error>(parse_input(line)); }

// Whether the command is about several keys. `delete by bucket "$NAME"` must not become `delete by bucket` if the variable is
// empty.
bool names_several_keys(std::string_view line) {
  const auto parsed = parse_input(line);
  const auto* asked = std::get_if<request>(&parsed);
  return asked != nullptr && command_of<kv::several_keys_command>(*asked) != nullptr;
}

}  // namespace

std::string line_of(const std::vector<std::string>& words) {
  if (words.size() == 1 && words.front().contains(' ')) return words.front();
  auto line = words_line(words, second_word::as_it_is);
  // `get by`: the system's shell removed the quotes that this language needs. No other keyword becomes a name: with an empty
  // variable, `export after $LAST` would otherwise export nothing.
  const bool is_by = words.size() > 1 && to_lower(words[1]) == "by";
  if (!is_by || makes_command(line)) return line;
  auto named = words_line(words, second_word::as_name);
  return makes_command(named) && !names_several_keys(named) ? named : line;
}

namespace {

const command_row* find_row(std::string_view name) {
  const auto& all = all_commands();
  const auto found = std::find_if(all.begin(), all.end(), [name](const command_row& row) { return row.name == name; });
  return found == all.end() ? nullptr : &*found;
}

bool takes_keys(const command_row* row) { return row != nullptr && row->takes_more_keys(); }

// The longest command name at the start, and its number of words.
std::pair<const command_row*, std::size_t> find_command(const std::vector<std::string>& words) {
  constexpr std::size_t words_max = 4;
  constexpr std::size_t word_bytes_max = 64;
  std::pair<const command_row*, std::size_t> found{nullptr, 0};
  std::string name;
  for (std::size_t i = 0; i < std::min(words.size(), words_max) && !takes_keys(found.first); ++i) {
    name += (i == 0 ? "" : " ") + to_lower(std::string_view(words[i]).substr(0, word_bytes_max));
    if (const auto* row = find_row(name)) found = {row, i + 1};
  }
  return found;
}

bool is_text(std::string_view argument) {
  return argument == "KEY" || argument == "VALUE" || argument == "BUCKET" || argument == "PREFIX" || argument == "NAME";
}

// Whether an option of `get` or `delete` begins there. Without its argument, the word is a key.
bool begins_option(const command_row& row, const std::vector<std::string>& words, std::size_t at, std::size_t place) {
  if (place == 0 || at + 1 == words.size()) return false;
  const auto& word = words[at];
  if (row.name.ends_with("delete")) return place == 1 && (word == "cmp" || word == "cmprev");
  return (place == 1 && word == "at") || (word == "as" && words[at + 1] == "of");
}

// "with password" may be one word.
bool is_option(const command_row* row, const std::string& word) {
  return row != nullptr &&
         std::any_of(row->options.begin(), row->options.end(), [&](const auto& option) { return option.words == word; });
}

// Returns a line of the shell in which each word keeps its meaning.
std::string line_of_words(const std::vector<std::string>& words) {
  const auto [row, named_by] = find_command(words);
  std::string line = row != nullptr ? row->name : "";
  // `locking=optimistic` and `n4=10.0.0.4:4870` are not keys, and need no quotes.
  const bool has_equations =
      row != nullptr && (row->group == command_group::operators || row->group == command_group::transactions);
  bool are_keys = takes_keys(row);
  for (auto i = named_by; i < words.size(); ++i) {
    const auto& word = words[i];
    const auto place = i - named_by;
    are_keys = are_keys && !begins_option(*row, words, i, place);
    const bool is_key_or_value =
        are_keys || (row != nullptr && place < row->arguments.size() && is_text(row->arguments[place].label));
    const bool is_equation = has_equations && word.find_first_of(" \t\r\n#;\"'`") == std::string::npos && !word.empty();
    const bool is_plain = !is_key_or_value && (is_equation || is_bare_word(word) || is_option(row, word));
    line += (line.empty() ? "" : " ") + (is_plain ? word : quote(word));
  }
  return line;
}

}  // namespace

parsed_input parse_words(const std::vector<std::string>& words) {
  if (const auto [row, named_by] = find_command(words); takes_keys(row) && words.size() > named_by + 1) {
    const auto name = row->name + to_lower(" " + words[named_by].substr(0, 8) + " " + words[named_by + 1].substr(0, 8));
    if (find_row(name) != nullptr)
      return kv::syntax_error{1, "any word after " + row->name + " may be a key; write \"" + name + "\" as one word"};
  }
  const auto line = line_of_words(words);
  auto parsed = parse_input(line, unix_now_ms(), line_author::program);
  if (auto* wrong = std::get_if<kv::syntax_error>(&parsed)) wrong->message = in_plain_words(*wrong, line);
  return parsed;
}

parsed_input parse_request(const json_request& asked) {
  auto parsed = parse_words(asked.words);
  if (!asked.password || std::holds_alternative<kv::syntax_error>(parsed)) return parsed;
  const auto* what = std::get_if<request>(&parsed);
  const auto* order = what != nullptr ? std::get_if<access_order>(what) : nullptr;
  if (order != nullptr && order->login == new_login::password) return parsed;
  return kv::syntax_error{1, "only user add NAME with password and user password NAME accept a password"};
}

std::string in_plain_words(const kv::syntax_error& wrong, std::string_view line) {
  constexpr std::string_view quoted = "quoted text";
  auto message = wrong.message;
  if (message.ends_with(kv::quoting_advice)) message.resize(message.size() - kv::quoting_advice.size());
  if (message.ends_with(quoted)) {
    const auto found = lexer(line.substr(wrong.column - 1)).next().text;
    message.replace(message.size() - quoted.size(), quoted.size(), escape_text(shown(found)));
  }
  return message;
}

bool is_value_from_input(const std::vector<std::string>& words, const request& asked) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  const auto* set = statement != nullptr ? kv::set_of(statement->what) : nullptr;
  if (set == nullptr) return false;
  // The value follows `set KEY` or `etcd set KEY`.
  const std::size_t place = set->space == kv::durability::etcd ? 3 : 2;
  return words.size() > place && words[place] == "-";
}

}  // namespace kahuna::shell
