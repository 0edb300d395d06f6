#include "core/base/text/moment.hpp"

#include <chrono>
#include <spanstream>

#include "core/base/text/formatted.hpp"

namespace kahuna {

std::optional<std::uint64_t> parse_date_ms(std::string_view text) {
  using namespace std::chrono;
  const auto day_end = text.find_first_of("T ");
  // The library would take a number without a sign for a zone.
  if (text.find_first_of("+-ZU", day_end) == std::string_view::npos) return std::nullopt;
  const auto is_read = [](std::string_view part, const char* form, auto& into) {
    std::ispanstream in(part);
    in.imbue(std::locale::classic());
    return in >> parse(form, into) && in.peek() == std::char_traits<char>::eof();
  };
  // The day is read by itself, because a time_point in nanoseconds ends with the year 2262.
  sys_days day;
  if (!is_read(text.substr(0, day_end), "%F", day)) return std::nullopt;
  const auto on_first_day = formatted("1970-01-01 {}", text.substr(day_end + 1));
  // A blank in a form matches any number of blanks, also none.
  for (const auto* form :
       {"%F %H:%M:%S Z", "%F %H:%M:%S UTC", "%F %H:%M:%S %z", "%F %H:%M:%S %Ez", "%F %H:%M Z", "%F %H:%M %z", "%F %H:%M %Ez"}) {
    sys_time<nanoseconds> time;
    if (!is_read(on_first_day, form, time)) continue;
    const auto unix_ms = (floor<milliseconds>(time) + day.time_since_epoch()).time_since_epoch().count();
    return unix_ms >= 0 ? std::optional<std::uint64_t>(unix_ms) : std::nullopt;
  }
  return std::nullopt;
}

std::string format_utc(std::uint64_t unix_ms, std::string_view form) {
  const std::chrono::sys_seconds time{std::chrono::seconds(unix_ms / 1000)};
  return vformatted(formatted("{{:{}}}", form), std::make_format_args(time));
}

std::string write_date(std::uint64_t unix_ms) { return formatted("{}.{:03}Z", format_utc(unix_ms, "%FT%T"), unix_ms % 1000); }

}  // namespace kahuna
