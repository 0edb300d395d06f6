// Makes the operator .. format numbers as Redis's Lua 5.1 does. Lua 5.4 writes the float 5 as "5.0", and calls no metamethod
// when it concatenates numbers. So a script is compiled with a marker added to each operand, as in `x+'\0..' .. y+'\0..'`. The
// addition binds just more tightly than the concatenation, and its metamethod turns a number into text (lua_library.cpp).
#pragma once

#include <string>
#include <string_view>

namespace kahuna::redis {

inline constexpr std::string_view operand_marker{"\0..", 3};

// Keeps the numbers of the lines. The script may be invalid.
std::string with_marked_operands(std::string_view script);

}  // namespace kahuna::redis
