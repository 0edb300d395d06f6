// Numbers, times and sizes as people write them: "60s", "1h30m", "256MiB". Pure.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna {

// Parses digits, after a minus sign if the number is negative. nullopt: anything else, or too large.
template <class Number>
std::optional<Number> parse_whole(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [stop, code] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return code == std::errc{} && stop == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// Parses a time into milliseconds: a plain number, or numbers with the units ms, s, m, h, d, w or their names ("1h30m", "1.5s",
// "90min", "7 days"), after a minus sign if negative. Units may have any case, except M. nullopt: anything else, or too large.
std::optional<std::int64_t> parse_duration_ms(std::string_view text);

// Whether two words are a number and a unit of time. That includes the units that parse_duration_ms() refuses, such as months.
bool is_time_in_two_words(std::string_view number, std::string_view unit);

// Returns what to add to the error about a time that cannot be parsed, from a semicolon on, or "".
std::string advice_on_time(std::string_view text);

// Refuses a time that a person has typed, if it is a number without a unit that may well count seconds. The sentence lacks its
// subject, which is the time: "has no unit, and …". Times that programs compute are not asked about.
std::optional<std::string> why_unit_is_needed(std::string_view text);

// The same for an age beyond which data is deleted for good. It always needs a unit, except for 0, which means no limit.
std::optional<std::string> why_age_needs_unit(std::string_view text);

// Parses a size into bytes: a whole number, alone or with K, KB, KiB and so on up to T, in any case; 1 KB is 1,024 bytes. A
// blank may precede the unit.
std::optional<std::uint64_t> parse_bytes(std::string_view text);

// "5MiB", "1500B": in the largest unit that leaves nothing out, so that it can be given again.
std::string format_exact_bytes(std::uint64_t bytes);
// "512B", "1.5KiB", "23MiB": rounded for people.
std::string format_bytes(std::uint64_t bytes);

}  // namespace kahuna
