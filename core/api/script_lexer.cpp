#include "core/api/script_lexer.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "core/base/text/units.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::kv {

namespace {

constexpr bool is_script_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_script_hex_digit(char c) { return is_script_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f'); }
constexpr bool is_script_letter(char c) { return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_'; }

constexpr auto is_script_name_byte = [] {
  std::array<bool, 256> table{};
  for (char c = 0; c < 0x7F; ++c) table[c] = is_script_letter(c) || is_script_digit(c);
  return table;
}();

// A word of at most eight letters as one number, whatever their case.
constexpr std::uint64_t packed_word(std::string_view word) {
  std::uint64_t packed = 0;
  for (const char c : word) packed = packed << 8 | static_cast<unsigned char>(c | 0x20);
  return packed;
}

struct script_keyword {
  constexpr script_keyword() = default;
  constexpr script_keyword(std::string_view word, script_token_kind its_kind, durability its_space = durability::persistent)
      : packed(packed_word(word)), kind(its_kind), space(its_space) {}

  // An empty slot has only zeros. GCC 14.2 loses other defaults in a table that is filled at compile time.
  std::uint64_t packed = 0;
  script_token_kind kind{};
  durability space{};
};

// A hash table with linear probing.
using script_keyword_table = std::array<script_keyword, 256>;

// The slot of this word, or else an empty one.
constexpr std::uint8_t slot_of_word(const script_keyword_table& table, std::uint64_t packed) {
  auto slot = static_cast<std::uint8_t>(packed * 0x9E3779B97F4A7C15 >> 56);
  while (table[slot].packed != packed && table[slot].packed != 0) ++slot;
  return slot;
}

constexpr auto script_keywords = [] {
  using enum script_token_kind;
  constexpr auto ephemeral = durability::ephemeral;
  // clang-format off
  const auto all = std::to_array<script_keyword>({
      {"get", get}, {"eget", get, ephemeral}, {"exists", exists}, {"eexists", exists, ephemeral},
      {"scan", scan}, {"escan", scan, ephemeral}, {"set", set}, {"eset", set, ephemeral},
      {"delete", delete_word}, {"edelete", delete_word, ephemeral}, {"del", delete_word}, {"edel", delete_word, ephemeral},
      {"extend", extend}, {"eextend", extend, ephemeral},
      {"true", true_word}, {"false", false_word}, {"null", null_word}, {"let", let}, {"if", if_word}, {"for", for_word},
      {"switch", switch_word}, {"return", return_word}, {"throw", throw_word}, {"commit", commit}, {"rollback", rollback},
      {"begin", begin}, {"end", end}, {"then", then}, {"else", else_word}, {"in", in}, {"do", do_word}, {"case", case_word},
      {"nx", nx}, {"xx", xx}, {"norev", norev}, {"ex", ex}, {"cmp", cmp}, {"cmprev", cmprev}, {"at", at}, {"as", as}, {"of", of},
      {"by", by}, {"bucket", bucket}, {"prefix", prefix}, {"found", found}, {"deleted", deleted}, {"extended", extended},
      {"sleep", sleep}, {"not", not_word},
      {"add", add}, {"eadd", add, ephemeral}, {"require", require}, {"strict", strict}, {"keepttl", keepttl}, {"after", after},
      {"before", before}, {"reverse", reverse}, {"limit", limit}});
  // clang-format on
  script_keyword_table table{};
  for (const auto& keyword : all) table[slot_of_word(table, keyword.packed)] = keyword;
  return table;
}();

// Released scripts may use these words as names, so they are keywords only where no name can stand.
constexpr bool is_unreserved(script_token_kind kind) {
  using enum script_token_kind;
  return kind == add || kind == require || (kind >= strict && kind <= limit);
}

// Whether a key, a variable or an operand follows such a token.
constexpr bool precedes_name(script_token_kind kind) {
  using enum script_token_kind;
  if (kind >= open_parenthesis) return kind != close_parenthesis && kind != close_bracket;
  constexpr std::array complete{commit, rollback, begin, end,     then,     else_word, do_word, nx,
                                xx,     norev,    found, deleted, extended, strict,    keepttl, reverse};
  return kind >= let && std::ranges::find(complete, kind) == complete.end();
}

struct script_escape {
  std::size_t size = 0;  // in the text; 0: it is malformed
  std::uint32_t code = 0;
  bool is_unicode = false;  // otherwise `code` is a byte
};

// Reads the escape whose backslash and letter are followed by this many hexadecimal digits.
script_escape hex_escape_at(std::string_view text, std::size_t digits) {
  if (text.size() < 2 + digits) return {};
  script_escape read{.size = 2 + digits, .is_unicode = digits > 2};
  const auto* end = text.data() + read.size;
  return std::from_chars(text.data() + 2, end, read.code, 16).ptr == end ? read : script_escape{};
}

// `text` begins with a backslash.
script_escape escape_at(std::string_view text) {
  if (text.size() < 2) return {};
  constexpr std::string_view letters = "abfnrtv\\'\"`?", meanings = "\a\b\f\n\r\t\v\\'\"`?";
  if (const auto index = letters.find(text[1]); index != std::string_view::npos)
    return {.size = 2, .code = static_cast<std::uint32_t>(meanings[index])};
  if (text[1] == 'x') return hex_escape_at(text, 2);
  if (text[1] != 'u' && text[1] != 'U') {
    std::uint8_t byte = 0;
    const auto read = std::from_chars(text.data() + 1, text.data() + std::min<std::size_t>(text.size(), 4), byte, 8);
    if (read.ec != std::errc{}) return {};
    return {.size = static_cast<std::size_t>(read.ptr - text.data()), .code = byte};
  }
  const auto first = hex_escape_at(text, text[1] == 'u' ? 4 : 8);
  if (first.code > 0x10FFFF) return {};
  if (first.code < 0xD800 || first.code > 0xDFFF) return first;
  // A surrogate pair, as JSON and C# write it.
  if (first.code > 0xDBFF || !text.substr(first.size).starts_with("\\u")) return {};
  const auto second = hex_escape_at(text.substr(first.size), 4);
  if (second.code < 0xDC00 || second.code > 0xDFFF) return {};
  return {first.size + second.size, 0x10000 + ((first.code - 0xD800) << 10) + (second.code - 0xDC00), true};
}

}  // namespace

std::size_t append_script_escape(std::string& to, std::string_view text) {
  const auto escape = escape_at(text);
  if (escape.size == 0) return 0;
  if (escape.is_unicode)
    append_utf8(to, escape.code);
  else
    to += static_cast<char>(escape.code);
  return escape.size;
}

script_lexer::script_lexer(std::string_view text) : text_(text), offset_(text.size() - without_mark(text).size()) {}

script_token script_lexer::next() {
  using enum script_token_kind;
  const auto token = read();
  const bool is_question = token.kind == set && last_ == not_word;
  is_name_due_ = is_value_due_ || (precedes_name(token.kind) && !is_question);
  is_value_due_ = (token.kind == set && !is_question) || token.kind == extend || token.kind == add || token.kind == require;
  last_ = token.kind;
  return token;
}

script_token script_lexer::read() {
  skip_blanks_and_comments();
  if (offset_ == text_.size()) return take(script_token_kind::end_of_text, offset_);
  const char first = text_[offset_];
  if (is_script_letter(first)) return take_word();
  if (is_script_digit(first)) return take_number();
  if (first == '\'' || first == '"' || first == '`') return take_quoted();
  if (first != '@') return take_operator();
  const auto end = end_of_name(offset_ + 1);
  return end > offset_ + 1 ? take(script_token_kind::parameter, end) : refuse(offset_, "expected a parameter's name after @");
}

std::string_view script_lexer::content_of(script_token token, std::string& unescaped) const {
  const auto spelling = spelling_of(token);
  if (token.kind == script_token_kind::parameter) return spelling.substr(1);
  if (token.kind != script_token_kind::string) return spelling.starts_with('`') ? spelling.substr(1, token.size - 2) : spelling;
  auto rest = spelling.substr(1, token.size - 2);
  auto backslash = rest.find('\\');
  if (backslash == std::string_view::npos) return rest;
  unescaped.clear();
  for (; backslash != std::string_view::npos; backslash = rest.find('\\')) {
    unescaped.append(rest.substr(0, backslash));
    rest.remove_prefix(backslash + append_script_escape(unescaped, rest.substr(backslash)));
  }
  return unescaped.append(rest);
}

std::optional<std::uint64_t> script_lexer::magnitude_of(script_token token) const {
  const auto digits = spelling_of(token);
  const bool is_hex = digits.size() > 2 && (digits[1] | 0x20) == 'x';
  if (!is_hex && !is_script_digit(digits.back())) return parse_duration_ms(digits);
  std::uint64_t magnitude = 0;
  const auto read =
      std::from_chars(digits.data() + (is_hex ? 2 : 0), digits.data() + digits.size(), magnitude, is_hex ? 16 : 10);
  return read.ec == std::errc{} ? std::optional(magnitude) : std::nullopt;
}

script_token script_lexer::take(script_token_kind kind, std::size_t end, durability space) {
  const script_token token{kind, space, static_cast<std::uint32_t>(offset_), static_cast<std::uint32_t>(end - offset_)};
  offset_ = end;
  return token;
}

script_token script_lexer::refuse(std::size_t offset, std::string_view complaint) {
  complaint_ = complaint;
  return {script_token_kind::wrong, durability::persistent, static_cast<std::uint32_t>(offset), 1};
}

void script_lexer::skip_blanks_and_comments() {
  while (true) {
    const char c = at(offset_);
    if (c == '#')
      offset_ = std::min(text_.find('\n', offset_), text_.size());
    else if (c == ' ' || (c >= '\t' && c <= '\r'))
      ++offset_;
    else
      return;
  }
}

std::size_t script_lexer::end_of_name(std::size_t offset) const {
  while (is_script_name_byte[static_cast<unsigned char>(at(offset))]) ++offset;
  return offset;
}

script_token script_lexer::take_word() {
  const auto end = end_of_name(offset_);
  if (end - offset_ > sizeof(std::uint64_t)) return take(script_token_kind::name, end);
  const auto& found = script_keywords[slot_of_word(script_keywords, packed_word(text_.substr(offset_, end - offset_)))];
  const bool is_name = found.packed == 0 || (is_name_due_ && is_unreserved(found.kind));
  return is_name ? take(script_token_kind::name, end) : take(found.kind, end, found.space);
}

script_token script_lexer::take_number() {
  auto kind = script_token_kind::integer;
  auto end = offset_;
  const auto skip_digits = [&](std::size_t from) {
    for (end = from; is_script_digit(at(end));) ++end;
  };
  if (at(end) == '0' && (at(end + 1) | 0x20) == 'x' && is_script_hex_digit(at(end + 2))) {
    for (end += 2; is_script_hex_digit(at(end));) ++end;
  } else {
    skip_digits(end);
    // A digit must follow the point, because 1..3 is a range.
    if (at(end) == '.' && is_script_digit(at(end + 1))) {
      kind = script_token_kind::floating;
      skip_digits(end + 1);
    }
    const auto exponent = end + (at(end + 1) == '+' || at(end + 1) == '-' ? 2 : 1);
    if ((at(end) | 0x20) == 'e' && is_script_digit(at(exponent))) {
      kind = script_token_kind::floating;
      skip_digits(exponent);
    }
  }
  if (!is_script_letter(at(end))) return take(kind, end);
  const auto time = text_.substr(offset_, end_of_name(end) - offset_);
  if (parse_duration_ms(time)) return take(script_token_kind::integer, offset_ + time.size());
  if (!advice_on_time(time).empty())
    return refuse(end, "M, months and years are no units here; write min for minutes, or days as in 30d");
  return refuse(end, "a letter follows a number; expected a blank, an operator, or one of the units ms, s, m, h, d and w");
}

script_token script_lexer::take_quoted() {
  const char quote = text_[offset_];
  for (auto i = offset_ + 1; i < text_.size() && text_[i] != '\n';) {
    if (text_[i] == quote) return take(quote == '`' ? script_token_kind::name : script_token_kind::string, i + 1);
    const auto size = text_[i] == '\\' && quote != '`' ? escape_at(text_.substr(i)).size : 1;
    if (size == 0) return refuse(i, R"(the escape is not valid; expected one such as \n, \', \\, \x41 or \u00e9)");
    i += size;
  }
  return refuse(offset_, "the quote is not closed; expected the same quote again on this line");
}

script_token script_lexer::take_operator() {
  using kind = script_token_kind;
  const auto one = [&](kind found) { return take(found, offset_ + 1); };
  const auto two = [&](kind found) { return take(found, offset_ + 2); };
  const char second = at(offset_ + 1);
  // clang-format off
  switch (text_[offset_]) {
    case '(': return one(kind::open_parenthesis);
    case ')': return one(kind::close_parenthesis);
    case '[': return one(kind::open_bracket);
    case ']': return one(kind::close_bracket);
    case ',': return one(kind::comma);
    case '+': return one(kind::plus);
    case '-': return one(kind::minus);
    case '*': return one(kind::times);
    case '%': return one(kind::remainder);
    case '/': return second == '/' || second == '*' ? refuse(offset_, "this is not a comment; begin a comment with #") : one(kind::divide);
    case '=': return second == '=' ? two(kind::equal) : one(kind::assign);
    case '!': return second == '=' ? two(kind::unequal) : one(kind::not_word);
    case '<': return second == '=' ? two(kind::less_or_equal) : second == '>' ? two(kind::unequal) : one(kind::less);
    case '>': return second == '=' ? two(kind::greater_or_equal) : one(kind::greater);
    case '.': return second == '.' ? two(kind::range) : refuse(offset_, "a point stands alone; expected .. or a number such as 0.5");
    case '&': return second == '&' ? two(kind::logical_and) : refuse(offset_, "& is not an operator; expected &&");
    case '|': return second == '|' ? two(kind::logical_or) : refuse(offset_, "| is not an operator; expected ||");
    case ';': return refuse(offset_, "statements end without a semicolon; expected white space");
    default: return refuse(offset_, "this character is allowed only within quotes; expected a word, a number or an operator");
  }
  // clang-format on
}

}  // namespace kahuna::kv
