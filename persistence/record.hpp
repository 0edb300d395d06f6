// Records on disk: the codec's bytes, sealed with a CRC32C that also covers the key they stand under, so that a record
// that was damaged, or that stands in a wrong place, is noticed when it is read.
//
//   record := body (messages/codec)  crc32c:u32 little-endian (of key and body)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/errc.hpp"
#include "core/base/key_range.hpp"
#include "messages/codec/codec.hpp"

namespace kahuna::persistence {

// CRC-32C (Castagnoli) of the two, one after the other.
std::uint32_t crc32c(std::string_view first, std::string_view second = {});
// The same for bytes that follow others whose checksum is `sum`.
std::uint32_t extend_crc32c(std::uint32_t sum, std::string_view bytes);

// Appends the seal to `body`.
void seal(std::string_view key, std::string& body);

// The body of a sealed record. Error: data_corrupted.
result<std::string_view> unseal(std::string_view key, std::string_view record);

// A store writes at the level of its cluster.
template <class T>
std::string encode_record(std::string_view key, const T& x, format_level level = format_level_max) {
  auto body = messages::encode(x, level);
  seal(key, body);
  return body;
}

// Error: data_corrupted, with what is wrong but not where: the caller knows.
template <class T>
result<T> decode_record(std::string_view key, std::string_view record) {
  const auto body = unseal(key, record);
  if (!body) return body.error();
  return messages::decode<T>(*body);
}

// Gets a record and decodes it. `source` is a write_behind or an ordered_store. Returns nullopt if there is no such record.
template <class T, class Source, class Family>
result<std::optional<T>> find_record(const Source& source, Family family, std::string_view key) {
  const auto record = source.get(family, key);
  if (!record) return record.error();
  if (!*record) return std::optional<T>();
  auto decoded = decode_record<T>(key, **record);
  if (!decoded) return decoded.error();
  return std::optional<T>(std::move(*decoded));
}

// --- keys ---------------------------------------------------------------------------------------------------------

// Big-endian, so that bytes order as numbers do.
void append_be32(std::string& out, std::uint32_t n);
void append_be64(std::string& out, std::uint64_t n);
std::uint64_t read_be64(const char* bytes);

// The range in the store of keys that are stored after `prefix`.
key_range stored_range(const std::string& prefix, const key_range& keys);

// Printable form of a key in a message: what is not printable ASCII as \xHH.
std::string printable(std::string_view key);

}  // namespace kahuna::persistence
