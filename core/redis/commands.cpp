#include "core/redis/commands.hpp"

#include <algorithm>
#include <string>

#include "core/redis/channels.hpp"
#include "core/redis/invocation.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::redis {

namespace {

// A step stands for about 50 ns, as in native scripts.
constexpr std::size_t copied_bytes_per_step = 1024;

reply run_ping(invocation& call) {
  call.require_arity(call.words.size() <= 2);
  return call.words.size() == 2 ? bulk(call.words[1]) : status("PONG");
}

reply run_time(invocation& call) {
  return {.kind = reply_kind::array,
          .items = {bulk(std::to_string(call.now_ms() / 1000)), bulk(std::to_string(call.now_ms() % 1000 * 1000))}};
}

// The leader does not know the subscribers, so the port puts their number in place of this reply.
template <bool IsInScript>
reply run_publish(invocation& call) {
  call.publish(channel_key(IsInScript ? "" : call.words[1].view()));
  return integer(0);
}

constexpr command_row other_rows[] = {
    {"eval", -3, key_layout::counted, key_use::both, nullptr},
    {publishing_eval, -3, key_layout::counted, key_use::both, nullptr},
    {"publish", 3, key_layout::channel, key_use::write, run_publish<false>, key_need::name},
    {"ping", -1, key_layout::none, key_use::read, run_ping},
    {"echo", 2, key_layout::none, key_use::read, [](invocation& call) { return bulk(call.words[1]); }},
    {"time", 1, key_layout::none, key_use::read, run_time},
};

// These come before the name in the errors of a client's and of a script's unknown command.
constexpr std::string_view unknown_to_port = "ERR unknown command '", unknown_to_script = "ERR the command '";

bool publishes(const command_row& row) { return row.layout == key_layout::channel || row.name == publishing_eval; }

// Whether it is a SET that returns the old value, or compares it. An argument that only looks like such an option counts too.
bool is_reading_set(const command_row& row, const kv::redis_command& command) {
  return row.name == "set" && std::any_of(command.words.begin() + 3, command.words.end(),
                                          [](const auto& word) { return is_word(word, "get") || is_comparison(word); });
}

}  // namespace

const command_row* find_command(const shared_bytes& name) {
  for (const auto rows : {string_commands(), key_commands(), std::span<const command_row>(other_rows), hash_commands()})
    for (const auto& row : rows)
      if (is_word(name, row.name)) return &row;
  return nullptr;
}

const command_row& publish_of_script() {
  static constexpr command_row row{"publish", 3, key_layout::channel, key_use::write, run_publish<true>};
  return row;
}

std::string wrong_arity(std::string_view name) {
  return "ERR wrong number of arguments for '" + std::string(name) + "' command";
}

std::string unknown_in_script(const shared_bytes& name) {
  return std::string(unknown_to_script) + std::string(name.view().substr(0, 64)) +
         "' is unknown, or is not allowed in a script";
}

std::optional<std::string_view> unknown_command_in(std::string_view error_text) {
  for (const auto start : {unknown_to_port, unknown_to_script})
    if (error_text.starts_with(start))
      return error_text.substr(start.size(), error_text.find('\'', start.size()) - start.size());
  return std::nullopt;
}

std::optional<reply> check_key(std::uint8_t database, std::string_view name) {
  auto wrong = kv::validate_name(stored_key(database, name), "key");
  if (!wrong && name.starts_with(routing::reserved_prefix)) wrong = kv::validate_name(name, "key");
  return wrong ? std::optional(failure("ERR " + wrong->message)) : std::nullopt;
}

std::optional<reply> why_invalid(const command_row* row, const kv::redis_command& command) {
  if (row == nullptr)
    return failure(std::string(unknown_to_port) + std::string(command.words[0].view().substr(0, 64)) +
                   "'; Kahuna's manual lists the commands that it serves");
  if (!has_arity(command, row->arity)) return failure(wrong_arity(row->name));
  if (row->layout == key_layout::channel) return why_invalid(topic{false, command.words[1].str()});
  for (const auto place : key_places(*row, command))
    if (auto wrong = check_key(command.database, command.words[place].view())) return wrong;
  return std::nullopt;
}

std::optional<reply> check_key_count(const kv::redis_command& command) {
  const auto count = integer_in(command.words[2].view());
  if (!count) return failure(not_an_integer);
  if (*count < 0) return failure("ERR Number of keys can't be negative");
  if (*count > std::ssize(command.words) - 3) return failure("ERR Number of keys can't be greater than number of args");
  if (static_cast<std::size_t>(*count) <= kv::script_names_max) return std::nullopt;
  return failure("ERR a script has at most " + std::to_string(kv::script_names_max) + " keys; split it");
}

std::vector<std::size_t> key_places(const command_row& row, const kv::redis_command& command) {
  if (row.layout == key_layout::none || row.layout == key_layout::channel) return {};
  if (row.is_script() && check_key_count(command)) return {};
  if (row.layout == key_layout::first) return {1};
  const std::size_t first = row.is_script() ? 3 : 1;
  const auto end =
      row.is_script() ? first + static_cast<std::size_t>(*integer_in(command.words[2].view())) : command.words.size();
  std::vector<std::size_t> places;
  for (auto place = first; place < end; place += row.words_of_key()) places.push_back(place);
  return places;
}

void add_keys(const command_row& row, const kv::redis_command& command, std::vector<kv::redis_key>& keys) {
  const auto& words = command.words;
  const bool is_read = row.use != key_use::write || is_reading_set(row, command);
  for (const auto place : key_places(row, command))
    keys.push_back(
        {space_of(command.database), stored_key(command.database, words[place].view()), is_read, row.use != key_use::read});
  if (publishes(row))
    keys.push_back({kv::durability::persistent, channel_key(row.is_script() ? "" : words[1].view()), false, true});
}

bool needs_values(const command_row& row, const kv::redis_command& command) {
  return row.need == key_need::value || is_reading_set(row, command);
}

reply execute(const command_row& row, const kv::redis_command& command, key_space& keys, std::uint64_t& steps) {
  constexpr std::uint64_t steps_of_error = 50;
  steps += command.words.size();
  try {
    invocation call(row, command, keys, steps);
    auto made = row.run(call);
    steps += bytes_of(made) / copied_bytes_per_step;
    return made;
  } catch (command_error& thrown) {
    steps += steps_of_error;
    return failure(std::move(thrown.text));
  }
}

}  // namespace kahuna::redis
