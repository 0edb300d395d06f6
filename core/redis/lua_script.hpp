// Runs one EVAL in an interpreter of its own, in slices.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/redis/commands.hpp"
#include "core/redis/lua_meter.hpp"

namespace kahuna::redis {

// Lua's compiler cannot be interrupted, and its time can grow with the square of the length.
inline constexpr std::size_t lua_text_bytes_max = 16 << 10;

inline constexpr const char* lua_is_off = "ERR Lua is off at a node; start every node with --redis-lua on to run scripts";

// Returns the error for a text that does not compile.
std::optional<reply> check_lua(std::string_view text);

class lua_script {
 public:
  // `command` and `keys` must outlive this.
  lua_script(const kv::redis_command& command, key_space& keys, bool is_resp3);

  // Runs until the script has ended, or has used up `steps`, which it lowers. Returns the encoded reply at the end.
  std::optional<std::string> run(std::uint64_t& steps);
  // Whether its changes have to be undone. A script that returns an error as its result has not failed.
  bool has_failed() const { return has_failed_; }
  std::size_t kept_bytes() const { return meter_.bytes() + out_.size(); }

 private:
  enum class phase : std::uint8_t { compiling, running, replying };
  // A table of the result whose elements are being encoded. It is on Lua's stack.
  struct open_array {
    std::int64_t done = 0;
    std::int64_t size = 0;
  };

  std::optional<reply> begin();
  template <bool Raises>
  static int call_from_lua(lua_State* lua);
  reply call();
  reply raised_error() const;
  std::optional<reply> put_value();
  std::optional<std::string> put_result(std::uint64_t& steps);
  std::string fail(const reply& why);

  const kv::redis_command& command_;
  key_space& keys_;
  const bool is_resp3_;
  lua_meter meter_;
  std::set<std::string_view> own_keys_;
  phase phase_ = phase::compiling;
  std::vector<open_array> open_;
  std::size_t elements_ = 0;
  std::string out_;
  bool has_failed_ = false;
};

}  // namespace kahuna::redis
