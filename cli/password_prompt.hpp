// Reads passwords from a terminal without echo, a file, or standard input; never from a command.
#pragma once

#include <functional>
#include <istream>
#include <optional>
#include <string>

#include "cli/shell_names.hpp"
#include "client/internal/password_prompt.hpp"
#include "client/shell/language/access_language.hpp"
#include "client/shell/login_maker.hpp"
#include "core/base/errc.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::cli {

inline constexpr std::size_t password_bytes_max = 1024;

using client::ask_secretly;

// Returns the next line, without its newline. Error: there is no line, or it is too long.
result<security::secret_bytes> read_secret_line(std::istream& input, const std::string& origin);

struct password_sources {
  const char* file = nullptr;  // KAHUNA_NEW_PASSWORD_FILE
  // Asks at the terminal; nullopt if the user gives up. Empty: there is no terminal.
  std::function<std::optional<security::secret_bytes>(const std::string& question)> ask{};
  std::istream* input = nullptr;  // the password is its next line; nullptr: it has the commands, or is a terminal
};

// Returns the file's first line, else a password typed twice, else the input's next line. Error: invalid_argument, which names
// the possible sources.
result<security::secret_bytes> new_password(const std::string& user, const password_sources& from);

// Takes about 0.3 s for a password. Errors: those of new_password; the password is too short.
result<made_login> make_login(const access_order& order, const password_sources& from);

}  // namespace kahuna::cli
