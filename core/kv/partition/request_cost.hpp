// What a request may cost its partition, as far as that can be told before it is evaluated. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/api/operation.hpp"

namespace kahuna::kv {

enum class cost_class : std::uint8_t {
  read,   // of a few single keys, whose values may prove large
  scan,   // may look at many keys
  bulk,   // stores many bytes
  small,  // everything else
};

struct request_cost {
  cost_class kind = cost_class::small;
  std::size_t stored_bytes = 0;  // of a bulk request, about
};

request_cost cost_of(const operation& op);

}  // namespace kahuna::kv
