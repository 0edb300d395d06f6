// How much history a partition still has, by prefix (docs/internals/partitions.md).
//
// A *scope* is the set of keys for which its prefix is the longest among all scopes. Each rule has a scope. The scope outlives
// its rule for as long as it has lost more history than the scope around it. Only the leader's history_sweep changes scopes,
// through the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/key_range.hpp"

namespace kahuna::kv {

// All times are Unix times.
struct history_scope {
  std::string prefix{};
  std::uint64_t collected_below_ms = 0;  // a view or a watch from before this may miss something
  std::uint64_t unlisted_below_ms = 0;   // earlier rows may leave the list of changes; never above `collected_below_ms`
  std::uint64_t given_up_ms = 0;         // when short disks last took what the rule keeps
  // The sweep's cursors in the list of changes (history_pass.hpp). It has handled all earlier changes.
  std::uint64_t forgotten_below_ms = 0;
  std::uint64_t replaced_below_ms = 0;
  std::uint64_t counted_below_ms = 0;
  std::uint64_t revisions_max = 0;  // the limit for which the cursors hold

  KAHUNA_FIELDS(history_scope, prefix, collected_below_ms, unlisted_below_ms, given_up_ms, forgotten_below_ms,
                replaced_below_ms, counted_below_ms, revisions_max)
};

// By rising prefix, beginning with the empty one. A partition whose sweep has not stored any yet has none.
using history_scopes = std::vector<history_scope>;

// Returns the place of the key's scope. The cluster's own keys are always in the first one. Requires that there is a scope.
std::size_t scope_of(const history_scopes& scopes, std::string_view key);

// Returns the keys of the scope at this place, in rising order. Of the cluster's own keys, those of etcd are in no range.
std::vector<key_range> ranges_of(const history_scopes& scopes, std::size_t place);

// The keys that a request reads.
struct read_keys {
  key_range range{};
  std::size_t bucket_bytes = std::string::npos;  // only keys without a slash after so many bytes
};

// Visits the places of the scopes of these keys, some of them repeatedly. The scope of internal keys counts only if all the
// keys are in it, since other reads pass over them (core/routing/internal_keys.hpp).
void visit_scopes(const history_scopes& scopes, const read_keys& keys, const std::function<void(std::size_t place)>& visit);

// Returns the Unix time from which the scopes have the whole history of these keys.
std::uint64_t complete_from_ms(const history_scopes& scopes, const read_keys& keys);

}  // namespace kahuna::kv
