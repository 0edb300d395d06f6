// Finds single versions of one key. The newest one comes from the index, and only a large value from the versions.
//
// A `Source` is a write_behind, or an ordered_store, which any thread may read. All errors are data_corrupted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/kv/mvcc/version_reader.hpp"
#include "persistence/index/present_index.hpp"
#include "persistence/version_keys.hpp"

namespace kahuna::persistence {

struct key_lookup {
  partition_id partition;
  std::string prefix;
  std::string_view key;
  index_reach reach;

  template <class Source>
  result<std::optional<index_row>> row(const Source& source, std::uint32_t value_bytes_max) const {
    auto found = find_row(source, prefix, key, reach, value_bytes_max);
    if (!found) return damaged_key(partition, key, found.error().message);
    return found;
  }

  template <class Source>
  result<std::optional<kv::version>> exact(const Source& source, std::int64_t revision, bool is_tombstone) const {
    const auto stored = version_key(prefix, key, revision, is_tombstone);
    const auto record = source.get(family::main, stored);
    if (!record) return damaged_key(partition, key, record.error().message);
    if (!*record) return std::optional<kv::version>();
    auto version = decode_version(partition, stored, **record);
    if (!version) return version.error();
    return std::optional(std::move(*version));
  }

  // Goes on from what row() has returned. It omits a value above the bound if that saves reading it.
  template <class Source>
  result<kv::bounded_version> newest(const Source& source, std::optional<index_row> found,
                                     std::uint32_t value_bytes_max) const {
    if (!found) return reach == index_reach::all ? kv::bounded_version{} : search(source);
    if (found->has_value()) return kv::bounded_version{std::move(found->version)};
    if (found->value_bytes > value_bytes_max)
      return kv::bounded_version{std::move(found->version), static_cast<std::uint32_t>(found->value_bytes)};
    auto whole = exact(source, found->version.revision, found->version.is_tombstone);
    if (!whole) return whole.error();
    // Until the log is applied again after a crash, the versions may be ahead of the index.
    return *whole ? kv::bounded_version{std::move(*whole)} : search(source);
  }

  template <class Source>
  result<kv::bounded_version> newest(const Source& source, std::uint32_t value_bytes_max) const {
    auto found = row(source, value_bytes_max);
    if (!found) return found.error();
    return newest(source, std::move(*found), value_bytes_max);
  }

 private:
  template <class Source>
  result<kv::bounded_version> search(const Source& source) const {
    const auto versions = versions_of(prefix, key);
    // A single step over the erased history of large values could take so long that the disk would count as hanging.
    const auto cursor = source.cursor(family::main, versions, reading::often, stepping::with_gaps);
    cursor->seek(versions.from);
    if (!is_at_version(*cursor, versions.from)) {
      if (auto damage = cursor->damage()) return damaged_key(partition, key, damage->message);
      return kv::bounded_version{};
    }
    auto version = decode_version(partition, cursor->key(), cursor->value());
    if (!version) return version.error();
    return kv::bounded_version{std::move(*version)};
  }
};

}  // namespace kahuna::persistence
