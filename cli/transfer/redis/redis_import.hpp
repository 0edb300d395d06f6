// `kahuna-cli import from redis://…`: copies the strings and hashes of a running Redis into the databases of the Redis port.
//
//   "import" "from" url { "preview" | "prefix" prefix | "into" database | "without" "unsupported" | "anyway"
//                       | "cacert" file | "cert" file | "key" file | "user" name }
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "cli/transfer/remote/server_address.hpp"
#include "cli/transfer/transfer_keys.hpp"

namespace kahuna::cli {

struct redis_import_command {
  server_address server{};                  // the password is in REDISCLI_AUTH
  std::optional<std::uint32_t> database{};  // nullopt: all that have keys
  std::optional<std::uint8_t> into{};       // nullopt: the database with the same number
  std::string prefix{};                     // only keys that start with it are copied
  bool is_preview = false;                  // the keys are only checked
  bool omits_unsupported = false;           // keys that the Redis port cannot store are left out
  bool accepts_doubts = false;              // `anyway`: Redis may be outdated, evict keys, and differ from the copy
};

// Whether the words begin with this command. `from` is followed by a number in the import of a file.
bool is_redis_import(const std::vector<std::string>& words);
// Returns the order, or an error message. Requires is_redis_import(). Pure.
std::expected<redis_import_command, std::string> read_redis_import(const std::vector<std::string>& words);

transfer_report import_redis(client::client& connection, const redis_import_command& order);

}  // namespace kahuna::cli
