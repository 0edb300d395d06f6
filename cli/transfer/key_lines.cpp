#include "cli/transfer/key_lines.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "cli/shell_names.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "messages/json/answers.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::cli {

namespace {

constexpr std::array<std::string_view, 9> known_fields{"key",     "value",    "key_base64", "value_base64", "revision",
                                                       "expires", "modified", "session",    "export"};

// Lower values would be before March 1973: seconds were meant.
constexpr std::uint64_t expiry_ms_min = 100'000'000'000;

// Drops a fraction of zeros, as in 1763860000123.0: some programs have no integers.
std::string_view whole_part(std::string_view number) {
  const auto point = std::min(number.find('.'), number.size());
  return number.find_first_not_of('0', point + 1) == std::string_view::npos && point + 1 < number.size()
             ? number.substr(0, point)
             : number;
}

std::optional<line_mistake> read_expiry(const json::element& field, std::uint64_t& at_ms) {
  if (field.raw == "null") return std::nullopt;
  const auto written = field.text ? std::string_view(*field.text) : field.raw;
  if (const auto date_ms = parse_date_ms(written)) {
    at_ms = std::max<std::uint64_t>(*date_ms, 1);  // 0 means never
    return std::nullopt;
  }
  const auto digits = whole_part(written);
  const auto number = parse_whole<std::uint64_t>(digits);
  if (!number)
    return line_mistake{0,
                        "\"expires\" is neither Unix time in milliseconds, a whole number, nor a date with its zone, such as "
                        "\"2026-12-31T23:00:00Z\"; leave it out if the key never expires"};
  at_ms = *number;
  if (at_ms == 0 || at_ms >= expiry_ms_min) return std::nullopt;
  return line_mistake{0, "\"expires\" is Unix time in milliseconds, and " + std::string(digits) +
                             " would be long ago; if it counts seconds, append 000 to it"};
}

// Whether other programs use this name for an expiry.
bool is_expiry(std::string_view name) {
  static constexpr std::array<std::string_view, 6> short_names{"exp", "ex", "px", "exat", "pxat", "valid_until"};
  const auto lower = to_lower(name);
  return lower.starts_with("expir") || lower.starts_with("ttl") || lower.starts_with("lease") ||
         std::find(short_names.begin(), short_names.end(), lower) != short_names.end();
}

// Whether other programs write this value for a key that never expires.
bool is_without_expiry(std::string_view value) {
  static constexpr std::array<std::string_view, 6> never{"null", "0", "-1", "false", "\"\"", "\"0\""};
  return std::find(never.begin(), never.end(), value) != never.end();
}

line_mistake why_no_expiry(const json::element& field) {
  const auto name = escape_text(field.name);
  return {0, "\"" + name +
                 "\" is not a field of a key, so the key would never expire; use \"expires\", Unix time in milliseconds" +
                 "; to ignore the field: import FILE without " + name};
}

std::optional<export_mark> read_mark(const json::element& field) {
  const auto read = json::read_elements(field.raw);
  const auto* fields = std::get_if<json::element_list>(&read);
  if (fields == nullptr || !fields->is_object) return std::nullopt;
  auto prefix = fields->bytes_of("prefix");
  const auto* keys = fields->find("keys");
  const auto count = keys != nullptr ? parse_whole<std::uint64_t>(keys->raw) : std::nullopt;
  return prefix && count ? std::optional(export_mark{std::move(*prefix), *count}) : std::nullopt;
}

}  // namespace

std::string write_key_line(const kv::listed_key& item, const std::optional<export_mark>& mark) {
  auto line = json::item_of(item);
  if (mark) {
    json::value fields;
    json::put_bytes(fields, "prefix", mark->prefix);
    fields["keys"] = mark->keys;
    line["export"] = std::move(fields);
  }
  return json::to_line(line) + "\n";
}

std::expected<std::optional<key_line>, line_mistake> read_key_line(std::string_view line,
                                                                   const std::set<std::string>& left_out) {
  if (line.find_first_not_of(" \t\r") == std::string_view::npos) return std::nullopt;
  const auto read = json::read_elements(line);
  if (const auto* wrong = std::get_if<json::flaw>(&read)) return std::unexpected(why_no_object(line, *wrong));
  const auto& fields = std::get<json::element_list>(read);
  if (!fields.is_object) return std::unexpected(why_no_array());
  auto key = fields.bytes_of("key");
  auto value = fields.bytes_of("value");
  if (!key || !value || is_of_etcd(fields)) return std::unexpected(why_no_key(fields));
  if (is_of_consul(fields) && !left_out.contains("flags")) return std::unexpected(why_no_consul_line());
  if (const auto* name = fields.find("key"); name != nullptr && !name->text && !fields.find("key_base64"))
    if (*key == "null" || key->starts_with('{') || key->starts_with('['))
      return std::unexpected(line_mistake{
          0, "\"key\" is " + std::string(*key == "null" ? "null" : "not text") + "; give the key's name, in double quotes"});
  key_line found{.key = std::move(*key), .value = std::move(*value)};
  const auto* plain = fields.find("value");
  found.is_null = plain != nullptr && plain->raw == "null" && found.value == "null";
  if (const auto* expires = fields.find("expires"); expires != nullptr && !left_out.contains("expires"))
    if (auto wrong = read_expiry(*expires, found.expires_at_ms)) return std::unexpected(std::move(*wrong));
  if (const auto* session = fields.find("session"); session != nullptr) found.is_of_session = session->raw == "true";
  if (const auto* mark = fields.find("export"); mark != nullptr) found.mark = read_mark(*mark);
  for (const auto& field : fields.items) {
    const bool is_known = std::find(known_fields.begin(), known_fields.end(), field.name) != known_fields.end();
    if ((is_known && (field.name != "export" || found.mark)) || left_out.contains(field.name)) continue;
    if (is_expiry(field.name) && !is_without_expiry(field.raw)) return std::unexpected(why_no_expiry(field));
    found.unknown.push_back(field.name);
  }
  return found;
}

std::string unknown_field_remark(std::string_view name) {
  return "\"" + escape_text(name) +
         "\" is not a field of a key, and is ignored; the fields are key, value, expires, key_base64 and value_base64";
}

}  // namespace kahuna::cli
