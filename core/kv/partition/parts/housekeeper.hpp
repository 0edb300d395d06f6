// The background work of a replica: the sweep of history, the census, the index of present keys, and the ends of lives.
//
// Owned by the partition core, which calls it a few times a second. Each call does a bounded piece, and never waits for the
// disk.
//
// Invariants:
//   1. At most one piece of the history's sweep is proposed and not yet applied, and it has an entry of its own.
//   2. A sweep that long work has prevented, or that is in a hurry, is due again as soon as the replica serves.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/kv/mvcc/history_census.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/kv/partition/parts/batch_writer.hpp"

namespace kahuna::kv {

class housekeeper {
 public:
  // All must outlive it.
  housekeeper(partition_context& context, partition_contents& contents, const serving_state& serving, cold_reader& cold,
              ephemeral_space& ephemeral, leader_services& services, batch_writer& writer);

  // --- work
  // Puts the operators' limits in force, and erases a piece of the list of changes.
  void on_setting(const routing::history_setting& setting);
  // It may end the waits of requests, which the caller has to evaluate then.
  void sweep(timestamp stamp, instant now);
  void step_census(const kv::sweep& due);
  bool is_sweep_due() const { return is_sweep_due_; }

  void on_applied(const write_batch& batch);
  void on_room(const routing::partition_room& room) { history_.press(room); }
  // The fetches of this work have ended. Returns true if that makes a sweep due.
  bool on_fetched(background_work kind);
  // The leadership has ended.
  void drop_sweep();

  // --- results
  // Returns whether census() or sweep_progress() has changed since the last call.
  bool take_history_news();
  const history_census& census() const { return census_; }
  const std::vector<routing::horizon_report>& sweep_progress() const { return history_.progress(); }
  // Returns whether the index of present keys is being built, if that has changed since the last call.
  std::optional<bool> take_index_news();
  std::uint64_t versions_collected() const { return versions_collected_; }

 private:
  std::optional<error> sweep_history(const read_attempt& attempt);

  partition_context& context_;
  partition_contents& contents_;
  const serving_state& serving_;
  cold_reader& cold_;
  ephemeral_space& ephemeral_;
  leader_services& services_;
  batch_writer& writer_;

  history_sweep history_;
  history_census census_;
  proposal_number sweep_under_way_ = 0;  // what the last sweep found, until it is applied
  bool is_sweep_due_ = false;
  bool was_building_index_ = false;
  std::uint64_t versions_collected_ = 0;
};

}  // namespace kahuna::kv
