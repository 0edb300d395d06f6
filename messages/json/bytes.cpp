#include "messages/json/bytes.hpp"

#include <algorithm>
#include <array>

#include "core/base/text/utf8.hpp"
#include "messages/json/escapes.hpp"

namespace kahuna::json {

namespace {

constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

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

}  // namespace

void put_bytes(value& object, const std::string& name, std::string_view bytes) {
  if (is_utf8(bytes))
    object[name] = bytes;
  else
    object[name + "_base64"] = to_base64(bytes);
}

std::string to_base64(std::string_view bytes) {
  std::string text;
  text.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    const auto byte = [&](std::size_t at) { return at < bytes.size() ? static_cast<unsigned char>(bytes[at]) : 0u; };
    const unsigned group = byte(i) << 16 | byte(i + 1) << 8 | byte(i + 2);
    text += alphabet[group >> 18];
    text += alphabet[group >> 12 & 63];
    text += i + 1 < bytes.size() ? alphabet[group >> 6 & 63] : '=';
    text += i + 2 < bytes.size() ? alphabet[group & 63] : '=';
  }
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  static const auto values = [] {
    std::array<int, 256> table{};
    table.fill(-1);
    for (std::size_t i = 0; i < alphabet.size(); ++i) table[static_cast<unsigned char>(alphabet[i])] = static_cast<int>(i);
    return table;
  }();
  while (text.ends_with('=')) text.remove_suffix(1);
  if (text.size() % 4 == 1) return std::nullopt;
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3 + 2);
  unsigned group = 0;
  int bits = 0;
  for (const char c : text) {
    const int digit = values[static_cast<unsigned char>(c)];
    if (digit < 0) return std::nullopt;
    group = group << 6 | static_cast<unsigned>(digit);
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes += static_cast<char>(group >> bits & 0xff);
  }
  return bytes;
}

std::string to_base64url(std::string_view bytes) {
  auto text = to_base64(bytes);
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  text.erase(text.find_last_not_of('=') + 1);
  return text;
}

std::optional<std::string> from_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != text.npos) return std::nullopt;
  std::string standard(text);
  std::replace(standard.begin(), standard.end(), '-', '+');
  std::replace(standard.begin(), standard.end(), '_', '/');
  return from_base64(standard);
}

std::string to_line(const value& what) {
  std::string line;
  append_value(line, what);
  return line;
}

}  // namespace kahuna::json
