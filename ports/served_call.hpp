// What the server reports of the requests that it serves, for `top` and for the counts of errors.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna::ports {

// A request or command that was answered with an error. An absent key or a false condition is no error. The views are valid
// during the report, and only `path` with `is_callers_text` can have bytes that the caller has chosen.
struct failed_request {
  std::string_view door;
  std::string_view method;  // of HTTP, or empty
  std::string_view path;    // as the door's table has it, or the name of a command; empty: unknown
  std::string_view reason;
  bool is_callers_text = false;  // the path names a method that no table has
};

// The row of a door's table that serves a request. The views are constants, unless `is_callers_text`.
struct served_route {
  std::string_view method{};
  std::string_view path{};
  std::string_view outcomes{};  // the statuses of HTTP that are no errors, such as "404 412"
  bool is_callers_text = false;
};

// What a door notes about a request.
struct call_record {
  std::string user{};
  std::chrono::steady_clock::time_point identified_at{};  // when the user and its client were known; the epoch: not yet
  // It lasts as long as its caller likes, as a watch does: so it is not slow, and may be silent.
  bool is_lasting = false;
  // Doors that serve no data leave it out, and their answers are not counted as errors.
  std::optional<served_route> route{};
  std::shared_ptr<void> guarded{};  // a ticket of the login_guard, if a logout is to end the call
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
  std::optional<failed_request> failed{};
};

}  // namespace kahuna::ports
