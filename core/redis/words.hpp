// Reads the words of a command by Redis's rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/shared_bytes.hpp"
#include "core/redis/reply.hpp"

namespace kahuna::redis {

inline constexpr const char* syntax_error = "ERR syntax error";
inline constexpr const char* not_an_integer = "ERR value is not an integer or out of range";

// Ignores the case of the word. `name` is in lower case.
bool is_word(const shared_bytes& word, std::string_view name);

// Accepts only the shortest form of a number of 64 bits: "+1", "01" and "-0" are no integers.
std::optional<std::int64_t> integer_in(std::string_view text);

// Matches a pattern of KEYS, in time proportional to the product of both lengths.
bool matches(std::string_view pattern, std::string_view text);
// Returns the part of a pattern before its first wildcard.
std::string_view literal_start(std::string_view pattern);
// Refuses a pattern that would take too long to match.
std::optional<reply> why_too_wild(std::string_view pattern);

}  // namespace kahuna::redis
