// Parses the numbers in requests. Pure.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace kahuna::web {

// Returns nullopt unless the whole text is a number that fits the type.
template <class Number>
std::optional<Number> parse_number(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return failure == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

}  // namespace kahuna::web
