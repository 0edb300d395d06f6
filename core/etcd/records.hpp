// How etcd's key space is stored: as versions of reserved keys, all in one partition.
//
//   key                          revision                  value
//   __kahuna:etcd/KEY            the key's mod_revision    varints create_revision, version, lease; then the key's value
//   __kahuna:etcd-log            the entry's first one     log_entry: what each revision of one entry of the
//                                                          Raft log changed
//   __kahuna:etcd-lease/ID       0                         the TTL in seconds, as a varint
//   __kahuna:etcd-leased/ID/KEY  0                         empty: a mark that the key may be attached to the lease
//   __kahuna:etcd-floor          0                         compaction
//
// An ID has 16 hexadecimal digits. In a key byte 0 is stored as 1 1, and 1 as 1 2: stored keys have no NUL, and keep their
// order. Deleting a key writes a tombstone of the revision that deleted it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/version.hpp"
#include "core/base/ids.hpp"
#include "core/base/key_range.hpp"
#include "core/etcd/messages.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::etcd {

inline constexpr std::string_view key_prefix = "__kahuna:etcd/";
inline constexpr std::string_view log_name = "__kahuna:etcd-log";
inline constexpr std::string_view floor_name = "__kahuna:etcd-floor";
inline constexpr std::string_view lease_prefix = "__kahuna:etcd-lease/";
inline constexpr std::string_view leased_prefix = "__kahuna:etcd-leased/";

std::string stored_name(std::string_view key);
// With an empty `end`, the range includes all keys from `first` on.
key_range stored_range(std::string_view first, std::string_view end);
// `stored`: after its prefix.
std::string key_of_stored(std::string_view stored);
std::string lease_name(std::int64_t id);
// All keys of a lease have this prefix.
std::string leased_names(std::int64_t id);
std::string leased_name(std::int64_t id, std::string_view key);
std::optional<std::int64_t> lease_of_name(std::string_view digits);

// `put`: nullopt for a tombstone.
kv::version version_of(const std::optional<key_value>& put, std::int64_t revision, timestamp stamp);
// nullopt: the stored version is damaged.
std::optional<key_value> key_value_of(std::string key, const kv::version& stored);

// For records without a revision of their own.
kv::version unversioned(std::string value, timestamp stamp);

struct logged_change {
  std::string key{};
  bool is_delete = false;

  KAHUNA_PROTOBUF((1, key), (2, is_delete, "delete"))
};

struct log_revision {
  std::uint64_t stamp = 0;  // commit timestamp of all versions of this revision
  std::vector<logged_change> changes{};

  KAHUNA_PROTOBUF((1, stamp), (2, changes))
};

// Tells for each change of a revision whether a later one puts the key again, so that no deletion is reported: a txn may delete
// a range, and then put one of its keys.
std::vector<bool> put_again(const std::vector<logged_change>& changes);

struct log_entry {
  std::vector<log_revision> revisions{};

  KAHUNA_PROTOBUF((1, revisions))
};

struct compaction {
  std::int64_t revision = -1;       // older ones can't be read; -1: all can
  std::int64_t swept = 0;           // versions that were replaced up to this revision are removed
  std::uint64_t swept_changes = 0;  // of the next revision

  // The oldest revision of which nothing is removed.
  std::int64_t oldest_whole() const { return swept + (swept_changes != 0 ? 1 : 0); }

  friend bool operator==(const compaction&, const compaction&) = default;

  KAHUNA_PROTOBUF((1, revision), (2, swept), (3, swept_changes))
};

}  // namespace kahuna::etcd
