#include "messages/json/bytes.hpp"

#include <absl/strings/escaping.h>

#include "core/base/text/utf8.hpp"
#include "messages/json/escapes.hpp"

namespace kahuna::json {

namespace {

std::string dumped(const value& what) { return what.dump(-1, ' ', false, value::error_handler_t::replace); }

// The library calls snprintf for each control character, and takes 20 ms for 1 MiB of them. It also leaves U+007F to U+009F as
// they are, although a terminal may act on them.
void append_string(std::string& line, const std::string& text) {
  if (!is_utf8(text)) return append_string(line, value::parse(dumped(text)).get_ref<const std::string&>());
  line += '"';
  append_escaped(line, text);
  line += '"';
}

void append_value(std::string& line, const value& what) {
  if (what.is_string()) return append_string(line, what.get_ref<const std::string&>());
  if (what.is_number_unsigned()) return void(line += std::to_string(what.get<std::uint64_t>()));
  if (what.is_number_integer()) return void(line += std::to_string(what.get<std::int64_t>()));
  if (!what.is_structured()) return void(line += dumped(what));
  line += what.is_object() ? '{' : '[';
  for (auto item = what.begin(); item != what.end(); ++item) {
    if (item != what.begin()) line += ',';
    if (what.is_object()) {
      append_string(line, item.key());
      line += ':';
    }
    append_value(line, *item);
  }
  line += what.is_object() ? '}' : ']';
}

// Abseil skips blanks and takes dots for padding. The result is then too short for its text, which must have no padding.
std::optional<std::string> decoded(bool (*unescape)(absl::string_view, std::string*), std::string_view text) {
  std::string bytes;
  if (!unescape({text.data(), text.size()}, &bytes) || (4 * bytes.size() + 2) / 3 != text.size()) return std::nullopt;
  return bytes;
}

}  // namespace

void put_bytes(value& object, const std::string& name, std::string_view bytes) {
  if (is_utf8(bytes))
    object[name] = bytes;
  else
    object[name + "_base64"] = to_base64(bytes);
}

std::string to_base64(std::string_view bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> from_base64(std::string_view text) {
  return decoded(absl::Base64Unescape, text.substr(0, text.find_last_not_of('=') + 1));
}

std::string to_base64url(std::string_view bytes) { return absl::WebSafeBase64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> from_base64url(std::string_view text) { return decoded(absl::WebSafeBase64Unescape, text); }

std::string to_line(const value& what) {
  std::string line;
  append_value(line, what);
  return line;
}

}  // namespace kahuna::json
