#include "core/redis/lua_library.hpp"

#include <lua5.4/lauxlib.h>
#include <lua5.4/lualib.h>

#include <cmath>
#include <initializer_list>
#include <numbers>
#include <vector>

#include "core/base/check.hpp"
#include "core/base/text/formatted.hpp"
#include "core/redis/lua_concatenation.hpp"
#include "core/redis/lua_meter.hpp"

namespace kahuna::redis {

namespace {

using function_list = std::vector<luaL_Reg>;

// Takes these functions from the table on top of the stack, if Lua was built with them.
function_list pick(lua_State* lua, std::initializer_list<const char*> names) {
  function_list picked;
  for (const auto* name : names) {
    if (lua_getfield(lua, -1, name) == LUA_TFUNCTION) picked.push_back({name, lua_tocfunction(lua, -1)});
    lua_pop(lua, 1);
  }
  return picked;
}

// Lua exports whole libraries only. They are opened once, in an interpreter that runs no script.
struct standard_functions {
  standard_functions() {
    auto* lua = luaL_newstate();
    KAHUNA_CHECK(lua != nullptr);
    luaL_requiref(lua, LUA_GNAME, luaopen_base, 0);
    base = pick(lua, {"type", "ipairs", "pairs", "next", "error"});
    tonumber = pick(lua, {"tonumber"}).at(0).func;
    luaL_requiref(lua, LUA_MATHLIBNAME, luaopen_math, 0);
    math = pick(lua, {"abs", "acos", "asin", "atan", "ceil", "cos", "deg", "exp", "floor", "log", "log10", "modf", "pow", "rad",
                      "sin", "sqrt", "tan"});
    fmod = pick(lua, {"fmod"}).at(0).func;
    luaL_requiref(lua, LUA_TABLIBNAME, luaopen_table, 0);
    insert = pick(lua, {"insert"}).at(0).func;
    unpack = pick(lua, {"unpack"}).at(0).func;
    luaL_requiref(lua, LUA_STRLIBNAME, luaopen_string, 0);
    sub = pick(lua, {"sub"}).at(0).func;
    len = pick(lua, {"len"}).at(0).func;
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    string_arithmetic = pick(lua, {"__sub", "__mul", "__mod", "__pow", "__div", "__unm"});
    string_add = pick(lua, {"__add"}).at(0).func;
    lua_close(lua);
  }

  function_list base, math, string_arithmetic;
  lua_CFunction tonumber, fmod, insert, unpack, sub, len, string_add;
};

const standard_functions& standard() {
  static const standard_functions all;
  return all;
}

void set_functions(lua_State* lua, const function_list& functions) {
  for (const auto& [name, function] : functions) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
  }
}

void push_library(lua_State* lua, const function_list& functions) {
  lua_createtable(lua, 0, static_cast<int>(functions.size()));
  set_functions(lua, functions);
}

// If the first argument is a number, this replaces it with its text in Lua 5.1.
void format_first(lua_State* lua) {
  if (lua_type(lua, 1) != LUA_TNUMBER) return;
  lua_pushstring(lua, text_of_number(lua_tonumber(lua, 1), 14).c_str());
  lua_replace(lua, 1);
}

template <lua_CFunction standard_functions::* Function>
int with_text(lua_State* lua) {
  format_first(lua);
  return (standard().*Function)(lua);
}

// Lua calls this for an addition with a string, and so for each operand of a concatenation (lua_concatenation.hpp).
int script_add(lua_State* lua) {
  if (string_at(lua, 2) != operand_marker) return standard().string_add(lua);
  format_first(lua);
  lua_settop(lua, 1);
  return 1;
}

// In Lua 5.1, the base 10 is the same as no base.
int script_tonumber(lua_State* lua) {
  if (luaL_optinteger(lua, 2, 10) != 10) return with_text<&standard_functions::tonumber>(lua);
  luaL_checkany(lua, 1);
  lua_settop(lua, 1);
  return standard().tonumber(lua);
}

int script_maxn(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 1);
  lua_pushinteger(lua, 0);
  for (lua_pushnil(lua); lua_next(lua, 1) != 0;) {
    lua_pop(lua, 1);
    lua_meter::of(lua).charge(1);
    if (lua_type(lua, 3) == LUA_TNUMBER && lua_compare(lua, 2, 3, LUA_OPLT) != 0) lua_copy(lua, 3, 2);
  }
  return 1;
}

