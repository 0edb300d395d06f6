// Keys that keep only their newest version: the record of users and rights, since older versions hold verifiers of former
// passwords, and the records of locks and partition modes, since they change often.
#pragma once

#include <string_view>

#include "core/api/coordination_operation.hpp"

namespace kahuna::kv {

inline constexpr std::string_view key_without_history = "__kahuna:access";

// The record of each partition's mode (core/kv/partition/partition_modes.cpp).
inline constexpr std::string_view mode_key = "__kahuna:mode";

// When the users' secrets were last used (core/access/secret_uses.hpp).
inline constexpr std::string_view secret_uses_key = "__kahuna:secret_uses";

constexpr bool is_without_history(std::string_view key) {
  return key == key_without_history || is_lock_key(key) || key == mode_key || key == secret_uses_key;
}

}  // namespace kahuna::kv
