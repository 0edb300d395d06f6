// Writes the heads of HTTP/1.1 answers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ports/request.hpp"

namespace kahuna::ports {

struct answer_framing {
  enum class body : std::uint8_t {
    none,     // 204, 304, and an answer to HEAD whose length is not known
    sized,    // Content-Length
    chunked,  // pieces, each with its length
    to_end,   // until the connection closes: for HTTP/1.0
  };
  body how = body::sized;
  std::size_t bytes = 0;  // of the sized body
  bool is_kept_alive = true;
  bool is_for_1_0 = false;  // callers of HTTP/1.0 wait for the connection's end unless they are told that it stays
};

// `date`: from http_date(). `added`: further fields. Replaces control characters in values by spaces, so that no value can end
// its line.
std::string answer_head(int status, const fields& head, const answer_framing& framing, std::string_view date,
                        const fields& added = {});

// "Tue, 22 Dec 2026 08:00:00 GMT".
std::string http_date(std::int64_t unix_seconds);

// "Not Found"; empty if the status has no name.
std::string_view name_of_status(int status);

}  // namespace kahuna::ports
