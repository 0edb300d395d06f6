#include "ports/redis/command_counts.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "core/redis/commands.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::string_view redis_door = "redis";

// The commands of Redis 7, and common ones of later versions and of modules.
// clang-format off
constexpr std::string_view command_names[] = {
    "acl", "append", "asking", "auth", "bf.add", "bf.exists", "bgrewriteaof", "bgsave", "bitcount", "bitfield",
    "bitfield_ro", "bitop", "bitpos", "blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin",
    "cl.throttle", "client", "cluster", "command", "config", "copy", "dbsize", "debug", "decr", "decrby", "del", "delex",
    "delifeq", "digest", "discard", "dump", "echo", "eval", "eval_ro", "evalsha", "evalsha_ro", "exec", "exists", "expire",
    "expireat", "expiretime", "failover", "fcall", "fcall_ro", "flushall", "flushdb", "ft.create", "ft.info", "ft.search",
    "function", "geoadd", "geodist", "geohash", "geopos", "georadius", "georadius_ro", "georadiusbymember",
    "georadiusbymember_ro", "geosearch", "geosearchstore", "get", "getbit", "getdel", "getex", "getrange", "getset", "hdel",
    "hello", "hexists", "hexpire", "hexpireat", "hexpiretime", "hget", "hgetall", "hgetdel", "hgetex", "hincrby",
    "hincrbyfloat", "hkeys", "hlen", "hmget", "hmset", "hpersist", "hpexpire", "hpexpireat", "hpexpiretime", "hpttl",
    "hrandfield", "hscan", "hset", "hsetex", "hsetnx", "hstrlen", "httl", "hvals", "incr", "incrby", "incrbyfloat", "info",
    "json.del", "json.get", "json.mget", "json.set", "keys", "lastsave", "latency", "lcs", "lindex", "linsert", "llen",
    "lmove", "lmpop", "lolwut", "lpop", "lpos", "lpush", "lpushx", "lrange", "lrem", "lset", "ltrim", "memory", "mget",
    "migrate", "module", "monitor", "move", "mset", "msetex", "msetnx", "multi", "object", "persist", "pexpire",
    "pexpireat", "pexpiretime", "pfadd", "pfcount", "pfdebug", "pfmerge", "pfselftest", "ping", "psetex", "psubscribe",
    "psync", "pttl", "publish", "pubsub", "punsubscribe", "quit", "randomkey", "readonly", "readwrite", "rename",
    "renamenx", "replconf", "replicaof", "reset", "restore", "restore-asking", "role", "rpop", "rpoplpush", "rpush",
    "rpushx", "sadd", "save", "scan", "scard", "script", "sdiff", "sdiffstore", "select", "sentinel", "set", "setbit",
    "setex", "setnx", "setrange", "shutdown", "sinter", "sintercard", "sinterstore", "sismember", "slaveof", "slowlog",
    "smembers", "smismember", "smove", "sort", "sort_ro", "spop", "spublish", "srandmember", "srem", "sscan", "ssubscribe",
    "strlen", "subscribe", "substr", "sunion", "sunionstore", "sunsubscribe", "swapdb", "sync", "time", "touch", "ts.add",
    "ttl", "type", "unknown", "unlink", "unsubscribe", "unwatch", "wait", "waitaof", "watch", "xack", "xackdel", "xadd",
    "xautoclaim", "xclaim", "xdel", "xdelex", "xgroup", "xinfo", "xlen", "xpending", "xrange", "xread", "xreadgroup",
    "xrevrange", "xsetid", "xtrim", "zadd", "zcard", "zcount", "zdiff", "zdiffstore", "zincrby", "zinter", "zintercard",
    "zinterstore", "zlexcount", "zmpop", "zmscore", "zpopmax", "zpopmin", "zrandmember", "zrange", "zrangebylex",
    "zrangebyscore", "zrangestore", "zrank", "zrem", "zremrangebylex", "zremrangebyrank", "zremrangebyscore", "zrevrange",
    "zrevrangebylex", "zrevrangebyscore", "zrevrank", "zscan", "zscore", "zunion", "zunionstore"};
