// What the comparison with a real server (tests/redis) cannot see: stored forms, slices, bounds, and forged steps.
#define CAF_SUITE redis
#include "caf/test/unit_test.hpp"

#include <cstring>
#include <string>

#include "core/kv/txn/kept_answer.hpp"
#include "messages/codec/receipts.hpp"
#include "tests/support/scripts/redis_driver.hpp"

using namespace kahuna;
using testing::redis_driver;

namespace {

bool has(const std::string& text, std::string_view part) { return text.contains(part); }

}  // namespace

CAF_TEST(the stored forms of strings and hashes stay) {
  redis_driver node;
  node.ask({"HSET", "h", "name", "ann", "city", ""});
  node.ask({"MSET", "plain", "v", "marked", "\xffKAHUNA\x01"});
  CAF_CHECK_EQUAL(node.store["redis0:h"].value.str(), std::string("\xffKAHUNA\x01") + "4:city0:4:name3:ann");
  CAF_CHECK_EQUAL(node.store["redis0:plain"].value.str(), "v");
  CAF_CHECK_EQUAL(node.store["redis0:marked"].value.str(), "\xffKAHUNA\x02\xffKAHUNA\x01");
  for (const auto* rest : {"1:a", "9:a1:b", "-1:a1:b", "1:b1:x1:a1:y", "x"}) {
    node.store["redis0:h"].value = std::string("\xffKAHUNA\x01") + rest;
    CAF_CHECK(node.ask({"HGETALL", "h"}).starts_with("-WRONGTYPE"));
  }
}

CAF_TEST(only a name with NUL is stored under another name) {
  using namespace std::string_literals;
  for (const auto* name : {"a%00", "\xffKAHUNA\x01", "\x01\\0"}) CAF_CHECK_EQUAL(redis::stored_key(3, name), "redis3:"s + name);
  const auto escaped = "%\xffKAHUNA1beee1011ecc13dd%00b%25%00"s;
  CAF_CHECK_EQUAL(redis::stored_key(3, "%\0b%\0"s), "redis3:" + escaped);
  for (const auto& name : {"%\0b%\0"s, escaped, "\0"s + escaped, "a%00"s}) {
    const auto key = redis::stored_key(3, name);
    CAF_CHECK(redis::name_of_key(key.substr(7)) == name);
    for (std::size_t size = 0; size < name.size(); ++size)
      CAF_CHECK(key.starts_with(redis::stored_key(3, name.substr(0, size))));
  }
}

CAF_TEST(conditions on values hold as in Redis 8 and Valkey 9) {
  const std::pair<redis_driver::words, const char*> cases[] = {
      {{"SET", "k", "a", "IFEQ", ""}, "$-1"},
      {{"SET", "k", "a", "IFNE", ""}, "+OK"},
      {{"SET", "k", "b", "IFEQ", "x"}, "$-1"},
      {{"SET", "k", "b", "IFNE", "a", "GET"}, "$1\r\na"},
      {{"SET", "k", "b", "IFEQ", "a"}, "+OK"},
      {{"SET", "k", "c", "NX", "IFEQ", "b"}, "-ERR syntax"},
      {{"DELIFEQ", "k", "a"}, ":0"},
      {{"DELEX", "k", "IFEQ", "a"}, ":0"},
      {{"DELEX", "k", "IFNE", "b"}, ":0"},
      {{"DELIFEQ", "k", "b"}, ":1"},
      {{"DELEX", "k", "IFNE", "b"}, ":0"},
      {{"SET", "k", "c"}, "+OK"},
      {{"DELEX", "k", "IFEQ", "c"}, ":1"},
      {{"HSET", "k", "f", "v"}, ":1"},
      {{"SET", "k", "v", "IFNE", "v"}, "-WRONGTYPE"},
      {{"DELIFEQ", "k", "v"}, "-WRONGTYPE"},
      {{"DELEX", "k", "IFEQ", "v"}, "-ERR"},
      {{"DELEX", "k"}, ":1"},
  };
  redis_driver node;
  for (const auto& [command, reply] : cases) CAF_CHECK_EQUAL(node.ask(command).substr(0, std::strlen(reply)), reply);
}

