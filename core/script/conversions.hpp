// Turns a value into what an operator, a function or a statement needs, or fails with a message that names both.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/shared_bytes.hpp"
#include "core/script/doubts.hpp"
#include "core/script/value.hpp"

namespace kahuna::script {

// For messages: the beginning of the text in quotes, with escapes for all but printable ASCII.
std::string quoted(std::string_view text);
// For messages: "null", "the integer 5", "an array".
std::string described(const value& given);
// `user` is what needs the value, here and below: "+", "IF", "to_int". `advice` says what to do instead.
[[noreturn]] void refuse(std::string_view user, std::string_view wanted, const value& given, std::string_view advice = {});

// Reads a decimal number with an optional sign, fraction and exponent. It is an integer if it has neither of the last two, and
// fits. Otherwise it is the nearest float.
std::optional<value> parse_number(std::string_view text);
// Whether `number`, which parse_number() has read from the text, has lost digits before the point.
bool has_lost_digits(std::string_view text, const value& number);
// The order of two numbers or numeric strings. It is exact also for whole numbers that have more than 64 bits.
std::partial_ordering order_of(meter& counted, std::string_view user, const value& left, const value& right);

bool boolean_for(std::string_view user, const value& given);
// An integer or a float; a numeric string is converted, unless it would lose digits.
value number_for(meter& counted, std::string_view user, const value& given, std::string_view advice = {});
// Fails for an integer that no float holds. Requires a number.
double float_for(std::string_view user, const value& number);
// A number without a fraction.
std::int64_t integer_for(meter& counted, std::string_view user, const value& given);
std::string_view string_for(std::string_view user, const value& given);

// Holds every integer and every float exactly. Requires a number.
long double exactly(const value& number);
// Drops the fraction; nullopt if the rest has more than 64 bits, or is -2^63, to which lower integers are rounded too.
std::optional<std::int64_t> truncated(double number);

// The text of anything but an array. The view points into `given` or into `buffer`.
using number_buffer = std::array<char, 40>;
std::string_view text_for(meter& counted, std::string_view user, const value& given, number_buffer& buffer);
// The same text, to be kept beyond the script.
shared_bytes bytes_for(meter& counted, std::string_view user, const value& given);
// Notes the doubt if null is about to be taken for the empty text.
void check_text(doubts& noted, std::string_view user, const value& given);

}  // namespace kahuna::script
