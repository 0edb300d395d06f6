// What the index stores of a key: its newest version, with the value if that is small.
//
// Every write pays for a row, so the fields that most versions lack take no space:
//
//   row := created:be64  size × 8 + flags  revision  [modified − created]  [expires_at_ms − the Unix time of created]  [value]
//          crc32c
//
// All numbers after the first are varints. The flags are 1 for a key of a session, 2 if the row has `modified`, and 4 if it has
// an expiry. The row of an absent key has no value, and begins with another byte: 0 for a tombstone, 1 for an expired version.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/api/version.hpp"
#include "core/base/errc.hpp"

namespace kahuna::persistence {

// The letter that follows the partition's number in a row's key.
enum class presence : char { present = 'K', absent = 'A' };

struct index_row {
  kv::version version{};  // its value is whole or empty
  std::size_t value_bytes = 0;

  bool has_value() const { return version.value.size() == value_bytes; }
  // Whether this is a row of that version, with or without the value.
  bool describes(const kv::version& stored) const;

  friend bool operator==(const index_row&, const index_row&) = default;
};

// The row has the value unless that exceeds the bound.
index_row index_row_of(const kv::version& version, std::size_t value_bytes_max = 0);

// The stored key of a row: partition:be32 kind key 0x00. `prefix` is the partition's number.
std::string row_key(std::string_view prefix, presence kind, std::string_view key);
// What the stored keys of all rows of this kind begin with.
std::string rows_prefix(std::string_view prefix, presence kind);
inline constexpr std::size_t rows_prefix_bytes = sizeof(std::uint32_t) + 1;

// Requires that a tombstone gets the key of an absent row.
std::string encode_index_row(std::string_view stored_key, const index_row& row);
// Leaves out a value above the bound. Error: data_corrupted.
result<index_row> decode_index_row(std::string_view stored_key, std::string_view record,
                                   std::size_t value_bytes_max = SIZE_MAX);

}  // namespace kahuna::persistence