CAF_TEST(a hash is parsed once in a step) {
  const auto slices_for = [](int fields) {
    std::vector<redis_driver::words> commands;
    for (int field = 0; field < fields; ++field) commands.push_back({"HSET", "h", std::to_string(field), std::string(50, 'x')});
    redis_driver node;
    node.run(redis_driver::step_of(commands));
    const auto slices = node.slices;
    CAF_CHECK_EQUAL(node.ask({"HLEN", "h"}), ':' + std::to_string(fields) + "\r\n");
    return slices;
  };
  CAF_CHECK_LESS(slices_for(5000), 10 * slices_for(500));
}

CAF_TEST(a failed script takes back only its own changes of a parsed hash) {
  redis_driver node;
  node.ask({"HSET", "h", "a", "1", "b", "2"});
  const std::string script =
      "redis.call('HSET', 'h', 'a', 7, 'd', 7) redis.call('HKEYS', 'h') redis.call('HDEL', 'h', 'b', 'c') "
      "redis.call('RENAME', 'h', 'g') redis.call('HSET', 'h', 'e', 7) error('failed')";
  node.run(redis_driver::step_of({{"HSET", "h", "c", "3"}, {"EVAL", script, "2", "h", "g"}, {"HINCRBY", "h", "b", "3"}}));
  CAF_CHECK_EQUAL(node.store["redis0:h"].value.str(), std::string("\xffKAHUNA\x01") + "1:a1:11:b1:51:c1:3");
  CAF_CHECK(!node.store.contains("redis0:g"));
}

CAF_TEST(concatenation formats numbers as Redis does in the syntax that only newer Lua has) {
  redis_driver node;
  CAF_CHECK_EQUAL(
      node.ask({"EVAL", "local s <const> = 7.0 // 2 .. '\\z  \\'' .. ~0 / 1 ::done:: return s .. (1 << 4) / 2 -- ..", "0"}),
      "$5\r\n3'-18\r\n");
}

CAF_TEST(a new expiry takes no revision and an increment keeps the expiry) {
  redis_driver node;
  node.ask({"SET", "k", "1", "PX", "500"});
  node.ask({"PEXPIRE", "k", "700"});
  CAF_CHECK_EQUAL(node.store["redis0:k"].revision, 0);
  CAF_CHECK_EQUAL(node.ask({"INCR", "k"}), ":2\r\n");
  CAF_CHECK_EQUAL(node.store["redis0:k"].expires_at_ms, 1'000'700u);
  node.now = timestamp_at(1'000'700);
  CAF_CHECK_EQUAL(node.ask({"INCR", "k"}), ":1\r\n");
  CAF_CHECK_EQUAL(node.ask({"TTL", "k"}), ":-1\r\n");
}

CAF_TEST(a step cannot use a key or a right that it does not name) {
  redis_driver node;
  const auto honest = redis_driver::step_of({{"SET", "k", "v", "GET"}});
  std::vector<kv::redis_step> forged(7, honest);
  forged[0].keys.clear();
  forged[1].keys[0].key = "redis0:mine";
  forged[2].keys[0].is_read = false;
  forged[3].keys[0].is_written = false;
  forged[4].watched.push_back({.key = "config/secret"});
  forged[5].commands[0].words.resize(1);
  forged[6].commands[0].database = 16;
  for (const auto& step : forged) CAF_CHECK(std::holds_alternative<error>(node.run(step)));
  CAF_CHECK(has(node.ask({"EVAL", "return redis.call('SET', 'other', 1)", "1", "k"}), "not among its KEYS"));
  node.bounds.is_lua_allowed = false;
  CAF_CHECK(has(node.ask({"EVAL", "return redis.call('SET', KEYS[1], 1)", "1", "k"}), "--redis-lua"));
  CAF_CHECK(node.store.empty());
}

