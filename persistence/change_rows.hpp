// How the list of changes stores its rows (change_list.hpp).
//
//   block := row*
//   row   := stamp, minus that of the row before it in the block    revision × 2, plus 1 for a deletion
//            length of the key    key                              all numbers as varints
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "core/kv/mvcc/partition_store.hpp"

namespace kahuna::persistence {

inline constexpr char block_kind = 'B';
inline constexpr char row_kind = 'R';
inline constexpr char erased_kind = 'E';
inline constexpr char former_expiry_kind = 'X';

// In the key of a row with its own record, the user's key is followed by a NUL and the kind.
inline constexpr std::size_t row_suffix_bytes = 2;

// Appends a set or a deletion to a block. `last` is the stamp of the block's last row, and is moved.
void append_change_row(std::string& block, timestamp& last, const kv::change_row& row);

// Takes the first row of `rest`. `row` must hold the stamp of the row before it, or 0. Returns false if the bytes are damaged.
bool take_change_row(std::string_view& rest, kv::change_row& row);

}  // namespace kahuna::persistence
