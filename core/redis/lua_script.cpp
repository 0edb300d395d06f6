#include "core/redis/lua_script.hpp"

#include <lua5.4/lauxlib.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <span>
#include <utility>

#include "core/base/check.hpp"
#include "core/redis/lua_concatenation.hpp"
#include "core/redis/lua_library.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

constexpr std::uint64_t steps_of_interpreter = 100, steps_of_call = 20, steps_of_element = 4;
constexpr std::size_t argument_bytes_per_step = 64;
// A slice with this many steps may begin any script. It is half of the transaction manager's slice.
constexpr std::uint64_t steps_for_any_text = 5'000;
// A string or result may exceed its bound by this, so that the largest value fits with its framing.
constexpr std::size_t framing_bytes = 1024;
constexpr std::size_t message_bytes_max = 1024;

std::uint64_t steps_to_begin(const kv::redis_command& command) {
  const auto size = command.words[1].size();
  return steps_of_interpreter + size / 4 + size * size / 4096 + kv::bytes_of(command.words) / argument_bytes_per_step;
}

std::string message_at(lua_State* lua, int index) {
  return std::string(string_at(lua, index).value_or("the script has raised an error").substr(0, message_bytes_max));
}

std::string quoted(const shared_bytes& word) { return '\'' + std::string(word.view().substr(0, 64)) + '\''; }

std::optional<reply> check_length(std::string_view text) {
  if (text.size() <= lua_text_bytes_max) return std::nullopt;
  return failure("ERR the script has " + std::to_string(text.size()) + " bytes; at most " + std::to_string(lua_text_bytes_max) +
                 " are allowed, so pass long values as arguments");
}

// Leaves the script's function on the stack.
std::optional<reply> compile(lua_State* lua, std::string_view text) {
  if (luaL_loadbufferx(lua, text.data(), text.size(), "@user_script", "t") == LUA_OK) return std::nullopt;
  return failure("ERR Error compiling script: " + message_at(lua, -1));
}

void push_text(lua_State* lua, std::string_view text) { lua_pushlstring(lua, text.data(), text.size()); }

void set_list(lua_State* lua, const char* name, std::span<const shared_bytes> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  for (lua_Integer index = 0; const auto& word : words) {
    push_text(lua, word.view());
    lua_rawseti(lua, -2, ++index);
  }
  lua_setglobal(lua, name);
}

// Scripts see replies as in RESP2.
void push_reply(lua_State* lua, const reply& what) {
  switch (what.kind) {
    case reply_kind::null:
      return lua_pushboolean(lua, 0);
    case reply_kind::integer:
      // Redis's Lua has only floats. A large integer would wrap around where a float is rounded.
      if (const auto number = static_cast<double>(what.number); std::abs(number) >= 0x1p53) return lua_pushnumber(lua, number);
      return lua_pushinteger(lua, what.number);
    case reply_kind::bulk:
      return push_text(lua, what.text.view());
    case reply_kind::status:
    case reply_kind::error:
      lua_createtable(lua, 0, 1);
      push_text(lua, what.text.view());
      return lua_setfield(lua, -2, what.kind == reply_kind::status ? "ok" : "err");
    case reply_kind::array:
    case reply_kind::map:
      lua_createtable(lua, static_cast<int>(what.items.size()), 0);
      for (lua_Integer index = 0; const auto& item : what.items) {
        push_reply(lua, item);
        lua_rawseti(lua, -2, ++index);
      }
  }
}

// Returns a string of the table on top of the stack, which goes on owning it.
std::optional<std::string_view> text_field(lua_State* lua, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  const auto text = string_at(lua, -1);
  lua_pop(lua, 1);
  return text;
}

template <reply_kind Kind>
int make_reply(lua_State* lua) {
  auto text = lua_gettop(lua) == 1 ? string_at(lua, 1) : std::nullopt;
  if (!text) {
    push_reply(lua, failure("ERR wrong number or type of arguments"));
    return 1;
  }
  if (Kind == reply_kind::error && text->starts_with('-')) text->remove_prefix(1);
  const bool lacks_code = Kind == reply_kind::error && !text->contains(' ');
  push_reply(lua, {Kind, 0, (lacks_code ? "ERR " : "") + std::string(*text)});
  return 1;
}

