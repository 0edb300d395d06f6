#include "core/base/text/plain_expiry.hpp"

#include "core/base/text/units.hpp"

namespace kahuna {

std::string doubt_about_expiry(std::string_view written) {
  const auto number = parse_whole<std::int64_t>(written).value_or(0);
  if (number < 1000) return {};
  // People choose round times. 3600 and 2592000 are round only as seconds, while 1500 and 60000 are round as milliseconds.
  const bool is_minutes = number % 60 == 0 && number % 500 != 0;
  const bool is_days = number % 86'400 == 0 && number % 60'000 != 0;
  if (!is_minutes && !is_days) return {};
  const auto digits = std::to_string(number);
  return "the expiry " + digits + " has no unit, so it means " + digits + " ms; for seconds write " + digits + "s";
}

}  // namespace kahuna
