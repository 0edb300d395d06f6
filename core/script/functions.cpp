#include "core/script/functions.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>

#include "core/script/conversions.hpp"
#include "core/script/json_reading.hpp"
#include "core/script/operators.hpp"

namespace kahuna::script {

namespace {

value number_at(const call& c, std::size_t index) { return number_for(c.counted, c.name, c.arguments[index]); }
std::string_view string_at(const call& c, std::size_t index) { return string_for(c.name, c.arguments[index]); }
value integer_of(std::uint64_t number) { return value::integer(static_cast<std::int64_t>(number)); }

std::size_t count_at(const call& c, std::size_t index, std::string_view what, std::size_t max) {
  const auto number = integer_for(c.counted, c.name, c.arguments[index]);
  if (number < 0 || static_cast<std::size_t>(number) > max)
    refuse(c.name, std::string(what) + " from 0 to " + std::to_string(max), c.arguments[index]);
  return static_cast<std::size_t>(number);
}

// --- types

// Unlike arithmetic, a conversion also takes booleans and the empty string.
value converted_number(const call& c) {
  const auto& given = c.arguments[0];
  if (given.is(script_type::boolean)) return value::integer(given.as_boolean() ? 1 : 0);
  return given.is(script_type::string) && given.as_string().empty() ? value::integer(0) : number_at(c, 0);
}

call_result to_int(const call& c) {
  auto number = converted_number(c);
  if (number.is(script_type::integer)) return number;
  const auto whole = truncated(number.as_floating());
  if (!whole) refuse(c.name, "a number that fits into 64 bits", c.arguments[0]);
  return value::integer(*whole);
}

// Only this function rounds whole numbers.
call_result to_float(const call& c) {
  const auto& given = c.arguments[0];
  const auto parsed = given.is(script_type::string) ? parse_number(given.as_string()) : std::nullopt;
  if (parsed) c.counted.count_work_on(8 * given.as_string().size());
  return value::floating(static_cast<double>(exactly(parsed ? *parsed : converted_number(c))));
}

call_result to_str(const call& c) {
  const auto& given = c.arguments[0];
  if (given.is(script_type::string)) return given.substring(given.as_string());
  check_text(c.noted, c.name, given);
  number_buffer buffer;
  return value::string(c.counted, text_for(c.counted, c.name, given, buffer));
}

call_result to_bool(const call& c) {
  const auto& given = c.arguments[0];
  if (given.is(script_type::null) || given.is(script_type::array)) refuse(c.name, "a boolean, a number or a string", given);
  if (!given.is(script_type::string)) return value::boolean(exactly(converted_number(c)) != 0);
  const auto text = given.as_string();
  const auto is = [&](std::string_view word) {
    return std::ranges::equal(text, word, [](char a, char b) { return (a | 0x20) == b; });
  };
  if (is("true") || (c.noted.is_strict && text == "1")) return value::boolean(true);
  if (c.noted.is_strict && !is("false") && text != "0") refuse(c.name, "true, false, 1 or 0", given);
  return value::boolean(false);
}

call_result from_json(const call& c) {
  string_at(c, 0);
  for (const auto& step : c.arguments.subspan(1))
    if (!step.is(script_type::string) && (!step.is(script_type::integer) || step.as_integer() < 0))
      refuse(c.name, "the name of a field, or an index from 0", step);
  return start_json_reading(c.counted, c.arguments[0], c.arguments.subspan(1));
}

call_result to_json(const call& c) { return start_json(c.counted, c.arguments[0]); }

template <script_type Type>
call_result has_type(const call& c) {
  return value::boolean(c.arguments[0].is(Type));
}

// --- numbers

call_result absolute(const call& c) {
  const auto number = number_at(c, 0);
  return exactly(number) < 0 ? negated(c.counted, c.name, number) : number;
}

template <bool IsGreatest>
call_result extreme(const call& c) {
  const auto a = number_at(c, 0);
  const auto b = number_at(c, 1);
  return (IsGreatest ? exactly(b) > exactly(a) : exactly(b) < exactly(a)) ? b : a;
}

call_result power(const call& c) {
  const auto base = number_at(c, 0);
  const auto exponent = number_at(c, 1);
  const auto x = float_for(c.name, base);
  const auto y = float_for(c.name, exponent);
  auto result = value::floating(std::pow(x, y));
  if (!base.is(script_type::integer) || !exponent.is(script_type::integer) || x == 0) return result;
  // Factors of two cost no digits.
  const auto size = static_cast<std::uint64_t>(std::abs(x));
  if (std::pow(static_cast<double>(size >> std::countr_zero(size)), y) >= 0x1p53)
    c.noted.note("the result of pow has more digits than a float holds; to round it, convert an operand with to_float");
  return result;
}

template <bool IsUpwards>
call_result whole_number(const call& c) {
  auto number = number_at(c, 0);
  if (number.is(script_type::integer)) return number;
  return value::floating(IsUpwards ? std::ceil(number.as_floating()) : std::floor(number.as_floating()));
}

call_result rounded(const call& c) {
  auto number = number_at(c, 0);
  const auto digits = static_cast<int>(count_at(c, 1, "digits", 15));
  if (number.is(script_type::integer) || std::abs(number.as_floating()) >= 0x1p52) return number;
  // Printing rounds the exact value. Scaling by a power of ten would round twice.
  c.counted.count_steps(2);
  number_buffer text;
  const auto* end =
      std::to_chars(text.data(), text.data() + text.size(), number.as_floating(), std::chars_format::fixed, digits).ptr;
  double nearest = 0;
  std::from_chars(text.data(), end, nearest);
  return value::floating(nearest);
}

call_result nearly_equals(const call& c) {
  const auto a = exactly(number_at(c, 0));
  const auto b = exactly(number_at(c, 1));
  const auto tolerance = exactly(number_at(c, 2));
  if (tolerance < 0) refuse(c.name, "a tolerance of 0 or more", c.arguments[2]);
  return value::boolean(std::abs(a - b) <= tolerance);
}

call_result max_int(const call&) { return value::integer(std::numeric_limits<std::int64_t>::max()); }
call_result min_int(const call&) { return value::integer(std::numeric_limits<std::int64_t>::min()); }
call_result max_double(const call&) { return value::floating(std::numeric_limits<double>::max()); }
call_result min_double(const call&) { return value::floating(std::numeric_limits<double>::lowest()); }

// --- strings

void require_strings(const call& c) {
  for (const auto& argument : c.arguments) string_for(c.name, argument);
}

call_result concat(const call& c) {
  require_strings(c);
  return start_copy(c.counted, c.arguments, letter_case::unchanged);
}

template <letter_case Wanted>
call_result in_case(const call& c) {
  require_strings(c);
  return start_copy(c.counted, c.arguments, Wanted);
}

call_result length(const call& c) {
  if (c.arguments[0].is(script_type::array)) refuse(c.name, "a string", c.arguments[0], "use count for its elements");
  return integer_of(string_at(c, 0).size());
}

call_result trim(const call& c) {
  require_strings(c);
  return start_trim(c.counted, c.arguments[0]);
}

call_result split(const call& c) {
  require_strings(c);
  if (string_at(c, 1).empty()) refuse(c.name, "a separator that is not empty", c.arguments[1]);
  return start_split(c.counted, c.arguments[0], c.arguments[1]);
}

call_result substring(const call& c) {
  const auto text = string_at(c, 0);
  const auto start = count_at(c, 1, "a start", text.size());
  const auto size =
      c.arguments.size() == 3 ? count_at(c, 2, "a length", std::numeric_limits<std::int64_t>::max()) : text.size();
  return c.arguments[0].substring(text.substr(start, size));
}

call_result index_of(const call& c) {
  require_strings(c);
  if (string_at(c, 1).empty()) return value::integer(0);
  return start_search(c.counted, c.arguments[0], c.arguments[1]);
}

template <bool IsAtEnd>
call_result has_part(const call& c) {
  const auto text = string_at(c, 0);
  const auto part = string_at(c, 1);
  c.counted.count_work_on(std::min(text.size(), part.size()));
  return value::boolean(IsAtEnd ? text.ends_with(part) : text.starts_with(part));
}

// --- arrays, keys and time

const value& array_at(const call& c, std::size_t index) {
  if (!c.arguments[index].is(script_type::array)) refuse(c.name, "an array", c.arguments[index]);
  return c.arguments[index];
}

call_result element_count(const call& c) { return integer_of(array_at(c, 0).as_array().size()); }
call_result append(const call& c) { return start_append(c.counted, array_at(c, 0), c.arguments[1]); }
call_result contains(const call& c) { return start_membership(c.counted, c.noted, array_at(c, 0), c.arguments[1]); }

call_result key_of(const call& c) {
  const auto* source = c.arguments[0].source();
  if (source == nullptr) refuse(c.name, "a value that was read from a key", c.arguments[0]);
  c.counted.count_work_on(source->item.key.size());
  return value::string(c.counted, source->item.key);
}

call_result revision(const call& c) {
  const auto* source = c.arguments[0].source();
  return value::integer(source != nullptr ? source->item.revision : kv::no_revision);
}

call_result expires(const call& c) {
  const auto* source = c.arguments[0].source();
  return integer_of(source != nullptr ? source->item.expires_at_ms : 0);
}

call_result clock_ms(const call& c) { return integer_of(unix_ms(c.now)); }
call_result clock_counter(const call& c) { return integer_of(c.now - timestamp_at(unix_ms(c.now))); }

// An instruction counts them in one byte.
constexpr std::size_t arguments_max = 255;

constexpr auto all_functions = std::to_array<function>({
    {"abs", 1, 1, absolute},
    {"append", 2, 2, append},
    {"ceil", 1, 1, whole_number<true>},
    {"concat", 2, arguments_max, concat},
    {"contains", 2, 2, contains},
    {"count", 1, 1, element_count},
    {"current_time", 0, 0, clock_ms},
    {"ends_with", 2, 2, has_part<true>},
    {"expires", 1, 1, expires},
    {"floor", 1, 1, whole_number<false>},
    {"from_json", 1, arguments_max, from_json},
    {"hlc", 0, 0, clock_ms},
    {"hlc_counter", 0, 0, clock_counter},
    {"index_of", 2, 2, index_of},
    {"is_array", 1, 1, has_type<script_type::array>},
    {"is_bool", 1, 1, has_type<script_type::boolean>},
    {"is_boolean", 1, 1, has_type<script_type::boolean>},
    {"is_double", 1, 1, has_type<script_type::floating>},
    {"is_float", 1, 1, has_type<script_type::floating>},
    {"is_int", 1, 1, has_type<script_type::integer>},
    {"is_integer", 1, 1, has_type<script_type::integer>},
    {"is_long", 1, 1, has_type<script_type::integer>},
    {"is_null", 1, 1, has_type<script_type::null>},
    {"is_str", 1, 1, has_type<script_type::string>},
    {"is_string", 1, 1, has_type<script_type::string>},
    {"key_of", 1, 1, key_of},
    {"len", 1, 1, length},
    {"length", 1, 1, length},
    {"lower", 1, 1, in_case<letter_case::lower>},
    {"max", 2, 2, extreme<true>},
    {"max_double", 0, 0, max_double},
    {"max_int", 0, 0, max_int},
    {"min", 2, 2, extreme<false>},
    {"min_double", 0, 0, min_double},
    {"min_int", 0, 0, min_int},
    {"nearly_equals", 3, 3, nearly_equals},
    {"pow", 2, 2, power},
    {"rev", 1, 1, revision},
    {"revision", 1, 1, revision},
    {"round", 2, 2, rounded},
    {"split", 2, 2, split},
    {"starts_with", 2, 2, has_part<false>},
    {"substring", 2, 3, substring},
    {"to_bool", 1, 1, to_bool},
    {"to_boolean", 1, 1, to_bool},
    {"to_double", 1, 1, to_float},
    {"to_float", 1, 1, to_float},
    {"to_int", 1, 1, to_int},
    {"to_integer", 1, 1, to_int},
    {"to_json", 1, 1, to_json},
    {"to_long", 1, 1, to_int},
    {"to_number", 1, 1, to_int},
    {"to_str", 1, 1, to_str},
    {"to_string", 1, 1, to_str},
    {"trim", 1, 1, trim},
    {"upper", 1, 1, in_case<letter_case::upper>},
});
static_assert(std::is_sorted(all_functions.begin(), all_functions.end(),
                             [](const auto& a, const auto& b) { return a.name < b.name; }));

}  // namespace

std::span<const function> functions() { return all_functions; }

}  // namespace kahuna::script
