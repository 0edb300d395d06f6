// Reacts to a disk that hangs or is slow.
#include <algorithm>
#include <limits>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

std::string trouble_of(const pace_reading& pace, disk_verdict verdict) {
  if (verdict == disk_verdict::hanging)
    return "the disk hangs: writes, syncs or reads do not return; check the disk and its connection";
  if (verdict == disk_verdict::well) return "";
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(pace.sync_time).count();
  return "the disk is slow: a sync takes " + std::to_string(ms) +
         " ms, several times as long as on other nodes; check what else uses the disk";
}

}  // namespace

void cluster_pace::tell_storage(const std::map<partition_id, raft_peer_handle>& peers) {
  for (const auto& [partition, peer] : peers)
    tell_raft(self_, peer, raft::storage_state{reading_.is_hanging, reading_.is_late});
}

void cluster_pace::take(const pace_seen& seen) {
  const auto& state = self_->state;
  if (!std::exchange(reading_, seen.reading).has_state_of(seen.reading)) tell_storage(state.members->wiring().raft_peers);
  std::vector<duration> others;
  for (const auto& [peer, condition] : state.peers.conditions()) others.emplace_back(condition.sync_us);
  const auto before = std::exchange(verdict_, compare_disks(reading_, std::move(others), verdict_));
  if (verdict_ == before) return;
  post_to_self<cluster_message>(self_, trouble_told{"pace of the disk", trouble_of(reading_, verdict_)});
}

void cluster_pace::put(messages::node_condition& condition) const {
  condition.disk = verdict_;
  condition.sync_us = static_cast<std::uint32_t>(
      std::min<duration::rep>(reading_.sync_time.count(), std::numeric_limits<std::uint32_t>::max()));
}

}  // namespace kahuna::actors
