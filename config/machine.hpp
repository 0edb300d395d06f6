// What this process may use of its machine. A container has less than the machine shows. `root` stands for "/".
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace kahuna::config {

// Returns the lowest limit on the memory of this process's control group and those above it, at which the kernel would throttle
// or end the process; nullopt: there is none.
std::optional<std::size_t> read_container_limit(const std::string& root = "");

// The cores of this process's affinity, or its CPU quota if that is less. A part of a core counts as a whole one.
std::uint32_t usable_cores(const std::string& root = "");

}  // namespace kahuna::config