int return_true(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// A number that does not fit becomes the lowest integer, as in Redis on x86.
std::int64_t truncated(double number) {
  return std::abs(number) < 0x1p63 ? static_cast<std::int64_t>(number) : std::numeric_limits<std::int64_t>::min();
}

reply result_exceeds(std::size_t bound, std::string_view unit) {
  return failure("ERR the script's result has more than " + std::to_string(bound) + ' ' + std::string(unit) + "; return less");
}

}  // namespace

std::optional<reply> check_lua(std::string_view text) {
  if (auto wrong = check_length(text)) return wrong;
  return compile(lua_meter(0).lua(), text);
}

lua_script::lua_script(const kv::redis_command& command, key_space& keys, bool is_resp3)
    : command_(command), keys_(keys), is_resp3_(is_resp3), meter_(keys.bounds.value_bytes_max + framing_bytes) {}

std::optional<reply> lua_script::begin() {
  if (!keys_.bounds.is_lua_allowed) return failure(lua_is_off);
  if (auto wrong = check_key_count(command_)) return wrong;
  if (auto wrong = check_length(command_.words[1].view())) return wrong;
  auto* lua = meter_.lua();
  const auto count = key_places(*find_command(command_.words[0]), command_).size();
  const auto arguments = std::span(command_.words).subspan(3);
  for (const auto& key : arguments.first(count)) own_keys_.insert(key.view());
  set_list(lua, "KEYS", arguments.first(count));
  set_list(lua, "ARGV", arguments.subspan(count));
  static constexpr luaL_Reg functions[] = {{"call", call_from_lua<true>},
                                           {"pcall", call_from_lua<false>},
                                           {"error_reply", make_reply<reply_kind::error>},
                                           {"status_reply", make_reply<reply_kind::status>},
                                           {"replicate_commands", return_true},
                                           {nullptr, nullptr}};
  luaL_newlibtable(lua, functions);
  lua_pushlightuserdata(lua, this);
  luaL_setfuncs(lua, functions, 1);
  lua_setglobal(lua, "redis");
  open_library(lua);
  if (command_.words[1].view().contains('%')) meter_.expect_remainders();
  return compile(lua, with_marked_operands(command_.words[1].view()));
}

template <bool Raises>
int lua_script::call_from_lua(lua_State* lua) {
  auto& self = *static_cast<lua_script*>(lua_touserdata(lua, lua_upvalueindex(1)));
  const auto made = self.call();
  if (const auto bytes_max = self.keys_.bounds.transaction_bytes_max(); self.keys_.written_bytes() > bytes_max)
    return luaL_error(lua, "a script may write at most %d bytes; split it", static_cast<int>(bytes_max));
  push_reply(lua, made);
  return Raises && made.kind == reply_kind::error ? lua_error(lua) : 1;
}

reply lua_script::call() {
  auto* lua = meter_.lua();
  const int count = lua_gettop(lua);
  if (count == 0) return failure("ERR Please specify at least one argument for this redis lib call");
  const auto bytes_max = keys_.bounds.transaction_bytes_max();
  kv::redis_command command{command_.database};
  std::size_t bytes = 0;
  for (int index = 1; index <= count; ++index) {
    if (lua_isstring(lua, index) == 0) return failure("ERR Lua redis lib command arguments must be strings or integers");
    const auto text = string_at(lua, index);
    const auto& word =
        command.words.emplace_back(text ? shared_bytes::copy_of(*text) : text_of_number(lua_tonumber(lua, index), 17));
    meter_.charge(steps_of_element + word.size() / argument_bytes_per_step);
    bytes += word.size();
    if (bytes > bytes_max || command.words.size() > kv::redis_words_max)
      return failure("ERR the command is larger than a request may be; split it");
  }
  const auto* row = find_command(command.words[0]);
  if (row == nullptr || row->is_script()) return failure(unknown_in_script(command.words[0]));
  if (!has_arity(command, row->arity)) return failure(wrong_arity(row->name));
  for (const auto place : key_places(*row, command))
    if (!own_keys_.contains(command.words[place].view()))
      return failure("ERR the script uses the key " + quoted(command.words[place]) +
                     ", which is not among its KEYS; pass every key there");
  if (row->layout == key_layout::channel) {
    if (!is_word(command_.words[0], publishing_eval))
      return failure(
          "ERR the script may not publish; its text must contain the literal 'PUBLISH', and in a secured cluster "
          "its user needs write on prefix 'redis#channel:/'");
    if (auto wrong = why_invalid(row, command)) return std::move(*wrong);
    row = &publish_of_script();
  }
  auto steps = steps_of_call;
  auto made = execute(*row, command, keys_, steps);
  meter_.charge(steps);
  return bytes_of(made) <= bytes_max ? std::move(made)
                                     : failure("ERR the reply is larger than a command may return; ask for less");
}

