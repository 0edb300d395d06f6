#include "core/base/text/plain_expiry.hpp"

#include <charconv>
#include <cstdint>
#include <system_error>

namespace kahuna {

std::string doubt_about_expiry(std::string_view written) {
  std::int64_t number = 0;
  const auto* end = written.data() + written.size();
  const auto [stop, code] = std::from_chars(written.data(), end, number);
  if (code != std::errc{} || stop != end || number < 1000) return {};
  // People choose round times. 3600 and 2592000 are round only as seconds, while 1500 and 60000 are round as milliseconds.
  const bool is_minutes = number % 60 == 0 && number % 500 != 0;
  const bool is_days = number % 86'400 == 0 && number % 60'000 != 0;
  if (!is_minutes && !is_days) return {};
  const auto digits = std::to_string(number);
  return "the expiry " + digits + " has no unit, so it means " + digits + " ms; for seconds write " + digits + "s";
}

}  // namespace kahuna
