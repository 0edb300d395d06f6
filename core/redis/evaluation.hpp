// Runs the commands of one step, in slices. Pure: its driver loads the keys, and writes those that have changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/redis/commands.hpp"

namespace kahuna::redis {

class lua_script;

// Returns the keys of the commands, and then the watched ones. Requires that all commands are valid.
// `rows`: those of the commands, if the caller has looked them up.
std::vector<kv::redis_key> keys_of(const kv::redis_step& step, const command_rows& rows = {});

// Refuses a step that no Redis port would send, as any native client can send one. Requires that it has passed kv::validate().
std::optional<error> validate(const kv::redis_step& step);

// Returns how many commands of a pipeline come before the first one with such a key, but at least 1. The step may be invalid.
std::size_t commands_before(const kv::redis_step& step, const std::function<bool(const kv::redis_key&)>& is_barred);

// These two require a valid step. The keys that the first does not visit may be loaded without their values.
void for_each_needed_value(const kv::redis_step& step, const std::function<void(const key_space::name&)>& visit);
// Whether the answer certainly has all of those values that are strings.
bool returns_all_values(const kv::redis_step& step);

// `what`: "return" or "write".
error too_large(std::string_view what, std::size_t bytes_max);

class evaluation {
 public:
  // Requires a valid step. A pipeline that writes ends before its answer exceeds `kept_bytes_max`, so that a repetition gets
  // the same replies.
  evaluation(kv::redis_step step, kv::limits bounds, std::size_t kept_bytes_max);
  ~evaluation();

  key_space& keys() { return keys_; }

  // Runs until the step has ended, or has used up `steps`, which it lowers. After an error, nothing must be written.
  std::optional<result<kv::redis_response>> run(std::uint64_t& steps);

  std::size_t kept_bytes() const;

 private:
  void compare_watched();
  void save(const command_row& row, const kv::redis_command& command);
  void restore();
  // These return the encoded reply. nullopt: the script continues in the next slice.
  result<std::string> run_command(const command_row& row, const kv::redis_command& command, std::uint64_t& steps);
  std::optional<std::string> run_script(const kv::redis_command& command, std::uint64_t& steps);

  const kv::redis_step step_;
  const std::size_t step_bytes_;
  const std::size_t kept_bytes_max_;
  key_space keys_;
  std::vector<std::pair<slot*, slot>> saved_;  // the keys of the present command, as they were before it
  std::unique_ptr<lua_script> script_;
  kv::redis_response response_;
  std::size_t reply_bytes_ = 0;
  bool has_begun_ = false;
};

}  // namespace kahuna::redis
