#include "client/shell/language/command_help.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "client/shell/language/command_table.hpp"
#include "client/shell/language/help_topics.hpp"
#include "client/shell/language/program_commands.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::shell {

namespace {

using group = command_group;

constexpr std::array<std::pair<group, std::string_view>, 8> group_titles{{{group::keys, "Keys"},
                                                                          {group::lists, "Lists"},
                                                                          {group::transactions, "Transactions"},
                                                                          {group::scripts, "Transactions in one request"},
                                                                          {group::coordination, "Changes, locks and sessions"},
                                                                          {group::operators, "Operators"},
                                                                          {group::access, "Users and rights"},
                                                                          {group::shell, "Shell"}}};

constexpr std::size_t indent = 2;
constexpr std::size_t line_columns = 80;  // the narrowest usual window

// Wraps `text` before the last column; text in [ ] stays together. The first line begins at column `first`, the others at
// `next`, both from 0.
std::string wrapped(std::string_view text, std::size_t first, std::size_t next) {
  std::string lines;
  auto at = first;
  bool is_line_begun = false;
  while (!text.empty()) {
    const auto end = text.find(text.starts_with('[') ? "] " : " ");
    const auto word = text.substr(0, end == std::string_view::npos || text[end] == ' ' ? end : end + 1);
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    const auto width = columns_of(word);
    if (is_line_begun && at + 1 + width >= line_columns) {
      lines += '\n' + std::string(next, ' ');
      at = next;
    } else if (is_line_begun) {
      lines += ' ';
      ++at;
    }
    is_line_begun = true;
    lines += word;
    at += width;
  }
  return lines + '\n';
}

// Puts `left` and `right` in columns; if `left` is too long, `right` begins on the next line.
std::string columns(std::string_view left, std::string_view right, std::size_t width, std::size_t margin = indent) {
  const auto column = margin + width + 2;
  const auto taken = columns_of(left);
  const auto gap = taken > width ? '\n' + std::string(column, ' ') : std::string(width - taken + 2, ' ');
  return std::string(margin, ' ') + std::string(left) + gap + wrapped(right, column, column);
}

std::string help_of(const command_row& row, const std::string& usage) {
  std::string text = wrapped(usage, 0, 2 * indent) + std::string(indent, ' ') + wrapped(row.summary, indent, indent);
  std::size_t width = 0;
  for (const auto& option : row.options) width = std::max(width, text_of(option).size());
  for (const auto& option : row.options) text += columns(text_of(option), option.summary, width, 2 * indent);
  if (row.has_ephemeral_twin) text += "  e" + row.name + " does the same with ephemeral keys.\n";
  if (row.has_etcd_twin()) text += "  etcd " + row.name + " does the same with the keys of etcd's clients.\n";
  if (!row.from_outside.empty()) text += std::string(indent, ' ') + wrapped(row.from_outside, indent, indent);
  if (!row.example.empty()) text += "  Example: " + std::string(row.example) + "\n";
  return text;
}

std::string help_of(const help_topic_row& row) {
  const std::string_view pointer = row.name == "manual" ? "" : " (see help manual)";
  return wrapped(row.text, 0, 0) + wrapped("In the manual: " + std::string(row.page) + std::string(pointer), 0, indent);
}

std::string overview_of(const command_row& row) {
  constexpr std::size_t width = 24;
  std::string form = row.name;
  for (const auto& argument : row.arguments) form += " " + std::string(argument.label);
  return columns(form + (row.options.empty() ? "" : " …"), row.summary, width);
}

std::string normalized(std::string_view topic) {
  std::string words;
  for (const char c : to_lower(topic)) {
    if (c == ' ' || c == '\t') {
      if (!words.empty() && words.back() != ' ') words += ' ';
    } else {
      words += c;
    }
  }
  if (words.ends_with(' ')) words.pop_back();
  return words;
}

}  // namespace

std::string help_overview() {
  std::string text;
  for (const auto& [which, title] : group_titles) {
    text += std::string(title) + "\n";
    for (const auto& row : command_table())
      if (row.group == which && row.is_offered) text += overview_of(row);
  }
  text += "Only as arguments of kahuna-cli\n";
  for (const auto& program : program_rows()) text += overview_of(program.row);
  for (const std::string_view paragraph :
       {"To run a program under a lock, use kahuna-cli lock NAME -- COMMAND. To run one for each change, use kahuna-cli watch "
        "KEY -- COMMAND.",
        "For ephemeral keys, put an e in front of a command, as in eset or ekeys. For the keys of etcd's clients, put the word "
        "etcd in front, as in etcd get.",
        "A key or a value needs no quotes if it consists of letters, digits and the characters _ . / : @ -. Put anything else "
        "in \"…\", '…' or `…`. Inside quotes you can use the escapes \\n \\t \\r \\\\ \\xHH and \\uHHHH.",
        "Write times with a unit, as in 60s, because a plain number means milliseconds. A # begins a comment. Keywords are not "
        "case-sensitive."})
    text += "\n" + wrapped(paragraph, 0, 0);
  std::string topics;
  for (const auto& row : help_topics()) topics += (topics.empty() ? "" : ", ") + std::string(row.name);
  return text + "\n" + wrapped("help also explains these topics, and names their pages in the manual: " + topics + ".", 0, 0);
}

std::string help_on(std::string_view topic) {
  const auto wanted = normalized(topic);
  std::string text;
  if (wanted.empty()) return text;
  const auto matches = [&](const std::string& name) { return name == wanted || name.starts_with(wanted + " "); };
  for (const auto& row : command_table()) {
    const bool is_meant = matches(row.name) || (row.has_ephemeral_twin && matches("e" + row.name)) ||
                          (row.has_etcd_twin() && matches("etcd " + row.name));
    if (is_meant && (row.is_offered || row.name == wanted)) text += (text.empty() ? "" : "\n") + help_of(row, row.usage());
  }
  for (const auto& [row, after] : program_rows()) {
    const bool has_twin = row.name == "import" || row.name == "export";
    const bool is_meant =
        matches(row.name) || (has_twin && wanted == "etcd " + row.name) || (wanted == "verify" && row.name == "backup verify");
    if (is_meant) text += (text.empty() ? "" : "\n") + help_of(row, "kahuna-cli " + row.usage() + std::string(after));
  }
  if (const auto* row = find_help_topic(wanted)) text += (text.empty() ? "" : "\n") + help_of(*row);
  return text;
}

}  // namespace kahuna::shell
