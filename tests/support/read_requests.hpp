// Describes the requests read from bytes, for tests to compare.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ports/request_reader.hpp"

namespace kahuna::testing {

// Returns "GET /path" or "PUT /path +5 last" for each complete request: +N is the body's size, and the connection closes after
// `last`. "431" is a refusal, "…" an incomplete request.
inline std::string read_requests(const std::vector<std::string_view>& pieces, std::size_t body_bytes_max = 1 << 20) {
  using state = ports::request_reader::state;
  ports::request_reader reader;
  std::string seen;
  const auto add = [&](const std::string& word) { seen += (seen.empty() ? "" : ", ") + word; };
  for (const auto piece : pieces) {
    if (reader.now() == state::refused) break;
    reader.read(piece);
    while (reader.now() == state::decided || reader.now() == state::whole) {
      if (reader.now() == state::decided) {
        reader.allow_body(body_bytes_max);
        continue;
      }
      const bool is_last = !reader.is_kept_alive();
      const auto asked = reader.take();
      add(asked.method + ' ' + asked.path() + (asked.body.empty() ? "" : " +" + std::to_string(asked.body.size())) +
          (is_last ? " last" : ""));
    }
  }
  if (reader.now() == state::refused)
    add(std::to_string(reader.refused().status));
  else if (reader.has_begun())
    add("…");
  return seen;
}

inline std::string read_requests(std::string_view bytes) { return read_requests(std::vector{bytes}); }

}  // namespace kahuna::testing
