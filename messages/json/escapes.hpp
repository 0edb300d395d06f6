// Writes the escapes of a JSON string, for the general writer and for that of keys.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "core/base/text/json_escapes.hpp"

namespace kahuna::json {

// The letters that follow a backslash, by the characters that they stand for.
inline constexpr std::string_view named_characters = "\"\\\b\f\n\r\t";
inline constexpr std::string_view escape_letters = "\"\\bfnrt";

// Appends the text without quotes around it. Requires UTF-8, in which another byte follows 0xC2.
inline void append_escaped(std::string& out, std::string_view text) {
  constexpr std::string_view digits = "0123456789abcdef";  // write_hex() would take half as long again
  const auto is_escaped = [](const char& c) { return begins_control(c, c == '\xc2' ? (&c)[1] : c) || c == '"' || c == '\\'; };
  for (const auto* plain = text.begin();;) {
    const auto* next = std::find_if(plain, text.end(), is_escaped);
    out.append(plain, next);
    if (next == text.end()) return;
    const auto code = static_cast<unsigned char>(*next == '\xc2' ? *++next : *next);
    if (const auto known = named_characters.find(*next); known != std::string_view::npos)
      out += {'\\', escape_letters[known]};
    else
      out += {'\\', 'u', '0', '0', digits[code >> 4], digits[code & 15]};
    plain = next + 1;
  }
}

}  // namespace kahuna::json
