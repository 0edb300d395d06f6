#include "ports/common/json_fields.hpp"

#include <algorithm>

#include "core/base/text/units.hpp"

namespace kahuna::ports::common {

json_fields::json_fields(std::string_view text, std::string what) : what_(std::move(what)) {
  auto read = json::read_elements(text);
  if (const auto* flaw = std::get_if<json::flaw>(&read)) {
    wrong("expected a JSON object: byte " + std::to_string(flaw->at + 1) + ": " + flaw->message);
  } else {
    fields_ = std::move(std::get<json::element_list>(read));
    if (!fields_.is_object) wrong("expected a JSON object, found a list");
  }
}

bool json_fields::has(std::string_view name) const { return fields_.find(name) != nullptr; }

std::string json_fields::text(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr) return {};
  if (!field->text) wrong(name + ": expected a string");
  return field->text.value_or("");
}

std::optional<std::string> json_fields::bytes(const std::string& name) {
  if (!has(name) && !has(name + "_base64")) return std::nullopt;
  const auto* encoded = fields_.find(name + "_base64");
  const auto* plain = fields_.find(name);
  // As text it would be "null".
  if ((encoded == nullptr || !encoded->text) && plain != nullptr && plain->raw == "null")
    wrong(name + " is null; write text, or leave the field out");
  auto bytes = fields_.bytes_of(name);
  if (!bytes) wrong(name + "_base64: expected base64");
  return bytes;
}

std::optional<std::int64_t> json_fields::number(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr) return std::nullopt;
  const std::string_view digits = field->text ? std::string_view(*field->text) : field->raw;
  if (const auto number = parse_whole<std::int64_t>(digits)) return number;
  wrong(name + ": expected a whole number, found " + std::string(digits.substr(0, 40)));
  return std::nullopt;
}

std::int64_t json_fields::time_ms(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr) return 0;
  const auto text = field->text ? std::string_view(*field->text) : field->raw;
  const auto time_ms = parse_duration_ms(text);
  if (time_ms && *time_ms >= 0) return *time_ms;
  wrong(name + ": expected a time, such as \"30s\"" + advice_on_time(text));
  return 0;
}

bool json_fields::flag(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr || field->raw == "false") return false;
  if (field->raw != "true") wrong(name + ": expected true or false");
  return true;
}

std::vector<std::string_view> json_fields::items(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr) return {};
  const auto read = json::read_elements(field->raw);
  const auto* list = std::get_if<json::element_list>(&read);
  if (list == nullptr || list->is_object) {
    wrong(name + ": expected a list");
    return {};
  }
  std::vector<std::string_view> items;
  for (const auto& item : list->items) items.push_back(item.raw);
  return items;
}

std::vector<json::element> json_fields::members(const std::string& name) {
  const auto* field = fields_.find(name);
  if (field == nullptr) return {};
  auto read = json::read_elements(field->raw);
  if (auto* object = std::get_if<json::element_list>(&read); object != nullptr && object->is_object)
    return std::move(object->items);
  wrong(name + ": expected an object");
  return {};
}

void json_fields::allow(std::initializer_list<std::string_view> names) {
  for (const auto& field : fields_.items) {
    if (std::find(names.begin(), names.end(), field.name) != names.end()) continue;
    std::string known;
    for (const auto name : names) known += (known.empty() ? "" : ", ") + std::string(name);
    return wrong("unknown field " + field.name + "; it takes " + known);
  }
}

void json_fields::wrong(std::string message) {
  if (!failure_) failure_ = error{errc::invalid_argument, what_ + ": " + std::move(message)};
}

}  // namespace kahuna::ports::common
