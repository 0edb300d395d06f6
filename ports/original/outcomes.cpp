#include "ports/original/outcomes.hpp"

#include <random>
#include <string_view>

#include "core/base/text/utf8.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::ports::original {

int grpc_code_of(const error& why) {
  constexpr int unknown = 2, invalid = 3, denied = 7, aborted = 10, unavailable = 14, unauthenticated = 16;
  switch (why.code) {
    case errc::invalid_argument:
      return invalid;
    case errc::permission_denied:
      return denied;
    case errc::aborted:
      return aborted;
    case errc::unavailable:
    case errc::overloaded:
      return unavailable;
    case errc::unauthenticated:
      return unauthenticated;
    default:
      return unknown;
  }
}

text as_text(std::string_view bytes) {
  text valid;
  while (!bytes.empty()) {
    const auto length = utf8_sequence_bytes(bytes);
    valid.value += length != 0 ? bytes.substr(0, length) : "?";
    bytes.remove_prefix(length != 0 ? length : 1);
  }
  return valid;
}

stamp draw_stamp() {
  thread_local std::random_device device;
  // Clients hold the node in 32 bits with a sign, and the counter in 32 without.
  return {device() >> 1, static_cast<std::int64_t>(unix_now_ms()), device()};
}

}  // namespace kahuna::ports::original