// clang-format on
static_assert(std::ranges::is_sorted(command_names));

constexpr std::size_t place_of_command(std::string_view name) {
  return static_cast<std::size_t>(std::ranges::lower_bound(command_names, name) - std::begin(command_names));
}

constexpr command_id unlisted_command{place_of_command("unknown")};
constexpr std::size_t command_name_bytes_max = 24;

// The last one stands for all others.
constexpr std::string_view error_codes[] = {"ERR", "EXECABORT", "NOAUTH",   "NOPERM",    "NOPROTO",   "NOSCRIPT",
                                            "OOM", "READONLY",  "TRYAGAIN", "WRONGPASS", "WRONGTYPE", "OTHER"};

}  // namespace

command_id id_of_command(std::string_view name) {
  std::array<char, command_name_bytes_max> bytes{};
  if (name.size() > bytes.size()) return unlisted_command;
  std::ranges::transform(name, bytes.begin(), [](char c) { return absl::ascii_tolower(c); });
  const std::string_view lower(bytes.data(), name.size());
  const auto place = place_of_command(lower);
  return place < std::size(command_names) && command_names[place] == lower ? static_cast<command_id>(place) : unlisted_command;
}

failed_request unanswered_command(command_id command) {
  return {redis_door, {}, command_names[static_cast<std::size_t>(command)], "no_reply"};
}

command_counts::command_counts() : commands_(std::size(command_names)), errors_(std::size(error_codes)) {}

void command_counts::count_call(command_id command, std::uint64_t took_us) {
  auto& counts = commands_[static_cast<std::size_t>(command)];
  ++counts.calls;
  counts.took_us += took_us;
}

failed_request command_counts::count_error(command_id command, std::string_view text, bool is_rejected) {
  const auto* code = std::find(std::begin(error_codes), std::end(error_codes) - 1, text.substr(0, text.find_first_of(" \r")));
  ++errors_[static_cast<std::size_t>(code - std::begin(error_codes))];
  auto& counts = commands_[static_cast<std::size_t>(command)];
  ++(is_rejected ? counts.rejected : counts.failed);
  const auto missing = kahuna::redis::unknown_command_in(text);
  if (!missing && !text.starts_with("ERR unknown subcommand"))
    return {redis_door, {}, command_names[static_cast<std::size_t>(command)], *code};
  // The operator has to learn which command a script lacks.
  if (missing && !is_rejected) {
    command = id_of_command(*missing);
    ++commands_[static_cast<std::size_t>(command)].rejected;
  }
  return {redis_door, {}, command_names[static_cast<std::size_t>(command)], "unimplemented"};
}

std::uint64_t command_counts::errors() const {
  std::uint64_t sum = 0;
  for (const auto& count : errors_) sum += count;
  return sum;
}

std::string command_counts::command_lines() const {
  std::string lines;
  for (std::size_t place = 0; place < commands_.size(); ++place) {
    const auto& counts = commands_[place];
    const std::uint64_t calls = counts.calls, took_us = counts.took_us, rejected = counts.rejected;
    if (calls + rejected == 0) continue;
    lines += "cmdstat_" + std::string(command_names[place]) + ":calls=" + std::to_string(calls) +
             ",usec=" + std::to_string(took_us) +
             ",usec_per_call=" + std::to_string(calls != 0 ? static_cast<double>(took_us) / static_cast<double>(calls) : 0) +
             ",rejected_calls=" + std::to_string(rejected) + ",failed_calls=" + std::to_string(counts.failed.load()) + "\r\n";
  }
  return lines;
}

std::string command_counts::error_lines() const {
  std::string lines;
  for (std::size_t place = 0; place < errors_.size(); ++place)
    if (const std::uint64_t count = errors_[place]; count != 0)
      lines += "errorstat_" + std::string(error_codes[place]) + ":count=" + std::to_string(count) + "\r\n";
  return lines;
}

}  // namespace kahuna::ports::redis
