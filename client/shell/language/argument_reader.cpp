#include "client/shell/language/argument_reader.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <system_error>
#include <utility>

#include "client/shell/output/output.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::shell {

namespace {

// Unix time in seconds, as printed by `date +%s`, is above this; as milliseconds it would mean 1970.
constexpr std::int64_t seconds_from = 1'000'000'000;
constexpr std::int64_t seconds_to = 100'000'000'000;

bool is_whole_number(std::string_view text) { return text.find_first_not_of("-0123456789") == std::string_view::npos; }

// Whether the number is a Unix time within a year from now, in milliseconds or in seconds. A round duration is not.
bool is_near_now(std::int64_t number, std::uint64_t now_ms) {
  constexpr std::int64_t year_ms = std::int64_t{365} * 86'400'000;
  const auto is_near = [&](std::int64_t unit_ms) {
    return std::abs(number - static_cast<std::int64_t>(now_ms) / unit_ms) < year_ms / unit_ms;
  };
  return number > 0 && now_ms > 2 * year_ms && (is_near(1) || (is_near(1000) && number % 3'600'000 != 0));
}

std::string range_of(std::int64_t low, std::int64_t high) {
  return " is out of range; it must be " + std::to_string(low) + " to " + std::to_string(high);
}

}  // namespace

bool is_before_2000(const moment& when) {
  constexpr std::uint64_t year_2000_ms = 946'684'800'000;
  return !when.is_now && when.stamp < kv::moment_of(year_2000_ms);
}

bool is_time_with_unit(std::string_view text) { return parse_duration_ms(text) && !is_whole_number(text); }

argument_reader::argument_reader(std::string_view line, std::uint64_t now_ms, line_author author)
    : now_ms_(now_ms), author_(author), lexer_(line), before_(lexer_), here_(lexer_.next()) {}

bool argument_reader::is_keyword(std::string_view keyword) const {
  return here_.kind == token_kind::word && here_.text.size() == keyword.size() && to_lower(here_.text) == keyword;
}

void argument_reader::advance() {
  before_ = lexer_;
  here_ = lexer_.next();
}

token argument_reader::next() const {
  auto ahead = lexer_;
  return ahead.next();
}

bool argument_reader::skip(std::string_view keyword) {
  if (!is_keyword(keyword)) return false;
  advance();
  return true;
}

bool argument_reader::take_equals() {
  if (here_.kind != token_kind::equals) return fail_expecting("=");
  advance();
  return true;
}

bool argument_reader::take_text(std::string_view what, std::string& text) {
  if (!is_text()) return fail_expecting(what);
  text = std::move(here_.text);
  advance();
  return true;
}

bool argument_reader::take_raw(std::string_view what, std::string& text) {
  if (is_at_end()) return fail_expecting(what);
  auto found = before_.raw_word();
  if (found.kind == token_kind::bad) return fail(found.column, std::move(found.text));
  text = std::move(found.text);
  lexer_ = before_;
  advance();
  return true;
}

bool argument_reader::take_number(std::string_view what, std::int64_t& number, std::int64_t low, std::int64_t high) {
  if (here_.kind != token_kind::word) return fail_expecting(what);
  const auto& text = here_.text;
  const auto* end = text.data() + text.size();
  const auto [stop, code] = std::from_chars(text.data(), end, number);
  if (stop != end || code == std::errc::invalid_argument) return fail_expecting(what);
  if (code == std::errc::result_out_of_range || number < low || number > high)
    return fail(here_.column, "number " + shown(text) + range_of(low, high));
  advance();
  return true;
}

bool argument_reader::is_unit_next() const {
  if (here_.kind != token_kind::word) return false;
  const auto after = next();
  return after.kind == token_kind::word && is_time_in_two_words(here_.text, after.text);
}

std::string argument_reader::time_text() const {
  if (!is_text()) return {};
  return is_unit_next() ? here_.text + ' ' + next().text : here_.text;
}

