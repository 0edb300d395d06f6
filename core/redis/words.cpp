#include "core/redis/words.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "core/base/text/units.hpp"

namespace kahuna::redis {

namespace {

// Removes a class from the pattern, which begins after its '['. A class that is not closed ends with the pattern.
bool take_class(std::string_view& pattern, char c) {
  const bool is_negated = pattern.starts_with('^');
  pattern.remove_prefix(is_negated ? 1 : 0);
  bool is_member = false;
  while (!pattern.empty() && pattern[0] != ']') {
    const bool is_escaped = pattern[0] == '\\' && pattern.size() >= 2;
    pattern.remove_prefix(is_escaped ? 1 : 0);
    const bool is_range = !is_escaped && pattern.size() >= 3 && pattern[1] == '-';
    const auto [low, high] = std::minmax(pattern[0], pattern[is_range ? 2 : 0]);
    is_member = is_member || (low <= c && c <= high);
    pattern.remove_prefix(is_range ? 3 : 1);
  }
  pattern.remove_prefix(pattern.empty() ? 0 : 1);
  return is_member != is_negated;
}

// Removes the element that stands for one character, and returns whether it matches.
bool take_element(std::string_view& pattern, char c) {
  const bool is_escaped = pattern[0] == '\\' && pattern.size() >= 2;
  const char first = pattern[is_escaped ? 1 : 0];
  pattern.remove_prefix(is_escaped ? 2 : 1);
  if (!is_escaped && first == '[') return take_class(pattern, c);
  return first == c || (!is_escaped && first == '?');
}

}  // namespace

bool is_word(const shared_bytes& word, std::string_view name) {
  return std::ranges::equal(word.view(), name, [](char a, char b) { return absl::ascii_tolower(a) == b; });
}

std::optional<std::int64_t> integer_in(std::string_view text) {
  if (text.empty() || text.size() > 20 || text.starts_with("-0") || (text[0] == '0' && text.size() > 1)) return std::nullopt;
  return parse_whole<std::int64_t>(text);
}

// Only the last star ever has to take more characters.
bool matches(std::string_view pattern, std::string_view text) {
  if (text.empty()) return pattern.empty() || pattern == "*";
  std::string_view after_star, untaken;
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      after_star = pattern;
      untaken = text;
    } else if (!pattern.empty() && take_element(pattern, text[0])) {
      text.remove_prefix(1);
    } else if (untaken.empty()) {
      return false;
    } else {
      untaken.remove_prefix(1);
      pattern = after_star;
      text = untaken;
    }
  }
  return pattern.find_first_not_of('*') == std::string_view::npos;
}

std::string_view literal_start(std::string_view pattern) { return pattern.substr(0, pattern.find_first_of("*?[\\")); }

std::optional<reply> why_too_wild(std::string_view pattern) {
  constexpr std::size_t wildcard_bytes_max = 256;
  if (pattern.size() - literal_start(pattern).size() <= wildcard_bytes_max) return std::nullopt;
  return failure("ERR a pattern has at most " + std::to_string(wildcard_bytes_max) +
                 " bytes from its first wildcard on; use a shorter one");
}

}  // namespace kahuna::redis
