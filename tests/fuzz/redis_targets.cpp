// The Redis port: its reader of commands, their evaluation, and the Lua runner. Also the import's reader of replies.
#include <string>

#include "cli/transfer/redis/redis_replies.hpp"
#include "core/base/check.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"
#include "ports/redis/command_reader.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/support/scripts/redis_driver.hpp"

namespace kahuna::fuzz {

namespace {

// Returns the words of each command; none for one that was refused.
std::vector<testing::redis_driver::words> read_commands(std::string_view input, std::size_t piece_bytes) {
  constexpr std::size_t bytes_max = 512;
  ports::redis::command_reader reader;
  std::vector<testing::redis_driver::words> all;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes) {
    reader.receive(input.substr(at, piece_bytes));
    while (auto next = reader.next(bytes_max, true)) {
      KAHUNA_CHECK(next->refusal.empty() ? !next->words.empty() : next->words.size() <= 1);
      if (!next->refusal.empty()) next->words.clear();
      all.push_back(std::move(next->words));
      if (next->is_fatal) return all;
    }
    KAHUNA_CHECK(reader.unread_bytes() < 32 && reader.held_bytes() <= 5 * input.size());
  }
  return all;
}

// Checks that the text is exactly one reply, whatever the caller has put into it.
void check_one_reply(std::string_view text) {
  for (std::int64_t missing = 1; missing != 0; --missing) {
    const auto end = text.find_first_of("\r\n");
    KAHUNA_CHECK(end != std::string_view::npos && end > 0 && text.substr(end).starts_with("\r\n"));
    const auto number = redis::integer_in(text.substr(1, end - 1)).value_or(-1);
    if (text[0] == '*') missing += number;
    text = text.substr(end + 2 + (text[0] == '$' && number >= 0 ? static_cast<std::size_t>(number) + 2 : 0));
  }
  KAHUNA_CHECK(text.empty());
}

// The bound on slices is that on time: an instruction counts at most 32 times as much for a slice as for the script's bound.
void run_redis_command(testing::redis_driver& node, const testing::redis_driver::words& command) {
  const auto before = node.store;
  const auto answer = node.run(testing::redis_driver::step_of({command}));
  KAHUNA_CHECK(node.slices <= 33 * kv::script_steps_max / kv::script_slice_steps, node.slices);
  KAHUNA_CHECK(node.peak_bytes <= kv::script_memory_bytes_max + (4 << 20), node.peak_bytes);
  const auto* ran = std::get_if<kv::redis_response>(&answer);
  if (ran != nullptr) check_one_reply(ran->replies.at(0).view());
  const bool has_failed = ran == nullptr || (ran->replies[0].view().starts_with('-') && !redis::is_word(command[0], "eval"));
  KAHUNA_CHECK(!has_failed || node.store == before);
}

void fuzz_resp(std::string_view input) {
  const auto commands = read_commands(input, input.size());
  KAHUNA_CHECK(commands == read_commands(input, 1 + input.size() % 7));
  testing::redis_driver node;
  for (const auto& words : commands) {
    if (words.empty()) continue;
    redis::matches(words.back().view(), words.front().view());
    if (!redis::why_invalid(redis::find_command(words[0]), {0, words})) run_redis_command(node, words);
  }
}

std::vector<std::string> resp_seeds() {
  const std::vector<testing::redis_driver::words> commands{{"SET", "k", "1", "NX", "GET", "PX", "50"},
                                                           {"INCRBY", "k", "9223372036854775806"},
                                                           {"HSET", "h", "a", "1", "b", "2"},
                                                           {"HINCRBY", "h", "a", "-3"},
                                                           {"HDEL", "h", "b"},
                                                           {"HGETALL", "h"},
                                                           {"HSCAN", "h", "0", "MATCH", "*[a-c]"},
                                                           {"SET", "k", "2", "IFNE", "1"},
                                                           {"DELEX", "k", "IFEQ", "2"},
                                                           {"RENAME", "h", "k"},
                                                           {"EXPIREAT", "k", "2000", "LT"},
                                                           {"MSET", "a", "\xffKAHUNA\x01", "b", ""},
                                                           {"GETEX", "a", "EX", "9"},
                                                           {"MGET", "a", "k"},
                                                           {"TTL", "a"},
                                                           {"KEYS", "*[^a-c\\]]?\\S*"}};
  std::vector<std::string> seeds{"PING\r\n*0\r\n"};
  for (const auto& words : commands) {
    auto next = seeds.back();
    redis::put_head(next, '*', std::ssize(words));
    for (const auto& word : words) redis::put_bulk(next, word.view());
    seeds.push_back(std::move(next));
  }
  return seeds;
}

// Returns each reply, encoded again.
std::vector<std::string> read_redis_replies(std::string_view input, std::size_t piece_bytes) {
  constexpr std::size_t bytes_max = 2048;
  cli::reply_reader reader(
      [&]() -> result<std::string> {
        if (input.empty()) return error{errc::unavailable, "the connection was closed"};
        const auto piece = input.substr(0, piece_bytes);
        input.remove_prefix(piece.size());
        return std::string(piece);
      },
      bytes_max);
  std::vector<std::string> all;
  for (auto next = reader.next(); next; next = reader.next()) {
    KAHUNA_CHECK(redis::bytes_of(*next) <= bytes_max);
    cli::overview_in(next->text.view());
    const auto stored = cli::stored_form_of(*next);
    KAHUNA_CHECK(!stored ||
                 (next->items.empty() ? redis::string_in(*stored) == next->text : redis::hash_in(*stored).has_value()));
    all.push_back(redis::encode(*next, false));
  }
  return all;
}

void fuzz_redis_replies(std::string_view input) {
  KAHUNA_CHECK(read_redis_replies(input, input.size()) == read_redis_replies(input, 1 + input.size() % 7));
}

std::vector<std::string> redis_reply_seeds() {
  const std::string info = "cluster_enabled:1\r\n# Keyspace\r\ndb0:keys=2,expires=1,subexpiry=1\r\ndb12:keys=7\r\n";
  return {"+OK\r\n-WRONGTYPE no\r\n:-2\r\n$-1\r\n*-1\r\n$0\r\n\r\n$9\r\n\xffKAHUNA\x01x\r\n",
          "*2\r\n$2\r\n17\r\n*2\r\n$1\r\na\r\n$2\r\n\r\n\r\n*4\r\n$1\r\nz\r\n$1\r\n1\r\n$1\r\na\r\n$0\r\n\r\n",
          redis::encode(redis::bulk(info), false), redis::encode(redis::bulk(std::string(2000, 'x')), false) + ":1\r\n"};
}

void fuzz_lua(std::string_view input) {
  testing::redis_driver node;
  run_redis_command(node, {"EVAL", std::string(input), "2", "a", "h", "5", std::string(3000, 'x')});
}

std::vector<std::string> lua_seeds() {
  return {
      "local n = redis.call('INCRBY', KEYS[1], ARGV[1] * 2) if n > 3 then redis.call('PEXPIRE', 'a', n / 2) end return n",
      "redis.call('HMSET', KEYS[2], unpack(ARGV)) return {redis.call('HGETALL', 'h'), redis.pcall('GET', 'h'), true, 1e99}",
      "local t = {} for i = 1, 900 do table.insert(t, 1, tostring(i) .. ARGV[2]:sub(-3)) end return {t, {t}}",
      "local function f(n, ...) if n == 0 then return ... end return f(n - 1, n, ...) end return {f(90)}",
      "for k, v in pairs(redis) do if type(v) ~= 'function' then error({err = k}) end end return redis.status_reply('a\\n')",
      "local s = ARGV[2] for _, v in ipairs(KEYS) do s = s .. s .. v end return math.max(#s, '7', tonumber('f', 16))",
      "redis.replicate_commands() local t = redis.call('TIME') return redis.error_reply('-' .. math.floor(t[1] % 7))"};
}

}  // namespace

std::vector<fuzz_target> redis_targets() {
  return {
      {"resp", fuzz_resp, resp_seeds}, {"lua", fuzz_lua, lua_seeds}, {"redis_replies", fuzz_redis_replies, redis_reply_seeds}};
}

}  // namespace kahuna::fuzz
