// The part of Lua's standard library that scripts may use. No function of it calls back into a script, catches an error,
// loads code, reveals an address, or does work that lua_meter does not count.
#pragma once

#include <optional>
#include <string>
#include <string_view>

struct lua_State;

namespace kahuna::redis {

// Sets the globals, and makes it an error to use or create any other. So the caller sets its own globals before.
void open_library(lua_State* lua);

// Returns the value at the index if it is a string.
std::optional<std::string_view> string_at(lua_State* lua, int index);
// Formats a number as Lua 5.1 does, which has no integers.
std::string text_of_number(double number, int digits);

}  // namespace kahuna::redis
