// Tells this node's partitions how full the nodes' disks are. Also reports this node's disk and security to others.
#include <chrono>
#include <set>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/disk/disk_monitor.hpp"
#include "actors/post.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/history_pressure.hpp"

namespace kahuna::actors {

namespace {

// While short disks keep taking history, the log says so this often.
constexpr std::chrono::minutes loss_logged_every{1};
// A short disk waits so long for all replicas to count their history again.
constexpr std::chrono::minutes census_awaited{1};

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
  std::map<node_id, routing::disk_room> rooms;
  std::map<node_id, routing::disk_shortage> shortages;
  const auto note = [&](node_id node, const messages::node_condition& told) {
    rooms[node] = told.disk_room;
    if (told.disk_room == routing::disk_room::enough) return;
    shortages[node] = {told.helpful_bytes, told.is_nearly_full || told.disk_room >= routing::disk_room::full, told.history};
  };
  for (const auto& [node, condition] : state.peers.conditions()) note(node, condition);
  messages::node_condition own{state.settings.self, {}};
  put(own);
  note(own.node, own);
  const bool takes_snapshots = disk.marks.takes_snapshots(disk.space.free_bytes);
  std::set<node_id> away;
  for (const auto& m : state.members->map().members)
    if (m.id != state.settings.self && !state.peers.connected().contains(m.id)) away.insert(m.id);
  // Only the leader gives up history, and its options are those in force.
  auto in_force = state.members->map().history;
  const auto limits = kv::limits_by(in_force, state.settings.history);
  in_force.revisions_max = limits.revisions_max;
  in_force.age_ms_max = limits.age_ms_max;
  for (const auto& [id, partition] : state.members->wiring().partitions) {
    const auto& held = state.members->map().placements.at(id.value);
    room_changed news{routing::room_of(held, rooms, away), takes_snapshots};
    news.room.is_short_here = disk.room != routing::disk_room::enough;
    routing::press_history(news.room, held, shortages, in_force);
    auto& told = told_rooms_[id];
    if (told == std::pair(partition, news)) continue;
    told = {partition, news};
    post(self_, partition, news);
  }
}

void cluster_disk::put(messages::node_condition& condition) const {
  const auto& settings = self_->state.settings;
  put_security(settings, condition);
  condition.history = usage_sum_;
  if (settings.disk == nullptr) return;
  const auto disk = settings.disk->last();
  condition.disk_room = disk.room;
  condition.free_bytes = disk.space.free_bytes;
  condition.merged = merged_;
  if (disk.room == routing::disk_room::enough) return;
  const auto shortage = routing::shortage_of(disk.space.free_bytes, disk.marks, disk.room);
  condition.helpful_bytes = is_sum_current_ ? shortage.helpful_bytes : routing::disk_shortage::still_counting;
  condition.is_nearly_full = shortage.is_nearly_full;
}

void cluster_disk::sum_usage() {
  const auto& state = self_->state;
  std::erase_if(usage_, [&](const auto& entry) { return !state.members->wiring().partitions.contains(entry.first); });
  usage_sum_.clear();
  std::size_t current = 0;
  for (const auto& [partition, measured] : usage_) {
    routing::add_usage(usage_sum_, measured.usage);
    current += measured.has_seen_shortage ? 1 : 0;
  }
  const auto now = std::chrono::steady_clock::now();
  if (state.settings.disk == nullptr || state.settings.disk->last().room == routing::disk_room::enough) had_room_at_ = now;
  is_sum_current_ = current == state.members->wiring().partitions.size() || now - had_room_at_ >= census_awaited;
  for (const auto& rule : usage_sum_) {
    auto& logged = logged_losses_[rule.prefix];
    if (rule.given_up_ms <= logged.given_up_ms || now < logged.quiet_until) continue;
    logged = {rule.given_up_ms, now + loss_logged_every};
    state.settings.events->write(
        severity::warn, "history given up",
        {{"prefix", rule.prefix},
         {"at", format_utc(rule.given_up_ms, "%FT%TZ")},
         {"complete_since", format_utc(rule.since_ms, "%FT%TZ")},
         {"reason", "the disks were short; enlarge them, or shorten a rule with \"cluster set history\""}});
  }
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
  sum_usage();
  auto* disk = self_->state.settings.disk;
  if (disk == nullptr) return;
  disk->look();
  tell_partitions();
}

}  // namespace kahuna::actors
