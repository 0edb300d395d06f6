// How far the flushes and compactions of a store are behind its writes.
#pragma once

#include <cstdint>

namespace kahuna {

enum class store_pressure : std::uint8_t {
  none,
  lagging,  // writes that can wait should wait
  full,     // all writes should wait; the store itself does not block them
};

}  // namespace kahuna
