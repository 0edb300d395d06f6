#include "cli/argument_completion.hpp"

#include <algorithm>
#include <string_view>

#include "cli/options.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/language/completion.hpp"

namespace kahuna::cli {

namespace {

// Joins words that bash has split at : and =.
std::vector<std::string> whole_words(const std::vector<std::string>& pieces) {
  const auto is_break = [](const std::string& text) {
    return !text.empty() && text.find_first_not_of(":=") == std::string::npos;
  };
  std::vector<std::string> words;
  bool is_open = false;
  for (const auto& piece : pieces) {
    if (!words.empty() && (is_open || is_break(piece)))
      words.back() += piece;
    else
      words.push_back(piece);
    is_open = is_break(piece);
  }
  return words;
}

// Whether only the interactive shell has this command.
bool is_for_shell(const std::string& word) {
  return std::any_of(command_table().begin(), command_table().end(), [&](const command_row& row) {
    return row.name == word &&
           (row.group == command_group::transactions || (row.group == command_group::shell && word != "help"));
  });
}

}  // namespace

std::vector<std::string> argument_completions(const std::vector<std::string>& pieces) {
  const auto words = whole_words(pieces);
  if (words.empty()) return {};
  const auto options = all_options();
  const auto& partial = words.back();
  std::size_t at = 0;
  while (at + 1 < words.size() && words[at].starts_with('-')) {
    const auto option = std::find_if(options.begin(), options.end(), [&](const option_shape& o) {
      return words[at] == "--" + o.name || (!o.letter.empty() && words[at] == "-" + o.letter);
    });
    at += option != options.end() && option->has_value ? 2 : 1;
  }
  if (at >= words.size()) return {};  // the value of an option
  std::vector<std::string> found;
  if (partial.starts_with('-')) {
    for (const auto& option : options)
      if (const auto name = "--" + option.name; name.starts_with(partial)) found.push_back(name);
    std::sort(found.begin(), found.end());
    return found;
  }
  // bash itself completes the program after --.
  if (std::find(words.begin(), words.end() - 1, "--") != words.end() - 1) return {};
  // Only the number of words before the cursor counts, not their text.
  std::string line;
  for (; at + 1 < words.size(); ++at) line += (is_bare_word(words[at]) ? words[at] : "word") + ' ';
  found = completions(line + partial);
  if (line == "certs ")
    for (const auto* word : {"node", "user"})
      if (std::string_view(word).starts_with(partial)) found.emplace_back(word);
  // The command line lacks some of the shell's commands, and has others.
  if (line.empty()) {
    std::erase_if(found, is_for_shell);
    for (const auto* word : {"backup", "certs", "console", "elect", "export", "import", "restore"})
      if (std::string_view(word).starts_with(partial)) found.emplace_back(word);
  }
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace kahuna::cli
