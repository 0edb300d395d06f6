#include "client/shell/language/command_lexer.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "core/base/text/hex.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::shell {

namespace {

// Unlike <cctype>, independent of the locale.
constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_bare(char c) {
  return is_letter(c) || is_digit(c) || c == '_' || c == '.' || c == '/' || c == ':' || c == '@' || c == '-';
}

// Non-ASCII code points that are not letters: blanks, punctuation and symbols. Words with them need quotes, since some look
// like parts of this language. Unlike <cwctype>, independent of the locale.
struct code_range {
  char32_t first;
  char32_t last;
};
constexpr std::array<code_range, 21> no_letters{{
    {0x80, 0xa9},     {0xab, 0xb4},     {0xb6, 0xb9},     {0xbb, 0xbf},     {0xd7, 0xd7},     {0xf7, 0xf7},
    {0x37e, 0x37e},   {0x61c, 0x61c},   {0x1680, 0x1680}, {0x180b, 0x180e}, {0x2000, 0x2bff}, {0x2e00, 0x2e7f},
    {0x3000, 0x3004}, {0x3008, 0x3030}, {0xe000, 0xf8ff}, {0xfe00, 0xfe6f}, {0xfeff, 0xff0f}, {0xff1a, 0xff20},
    {0xff3b, 0xff40}, {0xff5b, 0xff65}, {0xffe0, 0xffff},
}};
constexpr char32_t symbols_from = 0x1f000;  // pictograms, and unassigned code points
constexpr char32_t symbols_to = 0x1ffff;
constexpr char32_t letters_to = 0x3ffff;

// The length of the non-ASCII letter at the start, or 0.
std::size_t letter_bytes(std::string_view rest) {
  if (rest.empty() || static_cast<unsigned char>(rest.front()) < 0x80) return 0;
  const auto length = utf8_sequence_bytes(rest);
  if (length < 2) return 0;
  const auto code = first_code_point(rest.substr(0, length));
  if (code > letters_to || (code >= symbols_from && code <= symbols_to)) return 0;
  const bool is_none = std::any_of(no_letters.begin(), no_letters.end(),
                                   [code](const code_range& range) { return code >= range.first && code <= range.last; });
  return is_none ? 0 : length;
}

// The length of any character allowed in a bare word, or 0.
std::size_t bare_bytes(std::string_view rest) {
  if (rest.empty()) return 0;
  return is_bare(rest.front()) ? 1 : letter_bytes(rest);
}

// Reads the digits of an escape such as \xHH, which follow its letter.
std::optional<char16_t> hex_after_letter(std::string_view rest, std::size_t digits) {
  if (rest.size() <= digits) return std::nullopt;
  std::uint16_t number = 0;
  const auto* end = rest.data() + 1 + digits;
  return std::from_chars(rest.data() + 1, end, number, 16).ptr == end ? std::optional<char16_t>(number) : std::nullopt;
}

constexpr std::string_view no_end_of_quote = "the quote ";
constexpr std::string_view no_quote_end = " is not closed; add the closing quote, and write a line break in the text as \\n";

token bad(std::size_t at, std::string message) { return {token_kind::bad, std::move(message), at + 1}; }

// Characters that word processors, chats and web pages insert in place of those typed.
struct look_alike {
  std::string_view bytes;
  std::string_view message;
};
constexpr std::string_view typographic = "a typographic quote, which has no meaning here; write \" or '";
constexpr std::string_view odd_blank = "an unusual kind of blank, perhaps copied from a web page; type an ordinary one";
constexpr std::string_view odd_dash = "a typographic dash; write - or put the text in quotes";
constexpr std::string_view order_mark = "a byte-order mark; save the text without it";
constexpr std::array<look_alike, 19> look_alikes{{
    {"\xe2\x80\x98", typographic}, {"\xe2\x80\x99", typographic}, {"\xe2\x80\x9a", typographic}, {"\xe2\x80\x9b", typographic},
    {"\xe2\x80\x9c", typographic}, {"\xe2\x80\x9d", typographic}, {"\xe2\x80\x9e", typographic}, {"\xe2\x80\x9f", typographic},
    {"\xc2\xab", typographic},     {"\xc2\xbb", typographic},     {"\xc2\xb4", typographic},     {"\xc2\xa0", odd_blank},
    {"\xe2\x80\xaf", odd_blank},   {"\xe3\x80\x80", odd_blank},   {"\xe2\x80\x8b", odd_blank},   {"\xe2\x80\x93", odd_dash},
    {"\xe2\x80\x94", odd_dash},    {"\xe2\x88\x92", odd_dash},    {"\xef\xbb\xbf", order_mark},
}};

// Returns the non-ASCII letter at the start if messages can show it, else "".
std::string_view letter_at(std::string_view bytes) {
  // The first byte of some control characters.
  constexpr char latin_controls = '\xc2';
  const auto length = utf8_sequence_bytes(bytes);
  return length > 1 && bytes.front() != latin_controls ? bytes.substr(0, length) : std::string_view{};
}

// Returns the character of the escapes, and their length. As in JSON, characters above U+FFFF take two escapes. nullopt:
// invalid.
std::optional<std::pair<std::string, std::size_t>> read_unicode_escape(std::string_view rest) {
  constexpr std::size_t escape_bytes = 6;  // \uHHHH
  std::u16string units;
  for (; units.size() < 2 && rest.starts_with("\\u"); rest.remove_prefix(escape_bytes)) {
    const auto unit = hex_after_letter(rest.substr(1), 4);
    if (!unit) break;
    units += *unit;
    if (auto text = utf16_to_utf8(units)) return std::pair(std::move(*text), units.size() * escape_bytes);
  }
  return std::nullopt;
}

}  // namespace

