// Reads the keys of a running Redis in batches, and tells which of them the Redis port cannot store.
//
// Each call has a connection of its own, because Redis may close one that was idle meanwhile. A lost connection ends the call:
// a cursor of SCAN is meaningless to a server that has restarted or failed over.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/transfer/redis/redis_replies.hpp"
#include "cli/transfer/remote/server_address.hpp"
#include "core/api/validation.hpp"

namespace kahuna::cli {

struct redis_login {
  server_address server{};
  std::string password{};  // empty: AUTH is not sent
};

struct redis_selection {
  std::uint32_t number = 0;  // of the database in Redis
  redis_database database{};
  std::string prefix{};
  std::uint8_t into = 0;  // the database in Kahuna
  kv::limits bounds{};
};

// Redis tells the time that a key has left at some moment between a request and its reply.
struct expiry_range {
  std::chrono::steady_clock::time_point earliest{};
  std::chrono::steady_clock::time_point latest{};
};

struct redis_entry {
  std::string name{};
  std::string obstacle{};  // why the key cannot be stored; empty: it can, and the following fields are valid
  shared_bytes stored{};   // the value in its stored form
  std::optional<expiry_range> expiry{};
};

result<redis_overview> inspect_redis(const redis_login& login);

// Calls `take` with each batch, which may be empty, until that returns false. Every key that exists all the while comes at
// least once. It comes again only if Redis shrinks its table meanwhile.
using batch_taker = std::function<bool(std::vector<redis_entry>)>;
std::optional<error> read_redis(const redis_login& login, const redis_selection& wanted, const batch_taker& take);

}  // namespace kahuna::cli
