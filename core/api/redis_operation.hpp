// Commands of Redis's protocol, as the only step of a transaction (docs/internals/redis.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/api/key_operation.hpp"
#include "core/base/fields.hpp"

namespace kahuna::kv {

inline constexpr std::size_t redis_commands_max = 10'000;
inline constexpr std::size_t redis_words_max = 20'001;  // of one command

struct redis_command {
  std::uint8_t database = 0;
  std::vector<shared_bytes> words{};  // the name, and the arguments

  KAHUNA_FIELDS(redis_command, database, words)
};

struct redis_key {
  durability space = durability::persistent;
  std::string key{};  // with the prefix of its database
  bool is_read = false;
  bool is_written = false;

  KAHUNA_FIELDS(redis_key, space, key, is_read, is_written)
};

// A key as WATCH has found it.
struct redis_watch {
  durability space = durability::persistent;
  std::string key{};
  timestamp modified{};  // of its newest version, which may be a deletion
  bool is_live = false;

  KAHUNA_FIELDS(redis_watch, space, key, modified, is_live)
};

struct redis_step {
  bool may_write() const { return std::ranges::any_of(keys, &redis_key::is_written); }

  // Rights, routing and locks depend on these alone. The leader refuses the step unless they equal redis::keys_of(step).
  std::vector<redis_key> keys{};
  std::vector<redis_watch> watched{};  // no command runs if one of these has changed
  std::vector<redis_command> commands{};
  bool is_resp3 = false;
  bool is_pipeline = false;  // the step may end after any command

  KAHUNA_FIELDS(redis_step, keys, watched, commands, is_resp3, is_pipeline)
};

struct redis_response {
  timestamp modified{};                 // the commit timestamp
  std::vector<shared_bytes> replies{};  // encoded, one for each command that has run
  std::vector<redis_watch> watched{};   // for a step without commands: its watched keys as they are now
  bool has_conflict = false;            // a watched key has changed
  bool has_written = false;
  // This answers a repeated request, and the first answer was too long to be kept: `replies` is empty.
  bool are_replies_omitted = false;

  KAHUNA_FIELDS(redis_response, modified, replies, watched, has_conflict, has_written, are_replies_omitted)
};

// Counts the memory of words or replies.
inline std::size_t bytes_of(const std::vector<shared_bytes>& words) {
  std::size_t bytes = 0;
  for (const auto& word : words) bytes += sizeof word + word.size();
  return bytes;
}

}  // namespace kahuna::kv
