// Changes keys of a cluster to another state: that of a former moment (`undo`), or of a backup.
//
// The differences are shown first. Each key is written only if it has not changed since then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.hpp"
#include "client/shell/difference_list.hpp"
#include "core/base/range_set.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::shell {

// A key, the keys of a bucket, or those with a prefix.
struct key_selection {
  kv::watched_kind kind = kv::watched_kind::prefix;
  std::string name{};
  kv::durability space = kv::durability::persistent;  // or that of etcd's clients

  friend bool operator==(const key_selection&, const key_selection&) = default;
};

// The maximum of differences; 0: no limit. Without a limit on keys and without a meter, many differences go to a temporary
// file.
struct change_limits {
  std::size_t keys = 0;
  std::size_t bytes = 0;
  result_meter* meter = nullptr;          // claims their memory
  std::vector<key_selection> excepted{};  // keys and prefixes that are left as they are
  bool if_absent = false;                 // keys that exist now are left as they are
  // So are the keys of which the other state says nothing.
  std::function<bool(std::string_view key)> is_unknown{};
  range_set unread{};  // these persistent keys are neither compared nor changed
};

struct change_plan {
  key_selection range;
  timestamp wanted{};       // the moment to restore; 0: a backup's
  timestamp compared_at{};  // the cluster was read as of this moment
  difference_list differences{};
  std::uint64_t compared = 0;                     // keys
  std::uint64_t of_sessions = 0;                  // keys of sessions, which stay unchanged
  std::uint64_t left_out = 0;                     // keys that differ, and stay unchanged because of the limits
  std::optional<key_selection> idle_exception{};  // the first one that matches no key in either state
  std::vector<key_selection> kept_exceptions{};   // those that match a key as of `compared_at`

  // The following fields are set if this plan replaces one that was stopped by a changed key (follow()).
  difference_counts written_before{};  // by the earlier plans
  timestamp written_after{};           // the moment before the first of these writes
  std::string changed_key{};           // the key that stopped the last plan; empty: it is unknown

  // The moment to which `undo` returns in order to revert this plan and the earlier ones.
  timestamp before_writes() const { return written_before.all() != 0 ? written_after : compared_at; }
};

// After so many plans in a row that were stopped, a command gives up.
inline constexpr int plans_max = 10;

// Returns the keys of a reading one by one.
backup::key_source keys_of(std::shared_ptr<client::prefix_reading> reading);
// Returns the keys of a range as of a moment. The client must outlive the source.
backup::key_source state_of(client::client& connection, const key_selection& range, timestamp moment);

// Returns only those persistent keys of a bucket or a prefix that are in `parts`, and needs no history of other keys.
backup::key_source state_within(client::client& connection, const key_selection& range, const range_set& parts,
                                timestamp moment);
// Returns a range that has all keys of the selection, and for a bucket also those of the buckets within it.
range_set keys_around(const key_selection& range);

// Whether a read has failed because the history of its moment was removed.
bool is_history_gone(const error& why);
// Returns such an error of a read with the rules that have removed the history, if rules have. The read has left out the keys
// `unread`. `may_except`: the command has the option `except prefix`.
error blame_rules(client::client& connection, const key_selection& range, const range_set& unread, timestamp moment, error why,
                  bool may_except);

// Compares a range of the cluster, as of `compared_at` (0: now), with another state of it. Waits for the answers. Errors:
// invalid_argument (more differences than the limits allow), those of reading.
result<change_plan> plan_changes(client::client& connection, const key_selection& range, const backup::key_source& wanted,
                                 timestamp compared_at = {}, const change_limits& limits = {});
// The same with a former moment of the cluster. Excepted prefixes need no history of that moment.
result<change_plan> plan_undo(client::client& connection, const key_selection& range, timestamp moment,
                              timestamp compared_at = {}, const change_limits& limits = {});

struct change_result {
  difference_counts written{};
  bool is_stopped = false;  // a key has changed since it was compared, so its transaction wrote nothing
};

// Writes the differences, in as few transactions as possible. Transactions committed before an error stay.
result<change_result> write_changes(client::client& connection, const change_plan& plan);
// Notes in a new plan what became of the one that was stopped.
void follow(change_plan& plan, const change_plan& stopped, const change_result& written);
// Returns "20 keys were written; to undo this: undo …", or "nothing was written", for the plans before this one.
std::string earlier_writes_of(const change_plan& plan);
// Returns the error of a command that gives up before this plan. The advice is added to that of stopping the programs.
error too_busy(const change_plan& plan, const std::string& advice = {});

// Returns the command that reverts this plan and the earlier ones: "undo by prefix a as of 117669005913030658".
std::string command_that_reverts(const change_plan& plan);

}  // namespace kahuna::shell
