// An answer by the server itself, before a door gets the request.
#pragma once

#include <string>

namespace kahuna::ports {

struct refusal {
  int status = 400;
  std::string message{};   // what is wrong, then what to do
  bool is_closed = false;  // with 503: the cluster serves nobody, instead of being overloaded

  friend bool operator==(const refusal&, const refusal&) = default;
};

// Returns the error object of docs/reference/http.md, with a newline.
std::string to_json(const refusal& why);

}  // namespace kahuna::ports
