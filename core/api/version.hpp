// One version of a key, and the writing of one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/format_level.hpp"
#include "core/base/ids.hpp"
#include "core/base/shared_bytes.hpp"
#include "core/api/key_operation.hpp"
#include "core/base/fields.hpp"

namespace kahuna::kv {

// One version of a key. A tombstone has the revision of what it deleted and stands before it in the history.
struct version {
  std::int64_t revision = no_revision;
  bool is_tombstone = false;
  timestamp created;                // the set or delete that made it: decides what a read view sees
  timestamp modified;               // the last set, delete or extend
  std::uint64_t expires_at_ms = 0;  // Unix time from which the key is absent; 0 = never
  shared_bytes value;
  bool is_of_session = false;  // the key belongs to a session and is deleted with it

  friend bool operator==(const version&, const version&) = default;

  // Whether a read that judges expiry at this Unix time finds the key.
  bool is_live(std::uint64_t now_ms) const { return !is_tombstone && (expires_at_ms == 0 || now_ms < expires_at_ms); }

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& revision& is_tombstone& created& modified& expires_at_ms& value;
    if (class_version >= 1) archive& is_of_session;
  }
};

// The expiry that a version has had from one set or extension until the next extension.
struct former_expiry {
  static constexpr format_level level_min = 10;

  timestamp modified;
  std::uint64_t expires_at_ms = 0;

  KAHUNA_FIELDS(former_expiry, modified, expires_at_ms)
};

// Writes a version; one of the same key, revision and kind is replaced (that is how extending works).
struct mutation {
  std::string key;
  kv::version version;
  std::optional<former_expiry> replaced{};  // by an extension

  friend bool operator==(const mutation&, const mutation&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& key& version;
    if (class_version >= 1) archive& replaced;
  }
};

}  // namespace kahuna::kv
