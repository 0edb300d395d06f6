// Writes the lines of a .env file. Pure.
#pragma once

#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::cli::formats {

// Returns NAME=VALUE and a line end, in a form that env_keys.hpp, Docker Compose, python-dotenv and Node's dotenv all read
// unchanged. Error: there is no such form; the message says why.
result<std::string> env_line(std::string_view name, std::string_view value);

// Whether a shell that reads such a line would run a part of its value, or of later lines, as a command.
bool runs_in_shell(std::string_view line);

}  // namespace kahuna::cli::formats