int script_tostring(lua_State* lua) {
  luaL_checkany(lua, 1);
  format_first(lua);
  if (lua_istable(lua, 1) || lua_isfunction(lua, 1))
    lua_pushstring(lua, luaL_typename(lua, 1));
  else
    luaL_tolstring(lua, 1, nullptr);
  return 1;
}

int script_unpack(lua_State* lua) {
  constexpr lua_Unsigned results_max = 8'000;  // as in Redis
  luaL_checktype(lua, 1, LUA_TTABLE);
  const auto first = luaL_optinteger(lua, 2, 1), last = luaL_optinteger(lua, 3, luaL_len(lua, 1));
  const auto further = last < first ? 0 : static_cast<lua_Unsigned>(last) - static_cast<lua_Unsigned>(first);
  if (further >= results_max) return luaL_error(lua, "too many results to unpack; at most 8000 are allowed");
  lua_meter::of(lua).charge(further);
  return standard().unpack(lua);
}

// A table with holes can have any length, whatever its size.
int script_insert(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (lua_gettop(lua) > 2) lua_meter::of(lua).charge(lua_rawlen(lua, 1));
  return standard().insert(lua);
}

int script_fmod(lua_State* lua) {
  constexpr std::uint64_t steps_of_remainder = 20;
  lua_meter::of(lua).charge(steps_of_remainder);
  return standard().fmod(lua);
}

// Compares numbers, as Lua 5.1 does. Lua 5.4 would compare strings as text, and so find "9" greater than "10".
template <bool IsMax>
int script_extreme(lua_State* lua) {
  luaL_checkany(lua, 1);
  int best = 1;
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    const auto text = string_at(lua, index);
    lua_meter::of(lua).charge(1 + text.value_or("").size() / 16);
    luaL_checknumber(lua, index);
    if (text && lua_stringtonumber(lua, text->data()) != 0) lua_replace(lua, index);
    if (lua_compare(lua, IsMax ? best : index, IsMax ? index : best, LUA_OPLT) != 0) best = index;
  }
  lua_pushvalue(lua, best);
  return 1;
}

int refuse_global(lua_State* lua) {
  return luaL_error(
      lua, "there is no global variable '%s'; declare it with local, or see the manual for the functions that scripts have",
      luaL_checkstring(lua, 2));
}

}  // namespace

std::optional<std::string_view> string_at(lua_State* lua, int index) {
  if (lua_type(lua, index) != LUA_TSTRING) return std::nullopt;
  std::size_t size = 0;
  const auto* bytes = lua_tolstring(lua, index, &size);
  return std::string_view(bytes, size);
}

std::string text_of_number(double number, int digits) { return formatted("{:.{}g}", number, digits); }

void open_library(lua_State* lua) {
  const auto top = lua_gettop(lua);
  push_library(lua, standard().math);
  set_functions(lua, {{"fmod", script_fmod}, {"max", script_extreme<true>}, {"min", script_extreme<false>}});
  lua_pushnumber(lua, HUGE_VAL);
  lua_setfield(lua, -2, "huge");
  lua_pushnumber(lua, std::numbers::pi);
  lua_setfield(lua, -2, "pi");
  lua_setglobal(lua, "math");

  push_library(lua, {{"insert", script_insert}, {"maxn", script_maxn}});
  lua_setglobal(lua, "table");

  lua_pushliteral(lua, "");
  push_library(lua, standard().string_arithmetic);
  set_functions(lua, {{"__add", script_add}});
  push_library(lua, {{"sub", with_text<&standard_functions::sub>}, {"len", with_text<&standard_functions::len>}});
  lua_pushvalue(lua, -1);
  lua_setglobal(lua, "string");
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);

  lua_pushglobaltable(lua);
  set_functions(lua, standard().base);
  set_functions(lua, {{"tonumber", script_tonumber}, {"tostring", script_tostring}, {"unpack", script_unpack}});
  push_library(lua, {{"__index", refuse_global}, {"__newindex", refuse_global}});
  lua_setmetatable(lua, -2);
  lua_settop(lua, top);
}

}  // namespace kahuna::redis
