// Tells this node's partitions how full the nodes' disks are. Also reports this node's disk and security to others.
#include <chrono>
#include <set>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/disk/disk_monitor.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

std::map<node_id, routing::disk_room> rooms_of(const cluster_state& state) {
  std::map<node_id, routing::disk_room> rooms;
  for (const auto& [node, condition] : state.peers.conditions()) rooms[node] = condition.disk_room;
  if (state.settings.disk != nullptr) rooms[state.settings.self] = state.settings.disk->last().room;
  return rooms;
}

// An open node that only this machine reaches tells nothing.
void put_security(const cluster_settings& settings, messages::node_condition& condition) {
  using messages::openness;
  if (settings.certificates == nullptr) {
    condition.openness = settings.is_for_this_machine ? openness::unknown : openness::open;
    return;
  }
  condition.openness = settings.is_plain_allowed ? openness::also_plain : openness::secured;
  const auto until = settings.certificates->current()->expires_at().time_since_epoch();
  condition.certificate_until_ms =
      static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(until).count());
}

}  // namespace

void cluster_disk::tell_partitions() {
  const auto& state = self_->state;
  if (state.settings.disk == nullptr) return;
  const auto disk = state.settings.disk->last();
  const auto rooms = rooms_of(state);
  const bool takes_snapshots = disk.marks.takes_snapshots(disk.space.free_bytes);
  std::set<node_id> away;
  for (const auto& m : state.members->map().members)
    if (m.id != state.settings.self && !state.peers.connected().contains(m.id)) away.insert(m.id);
  for (const auto& [id, partition] : state.members->wiring().partitions) {
    const room_changed news{routing::room_of(state.members->map().placements.at(id.value), rooms, away), takes_snapshots};
    auto& told = told_rooms_[id];
    if (told == std::pair(partition, news)) continue;
    told = {partition, news};
    post(self_, partition, news);
  }
}

void cluster_disk::put(messages::node_condition& condition) const {
  const auto& settings = self_->state.settings;
  put_security(settings, condition);
  if (settings.disk == nullptr) return;
  const auto disk = settings.disk->last();
  condition.disk_room = disk.room;
  condition.free_bytes = disk.space.free_bytes;
  condition.merged = merged_;
}

void cluster_disk::compact_all_files() {
  const auto& compactor = self_->state.members->wiring().compactor;
  if (!compactor || std::exchange(merged_.is_under_way, true)) return;
  post(self_, compactor, compact_everything{});
}

void cluster_disk::on_compacted(const everything_compacted& report) {
  merged_ = {false, merged_.count + 1, report.bytes_before, report.bytes_after};
}

void cluster_disk::look() {
  auto* disk = self_->state.settings.disk;
  if (disk == nullptr) return;
  disk->look();
  tell_partitions();
}

}  // namespace kahuna::actors
