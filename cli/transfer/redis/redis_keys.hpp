// The steps by which keys are read from Redis: their names, their sizes, and then the values of those that can be stored.
//
// A step changes nothing but its connection and its result, so it can be repeated on another connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/transfer/redis/redis_connection.hpp"
#include "core/api/validation.hpp"

namespace kahuna::cli {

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
  std::string name{};      // only its beginning, if it is too long for Kahuna
  std::string obstacle{};  // why the key cannot be stored; empty: it can, and the following fields are valid
  shared_bytes stored{};   // the value in its stored form
  std::optional<expiry_range> expiry{};
};

struct scanned_key {
  redis_entry entry{};
  bool is_hash = false;
  bool is_gone = false;  // it has expired, or was deleted or replaced, since SCAN returned it
  std::uint64_t fields = 0;
  std::uint64_t reply_bytes = 0;  // what Redis will send for it in the next step, at most

  bool is_wanted() const { return !is_gone && entry.obstacle.empty(); }
};

struct scanned_page {
  std::string cursor{};  // of the next page
  std::uint64_t reply_bytes = 0;
  std::vector<scanned_key> keys{};
};

// Finds the obstacles that need no value, so that Redis is never asked for a huge one. `batch_bytes` bounds the replies.
scanned_page scan_redis_keys(redis_connection& server, const redis_selection& wanted, const std::string& cursor,
                             std::uint64_t count, std::uint64_t batch_bytes);

// Removes and returns the first keys whose replies fit into `bytes_max`, and at least one if there is any. Pure.
std::span<scanned_key> take_key_batch(std::span<scanned_key>& rest, std::uint64_t bytes_max);

// Leaves out the keys that are gone.
std::vector<redis_entry> read_redis_values(redis_connection& server, const redis_selection& wanted,
                                           std::vector<scanned_key> keys);

}  // namespace kahuna::cli