std::string shown(char c) {
  if (c > ' ' && c <= '~') return {c};
  return "\\x" + to_hex({&c, 1});
}

std::string shown(std::string_view word) {
  constexpr std::size_t shown_bytes_max = 40;
  if (word.size() <= shown_bytes_max) return std::string(word);
  return std::string(word.substr(0, shown_bytes_max)) + "…";
}

bool is_bare_word(std::string_view text) {
  if (text.empty()) return false;
  while (const auto length = bare_bytes(text)) text.remove_prefix(length);
  return text.empty();
}

std::string quote(std::string_view text) {
  std::string written = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') written += '\\';
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte == 0x7f)
      append_hex_escape(written, c);
    else
      written += c;
  }
  return written + '"';
}

bool has_open_quote(std::string_view line) {
  lexer tokens(line);
  auto last = tokens.next();
  while (last.kind != token_kind::end && last.kind != token_kind::bad) last = tokens.next();
  return last.kind == token_kind::bad && last.text.starts_with(no_end_of_quote);
}

lexer::lexer(std::string_view line) : line_(line) {
  if (line_.ends_with('\r')) line_.remove_suffix(1);
}

token lexer::next() {
  while (!is_at_end() && is_blank(line_[at_])) ++at_;
  if (is_at_end()) return {token_kind::end, "", at_ + 1};
  const char c = line_[at_];
  if (c == '#') return comment();
  if (c == '=') return {token_kind::equals, "", ++at_};
  if (!is_quote(c) && bare_bytes(line_.substr(at_)) == 0) return unexpected();
  // `"a"b` and `a"b"` would be two arguments here, but look like one.
  if (at_ > 0 && is_quote(line_[at_ - 1])) return bad(at_, "expected a blank after the closing quote");
  const bool is_after_word = at_ > 0 && (is_bare(line_[at_ - 1]) || static_cast<unsigned char>(line_[at_ - 1]) >= 0x80);
  if (is_after_word) return bad(at_, "expected a blank before the quote");
  return is_quote(c) ? quoted() : word();
}

token lexer::raw_word() {
  while (!is_at_end() && is_blank(line_[at_])) ++at_;
  const auto first = at_;
  at_ = std::min(line_.find_first_of(" \t#", at_), line_.size());
  if (!is_at_end() && line_[at_] == '#') return bad(at_, "a # inside a word; put a blank before it to begin a comment");
  auto text = line_.substr(first, at_ - first);
  // Other languages end statements like this.
  const auto next = line_.find_first_not_of(" \t", at_);
  if (text.size() > 1 && text.ends_with(';') && (next == std::string_view::npos || line_[next] == '#')) text.remove_suffix(1);
  return {token_kind::word, std::string(text), first + 1};
}

