#include "cli/transfer/formats/found_keys.hpp"

#include <algorithm>
#include <utility>

#include "cli/transfer/transfer_keys.hpp"
#include "client/shell/output/output.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::cli::formats {

namespace {

constexpr std::size_t cited_bytes_max = 100;

}  // namespace

void found_keys::add(key_line key, std::uint64_t line) {
  bytes_ += key.key.size() + key.value.size();
  if (bytes_ > bytes_max) throw file_mistake{line, "the keys have more than 1 GiB together; split the file"};
  const auto [found, is_new] = origins_.try_emplace(key.key, origin{keys.size(), line});
  if (is_new) return keys.push_back(std::move(key));
  const auto& first = keys[found->second.index];
  if (first.value == key.value && first.expires_at_ms == key.expires_at_ms && first.is_of_session == key.is_of_session)
    return remark("repeated", "the key " + cited(key.key) + " is repeated with the same value, and is imported once");
  const auto where = line == 0 ? std::string() : ", first in line " + std::to_string(found->second.line);
  throw file_mistake{
      line, "the key " + cited(key.key) + " occurs twice with different contents" + where + "; remove or rename one of them"};
}

void found_keys::add(std::string key, std::string value, std::uint64_t line) {
  add(key_line{.key = std::move(key), .value = std::move(value)}, line);
}

void found_keys::remark(std::string_view kind, std::string text) {
  if (std::ranges::find(kinds_, kind, &remark_kind::name) != kinds_.end()) return;
  kinds_.push_back({.name = std::string(kind)});
  remarks.push_back(std::move(text));
}

void found_keys::remark(std::string_view kind, std::uint64_t line, std::string_view text) {
  constexpr std::uint64_t lines_max = 20;
  remark(kind, std::string());
  const auto found = std::ranges::find(kinds_, kind, &remark_kind::name);
  if (std::exchange(found->last_line, line) == line) return;
  const auto count = ++found->line_count;
  if (count <= lines_max) found->lines.append(count == 1 ? "" : ", ").append(std::to_string(line));
  auto& said = remarks[static_cast<std::size_t>(found - kinds_.begin())];
  said = (count == 1 ? "line " : "lines ") + found->lines;
  if (count > lines_max) said += " and " + std::to_string(count - lines_max) + " more";
  said.append(": ").append(text);
}

std::string cited(std::string_view text) {
  return "\"" + escape_text(text.substr(0, cited_bytes_max)) + (text.size() > cited_bytes_max ? "…\"" : "\"");
}

std::string as_argument(std::string_view name) { return shell_quoted(escape_text(name.substr(0, cited_bytes_max))); }

file_mistake mistake_at(std::string_view text, std::size_t at, std::string message) {
  const auto before = text.substr(0, at);
  const auto line = before.substr(before.rfind('\n') + 1);
  return {static_cast<std::uint64_t>(std::count(before.begin(), before.end(), '\n')) + 1, std::move(message),
          json::column_of(line, line.size())};
}

}  // namespace kahuna::cli::formats
