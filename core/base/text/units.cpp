#include "core/base/text/units.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <utility>

#include "core/base/text/ascii.hpp"

namespace kahuna {

namespace {

constexpr std::string_view digits = "0123456789";

constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

struct time_unit {
  std::int64_t ms;
  std::array<std::string_view, 5> names;
};
constexpr std::array<time_unit, 6> time_units{{
    {1, {"ms", "msec", "msecs", "millisecond", "milliseconds"}},
    {1000, {"s", "sec", "secs", "second", "seconds"}},
    {60'000, {"m", "min", "mins", "minute", "minutes"}},
    {3'600'000, {"h", "hr", "hrs", "hour", "hours"}},
    {86'400'000, {"d", "day", "days"}},
    {604'800'000, {"w", "week", "weeks"}},
}};

// M means months in other programs.
const time_unit* find_time_unit(std::string_view name) {
  if (name.empty() || name == "M") return nullptr;
  const auto lowered = to_lower(name);
  const auto* found =
      std::ranges::find_if(time_units, [&](const auto& unit) { return std::ranges::count(unit.names, lowered) != 0; });
  return found != time_units.end() ? found : nullptr;
}

bool is_calendar_unit(std::string_view name) {
  constexpr std::array<std::string_view, 7> names{"mo", "month", "months", "y", "yr", "year", "years"};
  return std::ranges::count(names, to_lower(name)) != 0;
}

// Removes and returns the longest prefix made of `bytes`.
std::string_view take(std::string_view& text, std::string_view bytes) {
  const auto taken = text.substr(0, std::min(text.find_first_not_of(bytes), text.size()));
  text.remove_prefix(taken.size());
  return taken;
}

// Cuts off fractions of a millisecond.
std::optional<std::int64_t> parse_part(std::string_view whole, std::string_view fraction, std::int64_t unit_ms) {
  const auto count = parse_whole<std::int64_t>(whole);
  if (!count || *count > std::numeric_limits<std::int64_t>::max() / unit_ms) return std::nullopt;
  const auto ms = *count * unit_ms;
  std::int64_t numerator = 0;
  std::int64_t denominator = 1;
  for (const char digit : fraction.substr(0, 9)) {
    numerator = numerator * 10 + (digit - '0');
    denominator *= 10;
  }
  const auto more = numerator * unit_ms / denominator;
  if (ms > std::numeric_limits<std::int64_t>::max() - more) return std::nullopt;
  return ms + more;
}

}  // namespace

std::optional<std::int64_t> parse_duration_ms(std::string_view text) {
  if (const auto plain = parse_whole<std::int64_t>(text)) return plain;
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  std::string_view rest = text;
  std::int64_t total = 0;
  if (rest.empty()) return std::nullopt;
  while (!rest.empty()) {
    const auto whole = take(rest, digits);
    std::string_view fraction;
    if (rest.starts_with('.')) {
      rest.remove_prefix(1);
      fraction = take(rest, digits);
      if (fraction.empty()) return std::nullopt;
    }
    take(rest, " ");
    const auto* unit = find_time_unit(take(rest, letters));
    if (unit == nullptr) return std::nullopt;
    take(rest, " ");
    const auto part = parse_part(whole, fraction, unit->ms);
    if (!part || total > std::numeric_limits<std::int64_t>::max() - *part) return std::nullopt;
    total += *part;
  }
  return is_negative ? -total : total;
}

bool is_time_in_two_words(std::string_view number, std::string_view unit) {
  if (number.empty() || number.find_first_not_of("-.0123456789") != std::string_view::npos) return false;
  return unit == "M" || find_time_unit(unit) != nullptr || is_calendar_unit(unit);
}

std::string advice_on_time(std::string_view text) {
  take(text, "-");
  while (!take(text, "0123456789. ").empty()) {
    const auto unit = take(text, letters);
    if (unit == "M") return "; M could mean minutes or months, so write min for minutes, or days as in 30d";
    if (is_calendar_unit(unit)) return "; months and years differ in length, so write days, as in 30d";
  }
  return {};
}

std::optional<std::string> why_unit_is_needed(std::string_view text) {
  const auto number = parse_whole<std::int64_t>(text).value_or(0);
  // People choose round times. 3600, 18000 and 2592000 are round only as seconds, while 1500 and 180000 are round as
  // milliseconds.
  const bool is_minutes = number % 60 == 0 && number % 500 != 0;
  const bool is_hours = number % 3600 == 0 && number % 30'000 != 0;
  const bool is_days = number % 86'400 == 0 && number % 60'000 != 0;
  if (number <= 0 || (number >= 1000 && !is_minutes && !is_hours && !is_days)) return std::nullopt;
  const auto written = std::to_string(number);
  return "has no unit, and may mean seconds or milliseconds; write " + written + "s or " + written + "ms";
}

std::optional<std::string> why_age_needs_unit(std::string_view text) {
  const auto number = parse_whole<std::int64_t>(text).value_or(0);
  if (number <= 0) return std::nullopt;
  const auto written = std::to_string(number);
  return "has no unit, and older data is deleted for good; write " + written + (number < 1000 ? "d" : "s") + " or " + written +
         "ms";
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) {
  const auto lowered = to_lower(text);
  std::string_view rest = lowered;
  const auto number = parse_whole<std::uint64_t>(take(rest, digits));
  if (!number) return std::nullopt;
  if (rest.empty()) return number;
  take(rest, " \t");
  const auto letter = std::string_view("kmgt").find(rest.empty() ? '?' : rest.front());
  if (letter == std::string_view::npos) return std::nullopt;
  rest.remove_prefix(1);
  if (!rest.empty() && rest != "b" && rest != "i" && rest != "ib") return std::nullopt;
  const auto unit = std::uint64_t{1} << (10 * (letter + 1));
  if (*number > std::numeric_limits<std::uint64_t>::max() / unit) return std::nullopt;
  return *number * unit;
}

namespace {

constexpr std::array<std::string_view, 5> byte_units{"B", "KiB", "MiB", "GiB", "TiB"};

}  // namespace

std::string format_exact_bytes(std::uint64_t bytes) {
  std::size_t unit = 0;
  for (; bytes != 0 && bytes % 1024 == 0 && unit + 1 < byte_units.size(); ++unit) bytes /= 1024;
  return std::to_string(bytes) + std::string(byte_units[unit]);
}

std::string format_bytes(std::uint64_t bytes) {
  std::size_t unit = 0;
  while (unit + 1 < byte_units.size() && bytes >> (10 * (unit + 1)) != 0) ++unit;
  const auto whole = bytes >> (10 * unit);
  const auto tenth = unit == 0 ? 0 : (bytes >> (10 * (unit - 1))) % 1024 * 10 / 1024;
  return std::to_string(whole) + (unit != 0 && whole < 10 ? "." + std::to_string(tenth) : "") + std::string(byte_units[unit]);
}

}  // namespace kahuna
