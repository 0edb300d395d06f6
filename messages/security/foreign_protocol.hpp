// Recognizes the answers of ports that do not serve Kahuna's clients. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace kahuna::security {

inline constexpr std::string_view http_advice = "answers in HTTP; use the node's port for clients, 4870 by default";

inline bool is_http_answer(std::string_view first_bytes) { return first_bytes.starts_with("HTTP/"); }

// RFC 8446, 5.1: a record begins with its kind and its version, and an alert has seven bytes. The length of a frame can begin
// with the same two bytes, as that of a welcome of 789 bytes does. Its third byte is then 0, or the frame is long.
inline bool is_tls_alert(std::string_view first_bytes) {
  constexpr std::size_t alert_bytes = 7;
  const bool is_short = first_bytes.size() >= 3 && first_bytes.size() <= 2 * alert_bytes;
  return is_short && first_bytes.starts_with("\x15\x03") && first_bytes[2] != '\0';
}

}  // namespace kahuna::security
