// What is known of a script before it is compiled: the keys, buckets and locks of all its branches, and its timeout.
//
// A name in the place of a key is the key itself, so the lexer alone finds them. Rights, routing and locks depend on that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/script_operation.hpp"

namespace kahuna::kv {

enum class script_name_kind : std::uint8_t { key, bucket, prefix, lock };

struct script_name {
  script_name_kind kind = script_name_kind::key;
  durability space = durability::persistent;
  std::string name{};    // of a bucket: without a trailing '/'
  bool is_read = false;  // also by a write with CMP, which reveals the value
  bool is_written = false;
  bool is_current = false;   // some statement names it without AT or AS OF, and the script is no snapshot
  bool needs_value = false;  // some statement returns, compares or rewrites the key's value

  friend bool operator==(const script_name&, const script_name&) = default;
};

struct script_names {
  std::vector<script_name> names{};           // each once, in the order in which the text has them first
  std::optional<std::uint32_t> timeout_ms{};  // BEGIN's option, if it is valid
  // If the script is a SCAN BY PREFIX alone, which its caller runs as an ordinary list: the moment of AS OF, or 0.
  std::optional<timestamp> lone_scan{};

  bool has_writes() const {
    for (const auto& named : names)
      if (named.is_written) return true;
    return false;
  }
};

// Takes time linear in the text. If the script compiles, it touches nothing else. If it does not, the result means nothing.
script_names names_in(const script_step& step);

}  // namespace kahuna::kv
