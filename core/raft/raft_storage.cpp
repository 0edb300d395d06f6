// Moves the leadership away from a disk that hangs. Heartbeats need no disk, so the other replicas notice nothing.
//
// The followers store and commit what such a leader appends, but it applies only what is durable here too, so it answers
// nothing. When it is told that its disk hangs (storage_state), it appends an entry to test the others. Once a majority without
// this replica has stored that entry, and the own disk has been silent for twice as long or for `relief_grace_max` longer, the
// leader hands over as if it stopped, which needs no disk. If that fails it steps down, and the others elect another. While no
// majority answers, no replica could take over: it leads on, and serves what needs no disk.
//
// Disks that stall together, such as the volumes of one storage server, may recover just after that entry, and the others would
// then seem fast. So the leader makes the same test earlier, when its disk is only late, and the others must pass both.
//
// A replica whose disk hangs neither campaigns nor grants pre-votes: votes wait for the disk anyway.
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/raft/raft_core.hpp"

namespace kahuna::raft {

void raft_core::take_storage_state(const storage_state& input) {
  const bool has_stopped_hanging = std::exchange(is_storage_hanging_, input.is_hanging) && !input.is_hanging;
  is_storage_late_ = input.is_late || input.is_hanging;
  if (auto* leading = std::get_if<leader_state>(&role_); leading != nullptr && (has_stopped_hanging || !is_storage_late_)) {
    leading->relief.reset();
    leading->has_sought_relief = false;
  }
  // Replicas whose disks hung together must not campaign together.
  if (has_stopped_hanging && now_ >= election_deadline_) restart_election_timer();
}

// At each tick of a leader.
void raft_core::seek_relief() {
  auto& leading = std::get<leader_state>(role_);
  if (!is_storage_late_ || is_alone() || leading.handing_over || KAHUNA_PLANTED("raft.leads_on_without_a_disk")) return;
  const auto test_the_others = [&] {
    log_.append({state_.term, log_.last_index() + 1, entry_kind::no_op, {}});
    leading.relief = relief_sought{log_.last_index(), now_, std::nullopt, !is_storage_hanging_};
  };
  if (!leading.relief) return test_the_others();
  auto& relief = *leading.relief;
  if (agreed_by_majority(log_index{}, [](const progress& follower) { return follower.match_index; }) < relief.index) return;
  if (!relief.answered_after) relief.answered_after = now_ - relief.asked_at;
  // If all disks are about as slow, another leader is no better.
  const auto grace = std::min(*relief.answered_after, options_.relief_grace_max);
  if (!is_storage_hanging_ || now_ - relief.asked_at < *relief.answered_after + grace) return;
  // Their disks may have stalled since the early test.
  if (relief.is_early) return test_the_others();
  leading.relief.reset();
  if (std::exchange(leading.has_sought_relief, true)) {
    KAHUNA_SOMETIMES("raft.leader_without_a_disk_steps_down");
    return become_follower(state_.term, no_node, "its disk hangs");
  }
  KAHUNA_SOMETIMES("raft.leader_without_a_disk_hands_over");
  begin_transfer({no_node});
}

}  // namespace kahuna::raft
