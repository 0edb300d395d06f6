// The keys under which versions are stored in the family `main` (data_store.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/api/version.hpp"
#include "core/base/errc.hpp"
#include "core/base/ids.hpp"
#include "persistence/ordered_store.hpp"

namespace kahuna::persistence {

// Of a partition's number, with which its keys begin.
inline constexpr std::size_t partition_bytes = 4;
inline constexpr std::size_t version_suffix_bytes = 1 + 8 + 1;  // NUL, revision, kind

// What the stored keys of a key's versions begin with. `prefix` is the partition's number.
std::string versions_key(std::string_view prefix, std::string_view key);
key_range versions_of(std::string_view prefix, std::string_view key);
std::string version_key(std::string_view prefix, std::string_view key, std::int64_t revision, bool is_tombstone);

// Returns the user's key inside a stored one, or an empty one if no version is stored so. Only with one NUL, in its place, do
// stored keys order as users' keys do, which walks rely on to come to an end.
std::string_view user_key(std::string_view stored);

// Whether the cursor is at a version of this key. It passes the gaps among them.
bool is_at_version(store_cursor& cursor, std::string_view versions_key);

error damaged_key(partition_id partition, std::string_view key, const std::string& what);
// Error: data_corrupted.
result<kv::version> decode_version(partition_id partition, std::string_view stored_key, std::string_view record);

}  // namespace kahuna::persistence
