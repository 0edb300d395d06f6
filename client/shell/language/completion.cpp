#include "client/shell/language/completion.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/language/help_topics.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::shell {

namespace {

struct typed_line {
  std::vector<std::string> words;  // complete ones, in lower case; a quoted one is a single quote character
  std::string partial;             // the one before the cursor, in lower case; may be empty
};

// Coarser than the lexer of the language: what it would refuse matches no command here. None: inside of quotes or a comment.
std::optional<typed_line> split(std::string_view line) {
  typed_line found;
  std::size_t at = 0;
  for (;;) {
    while (at < line.size() && is_blank(line[at])) ++at;
    if (at == line.size()) return found;
    if (line[at] == '#') return std::nullopt;
    if (is_quote(line[at])) {
      const char quote = line[at++];
      while (at < line.size() && line[at] != quote) at += line[at] == '\\' ? 2 : 1;
      if (at >= line.size()) return std::nullopt;
      ++at;
      if (at == line.size()) return std::nullopt;  // nothing follows a closing quote but a blank
      found.words.emplace_back("\"");
      continue;
    }
    const auto first = at;
    while (at < line.size() && !is_blank(line[at]) && !is_quote(line[at]) && line[at] != '#') ++at;
    auto word = to_lower(line.substr(first, at - first));
    if (at == line.size()) {
      found.partial = std::move(word);
      return found;
    }
    found.words.push_back(std::move(word));
  }
}

std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> words;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find(' ', at), text.size());
    words.emplace_back(text.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

using candidates = std::set<std::string>;

// The keywords in `expected` that come after `words`, where those are their beginning.
void offer_next_word(const std::vector<std::string>& expected, const std::vector<std::string>& words, candidates& found) {
  if (words.size() < expected.size() && std::equal(words.begin(), words.end(), expected.begin()))
    found.insert(expected[words.size()]);
}

// Whether what stands there is the option, or as far as it goes its beginning.
bool is_option_at(const command_option& option, const std::vector<std::string>& words, std::size_t at) {
  if (option.words.ends_with('=')) return words[at].starts_with(option.words);
  const auto keywords = words_of(option.words);
  const auto there = std::min(keywords.size(), words.size() - at);
  return std::equal(keywords.begin(), keywords.begin() + static_cast<std::ptrdiff_t>(there), words.begin() + static_cast<std::ptrdiff_t>(at));
}

// Walks over the options that are there; what could come then is offered.
void offer_options(const command_row& row, const std::vector<std::string>& words, std::size_t at, candidates& found) {
  std::set<std::string_view> shut;  // given, or contradicted by what is given
  for (;;) {
    if (at == words.size()) {
      for (const auto& option : row.options) {
        if (shut.contains(option.words)) continue;
        if (!option.words.ends_with('=')) {
          found.insert(words_of(option.words).front());
        } else if (option.argument_words.empty()) {
          found.insert(std::string(option.words));
        } else {
          for (const auto word : option.argument_words) found.insert(std::string(option.words) + std::string(word));
        }
      }
      return;
    }
    const auto option = std::find_if(row.options.begin(), row.options.end(), [&](const command_option& o) { return is_option_at(o, words, at); });
    if (option == row.options.end() || shut.contains(option->words)) return;
    // Several may begin alike.
    if (const auto there = words.size() - at; !option->words.ends_with('=') && there < words_of(option->words).size()) {
      for (const auto& o : row.options)
        if (!shut.contains(o.words) && is_option_at(o, words, at) && words_of(o.words).size() > there) found.insert(words_of(o.words)[there]);
      return;
    }
    shut.insert(option->words);
    shut.insert(option->excludes.begin(), option->excludes.end());
    const auto keywords = words_of(option->words);
    if (option->words.ends_with('=')) {
      ++at;
      continue;
    }
    at += keywords.size();
    if (option->argument.empty()) continue;
    if (at == words.size()) {
      for (const auto word : option->argument_words) found.insert(std::string(word));
      return;
    }
    ++at;
  }
}

// Whether the word after a command's name belongs to that of another one.
bool has_longer_name(const std::string& name, const std::string& word) {
  return std::any_of(all_commands().begin(), all_commands().end(),
                     [&](const auto& other) { return other.name.starts_with(name + " " + word + " "); });
}

bool is_keyword(std::string_view argument) {
  return std::all_of(argument.begin(), argument.end(), [](char c) { return (c >= 'a' && c <= 'z') || c == '|'; });
}

std::vector<std::string> choices_of(std::string_view argument) {
  std::string text(argument);
  std::replace(text.begin(), text.end(), '|', ' ');
  return words_of(text);
}

// The keyword that comes next among the arguments, where those before it are there.
void offer_argument(const command_row& row, const std::vector<std::string>& words, std::size_t name_words, candidates& found) {
  for (std::size_t i = 0; i < row.arguments.size(); ++i) {
    const auto at = name_words + i;
    if (!is_keyword(row.arguments[i].label)) {
      if (at != words.size()) continue;
      // Some arguments may be replaced by keywords: TIME|forever|off.
      for (const auto& choice : choices_of(row.arguments[i].label))
        if (is_keyword(choice)) found.insert(choice);
      return;
    }
    const auto choices = choices_of(row.arguments[i].label);
    if (at == words.size()) {
      found.insert(choices.begin(), choices.end());
      return;
    }
    if (std::find(choices.begin(), choices.end(), words[at]) == choices.end()) return;
  }
}

// `grant read, write on`: rights before a comma take no place of their own.
void leave_out_listed(std::vector<std::string>& words) {
  if (!words.empty() && (words.front() == "grant" || words.front() == "revoke"))
    std::erase_if(words, [](const std::string& word) { return word.ends_with(','); });
}

void offer_for(const command_row& row, const std::vector<std::string>& words, candidates& found) {
  const auto name = words_of(row.name);
  if (words.size() < name.size()) return offer_next_word(name, words, found);
  if (!std::equal(name.begin(), name.end(), words.begin())) return;
  // `get by` is a list, whatever `get KEY` could make of it.
  if (words.size() > name.size() && has_longer_name(row.name, words[name.size()])) return;
  const auto behind_arguments = name.size() + row.arguments.size();
  if (words.size() < behind_arguments) return offer_argument(row, words, name.size(), found);
  offer_options(row, words, behind_arguments, found);
}

}  // namespace

