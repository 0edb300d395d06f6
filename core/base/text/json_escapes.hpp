// Estimates the length of a text in JSON without writing it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace kahuna {

// How much longer its escapes make it: JSON writes a control character as \u0001.
inline std::size_t escape_bytes(std::string_view text) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  // The compiler uses vector instructions for blocks of a fixed size with a count of one byte.
  constexpr std::size_t block_bytes = 128;
  std::size_t controls = 0;
  for (; text.size() >= block_bytes; text.remove_prefix(block_bytes)) {
    unsigned char in_block = 0;
    for (std::size_t i = 0; i < block_bytes; ++i) in_block += static_cast<unsigned char>(is_control(text[i]));
    controls += in_block;
  }
  return 5 * (controls + static_cast<std::size_t>(std::ranges::count_if(text, is_control)));
}

inline std::size_t escaped_bytes_of(std::string_view text) { return text.size() + escape_bytes(text); }

}  // namespace kahuna
