// Finds the differences between two states of keys, such as a cluster's present and past, or a cluster and a backup or an
// export. Pure.
//
// Both are read side by side in key order, so memory holds one key of each.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::backup {

// Returns the next key in key order; nullptr after the last one. The key is valid until the next call.
using key_source = std::function<result<const kv::listed_key*>()>;

// A key whose value or expiry differs.
struct difference {
  std::optional<kv::listed_key> wanted{};   // nullopt: the key is to be deleted
  std::optional<kv::listed_key> present{};  // nullopt: the key is absent

  const std::string& key() const { return wanted ? wanted->key : present->key; }

  friend bool operator==(const difference&, const difference&) = default;
};

// The defaults are those of undo and restore, which bring back a state exactly.
struct comparison_rules {
  std::uint64_t expiry_tolerance_ms = 0;   // expiries that are this close count as equal
  bool replaces_keys_of_sessions = false;  // a present key of a session differs from a wanted one that has no session
  bool skips_expired = false;              // a wanted key that has expired leaves the present one as it is
};

class difference_reader {
 public:
  // Keys that have expired at this Unix time count as absent.
  difference_reader(key_source wanted, key_source present, std::uint64_t now_ms, comparison_rules rules = {});

  // Returns the next difference in key order; nullopt after the last one. Errors: those of the sources.
  result<std::optional<difference>> next();

  // Keys that are in one of the states.
  std::uint64_t compared() const { return compared_; }
  // Keys that belong to a session in one of the states. They are left alone.
  std::uint64_t of_sessions() const { return of_sessions_; }
  // Keys of the wanted state that have expired since.
  std::uint64_t expired() const { return expired_; }

 private:
  struct side {
    key_source next;
    const kv::listed_key* key = nullptr;
    bool has_begun = false;
  };

  static std::optional<error> advance(side& one);
  bool is_over() const;
  std::optional<difference> compare(const kv::listed_key* wanted, const kv::listed_key* present);
  bool is_equal(const kv::listed_key& wanted, const kv::listed_key& present) const;
  bool is_absent(const kv::listed_key& key) const { return key.expires_at_ms != 0 && key.expires_at_ms <= now_ms_; }

  side wanted_;
  side present_;
  std::uint64_t now_ms_;
  comparison_rules rules_;
  std::uint64_t compared_ = 0;
  std::uint64_t of_sessions_ = 0;
  std::uint64_t expired_ = 0;
};

// Returns the write that removes a difference if the key is still as it was compared. Revisions of the key are not used again.
kv::write_request write_for(const difference& what);

// Revisions of a restored cluster begin this far above those of the backup: programs may remember later revisions of the
// original cluster, and these must not get other values.
inline constexpr std::int64_t revisions_ahead = 1'000'000'000;

// Returns the key of a kv::restore_request that removes a difference.
kv::listed_key restored(const difference& what);

}  // namespace kahuna::backup