// A file with only carriage returns is one line here: a comment at its start would hide the rest.
token lexer::comment() const {
  const auto end = line_.find('\r', at_);
  if (end != std::string_view::npos && line_.find_first_not_of("\r \t", end) != std::string_view::npos)
    return bad(end, "a carriage return inside a comment; save the file with line feeds at the ends of its lines");
  return {token_kind::end, "", at_ + 1};
}

token lexer::unexpected() const {
  const char c = line_[at_];
  const auto rest = line_.substr(at_);
  if (c == ';') {
    // Other languages end statements like this.
    const auto next = rest.find_first_not_of(" \t", 1);
    if (at_ > 0 && (next == std::string_view::npos || rest[next] == '#')) return {token_kind::end, "", at_ + 1};
    return bad(at_, at_ == 0 ? "a comment begins with #, not with ;"
                             : "a ; cannot separate commands; write one command per line, and put text with a ; in quotes");
  }
  if (c == '*')
    return bad(at_,
               "unexpected character *; write a prefix without it (keys app/, get by prefix app/, delete by prefix app/), "
               "or put a key or value with it in quotes");
  if (c == '\r') return bad(at_, "a carriage return inside the line; save the file with line feeds at the ends of its lines");
  for (const auto& known : look_alikes)
    if (rest.starts_with(known.bytes)) return bad(at_, std::string(known.message));
  if (c == '\x1b')
    return bad(at_, "an escape character, perhaps from coloured text of a terminal; copy the text without its colours");
  const auto letter = letter_at(rest);
  return bad(at_, "unexpected character " + (letter.empty() ? shown(c) : std::string(letter)) +
                      "; put a key or value with it in quotes");
}

token lexer::word() {
  const auto first = at_;
  while (const auto length = bare_bytes(line_.substr(at_))) at_ += length;
  // `delete user#42` would delete `user`.
  if (!is_at_end() && line_[at_] == '#')
    return bad(at_,
               "a # inside a word; put the word in quotes if the # belongs to it, or a blank before the # to begin a comment");
  return {token_kind::word, std::string(line_.substr(first, at_ - first)), first + 1};
}

token lexer::quoted() {
  const auto first = at_;
  const char quote = line_[at_++];
  token found{token_kind::quoted, "", first + 1};
  for (;;) {
    // Copies plain bytes in runs, since values may be long.
    const auto run = at_;
    while (!is_at_end() && line_[at_] != quote && line_[at_] != '\\') ++at_;
    found.text.append(line_.substr(run, at_ - run));
    if (is_at_end()) return bad(first, std::string(no_end_of_quote) + quote + std::string(no_quote_end));
    if (line_[at_] == quote) {
      ++at_;
      return found;
    }
    const auto rest = line_.substr(at_ + 1);
    if (rest.empty()) return bad(first, std::string(no_end_of_quote) + quote + std::string(no_quote_end));
    const char c = rest[0];
    std::size_t length = 2;
    if (c == 'n') {
      found.text += '\n';
    } else if (c == 't') {
      found.text += '\t';
    } else if (c == 'r') {
      found.text += '\r';
    } else if (c == 'b') {
      found.text += '\b';
    } else if (c == 'f') {
      found.text += '\f';
    } else if (c == '\\' || c == '/' || c == quote) {
      found.text += c;
    } else if (c == 'u') {
      const auto read = read_unicode_escape(line_.substr(at_));
      if (!read)
        return bad(
            at_, "expected four hexadecimal digits after \\u, and two such escapes for a character above \\uffff, as in JSON");
      found.text += read->first;
      length = read->second;
    } else if (c == 'x') {
      const auto byte = hex_after_letter(rest, 2);
      if (!byte) return bad(at_, "expected two hexadecimal digits after \\x");
      found.text += static_cast<char>(*byte);
      length = 4;
    } else {
      return bad(at_, "unknown escape \\" + shown(c) + "; there are \\n, \\t, \\r, \\\\, \\xHH, \\uHHHH and \\" + quote);
    }
    at_ += length;
  }
}

}  // namespace kahuna::shell
