#include "cli/password_prompt.hpp"

#include <fstream>
#include <utility>

#include "core/base/text/utf8.hpp"

namespace kahuna::cli {

using security::secret_bytes;

namespace {

// `origin` names the text's source in errors.
result<secret_bytes> first_line(std::string_view text, const std::string& origin) {
  auto line = without_mark(text.substr(0, text.find('\n')));
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (line.size() > password_bytes_max)
    return error{errc::invalid_argument, origin + " has a password of more than " + std::to_string(password_bytes_max) +
                                             " bytes; choose a shorter one"};
  if (!is_utf8_text(line)) return error{errc::invalid_argument, origin + not_utf8_text};
  if (line.contains('\r')) return error{errc::invalid_argument, origin + ends_lines_with_cr};
  if (line.empty()) return error{errc::invalid_argument, origin + " has no password; write it on the first line"};
  return secret_bytes::copy_of(line);
}

}  // namespace

result<secret_bytes> read_secret_line(std::istream& input, const std::string& origin) {
  using traits = std::char_traits<char>;
  // Has room for a byte-order mark, a carriage return, and one byte that shows a longer line.
  secret_bytes line(password_bytes_max + 5);
  std::size_t size = 0;
  auto* buffer = input.rdbuf();
  for (auto next = buffer->sbumpc(); !traits::eq_int_type(next, traits::eof()); next = buffer->sbumpc()) {
    const char c = traits::to_char_type(next);
    if (c == '\n') break;
    line.data()[size++] = c;
    if (size == line.size()) break;
  }
  return first_line(line.view().substr(0, size), origin);
}

result<secret_bytes> new_password(const std::string& user, const password_sources& from) {
  if (from.file != nullptr && *from.file != '\0') {
    std::ifstream file(from.file, std::ios::binary);
    const std::string origin = std::string("the file of KAHUNA_NEW_PASSWORD_FILE, ") + from.file + ",";
    if (!file) return error{errc::invalid_argument, origin + " cannot be read; check that it exists and that you may read it"};
    return read_secret_line(file, origin);
  }
  if (from.ask) {
    auto first = from.ask("new password of " + user + ": ");
    if (!first) return error{errc::invalid_argument, "no password was given, and nothing was changed"};
    const auto second = from.ask("the same again: ");
    if (!second || !(*first == *second))
      return error{errc::invalid_argument, "the two passwords differ, and nothing was changed; try again"};
    return std::move(*first);
  }
  if (from.input != nullptr) return read_secret_line(*from.input, "standard input");
  return error{errc::invalid_argument,
               "standard input contains the commands, not the password; name a file with it in KAHUNA_NEW_PASSWORD_FILE"};
}

result<made_login> make_login(const access_order& order, const password_sources& from) {
  if (order.login == new_login::secret) return login_for(order, {});
  const auto password = new_password(order.name, from);
  return password ? login_for(order, password->view()) : result<made_login>(password.error());
}

}  // namespace kahuna::cli
