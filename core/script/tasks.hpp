// The work of instructions that may take much longer than a slice. The machine advances a task piece by piece, and can pause in
// between. Each takes time linear in its operands and its result.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "core/script/doubts.hpp"
#include "core/script/value.hpp"

namespace kahuna::script {

inline constexpr std::size_t piece_bytes = 16 * bytes_per_step;
// A loop that decides on each byte takes several times as long as one that copies it.
inline constexpr std::size_t inspection_factor = 4;

class task {
 public:
  virtual ~task() = default;

  // Does some tens of steps of work, and counts them. Returns the result when it is complete.
  virtual std::optional<value> advance() = 0;
};

enum class letter_case : std::uint8_t { unchanged, upper, lower };

std::unique_ptr<task> start_range(meter& counted, std::int64_t first, std::int64_t last);
std::unique_ptr<task> start_json(meter& counted, value root);

// These require an array.
std::unique_ptr<task> start_append(meter& counted, value array, value element);
std::unique_ptr<task> start_membership(meter& counted, doubts& noted, value array, value wanted);

// These require strings.
std::unique_ptr<task> start_copy(meter& counted, std::span<const value> parts, letter_case wanted);
std::unique_ptr<task> start_trim(meter& counted, value text);
// These also require that `wanted` or `separator` is not empty.
std::unique_ptr<task> start_search(meter& counted, value text, value wanted);
std::unique_ptr<task> start_split(meter& counted, value text, value separator);

}  // namespace kahuna::script
