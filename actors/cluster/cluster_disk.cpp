// Tells this node's partitions how full the nodes' disks are. Also reports this node's disk and security to others.
#include <chrono>
#include <set>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/disk/disk_monitor.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/post.hpp"
#include "core/base/text/moment.hpp"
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

std::vector<routing::partition_room> cluster_disk::judge_rooms() {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  const auto now = now_of(*self_);
  std::map<node_id, routing::disk_room> rooms;
  std::map<node_id, routing::disk_shortage> shortages;
  std::vector<routing::history_setting> options;
  std::vector<routing::horizon_report> reports;
  const auto note = [&](node_id node, const messages::node_condition& told) {
    rooms[node] = told.disk_room;
    options.push_back(told.history_options);
    reports.insert(reports.end(), told.horizons.begin(), told.horizons.end());
    if (told.disk_room == routing::disk_room::enough) return;
    shortages[node] = {told.helpful_bytes, told.is_nearly_full || told.disk_room >= routing::disk_room::full, told.history};
  };
  for (const auto& [node, condition] : state.peers.conditions()) note(node, condition);
  messages::node_condition own{state.settings.self, {}};
  put(own);
  note(own.node, own);
  std::set<node_id> away;
  for (const auto& m : map.members)
    if (m.id != state.settings.self && !state.peers.connected().contains(m.id)) away.insert(m.id);
  const auto lost = absences_.look(away, now);
  const auto in_force = routing::limits_in_force(map.history, options);

  std::vector<routing::partition_room> judged(map.placements.size());
  std::map<std::string, std::size_t> pressed;
  for (std::uint32_t partition = 0; partition < judged.size() && !shortages.empty(); ++partition) {
    auto& room = judged[partition] = routing::room_of(map.placements[partition], rooms, away, lost);
    routing::press_history(room, map.placements[partition], shortages, in_force, lost);
    for (const auto& [prefix, kept_ms] : room.pressed) ++pressed[prefix];
  }
  horizons_.step(pressed, reports, now);
  for (auto& room : judged)
    for (auto& [prefix, kept_ms] : room.pressed) kept_ms = horizons_.kept_ms(prefix);
  return judged;
}

std::vector<routing::horizon_report> cluster_disk::own_horizons() const {
  std::vector<routing::horizon_report> reports;
  for (const auto& [partition, measured] : usage_)
    reports.insert(reports.end(), measured.progress.begin(), measured.progress.end());
  return horizons_.sum_up(reports);
}

void cluster_disk::follow_horizons() {
  if (horizons_.is_idle()) return;
  tell_partitions();
  auto reports = own_horizons();
  if (reports == told_horizons_) return;
  told_horizons_ = std::move(reports);
  self_->state.condition->tell();
}

void cluster_disk::tell_partitions() {
  const auto& state = self_->state;
  if (state.settings.disk == nullptr) return;
  const auto disk = state.settings.disk->last();
  const auto rooms = judge_rooms();
  for (const auto& [id, partition] : state.members->wiring().partitions) {
    room_changed news{rooms.at(id.value), disk.takes_snapshots};
    news.room.is_short_here = disk.room != routing::disk_room::enough;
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
  condition.horizons = own_horizons();
  condition.history_options = {settings.history.revisions_max, settings.history.age_ms_max};
  if (settings.disk == nullptr) return;
  const auto disk = settings.disk->last();
  condition.disk_room = disk.room;
  condition.free_bytes = disk.space.free_bytes;
  condition.merged = merged_;
  if (disk.room == routing::disk_room::enough) return;
  const auto shortage = routing::shortage_of(disk.lasting_free_bytes, disk.marks, disk.room);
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
         {"reason", "the disks were short; enlarge them, or set a limit with \"cluster set history\", which is then kept"}});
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
