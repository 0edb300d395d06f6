// Keys and values in JSON, which only has text. Pure.
//
// Valid UTF-8 becomes text under the field's name; other bytes become base64, under the name with `_base64`.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna::json {

// Keeps an object's fields in their order.
using value = nlohmann::ordered_json;

void put_bytes(value& object, const std::string& name, std::string_view bytes);

// RFC 4648 §4. Writes padding, but does not require it.
std::string to_base64(std::string_view bytes);
std::optional<std::string> from_base64(std::string_view text);

// RFC 4648 §5, without padding: URLs need no escapes for it.
std::string to_base64url(std::string_view bytes);
std::optional<std::string> from_base64url(std::string_view text);

// Returns one line, without a newline. Replaces invalid UTF-8, such as bytes quoted in a message. It also escapes the control
// characters that JSON allows but terminals obey, U+007F to U+009F.
std::string to_line(const value& what);

}  // namespace kahuna::json
