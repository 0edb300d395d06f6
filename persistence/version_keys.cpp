#include "persistence/version_keys.hpp"

#include "messages/codec/portable_archive.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

std::string versions_key(std::string_view prefix, std::string_view key) {
  std::string stored;
  stored.reserve(partition_bytes + key.size() + version_suffix_bytes);
  stored.append(prefix).append(key).push_back('\0');
  return stored;
}

key_range versions_of(std::string_view prefix, std::string_view key) {
  key_range versions{versions_key(prefix, key), versions_key(prefix, key)};
  versions.to.append(version_suffix_bytes - 1, '\xff');
  return versions;
}

std::string version_key(std::string_view prefix, std::string_view key, std::int64_t revision, bool is_tombstone) {
  auto stored = versions_key(prefix, key);
  append_be64(stored, ~static_cast<std::uint64_t>(revision));
  stored.push_back(is_tombstone ? 0 : 1);
  return stored;
}

std::string_view user_key(std::string_view stored) {
  if (stored.size() <= partition_bytes + version_suffix_bytes) return {};
  const auto size = stored.size() - partition_bytes - version_suffix_bytes;
  return stored.find('\0', partition_bytes) == partition_bytes + size ? stored.substr(partition_bytes, size)
                                                                      : std::string_view();
}

bool is_at_version(store_cursor& cursor, std::string_view versions_key) {
  for (; cursor.is_valid() && cursor.key().starts_with(versions_key); cursor.next())
    if (!cursor.is_at_gap()) return true;
  return false;
}

error damaged_key(partition_id partition, std::string_view key, const std::string& what) {
  return {errc::data_corrupted, "partition " + std::to_string(partition.value) + ", key " + printable(key) + ": " + what};
}

result<kv::version> decode_version(partition_id partition, std::string_view stored_key, std::string_view record) {
  if (user_key(stored_key).empty()) return damaged_key(partition, stored_key, "no version of a key is stored so");
  auto version = decode_record<kv::version>(stored_key, record);
  if (!version) return damaged_key(partition, user_key(stored_key), version.error().message);
  return version;
}

}  // namespace kahuna::persistence
