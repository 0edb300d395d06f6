// Internal keys: short-lived data that nodes store for their ports, such as the cursors of the Redis command SCAN.
//
// They are ordinary persistent keys, so they survive a crash. However, a list or a watch passes over them, unless its own
// prefix begins with theirs. That keeps them out of backups, exports and `undo`. They have a built-in rule of history
// (history_rules.hpp), and the history that they have lost makes no other read fail (core/kv/mvcc/history_scopes.hpp).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace kahuna::routing {

// A grant that covers this prefix by accident covers all Redis keys too.
inline constexpr std::string_view cursor_prefix = "redis#cursor:";
// The messages of Redis's channels, and the numbers of their subscribers (core/redis/channels.hpp).
inline constexpr std::string_view channel_bucket = "redis#channel:";

// Clients may have stored keys under any name, so each prefix is as long as it can be. None contains a slash.
inline constexpr std::array internal_prefixes{channel_bucket, cursor_prefix};

inline constexpr std::uint64_t internal_history_ms = 60'000;

// Returns the internal prefix of the key, or "" if it has none.
constexpr std::string_view internal_prefix_of(std::string_view key) {
  for (const auto prefix : internal_prefixes)
    if (key.starts_with(prefix)) return prefix;
  return {};
}

// Whether a list or a watch of this prefix passes over the key. Requires that the key begins with the prefix.
constexpr bool is_hidden(std::string_view key, std::string_view prefix) {
  return internal_prefix_of(key).size() > prefix.size();
}

}  // namespace kahuna::routing
