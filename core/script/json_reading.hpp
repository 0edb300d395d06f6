// The function from_json. Libraries read a text in one call, which a script could not interrupt.
#pragma once

#include <memory>
#include <span>

#include "core/script/tasks.hpp"

namespace kahuna::script {

// Checks the whole text, and returns the value that `path` leads to, or null if there is none. An object is returned as its
// text, and so is a number that would lose digits. Requires that `text` is a string, and each step a string or an integer from
// 0.
std::unique_ptr<task> start_json_reading(meter& counted, value text, std::span<const value> path);

}  // namespace kahuna::script
