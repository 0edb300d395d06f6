// Decides which history of a partition is due for removal, and has it found a piece at a time (history_pass.hpp).
//
// Owned by the partition core of the leader, which proposes what is found: replicas remove by the log, so that they stay
// the same. Each scope (history_scopes.hpp) goes by the limits of its rule. A version may go when
//   - the key's revision has risen by `revisions_max`, or the version was superseded `age_ms_max` ago;
//   - and, of a key that has been absent for `age_ms_max`, all of them: the key is forgotten whole, and set again it
//     starts at r0. (Without an age limit an absent key's last versions stay, and its count of revisions.)
// and never sooner than `grace_ms` after it was superseded, nor while a reader may need it (history_hold.hpp).
//
// Short disks may *press* a scope (core/routing/history_pressure.hpp). Its history then gives way up to the rule's horizon
// (core/routing/history_horizon.hpp), and the sweep reports how far it has come. Readers keep their last hour until a disk is nearly
// full. An absent key keeps its count of revisions for an hour, unless its rule keeps no more than that.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/mvcc/history_hold.hpp"
#include "core/kv/mvcc/history_pass.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/history_horizon.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::kv {

struct history_limits {
  std::uint64_t revisions_max = 0;  // 0: no limit
  std::uint64_t age_ms_max = 0;     // 0: no limit

  friend bool operator==(const history_limits&, const history_limits&) = default;
};

// What the cluster's operators have said counts on every node, and a node's own limits where they said nothing.
inline history_limits limits_by(const routing::history_setting& said, const history_limits& own) {
  return {said.revisions_max.value_or(own.revisions_max), said.age_ms_max.value_or(own.age_ms_max)};
}

class history_sweep {
 public:
  static constexpr std::uint64_t grace_ms = routing::history_horizons::kept_ms_min;
  static constexpr std::uint64_t hour_ms = 3'600'000;

  // `own`: the node's limits for the keys without a rule. `store` must outlive this.
  history_sweep(const partition_store& store, history_limits own) : store_(store), own_(own) {}

  // What a step has to respect.
  struct bounds {
    std::uint64_t now_ms = 0;
    // See history_hold::held_from_ms().
    std::function<std::uint64_t(std::uint64_t lost_below_ms, std::string_view rule)> held_from_ms = nullptr;
    const replicated_transactions* transactions = nullptr;
    history_pass::key_predicate is_in_use = nullptr;
    const std::vector<routing::history_usage>* usage = nullptr;
    const read_attempt* attempt = nullptr;  // the step ends at its first miss
  };
  // Fills in the removals, the mutations and what they do to the scopes. nullopt: there is nothing to propose. Requires that the
  // last batch was applied. Error: data_corrupted.
  result<std::optional<write_batch>> step(const bounds& within);

  // From now on these count.
  void limit(const routing::history_setting& said);
  void press(const routing::partition_room& room) { room_ = room; }
  // The leadership has ended.
  void reset();

  // Whether the disks are waiting for the next step.
  bool is_in_a_hurry() const { return is_behind_ && !room_.pressed.empty(); }
  // One report for each pressed rule, as of the last step.
  const std::vector<routing::horizon_report>& progress() const { return progress_; }
  // Returns whether progress() has changed since the last call.
  bool take_news() { return std::exchange(has_news_, false); }

 private:
  // A pressed scope under its present horizon.
  struct scope_pressure {
    std::uint64_t kept_ms = 0;         // 0: the horizon is not chosen yet
    std::uint64_t oldest_age_ms = 0;   // only then
    std::uint64_t wanted_ms = 0;       // the scope is swept once its cursor is here
    bool is_measured = false;          // this leader has been there from the horizon's beginning
    bool is_swept = false;
    std::uint64_t removed_bytes = 0;   // until it was swept
    std::uint64_t given_up_bytes = 0;  // all else since the scope was pressed
  };
  struct scope_plan {
    history_limits limits;
    std::string rule;                  // the prefix of the rule that applies
    std::optional<scope_pressure> pressure{};
    bool has_stepped = false;
    std::uint64_t listed_from_ms = 0;  // the list has its rows from here on
    std::uint64_t due_below_ms[3] = {};  // by pass_kind; 0: nothing is due

    std::uint64_t pressed_age_ms() const { return pressure ? pressure->kept_ms : 0; }
  };

  void lay_out_scopes();
  void drop_needless_scopes();
  std::optional<error> follow_pressure(std::size_t scope, const bounds& within);
  void note_progress(const bounds& within);
  void plan(std::size_t scope, const bounds& within);
  std::uint64_t due_below_ms(std::size_t scope, pass_kind kind) const { return plans_[scope].due_below_ms[static_cast<std::size_t>(kind)]; }
  bool is_listed(std::size_t scope, pass_kind kind) const { return scopes_[scope].*cursor_of(kind) >= plans_[scope].listed_from_ms; }
  bool is_due(std::size_t scope, pass_kind kind) const;
  // Runs the passes of one of the two places until `found` has something. Error: data_corrupted.
  std::optional<error> run_passes(bool is_walk, const bounds& within, removed_history& found);
  void begin_pass(bool is_walk);
  void end_pass(bool is_walk);
  write_batch batch_of(removed_history found, std::uint64_t now_ms);

  const partition_store& store_;
  history_limits own_;
  routing::history_setting said_;
  routing::partition_room room_;
  history_scopes scopes_;          // as the next batch will store them; empty: not laid out yet
  std::vector<scope_plan> plans_;  // by scope
  // One pass follows the list, and one walks over keys. They take turns, so that a long walk does not stop other scopes.
  std::array<std::optional<history_pass>, 2> passes_;
  bool is_turn_of_walk_ = false;
  std::uint64_t walked_at_ms_ = 0;  // when the walk began
  std::set<std::string> left_;     // absent keys that were in use
  std::size_t turn_ = 0;           // the scope and kind that may begin the next pass
  std::size_t unstored_rows_ = 0;  // that a new leader would read again
  bool is_behind_ = false;
  std::vector<routing::horizon_report> progress_;
  bool has_news_ = false;
};

}  // namespace kahuna::kv
