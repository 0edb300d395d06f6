// Estimates the length of a text in JSON without writing it.
#pragma once

#include <cstddef>
#include <string_view>

namespace kahuna {

// Whether a control character begins with this byte: one below U+0020, or from U+007F to U+009F.
inline bool begins_control(char byte, char next) {
  const auto first = static_cast<unsigned char>(byte);
  return (first < ' ') | (first == 0x7F) | ((first == 0xC2) & (static_cast<unsigned char>(next) < 0xA0));
}

// At most how much longer its escapes make it: JSON writes a control character as \u0001.
inline std::size_t escape_bytes(std::string_view text) {
  // The compiler uses vector instructions for blocks of a fixed size with a count of one byte.
  constexpr std::size_t block_bytes = 128;
  std::size_t controls = 0;
  for (; text.size() > block_bytes; text.remove_prefix(block_bytes)) {
    unsigned char in_block = 0;
    for (std::size_t i = 0; i < block_bytes; ++i) in_block += static_cast<unsigned char>(begins_control(text[i], text[i + 1]));
    controls += in_block;
  }
  for (std::size_t i = 0; i < text.size(); ++i)
    controls += begins_control(text[i], i + 1 < text.size() ? text[i + 1] : '\xff') ? 1 : 0;
  return 5 * controls;
}

inline std::size_t escaped_bytes_of(std::string_view text) { return text.size() + escape_bytes(text); }

}  // namespace kahuna
