// Converts dates with a zone from and to text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna {

// Parses an ISO 8601 date to Unix time in ms, as written by `date -Is`, `date -u +%FT%TZ`, JavaScript's toISOString() and
// `cluster`: "2026-12-22T02:43:00Z", "2026-12-22T03:43:00.250+01:00", "2026-12-22 02:43:00 UTC". Seconds are optional. nullopt:
// not a date, or without a zone.
std::optional<std::uint64_t> parse_date_ms(std::string_view text);

// Formats the whole seconds of a Unix time in UTC. `form` is one of std::chrono, such as "%F %T", and begins with %.
std::string format_utc(std::uint64_t unix_ms, std::string_view form);

// "2026-12-22T02:43:00.250Z", which parse_date_ms() reads back.
std::string write_date(std::uint64_t unix_ms);

}  // namespace kahuna
