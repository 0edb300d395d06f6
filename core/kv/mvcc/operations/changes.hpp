// `watch`: builds a page of a range's changes from the list of changes and the versions that it names
// (docs/reference/coordination.md). Old and new changes are read alike, so that none is lost between two sources.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/kv/mvcc/partition_store.hpp"

namespace kahuna::kv {

// A large transaction may exceed these limits of a page, since changes with the same stamp stay together.
struct changes_limits {
  std::size_t rows_max = changes_rows_max;
  std::size_t bytes_max = page_bytes_max;      // of keys and values
  std::size_t rows_examined_max = 10'000;      // of the list, in the range or not
  std::size_t versions_examined_max = 256;     // of one key; if it has more new ones, the list is read
  std::size_t bytes_examined_max = 512 << 10;  // likewise
  // For a bucket or prefix and a time longer than `long_ms`, the keys are checked before the list is read, if they are few.
  std::uint64_t long_ms = 1'000;
  std::size_t keys_examined_max = 64;
};

// Whether this answers a watch at once: it has changes, or the watch can't go on.
inline bool is_to_be_told(const changes_response& page) {
  return !page.changes.empty() || page.has_more || page.oldest != timestamp{};
}

// `key`: as written; for a lock, that of its record.
bool is_watched(const changes_request& range, std::string_view key);

// Returns the keys whose history the watch needs.
std::vector<read_keys> keys_watched_by(const changes_request& range);

// Whether a position is from a former cluster: the client may know keys that do not exist here, and no change would tell it so.
// `now`: by the partition's clock.
bool is_of_former_cluster(const partition_store& store, timestamp position, timestamp now);

// All changes of the range after this stamp are kept.
timestamp changes_kept_after(const partition_store& store, const changes_request& range);

// Returns the changes with after < stamp <= upto. No new change of the range may get a stamp up to `upto`. Ignores the
// request's times. Error: data_corrupted.
result<changes_response> evaluate(const changes_request& request, const partition_store& store, timestamp after, timestamp upto,
                                  const changes_limits& limits = {});

// Returns the state of a key or a lock. A free lock is `deleted`; an absent key gives no change. Error: data_corrupted.
result<std::vector<key_change>> state_of(const changes_request& request, const partition_store& store, timestamp at);

// As reported when a watch begins.
key_change present_key(std::string_view key, const version& there);

// Keeps only the last change of each key.
void leave_out_superseded(std::vector<key_change>& changes);

// Returns the version whose expiry the row notes; nullopt: it was extended or replaced before. Error: data_corrupted.
result<std::optional<version>> expired_by(const partition_store& store, const change_row& row);

}  // namespace kahuna::kv
