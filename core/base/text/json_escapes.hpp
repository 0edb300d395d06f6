// Estimates the length of a text in JSON without writing it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace kahuna {

// How much longer its escapes make it: JSON writes a control character as \u0001.
inline std::size_t escape_bytes(std::string_view text) {
  return 5 * static_cast<std::size_t>(std::ranges::count_if(text, [](char c) { return static_cast<unsigned char>(c) < ' '; }));
}

}  // namespace kahuna
