// The time for which a write can be retried. A partition refuses older requests, and a restore waits until they are that old.
#pragma once

#include <cstdint>

namespace kahuna::kv {

inline constexpr std::uint64_t request_age_ms_max = 150'000;

}  // namespace kahuna::kv
