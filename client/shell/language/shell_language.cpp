#include "client/shell/language/shell_language.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/text/ascii.hpp"
#include "core/base/text/nearest_word.hpp"
#include "client/shell/language/access_arguments.hpp"
#include "client/shell/language/argument_reader.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/language/command_suggestion.hpp"

namespace kahuna::shell {

namespace {

std::string_view first_word(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  return line.substr(0, line.find_first_of(" \t#;\r"));
}

std::string_view head_of(std::string_view words) { return words.substr(0, words.find_first_of(" =")); }
std::string_view tail_of(std::string_view words) { return words.substr(std::min(head_of(words).size() + 1, words.size())); }

// The rows that read lines, by the first word of their names.
using row_index = std::map<std::string, std::vector<const command_row*>, std::less<>>;

const row_index& rows_by_word() {
  static const auto rows = [] {
    row_index found;
    for (const auto& row : all_commands())
      if (!std::holds_alternative<std::monostate>(row.blank.what)) found[std::string(head_of(row.name))].push_back(&row);
    return found;
  }();
  return rows;
}

// What looks like an option, or like a word of another language, among several keys. Taken for a key it would turn a condition that is
// misspelt into a deletion without any.
bool is_doubtful_key(std::string_view word) {
  static constexpr std::array<std::string_view, 16> doubtful{"preview", "nx", "xx",    "ex",  "px", "yes",      "limit", "after",  "at",
                                                             "as", "rev", "if", "revision", "from",  "where", "compare"};
  const auto lowered = to_lower(word.substr(0, 16));
  return word.starts_with('-') || std::find(doubtful.begin(), doubtful.end(), lowered) != doubtful.end() ||
         !nearest_word(lowered, {"cmprev"}).empty();
}

std::string why_no_text(std::string_view word, std::string_view label) {
  const std::string option(word), name(label.substr(label.starts_with('[') ? 1 : 0, label.size() - (label.starts_with('[') ? 2 : 0)));
  return option + " may be the option or the " + name + "; for the option, give the " + name + " before it, and for the text, write '" + option +
         "' with the quotes";
}

class line_parser {
 public:
  line_parser(std::string_view line, std::uint64_t now_ms, line_author author) : in_(line, now_ms, author) {}

  parsed_input run() {
    if (in_.is_at_end()) return std::monostate{};
    if (take_name() && take_arguments() && take_options()) return finished();
    return in_.failure();
  }

 private:
  // Finds the row whose name the line begins with, and takes that.
  bool take_name() {
    if (in_.here().kind != token_kind::word) return in_.fail_expecting("a command");
    const auto& first = in_.here().text;
    const auto rows = first.size() < 64 ? rows_by_word().find(to_lower(first)) : rows_by_word().end();
    if (rows == rows_by_word().end()) return in_.fail(in_.here().column, "unknown command " + shown(first) + guess_for(first));
    auto name = rows->first;
    in_.advance();
    std::size_t column = 1;  // of the name's last word
    for (const command_row* shorter = nullptr;;) {
      row_ = nullptr;
      std::vector<std::string_view> further;  // what the names of other rows have after this one
      for (const auto* row : rows->second) {
        if (row->name == name) row_ = row;
        if (row->name.size() > name.size() && row->name.starts_with(name) && row->name[name.size()] == ' ')
          further.push_back(std::string_view(row->name).substr(name.size() + 1));
      }
      const auto is_here = [&](std::string_view words) { return in_.is_keyword(head_of(words)); };
      const auto next = std::find_if(further.begin(), further.end(), is_here);
      if (next == further.end() || is_key_before_end()) return row_ != nullptr ? finish_name(further) : fail_name(further, shorter, name, column);
      column = in_.here().column;
      name += ' ' + std::string(head_of(*next));
      shorter = row_;
      in_.advance();
    }
  }

  // `delete by` and `delete all` name keys where no list follows, since they did so before there were lists to delete.
  bool is_key_before_end() const {
    if (row_ == nullptr || !row_->name.ends_with("delete")) return false;
    const auto next = in_.next();
    return in_.is_keyword("by") ? next.kind == token_kind::end : next.kind != token_kind::word || to_lower(next.text) != "keys";
  }

  bool finish_name(std::vector<std::string_view> further) {
    const bool is_whole = in_.is_at_end() || !row_->arguments.empty() || !row_->options.empty() || further.empty();
    if (!is_whole) return in_.fail_expecting(one_of(heads_of(further, "end of line")));
    draft_ = row_->blank;
    // The line may hold a password all the same, which no message may show.
    const auto* order = std::get_if<access_order>(&draft_.what);
    if (order != nullptr && (order->login != new_login::none || std::holds_alternative<access::add_user>(order->what))) in_.hide_text();
    return true;
  }