reply lua_script::raised_error() const {
  auto* lua = meter_.lua();
  if (!meter_.exceeded().empty()) return failure("ERR " + meter_.exceeded());
  const auto text = lua_istable(lua, -1) && lua_checkstack(lua, 1) != 0 ? text_field(lua, "err") : std::nullopt;
  return failure(text ? std::string(text->substr(0, message_bytes_max)) : "ERR " + message_at(lua, -1));
}

// Encodes the value on top of the stack, and pops it unless it is an array.
std::optional<reply> lua_script::put_value() {
  auto* lua = meter_.lua();
  KAHUNA_CHECK(lua_checkstack(lua, 2) != 0);
  reply value;
  if (const auto text = string_at(lua, -1)) {
    value = bulk(shared_bytes::copy_of(*text));
  } else if (lua_type(lua, -1) == LUA_TNUMBER) {
    value = integer(truncated(lua_tonumber(lua, -1)));
  } else if (!lua_istable(lua, -1)) {
    if (lua_isboolean(lua, -1) && lua_toboolean(lua, -1) != 0) value = integer(1);
  } else if (const auto why = text_field(lua, "err")) {
    value = failure(std::string(*why));
  } else if (const auto word = text_field(lua, "ok")) {
    value = status(shared_bytes::copy_of(*word));
  } else {
    if (open_.size() == kv::script_nesting_max) return result_exceeds(kv::script_nesting_max, "levels");
    auto& size = open_.emplace_back().size;
    for (; lua_rawgeti(lua, -1, size + 1) != LUA_TNIL; ++size) {
      if (++elements_ > kv::script_array_elements_max) return result_exceeds(kv::script_array_elements_max, "elements");
      lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    put_head(out_, '*', size);
    return std::nullopt;
  }
  lua_pop(lua, 1);
  put(out_, value, is_resp3_);
  return std::nullopt;
}

// A short script can return a huge result whose tables share their parts, so this takes slices too.
std::optional<std::string> lua_script::put_result(std::uint64_t& steps) {
  auto* lua = meter_.lua();
  while (steps != 0) {
    const auto before = out_.size();
    if (const auto wrong = put_value()) return fail(*wrong);
    if (out_.size() > kv::script_result_bytes_max + framing_bytes)
      return fail(result_exceeds(kv::script_result_bytes_max, "bytes"));
    steps -= std::min(steps, steps_of_element + (out_.size() - before) / argument_bytes_per_step);
    for (; !open_.empty() && open_.back().done == open_.back().size; open_.pop_back()) lua_pop(lua, 1);
    if (open_.empty()) return std::move(out_);
    lua_rawgeti(lua, -1, ++open_.back().done);
  }
  return std::nullopt;
}

std::string lua_script::fail(const reply& why) {
  has_failed_ = true;
  return encode(why, is_resp3_);
}

std::optional<std::string> lua_script::run(std::uint64_t& steps) {
  if (phase_ == phase::compiling) {
    const auto cost = steps_to_begin(command_);
    const bool has_room = steps >= std::min(cost, steps_for_any_text);
    steps -= std::min(steps, cost);
    if (!has_room) return std::nullopt;
    if (const auto wrong = begin()) return fail(*wrong);
    phase_ = phase::running;
  }
  if (phase_ == phase::running) {
    const int outcome = meter_.resume(steps);
    if (outcome == LUA_YIELD) return std::nullopt;
    if (outcome != LUA_OK) return fail(raised_error());
    phase_ = phase::replying;
  }
  return put_result(steps);
}

}  // namespace kahuna::redis
