// The functions that scripts can call (docs/reference/scripts.md#functions).
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <variant>

#include "core/base/ids.hpp"
#include "core/script/tasks.hpp"
#include "core/script/value.hpp"

namespace kahuna::script {

struct call {
  meter& counted;
  doubts& noted;
  std::string_view name;
  std::span<const value> arguments;
  timestamp now;
};

// The result, or the task that will compute it.
using call_result = std::variant<value, std::unique_ptr<task>>;

struct function {
  std::string_view name;
  std::size_t arguments_min;
  std::size_t arguments_max;
  call_result (*run)(const call&);
};

// In the order of their names.
std::span<const function> functions();

}  // namespace kahuna::script
