#include "core/redis/lua_meter.hpp"

#include <lua5.4/lua.h>

#include <algorithm>
#include <cstdlib>

#include "core/api/script_operation.hpp"
#include "core/base/check.hpp"

namespace kahuna::redis {

namespace {

constexpr std::size_t allocated_bytes_per_step = 64;
constexpr std::uint64_t steps_between_hooks = 50;

// An instruction counts one more step for this many bytes of the longest string.
constexpr std::size_t string_bytes_per_step = 256;
// Few instructions on a table take time in proportion to its size. A slice has to be short even if all do, whereas the bound
// on steps should leave room for ordinary loops.
constexpr std::size_t block_bytes_per_slice_step = 2 << 10, block_bytes_per_step = 64 << 10;

}  // namespace

lua_meter::lua_meter(std::size_t string_bytes_max) : string_bytes_max_(string_bytes_max) {
  main_ = lua_newstate(allocate, this);
  KAHUNA_CHECK(main_ != nullptr);
  thread_ = lua_newthread(main_);
}

lua_meter::~lua_meter() { lua_close(main_); }

lua_meter& lua_meter::of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<lua_meter*>(self);
}

// For a new block, Lua passes the object's type as `old_size`.
void* lua_meter::allocate(void* self, void* block, std::size_t old_size, std::size_t size) {
  auto& meter = *static_cast<lua_meter*>(self);
  const auto before = block != nullptr ? old_size : 0;
  if (size > before && !meter.may_grow(size - before, size, block == nullptr && old_size == LUA_TSTRING)) return nullptr;
  void* made = nullptr;
  if (size == 0)
    std::free(block);
  else if (made = std::realloc(block, size); made == nullptr)
    return nullptr;
  meter.bytes_ = meter.bytes_ - before + size;
  return made;
}

// A refusal is final. Otherwise a script at the bound would cause a full garbage collection for each allocation.
bool lua_meter::may_grow(std::size_t more, std::size_t size, bool is_string) {
  auto& largest = is_string ? longest_string_ : largest_block_;
  largest = std::max(largest, size);
  if (!is_running_) return true;
  if (is_string && size > string_bytes_max_)
    exceeded_ = "the script needs memory for a string that is longer than a value may be; use shorter strings";
  else if (bytes_ + more > kv::script_memory_bytes_max)
    exceeded_ = "the script needs more than " + std::to_string(kv::script_memory_bytes_max >> 20) +
                " MiB of memory; keep fewer or shorter values";
  count(1 + more / allocated_bytes_per_step);
  return exceeded_.empty();
}

void lua_meter::count(std::uint64_t steps) {
  steps_ += std::min(steps, kv::script_steps_max + 1);
  slice_left_ -= std::min(slice_left_, steps);
  if (steps_ > kv::script_steps_max && exceeded_.empty())
    exceeded_ = "the script takes more than " + std::to_string(kv::script_steps_max) + " steps; do less work in one script";
  set_hook();
}

void lua_meter::charge(std::uint64_t steps) {
  count(steps);
  if (exceeded_.empty()) return;
  lua_pushnil(thread_);
  lua_error(thread_);
}

std::uint64_t lua_meter::slice_weight() const {
  return base_weight_ + longest_string_ / string_bytes_per_step + largest_block_ / block_bytes_per_slice_step;
}

// Setting the hook restarts its count, so that is done only for another period.
void lua_meter::set_hook() {
  const auto period = slice_left_ == 0 ? 1 : static_cast<int>(std::max<std::uint64_t>(1, steps_between_hooks / slice_weight()));
  if (period != period_) lua_sethook(thread_, count_instructions, LUA_MASKCOUNT, period_ = period);
}

void lua_meter::count_instructions(lua_State* lua, lua_Debug*) {
  auto& meter = of(lua);
  const auto instructions = static_cast<std::uint64_t>(meter.period_);
  const auto weight =
      meter.base_weight_ + meter.longest_string_ / string_bytes_per_step + meter.largest_block_ / block_bytes_per_step;
  meter.slice_left_ -= std::min(meter.slice_left_, instructions * (meter.slice_weight() - weight));
  meter.charge(instructions * weight);
  if (meter.slice_left_ == 0) lua_yield(lua, 0);
}

int lua_meter::resume(std::uint64_t& steps) {
  // After a yield, Lua skips the next call of the hook. The period is still 1 then, so no instruction goes uncounted.
  slice_left_ = steps;
  if (period_ == 0) set_hook();
  is_running_ = true;
  int results = 0;
  const int outcome = lua_resume(thread_, nullptr, 0, &results);
  is_running_ = false;
  steps = slice_left_;
  if (outcome == LUA_OK) lua_settop(thread_, lua_gettop(thread_) - results + 1);
  return outcome;
}

}  // namespace kahuna::redis
