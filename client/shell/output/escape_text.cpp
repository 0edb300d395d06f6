// Makes arbitrary bytes safe to show on a terminal.
#include "client/shell/output/output.hpp"
#include "core/base/text/hex.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::shell {

std::string escape_text(std::string_view bytes, backslash treatment) {
  std::string text;
  text.reserve(bytes.size());
  while (!bytes.empty()) {
    const auto length = utf8_sequence_bytes(bytes);
    const auto first = static_cast<unsigned char>(bytes[0]);
    // U+0080 to U+009F are control characters too, and terminals obey some of them.
    const bool is_c1 = length == 2 && first == 0xc2 && static_cast<unsigned char>(bytes[1]) < 0xa0;
    if (bytes[0] == '\\') {
      text += treatment == backslash::doubled ? "\\\\" : "\\";
    } else if (bytes[0] == '\n') {
      text += "\\n";
    } else if (bytes[0] == '\t') {
      text += "\\t";
    } else if (bytes[0] == '\r') {
      text += "\\r";
    } else if (length == 0 || is_c1 || first < 0x20 || first == 0x7f) {
      for (const char c : bytes.substr(0, is_c1 ? 2 : 1)) append_hex_escape(text, c);
    } else {
      text.append(bytes.substr(0, length));
    }
    bytes.remove_prefix(is_c1 || length == 0 ? (is_c1 ? 2 : 1) : length);
  }
  return text;
}

std::string shell_quoted(const std::string& text) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@%+:,./-";
  if (!text.empty() && text.find_first_not_of(plain) == std::string::npos) return text;
  std::string written = "'";
  for (const char c : text) written += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return written + "'";
}

}  // namespace kahuna::shell
