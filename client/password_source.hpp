// Reads the program's password, never from an option, which `ps` shows.
#pragma once

#include <string>

#include "core/base/errc.hpp"

namespace kahuna::client {

// Returns the content of the file KAHUNA_PASSWORD_FILE without a final newline, else KAHUNA_PASSWORD, else "". If the file's
// first line with text is a secret, only that is returned. Error: invalid_argument, the file is unreadable, empty, or too long.
result<std::string> read_password();

// Does the same, but if both are missing, asks for the password of `user` at the terminal. Error: invalid_argument, no password
// was given.
result<std::string> login_password(const std::string& user);

}  // namespace kahuna::client
