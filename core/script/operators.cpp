#include "core/script/operators.hpp"

#include <cmath>
#include <limits>
#include <string>

#include "core/script/conversions.hpp"

namespace kahuna::script {

namespace {

[[noreturn]] void refuse_overflow(std::string_view user) {
  fail("integer overflow: the result of " + std::string(user) + " has more than 64 bits; use to_float for larger numbers");
}

std::int64_t calculate_integers(std::string_view sign, std::int64_t a, std::int64_t b) {
  std::int64_t c = 0;
  if (sign[0] == '+' && !__builtin_add_overflow(a, b, &c)) return c;
  if (sign[0] == '-' && !__builtin_sub_overflow(a, b, &c)) return c;
  if (sign[0] == '*' && !__builtin_mul_overflow(a, b, &c)) return c;
  if (sign[0] == '/' && (a != std::numeric_limits<std::int64_t>::min() || b != -1)) return a / b;
  if (sign[0] == '%') return b == -1 ? 0 : a % b;
  refuse_overflow(sign);
}

// What the sum has lost by its rounding (Knuth's two-sum).
double error_of_sum(double x, double y, double sum) {
  const auto part_of_y = sum - x;
  return (x - (sum - part_of_y)) + (y - part_of_y);
}

value calculate_floats(std::string_view sign, const value& a, const value& b) {
  const auto x = float_for(sign, a);
  const auto y = sign[0] == '-' ? -float_for(sign, b) : float_for(sign, b);
  if (sign[0] == '/') return value::floating(x / y);
  if (sign[0] == '%' && !truncated(x)) refuse(sign, "a number that fits into 64 bits", a);
  if (sign[0] == '%') return value::floating(std::fmod(x, y));
  auto result = value::floating(sign[0] == '*' ? x * y : x + y);
  const auto lost = sign[0] == '*' ? std::fma(x, y, -result.as_floating()) : error_of_sum(x, y, result.as_floating());
  // Every large float is whole. Two floats beyond the range of integers are evidently meant as approximations.
  const bool is_approximate = a.is(script_type::floating) && b.is(script_type::floating) && (!truncated(x) || !truncated(y));
  if (lost != 0 && x == std::trunc(x) && y == std::trunc(y) && !is_approximate)
    fail("the result of " + std::string(sign) + " has more digits than a float holds; convert both operands with to_int");
  return result;
}

// EXISTS answers an absent key with false, but in the original's scripts with null.
void check_comparison(doubts& noted, const value& one, const value& other) {
  if (one.source() == nullptr || !one.source()->is_of_exists) return;
  if (other.is(script_type::null)) noted.note("EXISTS gives true or false; compare it with false");
}

bool is_number(const value& given) { return given.is(script_type::integer) || given.is(script_type::floating); }

}  // namespace

value calculate(meter& counted, std::string_view sign, const value& left, const value& right) {
  const bool may_mean_concat = sign[0] == '+' && left.is(script_type::string) && right.is(script_type::string);
  const std::string_view advice = may_mean_concat ? "use concat to join strings" : "";
  const auto a = number_for(counted, sign, left, advice);
  const auto b = number_for(counted, sign, right, advice);
  if ((sign[0] == '/' || sign[0] == '%') && exactly(b) == 0) fail("division by zero; check the divisor first");
  if (a.is(script_type::integer) && b.is(script_type::integer))
    return value::integer(calculate_integers(sign, a.as_integer(), b.as_integer()));
  return calculate_floats(sign, a, b);
}

value negated(meter& counted, std::string_view user, const value& operand) {
  const auto number = number_for(counted, user, operand);
  if (number.is(script_type::floating)) return value::floating(-number.as_floating());
  if (number.as_integer() == std::numeric_limits<std::int64_t>::min()) refuse_overflow(user);
  return value::integer(-number.as_integer());
}

bool are_equal(meter& counted, doubts& noted, const value& left, const value& right) {
  check_comparison(noted, left, right);
  check_comparison(noted, right, left);
  if (left.is(script_type::null) || right.is(script_type::null)) return left.type() == right.type();
  if (left.is(script_type::boolean) && right.is(script_type::boolean)) return left.as_boolean() == right.as_boolean();
  if (left.is(script_type::string) && right.is(script_type::string)) {
    if (left.as_string().size() != right.as_string().size()) return false;
    counted.count_work_on(left.as_string().size());
    return left.as_string() == right.as_string();
  }
  if (is_number(left) || is_number(right)) return std::is_eq(order_of(counted, "a comparison with a number", left, right));
  // What remains is an array, or a string and a boolean.
  const bool has_array = left.is(script_type::array) || right.is(script_type::array);
  fail(described(left) + " can't be compared with " + described(right) +
       (has_array ? "; convert them first, with to_str or to_json" : "; convert the string with to_bool"));
}

value element_of(meter& counted, const value& array, const value& index) {
  if (!array.is(script_type::array)) {
    const bool is_json = array.is(script_type::string) && array.as_string().substr(0, 1).find_first_of("{[") == 0;
    refuse("[]", "an array", array, is_json ? "read JSON with from_json" : "");
  }
  const auto elements = array.as_array();
  const auto place = integer_for(counted, "[]", index);
  if (place < 0 || static_cast<std::size_t>(place) >= elements.size())
    fail("the index " + std::to_string(place) + " is outside the array; it must be at least 0 and below " +
         std::to_string(elements.size()));
  return elements[place];
}

}  // namespace kahuna::script
