#include "config/settings_file.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/text/ascii.hpp"
#include "core/base/text/misspelt_variables.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::config {

namespace {

constexpr std::string_view blanks = " \t";

// Also removes no-break blanks, as from web pages.
std::string_view trim(std::string_view s) {
  constexpr std::string_view no_break = "\xc2\xa0";
  for (;;) {
    const auto size = s.size();
    if (!s.empty() && blanks.find(s.front()) != std::string_view::npos) s.remove_prefix(1);
    if (!s.empty() && blanks.find(s.back()) != std::string_view::npos) s.remove_suffix(1);
    if (s.starts_with(no_break)) s.remove_prefix(no_break.size());
    if (s.ends_with(no_break)) s.remove_suffix(no_break.size());
    if (s.size() == size) return s;
  }
}

// An error message, if anything is wrong.
using complaint = std::optional<std::string>;

complaint take_quoted(std::string_view written, std::string& value) {
  const auto end = written.find(written.front(), 1);
  if (end == std::string_view::npos) return std::string("the quote ") + written.front() + " has no end";
  const auto rest = written.substr(end + 1);
  if (const auto more = trim(rest); !more.empty() && (more.front() != '#' || more.size() == rest.size()))
    return "the closing quote is followed by '" + std::string(more) + "'";
  value = written.substr(1, end - 1);
  return std::nullopt;
}

complaint take_value(std::string_view written, std::string& value) {
  if (written.starts_with('"') || written.starts_with('\'')) return take_quoted(written, value);
  for (const std::string_view quote :
       {"\xe2\x80\x98", "\xe2\x80\x99", "\xe2\x80\x9c", "\xe2\x80\x9d", "\xe2\x80\x9e", "\xc2\xab"})
    if (written.starts_with(quote)) return "the value begins with a typographic quote; write \"";
  for (std::size_t at = 0; at < written.size(); ++at)
    if (written[at] == '#' && (at == 0 || blanks.contains(written[at - 1]))) {
      written = trim(written.substr(0, at));
      break;
    }
  for (const std::string_view mark : {" ;", " //", " --"})
    if (written.contains(mark))
      return "a comment begins with #, not with" + std::string(mark) + "; put the value in quotes to keep all of it";
  if (written.ends_with(';') || written.ends_with(','))
    return "the value ends with '" + std::string(1, written.back()) +
           "'; leave that out, or put the value in quotes to keep all of it";
  value = written;
  return std::nullopt;
}

complaint take_line(std::string_view text, file_setting& into) {
  if (text.starts_with('[')) return "'" + std::string(text) + "': there are no sections; leave the line out";
  if (text.starts_with("//") || text.starts_with("--"))
    return "a comment begins with #, not with " + std::string(text.substr(0, 2));
  const auto equals = text.find('=');
  if (equals == std::string_view::npos) return "'" + std::string(text) + "' is not of the form 'name = value'";
  into.name = setting_of(trim(text.substr(0, equals)));
  into.written = trim(text.substr(equals + 1));
  return take_value(into.written, into.value);
}

}  // namespace

result<std::vector<file_setting>> parse_settings(std::string_view text, const std::string& path) {
  const auto wrong = [&](const std::string& message) { return error{errc::invalid_argument, message}; };
  if (!is_utf8_text(text)) return wrong(path + not_utf8_text);
  text = without_mark(text);
  std::vector<file_setting> found;
  for (int number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    const auto line = trim(stripped(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.contains('\r')) return wrong(path + ends_lines_with_cr);
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    file_setting setting{.name = {}, .value = {}, .written = {}, .line = number};
    if (const auto why = take_line(line, setting)) return wrong("line " + std::to_string(number) + " of " + path + ": " + *why);
    found.push_back(std::move(setting));
  }
  return found;
}

std::optional<std::string> line_of_setting(const std::string& name, const std::string& value) {
  for (const std::string quote : {"", "\"", "'"}) {
    auto line = name + " = " + quote + value + quote + '\n';
    const auto read = parse_settings(line, {});
    if (read && read->size() == 1 && read->front().value == value) return line;
  }
  return std::nullopt;
}

}  // namespace kahuna::config
