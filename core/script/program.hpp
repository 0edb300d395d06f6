// A compiled script: a flat list of instructions for a stack machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/api/script_names.hpp"
#include "core/base/shared_bytes.hpp"
#include "core/script/doubts.hpp"
#include "core/script/value.hpp"

namespace kahuna::script {

// An instruction pops its operands and pushes its result, unless its comment says otherwise.
enum class opcode : std::uint8_t {
  push,  // the constant `operand`
  load,  // the variable `operand`
  pop,
  store,          // pops into the variable `operand`
  keep_result,    // pops the script's result so far
  push_result,    // pushes the script's result so far
  make_array,     // of `operand` elements
  call_function,  // the function `operand`, with `count` arguments

  add,
  subtract,
  multiply,
  divide,
  remainder,
  negate,
  invert,
  equal,
  unequal,
  less,
  less_or_equal,
  greater,
  greater_or_equal,
  range,
  index,
  was_refused,  // NOT FOUND and the like; `operand` is a `question`

  // These jump to `operand`.
  jump,
  jump_unless,   // pops a condition
  skip_and,      // jumps if the top is false, and pops it otherwise
  skip_or,       // jumps if the top is true, and pops it otherwise
  jump_if_case,  // pops a candidate; if it equals the top, pops that too and jumps
  next_element,  // finds an array and an index; pushes that element and advances the index, or pops both and jumps

  check_boolean,  // leaves the right operand of the skip_and or skip_or at `operand`
  begin_loop,     // leaves an array, and pushes the index 0

  // A statement on the name `operand` begins with one of these,
  begin_get,
  begin_exists,
  begin_bucket,
  begin_set,  // pops the value
  begin_delete,
  begin_extend,   // pops the duration
  begin_add,      // pops the amount
  begin_require,  // pops the token
  // continues with its options,
  if_absent,
  if_present,
  keep_lifetime,
  reverse,
  if_value,
  if_revision,
  expire,
  at_revision,
  as_of,
  after,
  before,
  limit,
  // and ends with this one. Its answer is the script's result so far.
  ask,

  finish,  // `operand` is the kv::script_outcome
  throw_text,
};

enum class question : std::uint8_t { found, set, deleted, extended };

struct instruction {
  opcode code;
  std::uint8_t count;
  std::uint32_t operand;
  std::uint32_t offset;  // of its token in the text
};

struct program {
  std::vector<instruction> instructions;  // the last one is `finish`
  std::vector<value> constants;           // their strings point into the script's text or into `texts`
  std::vector<shared_bytes> texts;
  std::vector<std::string_view> variables;
  std::vector<std::uint32_t> variables_like_parameters;  // those with the name of a parameter
  std::vector<kv::script_name> names;                    // without their flags
  timestamp snapshot{};
};

// Throws `failure` if the script is invalid. The step's text must outlive the program.
program compile(const kv::script_step& step, doubts& noted);

}  // namespace kahuna::script
