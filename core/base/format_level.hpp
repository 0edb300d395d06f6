// The version number of all formats, between processes and on disk.
//
// A release that changes any format raises it by one. A program speaks and writes its own level and that of the previous
// release: a connection uses the highest level of both sides, and data that outlives it the cluster's (routing::partition_map).
// Stored data of all levels is read (persistence/migration). docs/internals/wire_format.md tells how to add a field.
#pragma once

#include <cstdint>
#include <string_view>

namespace kahuna {

using format_level = std::uint16_t;

inline constexpr format_level format_level_first = 1;  // of commit 0294701
inline constexpr format_level format_level_min = 9;    // of the previous release
inline constexpr format_level format_level_max = 10;   // of this program

inline constexpr std::string_view previous_release = "0.4.0";

}  // namespace kahuna