  // `shorter`: the row whose first argument could have been the last word of the name: `get by`.
  bool fail_name(std::vector<std::string_view> further, const command_row* shorter, const std::string& name, std::size_t column) {
    const auto expected = further.size() == 1 ? std::string(further.front()) : one_of(heads_of(further));
    const auto last = name.substr(name.rfind(' ') + 1);
    if (shorter != nullptr && !shorter->arguments.empty() && in_.here().kind != token_kind::bad)
      return in_.fail(column, "expected " + expected + " after " + last + std::string(kv::quoting_advice));
    const bool is_about_access = name == "user" || name == "role";
    return in_.fail_expecting(expected, is_about_access ? guess_for_verb(to_lower(in_.here().text)) : std::string_view{});
  }

  static std::vector<std::string_view> heads_of(const std::vector<std::string_view>& all, std::string_view last = {}) {
    std::vector<std::string_view> heads;
    for (const auto words : all)
      if (std::find(heads.begin(), heads.end(), head_of(words)) == heads.end()) heads.push_back(head_of(words));
    if (!last.empty()) heads.push_back(last);
    return heads;
  }

  bool take_arguments() {
    for (const auto& argument : row_->arguments) {
      if (!argument.take || (argument.label.starts_with('[') && is_left_out())) continue;
      is_bare_value_ = argument.label == "VALUE" && in_.here().kind == token_kind::word;
      note_option_as_text(argument.label);
      if (row_->takes_more_keys() && !check_first_key()) return false;
      if (row_->name.ends_with("watch") && !check_watched_key()) return false;
      if (!argument.take(in_, draft_)) return false;
    }
    return !row_->takes_more_keys() || take_more_keys();
  }

  // `delete prefix a/` would delete two keys that do not exist.
  bool check_first_key() {
    const auto next = in_.next();
    const bool lacks_by = (in_.is_keyword("prefix") || in_.is_keyword("bucket")) && next.kind != token_kind::end &&
                          std::ranges::none_of(row_->options, [&](const auto& one) { return head_of(one.words) == to_lower(next.text); });
    if (!lacks_by || in_.author() != line_author::person) return true;
    const auto word = to_lower(in_.here().text);
    return in_.fail(in_.here().column, "for the keys of a " + word + ", write by " + word + "; for a key of that name, write '" + word + "' with the quotes");
  }

  // `watch services/` would wait for ever.
  bool check_watched_key() {
    const auto& word = in_.here();
    if (word.kind != token_kind::word || !word.text.ends_with('/') || in_.author() != line_author::person) return true;
    return in_.fail(word.column, "for the keys below it, write by prefix " + shown(word.text) + "; for a key of that name, write '" + shown(word.text) + "' with the quotes");
  }

  // `set k $VALUE nx` with an empty variable is `set k nx`, which would store the word.
  void note_option_as_text(std::string_view label) {
    for (const auto& option : row_->options)
      if (option.argument.empty() && in_.is_keyword(option.words)) option_as_text_ = {&option, label, in_.here().column};
  }

  // The words of a list's options name no prefix, also where the list has no such option.
  bool is_left_out() const {
    return in_.is_at_end() || in_.is_keyword("limit") || in_.is_keyword("after") || in_.is_keyword("as");
  }

  bool take_more_keys() {
    if (!in_.is_text() || is_option_here()) return true;
    auto& command = std::get<kv::command>(draft_.what);
    const auto* deletion = std::get_if<kv::delete_request>(&command);
    kv::several_keys_command several{.keys = {std::move(*draft_.key)},
                                     .space = deletion != nullptr ? deletion->space : std::get<kv::get_request>(command).space,
                                     .is_deletion = deletion != nullptr};
    draft_.key.reset();
    while (in_.is_text() && !is_option_here()) {
      if (in_.here().kind == token_kind::word && is_doubtful_key(in_.here().text))
        return in_.fail_expecting(expected_here(), "; to use it as a key, put it first, or in quotes");
      if (!in_.take_text("a key", several.keys.emplace_back())) return false;
    }
    command = std::move(several);
    has_more_keys_ = true;
    return true;
  }

  bool is_option_at(const command_option& option) const {
    return in_.is_keyword(head_of(option.words));
  }
  bool is_option_here() const {
    return std::any_of(row_->options.begin(), row_->options.end(), [this](const auto& option) { return is_option_at(option); });
  }

  // What could stand here instead of something that is not understood.
  std::string expected_here() const {
    std::vector<std::string_view> all;
    for (const auto& option : row_->options)
      if (!has_more_keys_ || is_for_more_keys(option)) all.push_back(name_of(option));
    if (row_->takes_more_keys() && given_.empty()) all.push_back("a key");
    all.push_back("end of line");
    return one_of(all);
  }
  static bool is_for_more_keys(const command_option& option) { return option.words == "as of"; }
  static std::string_view name_of(const command_option& option) { return option.words.substr(0, option.words.find('=')); }

