// The version number of all formats, between processes and on disk.
//
// A release that changes any format raises it by one. Readers accept every known level. Writers choose: a connection uses the
// highest level of both sides, data that outlives it the cluster's (routing::partition_map). docs/internals/wire_format.md
// tells how to add a field.
#pragma once

#include <cstdint>

namespace kahuna {

using format_level = std::uint16_t;

inline constexpr format_level format_level_first = 1;  // of commit 0294701
inline constexpr format_level format_level_max = 9;    // of this program

}  // namespace kahuna
