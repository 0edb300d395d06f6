#include "cli/transfer/formats/format_guess.hpp"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/shell_names.hpp"
#include "cli/transfer/formats/csv_heading.hpp"
#include "cli/transfer/formats/env_keys.hpp"
#include "cli/transfer/formats/found_keys.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::cli::formats {

namespace {

struct text_line {
  std::uint64_t number = 0;
  std::string_view content{};
};

bool is_any_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Returns the first lines that are neither blank nor comments.
std::vector<text_line> leading_lines(std::string_view text) {
  constexpr std::size_t lines_max = 10;
  std::vector<text_line> lines;
  for (std::uint64_t number = 1; !text.empty() && lines.size() < lines_max; ++number) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const auto content = stripped(line);
    if (!content.empty() && !content.starts_with('#') && !content.starts_with("//")) lines.push_back({number, content});
  }
  return lines;
}

bool is_section(std::string_view line) {
  return line.size() > 2 && line.starts_with('[') && line.ends_with(']') &&
         line.find_first_of("{,") == std::string_view::npos && std::holds_alternative<json::flaw>(json::read_elements(line));
}

bool begins_json(std::string_view line) { return line.starts_with('{') || (line.starts_with('[') && !is_section(line)); }

bool is_yaml_line(std::string_view line) {
  const auto word = line.substr(0, line.find_first_of(" \t,;="));
  return word == "---" || word == "%YAML" || word == "-" || (word.size() > 1 && word.ends_with(':'));
}

bool is_command_line(std::string_view line) {
  const auto word = line.substr(0, line.find(' '));
  const bool is_protocol =
      line.size() > 1 && line[0] == '*' && line.find_first_not_of("0123456789", 1) == std::string_view::npos;
  return is_protocol || (word.size() < line.size() &&
                         is_any_of(to_lower(word.substr(0, 16)), {"set", "eset", "setex", "psetex", "setnx", "mset", "hset",
                                                                  "hmset", "rpush", "lpush", "sadd", "zadd", "select", "del"}));
}

file_mistake not_read(const std::string& format) {
  return {0, "the file is " + format + ", which import does not read; " + std::string(whole_value_advice)};
}

// The loader keeps every scalar as text, so that 1.10 and `no` stay as they are written.
file_mistake yaml_not_read() {
  auto mistake = not_read("YAML");
  mistake.message +=
      "; to see the keys that its values would give: python3 -c 'import sys, json, yaml; json.dump(yaml.load(sys.stdin, "
      "yaml.BaseLoader), sys.stdout)' < FILE | kahuna-cli import - format json preview";
  return mistake;
}

void refuse_by_extension(std::string_view extension) {
  if (is_any_of(extension, {"yaml", "yml"})) throw yaml_not_read();
  if (is_any_of(extension, {"toml", "ini"})) throw not_read("INI or TOML");
  if (extension == "properties") throw not_read("a Java properties file");
}

std::optional<file_format> format_of_line(const text_line& line) {
  if (is_assignment(line.content)) return file_format::env;
  if (is_section(line.content)) throw not_read("INI or TOML");
  if (line.content.starts_with('<')) throw not_read("XML");
  if (is_command_line(line.content)) throw file_mistake{0, "the file has commands, not keys; " + std::string(commands_advice)};
  if (is_yaml_line(line.content)) throw yaml_not_read();
  if (line.content.find_first_of(",;\t") != std::string_view::npos) return file_format::csv;
  return std::nullopt;
}

}  // namespace

bool begins_json_lines(std::string_view line) {
  line = stripped(line);
  if (!line.starts_with('{')) return false;
  const auto read = json::read_elements(line);
  const auto* fields = std::get_if<json::element_list>(&read);
  // A damaged first line gets the same message as any later one.
  if (fields == nullptr)
    return stripped(line.substr(1)).starts_with("\"key\"") || stripped(line.substr(1)).starts_with("\"key_base64\"");
  return (fields->find("key") != nullptr || fields->find("key_base64") != nullptr) && !is_of_etcd(*fields);
}

std::optional<std::string> remark_on_last_line(std::string_view last_line, bool is_alone, const reading_options& options) {
  const auto parsed = read_key_line(last_line, options.left_out);
  const auto* found = std::get_if<key_line>(&parsed);
  if (found == nullptr || found->mark) return std::nullopt;
  if (is_alone && !found->unknown.empty())
    return "the file is read as one JSON line, which gives one key; to make a key of each field instead, add: format json";
  const auto read = json::read_elements(last_line);
  const auto& fields = std::get<json::element_list>(read);
  if (fields.find("revision") == nullptr || fields.find("modified") == nullptr) return std::nullopt;
  return "the lines look like an export, but lack its closing mark, so the file is cut off, has only selected keys, or is from "
         "an older release; if you need all keys, compare their number with the one that the export reported";
}

bool has_env_name(std::string_view path) {
  const auto name = to_lower(path.substr(path.rfind('/') + 1));
  return name.ends_with(".env") || name.starts_with(".env.");
}

file_format guess_format(std::string_view text, std::string_view path, const reading_options& options) {
  const auto name = to_lower(path.substr(path.rfind('/') + 1));
  const auto extension = !name.contains('.') ? std::string() : name.substr(name.rfind('.') + 1);
  const auto lines = leading_lines(text);
  if (!lines.empty() && begins_json(lines.front().content)) return file_format::json;
  refuse_by_extension(extension);
  if (is_any_of(extension, {"csv", "tsv"}) || options.separator != '\0') return file_format::csv;
  if (has_env_name(path)) return file_format::env;
  if (lines.empty()) throw file_mistake{0, "the file has only comments; name a file that has keys"};
  // Excel writes `sep=;` above a heading.
  const auto first = lines.front().content;
  if (is_assignment(first) && !is_any_of(first, {"sep=,", "sep=;", "sep="})) return file_format::env;
  // A title may look like any other format.
  if (find_heading(text, options)) return file_format::csv;
  if (lines.size() > 1 && begins_json(lines[1].content)) return file_format::json;
  for (const auto& line : lines) {
    if (begins_json(line.content)) return file_format::json;
    if (const auto format = format_of_line(line)) return *format;
  }
  throw file_mistake{0,
                     "the format of the file is not recognized; import reads JSON lines, .env, CSV, JSON, and the exports of "
                     "Consul and etcd; " +
                         std::string(whole_value_advice)};
}

}  // namespace kahuna::cli::formats