CAF_TEST(a pipeline that writes ends where its receipt would lose the replies) {
  for (std::size_t size = 16'250; size < 16'400; size += 7) {
    redis_driver node;
    node.ask({"SET", "large", std::string(size, 'x')});
    const auto answer = node.run(redis_driver::step_of({{"INCR", "n"}, {"GETDEL", "large"}, {"INCR", "n"}}, true));
    const auto kept = kv::answer_in_receipt(messages::receipts(), kv::receipt_of(messages::receipts(), answer), {});
    CAF_CHECK(std::get<kv::redis_response>(kept) == std::get<kv::redis_response>(answer));
    const auto done = std::get<kv::redis_response>(answer).replies.size();
    CAF_CHECK_EQUAL(node.store["redis0:large"].is_tombstone, done >= 2);
    CAF_CHECK_EQUAL(node.store["redis0:n"].value.str(), done == 3 ? "2" : "1");
  }
}

CAF_TEST(a watch notices an expiry but not a compaction) {
  redis_driver node;
  const auto conflicts_after = [&](auto change) {
    kv::redis_step step{.watched = {{.key = "redis0:k"}}};
    step.keys = redis::keys_of(step);
    step.watched = std::get<kv::redis_response>(node.run(step)).watched;
    change();
    return std::get<kv::redis_response>(node.run(step)).has_conflict;
  };
  node.ask({"SET", "k", "v", "PX", "5"});
  CAF_CHECK(!conflicts_after([] {}));
  CAF_CHECK(conflicts_after([&] { node.now = timestamp_at(2'000'000); }));
  CAF_CHECK(!conflicts_after([&] { node.store.clear(); }));
  CAF_CHECK(conflicts_after([&] { node.run(redis_driver::step_of({{"SET", "k", "v"}, {"DEL", "k"}})); }));
}

CAF_TEST(a script beyond a bound changes nothing) {
  const std::string large = "local s = 'x' for i = 1, 19 do s = s .. s end ";
  const std::pair<std::string, const char*> cases[] = {
      {"while true do end", "steps"},
      {"while true do redis.pcall('HGET', KEYS[1], 'f') end", "steps"},
      {large + "while s < s .. 'x' do end", "steps"},
      {large + "s = s .. s .. s", "memory"},
      {large + "local t = {} for i = 1, 99 do t[i] = s .. i end", "memory"},
      {large + "return {s, s, s}", "bytes"},
      {"local function f() return 1 + f() end f()", "steps"},
      {"local t = {} t[1] = t return t", "levels"},
      {"local t = {} for i = 1, 60 do t = {t, t} end return t", "elements"},
      {"local t = {} while true do table.insert(t, 1, 0) end", "steps"},
      {"local t = {} for i = 1, 999 do t[i] = i end while true do table.maxn(t) end", "steps"},
      {"return unpack({}, 1, 1e9)", "unpack"},
      {"pcall(error)", "pcall"},
      {"return ('x'):rep(9)", "rep"},
      {"leaked = 1", "leaked"},
  };
  for (const auto& [text, reason] : cases) {
    redis_driver node;
    const auto reply = node.ask({"EVAL", "redis.call('SET', KEYS[1], 1) " + text, "1", "k"});
    if (!reply.starts_with("-ERR") || !has(reply, reason)) CAF_FAIL(text + " is answered: " + reply.substr(0, 200));
    CAF_CHECK(node.store.empty());
    CAF_CHECK_LESS(node.peak_bytes, kv::script_memory_bytes_max + (2 << 20));
  }
}

CAF_TEST(a long script takes slices and a usual one does not) {
  redis_driver node;
  CAF_CHECK_EQUAL(node.ask({"EVAL", "local n = 0 for i = 1, 400000 do n = n + 1 end return n", "0"}), ":400000\r\n");
  CAF_CHECK_GREATER(node.slices, 75u);
  CAF_CHECK_EQUAL(
      node.ask({"EVAL", "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0", "1",
                "k", "token"}),
      ":0\r\n");
  CAF_CHECK_EQUAL(node.slices, 1u);
  const std::string largest(1 << 20, 'x');
  CAF_CHECK(has(node.ask({"EVAL", "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[1])", "1", "k", largest}),
                largest));
}
