#include "core/base/text/moment.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <string>

#include "core/base/text/units.hpp"

namespace kahuna {

namespace {

// Removes the fraction from the text.
std::uint64_t take_fraction_ms(std::string& text) {
  const auto point = text.find('.');
  if (point == std::string::npos) return 0;
  const auto end = std::min(text.find_first_not_of("0123456789", point + 1), text.size());
  auto digits = text.substr(point + 1, end - point - 1);
  // A point without digits is left in the text, which is then invalid.
  if (digits.empty()) return 0;
  digits.resize(3, '0');
  text.erase(point, end - point);
  return static_cast<std::uint64_t>(std::stoi(digits));
}

}  // namespace

std::optional<std::uint64_t> parse_date_ms(std::string_view written) {
  constexpr std::size_t bytes_max = 40;
  static constexpr std::array<const char*, 4> forms{"%Y-%m-%dT%H:%M:%S%z", "%Y-%m-%dT%H:%M%z", "%Y-%m-%d %H:%M:%S%z",
                                                    "%Y-%m-%d %H:%M:%S UTC"};
  if (written.size() > bytes_max) return std::nullopt;
  std::string text(written);
  const auto fraction_ms = take_fraction_ms(text);
  for (const auto* form : forms) {
    std::tm parts{};
    const char* end = ::strptime(text.c_str(), form, &parts);
    if (end != text.c_str() + text.size()) continue;
    const auto day = parts.tm_mday;
    const auto zone_seconds = parts.tm_gmtoff;
    const auto seconds = ::timegm(&parts) - zone_seconds;
    // February 31 would become a day in March.
    if (parts.tm_mday != day || seconds < 0) return std::nullopt;
    return static_cast<std::uint64_t>(seconds) * 1000 + fraction_ms;
  }
  return std::nullopt;
}

std::string write_date(std::uint64_t unix_ms) {
  const auto digits = std::to_string(1000 + unix_ms % 1000);
  return format_utc(unix_ms, "%Y-%m-%dT%H:%M:%S.") + digits.substr(1) + "Z";
}

}  // namespace kahuna
