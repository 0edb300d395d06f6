#include "cli/transfer/formats/env_keys.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "core/base/text/ascii.hpp"

namespace kahuna::cli::formats {

namespace {

bool begins_variable(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }

bool is_of_variable(char c) {
  return begins_variable(c) || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '/' ||
         static_cast<unsigned char>(c) >= 0x80;
}

std::optional<std::string_view> assigned_name(std::string_view line) {
  const auto equals = line.find('=');
  if (equals == std::string_view::npos) return std::nullopt;
  auto name = stripped(line.substr(0, equals));
  if (name.starts_with("export ") || name.starts_with("export\t")) name = stripped(name.substr(7));
  // Spaces and marks that cannot be seen would become a part of the key.
  for (const std::string_view hidden : {"\xc2\xa0", "\xe2\x80", "\xe3\x80\x80", "\xef\xbb\xbf"})
    if (name.contains(hidden)) return std::nullopt;
  return !name.empty() && std::all_of(name.begin(), name.end(), is_of_variable) ? std::optional(name) : std::nullopt;
}

// Whether the text has an escape of Java properties that a path of Windows is unlikely to have.
bool has_java_escape(std::string_view value) {
  for (auto at = value.find('\\'); at != std::string_view::npos; at = value.find('\\', at + 1)) {
    const auto rest = value.substr(at + 1, 5);
    if (rest.find_first_of(":=#! \\") == 0) return true;
    if (rest.size() == 5 && rest[0] == 'u' && rest.find_first_not_of("0123456789abcdefABCDEF", 1) == std::string_view::npos)
      return true;
  }
  return false;
}

// Whether a shell would see another NAME= in the text.
bool has_second_assignment(std::string_view value) {
  for (auto at = value.find_first_of(" \t;"); at != std::string_view::npos; at = value.find_first_of(" \t;", at + 1)) {
    auto end = at + 1;
    if (end == value.size() || !begins_variable(value[end])) continue;
    while (end < value.size() && is_of_variable(value[end])) ++end;
    if (end < value.size() && value[end] == '=') return true;
  }
  return false;
}

// Whether a line after the first is NAME=VALUE. The padding of base64, as in a certificate, does not count.
bool has_assignment_line(std::string_view text) {
  for (auto end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    text.remove_prefix(end + 1);
    const auto line = text.substr(0, text.find('\n'));
    if (is_assignment(line) && line.find_first_not_of('=', line.find('=')) != std::string_view::npos) return true;
  }
  return false;
}

class env_reader {
 public:
  env_reader(std::string_view text, const reading_options& options, bool is_guessed, found_keys& found)
      : text_(text), options_(options), is_guessed_(is_guessed), found_(found) {}

  void run() {
    for (; at_ < text_.size(); at_ += rest_of_line().size() + 1, ++line_) {
      const auto content = stripped(rest_of_line());
      if (!content.empty() && !content.starts_with('#')) read_assignment(content);
    }
  }

 private:
  std::string_view rest_of_line() const { return text_.substr(at_, text_.find('\n', at_) - at_); }

  void remark(std::string_view kind, std::string_view text) {
    if (!is_left_out_) found_.remark(kind, line_, text);
  }

  void read_assignment(std::string_view content) {
    const auto name = assigned_name(content);
    if (!name && content.starts_with('['))
      throw file_mistake{line_, "a section, as in INI or TOML, which import does not read; " + std::string(whole_value_advice)};
    if (!name)
      throw file_mistake{line_,
                         "the line is not NAME=VALUE, with a name of letters, digits and _ . - /; if it is a title, put # "
                         "before it, and if it continues a value, put that value in quotes"};
    const auto first_line = line_;
    is_left_out_ = options_.left_out.contains(std::string(*name));
    at_ = text_.find('=', at_) + 1;
    const auto content_of_value = stripped(rest_of_line());
    auto value = content_of_value.starts_with('"') || content_of_value.starts_with('\'') ? read_in_quotes() : read_bare();
    if (!is_left_out_) found_.add(std::string(*name), std::move(value), first_line);
  }

  std::string read_bare() {
    auto value = rest_of_line();
    if (const auto comment = std::min(value.find(" #"), value.find("\t#")); comment != std::string_view::npos) {
      value = value.substr(0, comment);
      remark("comment", "a # after a space begins a comment; if it belongs to the value, put the value in quotes");
    }
    for (std::size_t i = 0; i < value.size(); ++i) check_variable(at_ + i);
    if (value.contains('#'))
      remark(
          "hash",
          "the # is stored as a part of the value, but Node's dotenv takes it for a comment; put the value in single quotes");
    const auto written = value;
    value = stripped(value);
    if (value.ends_with('\\'))
      throw file_mistake{
          line_, "the value ends with a backslash, which may or may not continue the line; put the value in single quotes"};
    if (value.starts_with('`'))
      throw file_mistake{
          line_, "the value begins with a backquote, which may be a quote or a command; put the value in single quotes"};
    if (value.starts_with("“") || value.starts_with("‘") || value.starts_with("„"))
      throw file_mistake{line_, "the value begins with a typographic quote; put the value in straight quotes"};
    if (!is_left_out_) check_other_formats(written);
    return std::string(value);
  }

