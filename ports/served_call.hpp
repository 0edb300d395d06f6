// What the server reports of the requests that it serves, for `top`.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna::web {

// What a door notes about a request.
struct call_record {
  std::string user{};
  std::chrono::steady_clock::time_point identified_at{};  // when the user and its client were known; the epoch: not yet
  // It lasts as long as its caller likes, as a watch does: so it is not slow, and may be silent.
  bool is_lasting = false;
};

// A request, or further bytes of one. The views are valid during the report.
struct served_call {
  struct timing {
    std::string_view method;
    std::string_view path;
    std::string_view user;
    std::chrono::steady_clock::time_point begun_at;     // its first byte was read
    std::chrono::steady_clock::time_point received_at;  // and its last one
    std::chrono::steady_clock::time_point identified_at;
  };

  std::string_view door;
  std::string_view address;
  std::size_t requests = 0;
  std::size_t bytes = 0;
  bool is_refused = false;           // because of a limit
  std::optional<timing> answered{};  // of a request that does not last, and was answered just now
};

}  // namespace kahuna::web