void argument_reader::skip_time() {
  if (is_unit_next()) advance();
  advance();
}

bool argument_reader::fail_expecting_time(std::string_view what) {
  const auto text = time_text();
  const auto advice = advice_on_time(text);
  if (advice.empty() || is_text_hidden_) return fail_expecting(what);
  return fail(here_.column, "expected " + std::string(what) + ", found " + shown(text) + advice);
}

bool argument_reader::take_time(std::string_view what, std::int64_t& ms, std::int64_t low, std::int64_t high) {
  const auto text = time_text();
  if (const auto why = author_ == line_author::person ? why_unit_is_needed(text) : std::nullopt)
    return fail(here_.column, "the time " + text + ' ' + *why);
  if (author_ == line_author::person && is_near_now(parse_whole<std::int64_t>(text).value_or(0), now_ms_))
    return fail(here_.column, text + " looks like a Unix time; give the time from now with its unit, such as 60s");
  if (is_whole_number(text)) return take_number(what, ms, low, high);
  const auto parsed = parse_duration_ms(text);
  if (!parsed) return fail_expecting_time(what);
  if (*parsed < low || *parsed > high) return fail(here_.column, shown(text) + range_of(low, high) + " ms");
  ms = *parsed;
  skip_time();
  return true;
}

bool argument_reader::take_moment(moment& when) {
  constexpr std::string_view form = "a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp";
  when = {{}, skip("now")};
  if (when.is_now) return true;
  const auto column = here_.column;
  if (const auto date_ms = is_text() ? parse_date_ms(here_.text) : std::nullopt) {
    when.stamp = kv::moment_of(*date_ms);
    advance();
    return true;
  }
  const bool is_word = here_.kind == token_kind::word;
  const auto ago = time_text();
  if (const auto ago_ms = !is_whole_number(ago) ? parse_duration_ms(ago) : std::nullopt) {
    // "-5m" means the same.
    const auto ms = static_cast<std::uint64_t>(*ago_ms < 0 ? -*ago_ms : *ago_ms);
    if (ms >= now_ms_) return fail(column, shown(ago) + " ago is before 1970; give a shorter time");
    when.stamp = kv::moment_of(now_ms_ - ms);
    skip_time();
    return true;
  }
  if (!advice_on_time(ago).empty()) return fail_expecting_time(form);
  if (is_word && std::count(here_.text.begin(), here_.text.end(), '-') == 2)
    return fail_expecting(form, "; a date ends with its zone: Z, or in quotes +01:00");
  std::int64_t number = 0;
  if (!take_number(form, number, 0)) return false;
  if (number >= seconds_from && number < seconds_to) {
    const auto digits = std::to_string(number);
    return fail(column, digits + " looks like Unix time in seconds; give milliseconds, " + digits + "000");
  }
  when.stamp = kv::moment_of(static_cast<std::uint64_t>(number));
  return true;
}

bool argument_reader::fail(std::size_t column, std::string message) {
  failure_ = {column, std::move(message)};
  return false;
}

bool argument_reader::fail_expecting(std::string_view what, std::string_view hint) {
  auto message = "expected " + std::string(what);
  if (is_text_hidden_ && (is_text() || here_.kind == token_kind::bad))
    return fail(here_.column, message + "; passwords are asked for separately, and are never part of a command");
  switch (here_.kind) {
    case token_kind::bad:
      return fail(here_.column, here_.text);
    case token_kind::word:
      return fail(here_.column, message + ", found " + shown(here_.text) + std::string(hint));
    case token_kind::quoted:
      return fail(here_.column, message + ", found quoted text");
    case token_kind::equals:
      return fail(here_.column, message + ", found =");
    case token_kind::end:
      break;
  }
  return fail(here_.column, message + ", found end of line");
}

std::string one_of(const std::vector<std::string_view>& words) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (i > 0) text += i + 1 == words.size() ? " or " : ", ";
    text += words[i];
  }
  return text;
}

}  // namespace kahuna::shell
