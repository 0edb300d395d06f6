// Parses the target of a request line into path and query.
#pragma once

#include <optional>
#include <string_view>

#include "ports/request.hpp"

namespace kahuna::ports {

// nullopt: no '/' at the start, a '#', or a '%' without two hexadecimal digits. Keys may have any bytes, so `%00` and invalid
// UTF-8 are accepted, and nothing is normalized or decoded twice.
std::optional<target> read_target(std::string_view written);

}  // namespace kahuna::ports
