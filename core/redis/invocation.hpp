// One command while it runs: its arguments, and its access to the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "core/redis/commands.hpp"

namespace kahuna::redis {

// A command reports an error by throwing this, before it has changed anything. execute() catches it.
struct command_error {
  std::string text;
};

[[noreturn]] inline void refuse(std::string text) { throw command_error{std::move(text)}; }

struct time_unit {
  std::int64_t ms;
  bool is_absolute;
};
inline constexpr time_unit in_seconds{1000, false}, in_milliseconds{1, false}, at_second{1000, true}, at_millisecond{1, true};

class invocation {
 public:
  invocation(const command_row& row, const kv::redis_command& command, key_space& keys, std::uint64_t& counted)
      : words(command.words), steps(counted), row_(row), database_(command.database), keys_(keys) {}

  std::int64_t now_ms() const { return keys_.now_ms; }
  slot& key(std::size_t place = 1) const;
  std::int64_t integer_at(std::size_t place) const;
  // Returns a Unix time in milliseconds, which may have passed.
  std::int64_t time_at(std::size_t place, time_unit unit, bool must_be_positive) const;
  void require_arity(bool is_right) const;
  void check_size(std::size_t stored_bytes, const char* what = "value") const;
  // Counts the steps of going through all fields.
  void count_all_of(const hash_value& hash) const;
  // Keeps the key's value in its parsed form for later commands. This is no change.
  void keep_parsed(slot& key, std::shared_ptr<hash_value> hash) const;

  // These keep the key's expiry. The caller has checked the size of a hash before it changed it.
  void store(slot& key, shared_bytes stored) const;
  void store(slot& key, std::shared_ptr<hash_value> hash) const;
  // 0 removes the expiry.
  void set_expiry(slot& key, std::uint64_t expires_at_ms) const;
  // Deletes the key if the time has passed.
  void expire(slot& key, std::int64_t at_ms) const;
  // Returns whether the key existed.
  bool erase(slot& key) const;
  // Adds the message of a PUBLISH to those that the step writes to this key (channels.hpp).
  void publish(std::string key) const;

  const std::span<const shared_bytes> words;
  std::uint64_t& steps;

 private:
  const command_row& row_;
  const std::uint8_t database_;
  key_space& keys_;
};

// Whether the word is the option IFEQ or IFNE.
bool is_comparison(const shared_bytes& word);

// Refuses a sum beyond 64 bits.
std::int64_t sum_of(std::int64_t a, std::int64_t b);

std::span<const command_row> string_commands();
std::span<const command_row> key_commands();
std::span<const command_row> hash_commands();

}  // namespace kahuna::redis
