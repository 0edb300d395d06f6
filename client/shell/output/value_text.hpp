// Shows a stored value to a person, in one line. JSON and raw output have the stored bytes instead.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/shared_bytes.hpp"

namespace kahuna::shell {

// Returns the bytes in double quotes, with escapes.
std::string quoted_text(std::string_view bytes);

// Returns `hash {"name": "Ann", "plan": "premium"}`. nullopt: the value is no hash of the Redis port.
std::optional<std::string> hash_text(const shared_bytes& value);

}  // namespace kahuna::shell
