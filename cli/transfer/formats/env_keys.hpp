// Reads a .env file, whose lines have the form NAME=VALUE. Pure.
//
// The format has no standard. This reader follows what Docker Compose and the dotenv libraries agree on, refuses what they
// take from the environment, and refuses or remarks on what they read differently.
#pragma once

#include <string_view>

#include "cli/transfer/formats/file_format.hpp"
#include "cli/transfer/formats/found_keys.hpp"

namespace kahuna::cli::formats {

// Whether the line begins with NAME= or `export NAME=`.
bool is_assignment(std::string_view line);

// Lines must end with LF alone. Throws a file_mistake. `is_guessed`: only the contents suggest this format, so signs of Java
// properties or INI are mistakes.
void read_env(std::string_view text, const reading_options& options, bool is_guessed, found_keys& found);

}  // namespace kahuna::cli::formats
