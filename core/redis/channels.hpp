// How the messages of channels, and the numbers of their subscribers, are stored as internal keys (docs/internals/redis.md).
//
// All these keys are in one bucket, so one watch reports them in the order of their commits. A revision of a channel's key
// holds the messages that one step has published there.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/redis/reply.hpp"

namespace kahuna::redis {

inline constexpr std::size_t channel_bytes_max = 1024;  // also of a pattern
// Far longer than a transaction may take, since a watch passes over a value that has expired before its commit.
inline constexpr std::int64_t message_lifetime_ms = 60'000;

// A channel, or a pattern of channels.
struct topic {
  bool is_pattern = false;
  std::string name{};

  friend auto operator<=>(const topic&, const topic&) = default;
};

struct message {
  timestamp committed{};
  std::int64_t number = 0;  // orders the messages of one step
  shared_bytes channel{};
  shared_bytes payload{};
};

// If one name begins with another, so do their keys. The key of the empty name also takes the messages that scripts publish to
// any channel.
std::string channel_key(std::string_view channel);
// Returns the key of a channel, or the prefix of the keys of all channels that a pattern can match.
std::string key_of(const topic& of);
std::optional<reply> why_invalid(const topic& what);
bool matches_channel(std::string_view pattern, std::string_view channel);

// Returns the form in which a message is appended to a value.
std::string stored_message(std::int64_t number, std::string_view channel, std::string_view payload);
// Returns the messages among the changes of the bucket, in their order. Any client with the right can write these keys, so it
// leaves out what is malformed, or names a channel that its key does not cover.
std::vector<message> messages_in(const std::vector<kv::key_change>& changes);

// Each node that has subscribers of a topic keeps their number in a key that consists of count_prefix(), and a name of its own.
std::string count_prefix(const topic& of);
// Returns the prefix that all such keys of channels, or of patterns, share.
std::string counts_prefix(bool is_pattern);
// Returns the name of the topic. Requires that the key begins with counts_prefix().
std::string name_in_count_key(std::string_view key);

}  // namespace kahuna::redis
