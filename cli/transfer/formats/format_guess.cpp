#include "cli/transfer/formats/format_guess.hpp"

#include <absl/strings/ascii.h>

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
#include "core/base/text/ascii.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::cli::formats {

namespace {

bool is_any_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Returns the first lines that are neither blank nor comments.
std::vector<std::string_view> leading_lines(std::string_view text) {
  constexpr std::size_t lines_max = 2;
  std::vector<std::string_view> lines;
  while (!text.empty() && lines.size() < lines_max) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const auto content = stripped(line);
    if (!content.empty() && !content.starts_with('#') && !content.starts_with("//")) lines.push_back(content);
  }
  return lines;
}

// An array of keys has objects or nothing, so no letter follows its bracket.
bool begins_json(std::string_view line) {
  return line.starts_with('{') || (line.starts_with('[') && (line.size() == 1 || !absl::ascii_isalpha(line[1])));
}

// Many formats have commas. So a row without a heading counts as CSV only if its first field is quoted or a single word.
bool begins_csv(std::string_view line) {
  const auto separator = line.find_first_of(",;\t");
  const auto field = stripped(line.substr(0, separator));
  return separator != std::string_view::npos && (field.starts_with('"') || field.find_first_of(" <") == std::string_view::npos);
}

file_mistake unknown_format() {
  return {0,
          "the format of the file is not recognized; import reads JSON lines, .env, CSV, JSON, and the exports of Consul and "
          "etcd; name one of them with format, or convert the file to JSON; " +
              std::string(whole_value_advice)};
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

std::optional<std::string> doubt_about_only_line(std::string_view line, const reading_options& options) {
  const auto found = read_key_line(line, options.left_out).value_or(std::nullopt);
  if (!found || found->mark || found->unknown.empty()) return std::nullopt;
  return "the file was read as one JSON line, which gives one key; if that is meant, add: format jsonl, and to make a key of "
         "each field, add: format json";
}

bool is_unfinished_export(std::string_view last_line, const reading_options& options) {
  const auto found = read_key_line(last_line, options.left_out).value_or(std::nullopt);
  if (!found || found->mark) return false;
  const auto read = json::read_elements(last_line);
  const auto& fields = std::get<json::element_list>(read);
  return fields.find("revision") != nullptr && fields.find("modified") != nullptr;
}

bool has_env_name(std::string_view path) {
  const auto name = to_lower(path.substr(path.rfind('/') + 1));
  return name.ends_with(".env") || name.starts_with(".env.");
}

file_format guess_format(std::string_view text, std::string_view path, const reading_options& options) {
  const auto name = to_lower(path.substr(path.rfind('/') + 1));
  const auto extension = !name.contains('.') ? std::string() : name.substr(name.rfind('.') + 1);
  const auto lines = leading_lines(text);
  if (!lines.empty() && begins_json(lines.front())) return file_format::json;
  // Their lines can look like those of a .env file, but mean something else.
  if (is_any_of(extension, {"yaml", "yml", "toml", "ini", "properties"})) throw unknown_format();
  if (is_any_of(extension, {"csv", "tsv"}) || options.separator != '\0') return file_format::csv;
  if (has_env_name(path)) return file_format::env;
  if (lines.empty()) throw file_mistake{0, "the file has only comments; name a file that has keys"};
  // Excel writes `sep=;` above a heading.
  const auto first = lines.front();
  if (is_assignment(first) && !is_any_of(first, {"sep=,", "sep=;", "sep="})) return file_format::env;
  // A title may look like any other format.
  if (find_heading(text, options)) return file_format::csv;
  if (lines.size() > 1 && begins_json(lines[1])) return file_format::json;
  if (begins_csv(first) || options.left_out.contains("heading")) return file_format::csv;
  // A damaged first line gets the same message as any later one.
  if (lines.size() > 1 && is_assignment(lines[1]) && !first.starts_with('[')) return file_format::env;
  throw unknown_format();
}

}  // namespace kahuna::cli::formats
