#include "ports/api/script_request.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "messages/json/bytes.hpp"
#include "ports/common/json_fields.hpp"

namespace kahuna::ports::api {

namespace {

// A number or a boolean stands for its text.
std::optional<std::string> text_of_parameter(const json::element& given) {
  if (given.text) return given.text;
  if (given.raw == "null" || given.raw.starts_with('[') || given.raw.starts_with('{')) return std::nullopt;
  return std::string(given.raw);
}

std::optional<std::string> bytes_of_parameter(const json::element& given) {
  return given.text ? json::from_base64(*given.text) : std::nullopt;
}

void read_script_parameters(common::json_fields& fields, const std::string& field, kv::script_step& script) {
  constexpr std::size_t shown_bytes_max = 40;
  const bool is_encoded = field.ends_with("_base64");
  for (const auto& given : fields.members(field)) {
    auto name = given.name.substr(given.name.starts_with('@') ? 1 : 0);
    const auto wrong = [&](std::string_view what) {
      fields.wrong(field + ": " + name.substr(0, shown_bytes_max) + std::string(what));
    };
    if (script.parameters.size() == kv::script_parameters_max)
      return fields.wrong(field + ": a script has at most " + std::to_string(kv::script_parameters_max) + " parameters");
    if (std::ranges::find(script.parameters, name, &kv::script_parameter::name) != script.parameters.end())
      return wrong(" is given twice; give each parameter once");
    auto value = is_encoded ? bytes_of_parameter(given) : text_of_parameter(given);
    if (!value) return wrong(is_encoded ? ": expected base64" : ": expected a string, a number or a boolean");
    script.parameters.push_back({std::move(name), shared_bytes(std::move(*value))});
  }
}

}  // namespace

result<kv::script_step> read_script_request(std::string_view body) {
  common::json_fields fields(body, "request");
  fields.allow({"script", "parameters", "parameters_base64"});
  if (!fields.has("script")) fields.wrong(R"(script is missing; send {"script":"…"})");
  kv::script_step script{.text = shared_bytes(fields.text("script"))};
  read_script_parameters(fields, "parameters", script);
  read_script_parameters(fields, "parameters_base64", script);
  if (fields.failure()) return *fields.failure();
  return script;
}

}  // namespace kahuna::ports::api
