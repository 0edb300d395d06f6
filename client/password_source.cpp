#include "client/password_source.hpp"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "client/internal/password_prompt.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/security/scram.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::client {

namespace {

constexpr std::size_t password_bytes_max = 4096;

error wrong(const char* path, const char* what) {
  return {errc::invalid_argument,
          std::string("KAHUNA_PASSWORD_FILE: ") + path + what + "; name a file that contains only the password"};
}

// White space is a part of a password, but not of a secret.
std::optional<std::string> secret_on_first_line(std::string_view content) {
  const auto text = stripped(without_mark(content), " \t\r\n");
  const auto line = stripped(text.substr(0, text.find('\n')));
  return security::is_secret(line) ? std::optional(std::string(line)) : std::nullopt;
}

}  // namespace

result<std::string> read_password() {
  const char* path = std::getenv("KAHUNA_PASSWORD_FILE");
  if (path == nullptr || *path == '\0') {
    const char* given = std::getenv("KAHUNA_PASSWORD");
    return std::string(given != nullptr ? given : "");
  }
  // "e": programs started meanwhile do not inherit it.
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path, "rbe"), &std::fclose);
  if (file == nullptr) return wrong(path, " can't be read");
  std::string password(password_bytes_max, '\0');
  password.resize(std::fread(password.data(), 1, password.size(), file.get()));
  if (std::ferror(file.get()) != 0) return wrong(path, " can't be read");
  if (password.size() == password_bytes_max) return wrong(path, " is too long");
  if (!is_utf8_text(password))
    return error{errc::invalid_argument, std::string("KAHUNA_PASSWORD_FILE: ") + path + not_utf8_text};
  if (auto secret = secret_on_first_line(password)) return std::move(*secret);
  if (password.ends_with('\n')) password.pop_back();
  if (password.ends_with('\r')) password.pop_back();
  if (password.empty()) return wrong(path, " is empty");
  return password;
}

result<std::string> login_password(const std::string& user) {
  auto found = read_password();
  if (!found || !found->empty()) return found;
  if (::isatty(STDIN_FILENO) == 0)
    return error{errc::invalid_argument, "there is no terminal to ask for the password of " + user +
                                             "; set KAHUNA_PASSWORD_FILE to the name of a file that contains it"};
  const auto typed = ask_secretly("password of " + user + ": ");
  if (typed && typed->size() > 0) return std::string(typed->view());
  return error{errc::invalid_argument, "no password was given"};
}

}  // namespace kahuna::client