std::vector<std::string> completions(std::string_view line) {
  const auto typed = split(line);
  if (!typed) return {};
  candidates found;
  auto words = typed->words;
  leave_out_listed(words);
  for (const auto& row : all_commands())
    if (row.is_offered) offer_for(row, words, found);
  if (!words.empty() && words.front() == "help") {
    words.erase(words.begin());
    for (const auto& row : all_commands())
      if (row.is_offered) offer_next_word(words_of(row.name), words, found);
    for (const auto& topic : help_topics()) offer_next_word(words_of(topic.name), words, found);
  }
  std::erase_if(found, [&](const std::string& word) { return !word.starts_with(typed->partial); });
  return {found.begin(), found.end()};
}

std::string argument_hint(std::string_view line) {
  auto typed = split(line);
  if (!typed) return {};
  const bool is_at_word = !typed->partial.empty();
  if (is_at_word) typed->words.push_back(std::move(typed->partial));
  leave_out_listed(typed->words);
  const auto& words = typed->words;
  const command_row* longest = nullptr;
  std::size_t name_words = 0;
  for (const auto& row : all_commands()) {
    const auto name = words_of(row.name);
    if (name.size() <= name_words || name.size() > words.size() || !std::equal(name.begin(), name.end(), words.begin())) continue;
    longest = &row;
    name_words = name.size();
  }
  if (longest == nullptr) return {};
  const auto given = words.size() - name_words;
  const bool is_longer_name = given > 0 && has_longer_name(longest->name, words[name_words]);
  if (given > longest->arguments.size() || (is_at_word && given > 0) || is_longer_name) return {};
  const auto usage = longest->usage_after(given);
  return is_at_word || usage.empty() ? usage : usage.substr(1);
}

}  // namespace kahuna::shell
