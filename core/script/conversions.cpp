#include "core/script/conversions.hpp"

#include <charconv>
#include <cmath>
#include <limits>

#include "core/base/text/hex.hpp"

namespace kahuna::script {

namespace {

// No float needs more, and the exact conversion of longer ones is slow.
constexpr std::size_t number_bytes_max = 400;

std::string_view text_of_number(const value& number, number_buffer& buffer) {
  auto* const begin = buffer.data();
  auto* const end = begin + buffer.size();
  if (number.is(script_type::integer)) return {begin, std::to_chars(begin, end, number.as_integer()).ptr};
  // A whole number is written in digits as far as `add` can read them.
  const auto size = std::abs(number.as_floating());
  const auto format = size == 0 || (size >= 1e-5 && size < 0x1p63) ? std::chars_format::fixed : std::chars_format::scientific;
  return {begin, std::to_chars(begin, end, number.as_floating(), format).ptr};
}

// Without the zeros at both ends.
std::string significant_digits(std::string_view number) {
  std::string digits;
  for (const char c : number.substr(0, number.find_first_of("eE")))
    if (c >= '1' - (digits.empty() ? 0 : 1) && c <= '9') digits += c;
  return digits.erase(digits.find_last_not_of('0') + 1);
}

bool has_only_digits(std::string_view number) { return number.find_first_of(".eE") == std::string_view::npos; }

// The digits of a whole number of more than 64 bits, without its sign; empty for any other value.
std::string_view long_digits_of(const value& given) {
  constexpr std::size_t digits_min = 19;
  if (!given.is(script_type::string)) return {};
  const auto text = given.as_string();
  if (text.size() < digits_min || text.size() > number_bytes_max) return {};
  const auto digits = text.substr(text[0] == '+' || text[0] == '-' ? 1 : 0);
  if (digits.find_first_not_of("0123456789") != std::string_view::npos) return {};
  const auto number = parse_number(text);
  return number && number->is(script_type::integer) ? std::string_view() : digits.substr(digits.find_first_not_of('0'));
}

struct whole_part {
  bool is_negative = false;
  std::string digits;
};

whole_part whole_part_of(meter& counted, std::string_view user, const value& given) {
  counted.count_work_on(8 * number_bytes_max);
  if (const auto digits = long_digits_of(given); !digits.empty()) return {given.as_string()[0] == '-', std::string(digits)};
  const auto number = exactly(number_for(counted, user, given));
  std::array<char, number_bytes_max> text{};
  auto* const end = std::to_chars(text.data(), text.data() + text.size(), std::abs(number), std::chars_format::fixed, 0).ptr;
  return {number < 0, std::string(text.data(), end)};
}

}  // namespace

std::string quoted(std::string_view text) {
  constexpr std::size_t shown_bytes_max = 40;
  std::string shown = "'";
  for (const char c : text.substr(0, shown_bytes_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte < 0x7F)
      shown += c;
    else
      append_hex_escape(shown, c);
  }
  return shown + (text.size() > shown_bytes_max ? "...'" : "'");
}

std::string described(const value& given) {
  number_buffer buffer;
  switch (given.type()) {
    case script_type::null:
      return "null";
    case script_type::boolean:
      return given.as_boolean() ? "true" : "false";
    case script_type::integer:
      return "the integer " + std::string(text_of_number(given, buffer));
    case script_type::floating:
      return "the float " + std::string(text_of_number(given, buffer));
    case script_type::string:
      return "the string " + script::quoted(given.as_string());
    case script_type::array:
      break;
  }
  return "an array";
}

void refuse(std::string_view user, std::string_view wanted, const value& given, std::string_view advice) {
  auto message = std::string(user) + " expects " + std::string(wanted) + ", not " + described(given);
  if (given.is(script_type::null) && given.source() != nullptr)
    message += "; the key " + script::quoted(given.source()->item.key) + " is absent, so compare its value with null first";
  if (!advice.empty()) message.append("; ").append(advice);
  fail(std::move(message));
}

std::optional<value> parse_number(std::string_view text) {
  if (text.empty() || text.size() > number_bytes_max) return std::nullopt;
  // from_chars() takes no plus sign, and would take "inf" and "nan".
  const auto digits = text.substr(text[0] == '+' || text[0] == '-' ? 1 : 0);
  if (digits.empty() || ((digits[0] < '0' || digits[0] > '9') && digits[0] != '.')) return std::nullopt;
  const auto* const begin = text[0] == '+' ? digits.data() : text.data();
  const auto* const end = text.data() + text.size();
  const auto is_all = [&](std::from_chars_result read) { return read.ec == std::errc{} && read.ptr == end; };
  if (std::int64_t integer = 0; is_all(std::from_chars(begin, end, integer))) return value::integer(integer);
  if (double floating = 0; is_all(std::from_chars(begin, end, floating))) return value::floating(floating);
  return std::nullopt;
}

bool has_lost_digits(std::string_view text, const value& number) {
  if (!number.is(script_type::floating) || std::abs(number.as_floating()) < 0x1p52) return false;
  number_buffer buffer;
  return has_only_digits(text) || significant_digits(text) != significant_digits(text_of_number(number, buffer));
}

std::partial_ordering order_of(meter& counted, std::string_view user, const value& left, const value& right) {
  if (long_digits_of(left).empty() && long_digits_of(right).empty()) {
    const auto a = number_for(counted, user, left);
    return exactly(a) <=> exactly(number_for(counted, user, right));
  }
  // Any number that comes close to such a one is whole too.
  const auto a = whole_part_of(counted, user, left);
  const auto b = whole_part_of(counted, user, right);
  if (a.is_negative != b.is_negative) return b.is_negative <=> a.is_negative;
  const auto by_size = a.digits.size() != b.digits.size() ? a.digits.size() <=> b.digits.size() : a.digits <=> b.digits;
  return a.is_negative ? 0 <=> by_size : by_size;
}

bool boolean_for(std::string_view user, const value& given) {
  if (!given.is(script_type::boolean))
    refuse(user, "a boolean", given, given.is(script_type::string) ? "compare it, or convert it with to_bool" : "");
  return given.as_boolean();
}

value number_for(meter& counted, std::string_view user, const value& given, std::string_view advice) {
  if (given.is(script_type::integer) || given.is(script_type::floating)) return given;
  auto number = given.is(script_type::string) ? parse_number(given.as_string()) : std::nullopt;
  if (!number) refuse(user, "a number", given, advice);
  if (has_lost_digits(given.as_string(), *number))
    refuse(user,
           has_only_digits(given.as_string()) ? "a number that fits into 64 bits" : "a number whose digits fit into a float",
           given, "use a larger unit, or round it with to_float");
  // Digits take longer than other bytes.
  counted.count_work_on(8 * given.as_string().size());
  return *std::move(number);
}

double float_for(std::string_view user, const value& number) {
  const auto nearest = static_cast<double>(exactly(number));
  if (nearest != exactly(number))
    fail(std::string(user) + " would round " + described(number) + " to a float; use only integers, or round it with to_float");
  return nearest;
}

std::int64_t integer_for(meter& counted, std::string_view user, const value& given) {
  const auto number = number_for(counted, user, given);
  if (number.is(script_type::integer)) return number.as_integer();
  const auto whole = truncated(number.as_floating());
  if (!whole || static_cast<double>(*whole) != number.as_floating()) refuse(user, "an integer", given);
  return *whole;
}

std::string_view string_for(std::string_view user, const value& given) {
  if (given.is(script_type::string)) return given.as_string();
  const bool needs_to_str = !given.is(script_type::null) && !given.is(script_type::array);
  refuse(user, "a string", given, needs_to_str ? "convert it with to_str" : "");
}

long double exactly(const value& number) {
  static_assert(std::numeric_limits<long double>::digits >= 64);
  return number.is(script_type::integer) ? static_cast<long double>(number.as_integer()) : number.as_floating();
}

std::optional<std::int64_t> truncated(double number) {
  return number > -0x1p63 && number < 0x1p63 ? std::optional(static_cast<std::int64_t>(number)) : std::nullopt;
}

std::string_view text_for(meter& counted, std::string_view user, const value& given, number_buffer& buffer) {
  if (given.is(script_type::array)) refuse(user, "a value that has a text, such as the result of to_json", given);
  if (given.is(script_type::null)) return {};
  if (given.is(script_type::boolean)) return given.as_boolean() ? "true" : "false";
  if (given.is(script_type::string)) return given.as_string();
  if (given.is(script_type::floating)) counted.count_steps(1);
  return text_of_number(given, buffer);
}

shared_bytes bytes_for(meter& counted, std::string_view user, const value& given) {
  number_buffer buffer;
  const auto text = text_for(counted, user, given, buffer);
  counted.count_work_on(text.size());
  return given.is(script_type::string) && given.source() != nullptr ? given.source()->item.value : shared_bytes::copy_of(text);
}

void check_text(doubts& noted, std::string_view user, const value& given) {
  if (!given.is(script_type::null)) return;
  const auto* source = given.source();
  noted.note(std::string(user) + " would take null for the empty text" +
             (source != nullptr ? ", since the key " + script::quoted(source->item.key) + " is absent" : "") +
             "; compare the value with null first");
}

}  // namespace kahuna::script
