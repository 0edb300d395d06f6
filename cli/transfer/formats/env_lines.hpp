// Writes the lines of a .env file. Pure.
#pragma once

#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::cli::formats {

// Returns NAME=VALUE and a line end, in a form that env_keys.hpp, Docker Compose, python-dotenv and Node's dotenv all read
// unchanged. Error: there is no such form; the message says why.
result<std::string> env_line(std::string_view name, std::string_view value);

}  // namespace kahuna::cli::formats
