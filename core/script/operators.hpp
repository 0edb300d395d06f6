// Arithmetic, comparison and indexing. Each fails on operands of the wrong type.
#pragma once

#include <compare>
#include <string_view>

#include "core/script/doubts.hpp"
#include "core/script/value.hpp"

namespace kahuna::script {

// `sign` is one of "+", "-", "*", "/" and "%".
value calculate(meter& counted, std::string_view sign, const value& left, const value& right);
value negated(meter& counted, std::string_view user, const value& operand);
bool are_equal(meter& counted, doubts& noted, const value& left, const value& right);
value element_of(meter& counted, const value& array, const value& index);

}  // namespace kahuna::script