  void check_other_formats(std::string_view value) {
    const auto has = [&](std::string_view part) { return value.contains(part); };
    if (has_java_escape(value))
      doubt("java", "the value has a backslash escape as in Java properties, which import does not read");
    else if (has("\\n") || has("\\r") || has("\\t"))
      remark("backslash",
             "without quotes, \\n, \\r and \\t are stored as they are written; for line breaks and tabs, put the value in "
             "double quotes");
    if (has(" ;") || has("\t;"))
      doubt("ini", "the value has a ; after a space like a comment in INI, which import does not read");
    if (has_second_assignment(value))
      remark(
          "assignments",
          "the value contains another NAME=, which is stored as a part of it; if that is a variable, write it on its own line");
  }

  void doubt(std::string_view kind, const std::string& cause) {
    if (is_guessed_)
      throw file_mistake{line_,
                         cause + "; convert the file to JSON, or to store such values as they are written, add: format env"};
    remark(kind, cause + "; it is stored as it is written");
  }

  std::string read_in_quotes() {
    const auto opening = text_.find_first_of("\"'", at_);
    const char quote = text_[opening];
    const auto first_line = line_;
    std::string value;
    for (at_ = opening + 1; at_ < text_.size() && text_[at_] != quote; ++at_) {
      if (text_[at_] == '\n') ++line_;
      if (quote == '"') check_variable(at_);
      if (quote == '\'' && text_.substr(at_, 2) == "\\\\")
        remark("backslashes",
               "in single quotes, \\\\ is stored as two backslashes, but python-dotenv takes it for one; check the value");
      value += quote == '"' && text_[at_] == '\\' && at_ + 1 < text_.size() ? read_escape() : text_[at_];
    }
    if (at_ == text_.size()) throw mistake_at(text_, opening, std::string(unclosed_quote));
    // Also for a variable that is left out, because it would take the others with it.
    if (has_assignment_line(text_.substr(opening, at_ - opening)))
      found_.doubt(first_line,
                   "the value in quotes includes later lines that look like variables; if they are, close the quote in the "
                   "line where it begins");
    ++at_;
    if (const auto rest = stripped(rest_of_line()); !rest.empty() && !rest.starts_with('#'))
      throw mistake_at(text_, opening,
                       "text follows the closing quote of this value; put the whole value in double quotes, and write \\\" for "
                       "a double quote in it");
    return value;
  }

  char read_escape() {
    constexpr std::string_view written = "nrt\"\\$";
    constexpr std::string_view meant = "\n\r\t\"\\$";
    const auto which = written.find(text_[at_ + 1]);
    if (which == std::string_view::npos && is_left_out_) return '\\';
    if (which == std::string_view::npos)
      throw mistake_at(text_, at_, "the backslash begins no known escape; write \\\\ for each backslash");
    if (which < 3)
      remark("escape", "in double quotes, \\n, \\r and \\t stand for line breaks and tabs; to keep a backslash, write \\\\");
    else
      remark("dropped backslash",
             "in double quotes, \\\", \\\\ and \\$ are stored without the first backslash, but some dotenv "
             "libraries keep it; put the value in single quotes");
    ++at_;
    return meant[which];
  }

  void check_variable(std::size_t at) {
    if (text_[at] != '$' || options_.is_literal || is_left_out_ || at + 1 == text_.size()) return;
    const char next = text_[at + 1];
    if (next == '$')
      remark("dollars", "$$ is stored as it is written, but Docker Compose takes it for one $; put the value in single quotes");
    if (begins_variable(next) || next == '{' || next == '(')
      throw mistake_at(text_, at,
                       "the $ begins a variable, which import does not expand; write its value instead, or to keep the $ and "
                       "what follows it, add: literal");
  }

  std::string_view text_;
  const reading_options& options_;
  bool is_guessed_;
  found_keys& found_;
  std::size_t at_ = 0;
  std::uint64_t line_ = 1;
  bool is_left_out_ = false;  // the present variable
};

}  // namespace

bool is_assignment(std::string_view line) { return assigned_name(line).has_value(); }

void read_env(std::string_view text, const reading_options& options, bool is_guessed, found_keys& found) {
  env_reader(text, options, is_guessed, found).run();
}

}  // namespace kahuna::cli::formats