  bool take_options() {
    while (!in_.is_at_end()) {
      const auto column = in_.here().column;
      const auto* option = take_option_words();
      if (option == nullptr || !check_option(*option, column)) return false;
      given_.push_back(option);
      if (!option->take(in_, draft_)) return false;
    }
    return true;
  }

  // nullptr: no option is here, and the reader says so.
  const command_option* take_option_words() {
    std::vector<const command_option*> found;  // some begin alike: with password, with secret
    for (const auto& option : row_->options)
      if (is_option_at(option)) found.push_back(&option);
    if (found.empty()) {
      const bool is_value_torn = is_bare_value_ && given_.empty();
      const bool means_expiry = std::ranges::any_of(row_->options, [](const auto& option) { return option.words == "ex"; }) &&
                                (in_.is_keyword("ttl") || in_.is_keyword("expire") || in_.is_keyword("expires") || in_.is_keyword("expiry"));
      in_.fail_expecting(expected_here(), means_expiry    ? "; write an expiry as ex 10s"
                                          : is_value_torn ? "; put a value of several words in quotes"
                                                          : "");
      return nullptr;
    }
    in_.advance();
    if (found.front()->words.ends_with('=')) return in_.take_equals() ? found.front() : nullptr;
    std::vector<std::string_view> tails;
    for (const auto* option : found) {
      const auto tail = tail_of(option->words);
      if (tail.empty() || in_.skip(tail)) return option;
      tails.push_back(tail);
    }
    in_.fail_expecting(one_of(tails));
    return nullptr;
  }

  bool check_option(const command_option& option, std::size_t column) {
    const std::string name(name_of(option));
    // Each of the keys would need its own.
    if (has_more_keys_ && !is_for_more_keys(option)) return in_.fail(column, name + " works with only one key; name one at a time");
    for (const auto* other : given_) {
      if (other == &option) return in_.fail(column, name + " is given twice");
      const bool is_excluded = std::find(option.excludes.begin(), option.excludes.end(), other->words) != option.excludes.end();
      if (!is_excluded || option.is_judged_by_nodes) continue;
      const auto [first, second] = std::minmax({other, &option});
      return in_.fail(column, std::string(name_of(*first)) + " and " + std::string(name_of(*second)) + " contradict each other; give one of them");
    }
    return true;
  }

  parsed_input finished() {
    if (auto* command = std::get_if<kv::command>(&draft_.what)) {
      const auto& [option, label, column] = option_as_text_;
      // Given as an option too, the word was meant to be both.
      if (option != nullptr && in_.author() == line_author::person && !std::ranges::contains(given_, option))
        return kv::syntax_error{column, why_no_text(option->words, label)};
      if (auto* list = std::get_if<kv::list_command>(command); list != nullptr && row_->name.ends_with("get by prefix"))
        list->is_scan = !kv::names_bucket(list->prefix_or_bucket);
      return request(kv::statement{row_->name, std::move(draft_.key), std::move(*command)});
    }
    if (auto* command = std::get_if<shell_command>(&draft_.what)) return std::move(*command);
    const auto with_name = [this](auto& order) {
      if (order.op_name.empty()) order.op_name = row_->name;
      return request(std::move(order));
    };
    if (auto* order = std::get_if<access_order>(&draft_.what)) return with_name(*order);
    return with_name(std::get<operator_command>(draft_.what));
  }

  argument_reader in_;
  const command_row* row_ = nullptr;
  command_draft draft_;
  std::vector<const command_option*> given_;
  bool is_bare_value_ = false;  // the last argument was a value without quotes
  std::tuple<const command_option*, std::string_view, std::size_t> option_as_text_{};  // an unquoted word, the argument that took it, its column
  bool has_more_keys_ = false;
};

}  // namespace

bool is_watch(const request& asked) {
  return command_of<kv::watch_command>(asked) != nullptr;
}

parsed_input parse_input(std::string_view line, std::uint64_t now_ms, line_author author) {
  const auto word = first_word(line);
  // As psql has them.
  if (word == "?" || word == "\\?" || word == "\\h") return shell_command{shell_action::help};
  if (word == "\\q") return shell_command{shell_action::exit};
  const auto lowered = to_lower(word.substr(0, 8));
  if (lowered == "grant" || lowered == "revoke") return line_parser(without_commas(line), now_ms, author).run();
  return line_parser(line, now_ms, author).run();
}

}  // namespace kahuna::shell

namespace kahuna::kv {

parsed_line parse_line(std::string_view line, std::uint64_t now_ms) {
  auto parsed = shell::parse_input(line, now_ms);
  if (auto* wrong = std::get_if<syntax_error>(&parsed)) return std::move(*wrong);
  auto* asked = std::get_if<shell::request>(&parsed);
  if (auto* said = asked != nullptr ? std::get_if<statement>(asked) : nullptr) return std::move(*said);
  if (std::holds_alternative<std::monostate>(parsed)) return std::monostate{};
  return syntax_error{1, "expected a command on keys, locks or transactions"};
}

}  // namespace kahuna::kv
