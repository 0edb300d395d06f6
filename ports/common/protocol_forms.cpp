#include "ports/common/protocol_forms.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include "core/base/refusals.hpp"
#include "core/base/text/units.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::ports::common {

int status_of(errc code) {
  switch (code) {
    case errc::invalid_argument:
      return 400;
    case errc::unauthenticated:
      return 401;
    case errc::permission_denied:
      return 403;
    case errc::aborted:
      return 409;
    case errc::lost:
    case errc::history_collected:
      return 410;
    case errc::overloaded:
      return 429;
    case errc::unavailable:
    case errc::not_leader:
    case errc::view_lost:
      return 503;
    case errc::timeout:
    case errc::leadership_lost:
      return 504;
    case errc::read_only:
      return 507;
    case errc::data_corrupted:
    case errc::internal:
      return 500;
  }
  return 500;
}

json::value object_of(const error& why) {
  json::value object;
  json::put_answer(object, why);
  return object;
}

std::optional<std::chrono::milliseconds> pause_for(const error& why) {
  if (why.code != errc::overloaded && why.code != errc::unavailable) return std::nullopt;
  return pause_in(why).value_or(std::chrono::milliseconds(100));
}

void add_retry_after(fields& head, std::optional<std::chrono::milliseconds> pause) {
  if (pause)
    head.add("Retry-After", std::to_string(std::max<std::int64_t>(std::chrono::ceil<std::chrono::seconds>(*pause).count(), 1)));
}

std::optional<std::chrono::milliseconds> timeout_in(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  const auto number = parse_whole<std::int64_t>(text.substr(0, text.size() - 1)).value_or(-1);
  if (number < 0) return std::nullopt;
  using std::chrono::duration_cast;
  using std::chrono::milliseconds;
  switch (text.back()) {
    case 'H':
      return std::chrono::hours(number);
    case 'M':
      return std::chrono::minutes(number);
    case 'S':
      return std::chrono::seconds(number);
    case 'm':
      return milliseconds(number);
    case 'u':
      return duration_cast<milliseconds>(std::chrono::microseconds(number));
    case 'n':
      return duration_cast<milliseconds>(std::chrono::nanoseconds(number));
    default:
      return std::nullopt;
  }
}

}  // namespace kahuna::ports::common
