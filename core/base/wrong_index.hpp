// How a replica reports in a verification that its index of present keys does not match its versions.
#pragma once

#include <cstdint>

namespace kahuna::kv {

// This replaces replica_digest::value, so that equal faults of all replicas do not look like agreement.
inline constexpr std::uint64_t digest_of_wrong_index = 0x1dec'5bad'1dec'5bad;

}  // namespace kahuna::kv
