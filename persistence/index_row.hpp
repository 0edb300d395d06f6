// What the index of present keys stores of a key: its newest version without the value.
//
// Every write pays for a row, so the fields that most versions lack take no space:
//
//   row := created:be64  size × 8 + flags  revision  [modified − created]  [expires_at_ms − the Unix time of created]  crc32c
//
// All numbers after the first are varints. The flags are 1 for a key of a session, 2 if the row has `modified`, and 4 if it has
// an expiry.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "core/api/version.hpp"
#include "core/base/errc.hpp"

namespace kahuna::persistence {

struct index_row {
  kv::version version{};  // with an empty value
  std::size_t value_bytes = 0;

  friend bool operator==(const index_row&, const index_row&) = default;
};

index_row index_row_of(const kv::version& version);

// Requires that the version is no tombstone.
std::string encode_index_row(std::string_view stored_key, const index_row& row);
// Error: data_corrupted.
result<index_row> decode_index_row(std::string_view stored_key, std::string_view record);

}  // namespace kahuna::persistence
