// A Lua interpreter whose steps and memory are counted, and which yields at the end of each slice.
//
// One instruction can compare two long strings, or search a large table. So instructions count for more once such objects
// exist. A script has no way to catch the errors by which it is stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

struct lua_State;
struct lua_Debug;  // NOLINT(readability-identifier-naming): the name is Lua's

namespace kahuna::redis {

class lua_meter {
 public:
  explicit lua_meter(std::size_t string_bytes_max);
  ~lua_meter();
  lua_meter(const lua_meter&) = delete;
  lua_meter& operator=(const lua_meter&) = delete;

  static lua_meter& of(lua_State* lua);
  // The bounds apply only during resume(), so that no other use of the interpreter raises an error.
  lua_State* lua() const { return thread_; }

  // Begins or continues the function on the stack, lowers `steps`, and returns Lua's status. After LUA_OK, the first result
  // is on top of the stack.
  int resume(std::uint64_t& steps);

  // Counts work that a function is about to do for the script. It raises a Lua error beyond the bound.
  void charge(std::uint64_t steps);

  // The remainder of two floats can take as long as a hundred other instructions, so all of them count for more.
  void expect_remainders() { base_weight_ = 8; }

  // Says which bound has stopped the script; empty: none.
  const std::string& exceeded() const { return exceeded_; }
  std::size_t bytes() const { return bytes_; }

 private:
  static void* allocate(void* self, void* block, std::size_t old_size, std::size_t size);
  static void count_instructions(lua_State* lua, lua_Debug*);
  bool may_grow(std::size_t more, std::size_t size, bool is_string);
  void count(std::uint64_t steps);
  std::uint64_t slice_weight() const;
  void set_hook();

  const std::size_t string_bytes_max_;
  lua_State* main_ = nullptr;
  lua_State* thread_ = nullptr;
  std::size_t bytes_ = 0;
  std::size_t longest_string_ = 0;
  std::size_t largest_block_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t slice_left_ = 0;
  std::uint64_t base_weight_ = 1;
  int period_ = 0;  // instructions between two calls of the hook
  bool is_running_ = false;
  std::string exceeded_;
};

}  // namespace kahuna::redis
