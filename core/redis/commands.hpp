// The table of the commands that a step can carry, with their arity, keys and rights. The commands that concern a connection
// or a whole database are in ports/redis.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/api/redis_operation.hpp"
#include "core/redis/key_space.hpp"
#include "core/redis/reply.hpp"

namespace kahuna::redis {

class invocation;

// Which arguments are keys. `counted` is the form of EVAL. With `channel`, the first one is a channel, which has a key
// outside the databases.
enum class key_layout : std::uint8_t { none, first, all, pairs, counted, channel };
enum class key_use : std::uint8_t { read, write, both };
// `name`: the command does not look at the old values of its keys, and does not write them again.
enum class key_need : std::uint8_t { value, name };

// A script need not name its channels. The port sends EVAL under this name if the script may publish, and the step then has the
// key that stands for all channels.
inline constexpr const char* publishing_eval = "eval+publish";

struct command_row {
  bool is_script() const { return layout == key_layout::counted; }
  // Whether it does the same for any number of keys, so that it can be served in parts.
  bool is_divisible() const { return arity < 0 && (layout == key_layout::all || layout == key_layout::pairs); }
  std::size_t words_of_key() const { return layout == key_layout::pairs ? 2 : 1; }

  std::string_view name;
  int arity;  // the number of words with the name; -N means N or more
  key_layout layout;
  key_use use;
  reply (*run)(invocation&);  // nullptr for a script
  key_need need = key_need::value;
};
using command_rows = std::vector<const command_row*>;

// nullptr: there is no such command.
const command_row* find_command(const shared_bytes& name);
// What a script's PUBLISH runs.
const command_row& publish_of_script();

inline bool has_arity(const kv::redis_command& command, int arity) {
  return arity < 0 ? std::ssize(command.words) >= -arity : std::ssize(command.words) == arity;
}
std::string wrong_arity(std::string_view name);
std::string unknown_in_script(const shared_bytes& name);
// Returns the name that this error or that of why_invalid() quotes; nullopt: it is another error.
std::optional<std::string_view> unknown_command_in(std::string_view error_text);
std::optional<reply> check_key(std::uint8_t database, std::string_view name);
// Returns the error for a command that must not be queued or run. `row` may be nullptr.
std::optional<reply> why_invalid(const command_row* row, const kv::redis_command& command);

// The following functions require that the command is valid.

// Returns the error for an EVAL whose number of keys is wrong. Such a command has no keys.
std::optional<reply> check_key_count(const kv::redis_command& command);
// Returns the indexes of the words that are keys.
std::vector<std::size_t> key_places(const command_row& row, const kv::redis_command& command);
void add_keys(const command_row& row, const kv::redis_command& command, std::vector<kv::redis_key>& keys);
bool needs_values(const command_row& row, const kv::redis_command& command);

// Runs a command other than a script, and adds its cost to `steps`. A command that fails changes nothing.
reply execute(const command_row& row, const kv::redis_command& command, key_space& keys, std::uint64_t& steps);

}  // namespace kahuna::redis
