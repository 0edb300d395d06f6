// Finds the keys that a request of etcd's clients reads and writes, without decoding the rest of its message.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/api/etcd_operation.hpp"

namespace kahuna::kv {

// Views into the message.
struct named_range {
  std::string_view first{};
  std::string_view range_end{};  // as in etcd: empty for the first key alone, a NUL byte for all keys from there on
  bool is_read = false;
  bool is_written = false;
  bool keeps_value = false;  // a put that writes the key's present value again
};

// Includes operations of a txn that will not run. nullopt: the message does not belong to this method.
std::optional<std::vector<named_range>> ranges_of(etcd_method method, std::string_view message);

}  // namespace kahuna::kv
