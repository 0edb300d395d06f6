// Keeps the history that readers still need, against all limits.
//
// Owned by the leader's partition core. A reader of a past moment, or of an unfinished list, may come back with that moment
// within `held_for`; each request extends this. So versions superseded after the oldest of these moments stay. A reader that
// dies has nothing to release.
//
// A new leader does not know earlier readers, so it keeps all history for `held_for`. It does not if most disks are tight: then
// every cluster that overwrites keys quickly would pay for it, and most have no such reader.
//
// A reader holds only the history of the rules that apply to its keys, and nothing in a scope that has already lost its moment.
// So one moment is kept for each rule and each span between the scopes' beginnings.
//
// The memory does not grow with the readers. The disk holds what is written in that time; when it is nearly full, history_sweep
// ignores readers.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::kv {

class history_hold {
 public:
  static constexpr duration held_for_default = std::chrono::minutes(3);
  static constexpr std::uint64_t nothing = std::numeric_limits<std::uint64_t>::max();

  explicit history_hold(duration held_for = held_for_default);

  // The time of the next calls. Never falls.
  void on_time(instant now) { now_ = now; }

  // If the prefixes have changed, the moments that are held already count for all rules.
  void on_rules(const std::vector<routing::history_rule>& rules);

  // Keeps the state of these keys at this Unix time readable for `held_for`.
  void hold(std::uint64_t from_ms, const read_keys& keys = {});
  void hold_all();
  // Keeps the changes after the position of a waiting watch, until release_watches(). nullptr: those of all rules.
  void hold_for_watch(std::uint64_t from_ms, const read_keys* keys);
  void release_watches() { watched_.clear(); }
  // Whether this leader is so new that it keeps all history.
  bool holds_all(bool is_disk_tight) const { return now_ < all_held_until_ && !is_disk_tight; }
  // Versions superseded from this Unix time on must stay, in a scope that has lost what is before `lost_below_ms`. `nothing`:
  // none. `rule` is the prefix of the scope's rule.
  std::uint64_t held_from_ms(bool is_disk_tight = false, std::uint64_t lost_below_ms = 0, std::string_view rule = {});

  // The versions that this batch removes can no longer be read, although it is not applied yet.
  void note_removing(const write_batch& batch);
  // To be called when the leadership begins.
  void note_scopes(const history_scopes& scopes) { removing_ = scopes; }
  // Returns the Unix time from which the whole history of these keys can be read.
  std::uint64_t readable_from_ms(const partition_store& store, const read_keys& keys) const;

  void clear();

 private:
  static constexpr std::int64_t parts = 10;
  static constexpr std::size_t all_rules = std::numeric_limits<std::size_t>::max();

  void advance();

  const duration held_for_;
  const duration part_;
  instant now_{};
  instant all_held_until_{};
  std::int64_t at_ = 0;                    // number of the present part of time
  history_scopes rules_{history_scope{}};  // only the prefixes are filled in
  // For each part of time, the oldest moment requested, by the place in `rules_` and the beginning of a scope.
  std::array<std::map<std::pair<std::size_t, std::uint64_t>, std::uint64_t>, parts> held_{};
  std::map<std::size_t, std::uint64_t> watched_;  // the oldest position, by the place in `rules_`
  std::uint64_t removing_below_ms_ = 0;
  history_scopes removing_;
};

}  // namespace kahuna::kv
