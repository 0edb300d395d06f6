#include "client/shell/output/cluster_verdict.hpp"

#include <algorithm>

#include "client/shell/language/text_lists.hpp"

namespace kahuna::shell {

namespace {

// A partition without a replica in the preferred zone cannot be led there, and is not counted.
std::string trouble_with_leader_zone(const client::cluster_overview& overview) {
  const auto is_in_zone = [&](const std::string& name) {
    return std::ranges::any_of(overview.members,
                               [&](const auto& m) { return m.name == name && m.zone == overview.leaders.zone; });
  };
  if (overview.leaders.zone.empty()) return {};
  if (std::ranges::none_of(overview.members, is_in_zone, &client::member_overview::name))
    return "no member is in this zone; add one, or run: cluster set leader-zone off";
  const auto outside = std::ranges::count_if(overview.partitions, [&](const auto& partition) {
    return partition.leader && !is_in_zone(*partition.leader) &&
           std::ranges::any_of(partition.replicas, is_in_zone, &client::replica_overview::node);
  });
  if (outside == 0) return {};
  return "other zones lead " + counted(static_cast<std::size_t>(outside), "partition") +
         "; if that lasts for minutes, check this zone's nodes, or use \"cluster transfer-leader\"";
}

// Returns an empty text if the disks let every partition take data.
std::string refusal_by_disks(const client::cluster_overview& overview) {
  const auto refusing =
      static_cast<std::size_t>(std::ranges::count(overview.partitions, false, &client::partition_overview::takes_data));
  if (refusing == 0) return {};
  std::vector<std::string> full;
  for (const auto& member : overview.members)
    if (member.is_disk_full) full.push_back(member.name);
  return "writes that add data are refused in " + counted(refusing, "partition") + ", because the " +
         (full.size() == 1 ? "disk of " + full.front() + " is full" : "disks of " + joined(full) + " are full");
}

}  // namespace

bool is_restoring(const client::cluster_overview& overview) {
  return std::any_of(overview.partitions.begin(), overview.partitions.end(),
                     [](const auto& partition) { return partition.mode == kv::partition_mode::restoring; });
}

std::string move_of(const client::cluster_overview& overview) {
  if (overview.move.is_decided) return overview.move.text() + "; if that is still a standby, run \"cluster move\" again";
  if (overview.move.has_begun()) return overview.move.text() + "; if \"cluster move\" was interrupted, run it again";
  const bool is_closed =
      std::ranges::count(overview.partitions, kv::partition_mode::closed, &client::partition_overview::mode) != 0;
  return is_closed ? "a cancelled move has left partitions closed; run \"cluster move cancel\" again" : "";
}

bool is_working_standby(const client::cluster_overview& overview) {
  return overview.standby.reached != timestamp{} && std::ranges::all_of(overview.partitions, [](const auto& partition) {
           return partition.mode == kv::partition_mode::restoring;
         });
}

std::vector<std::string> down_members(const client::cluster_overview& overview) {
  std::vector<std::string> names;
  for (const auto& member : overview.members)
    // One that was never started is not missed, nor one that has left and holds nothing any more.
    if (!member.is_alive && (member.state == routing::member_state::active ||
                             (member.state == routing::member_state::leaving && member.replicas > 0)))
      names.push_back(member.name);
  return names;
}

std::vector<cell> troubles_of(const client::cluster_overview& overview) {
  std::vector<cell> troubles;
  for (const auto& member : overview.members)
    for (std::size_t i = 0; i < member.troubles.size(); ++i)
      troubles.push_back({member.name + ": " + member.troubles[i], tone::warning,
                          i < member.trouble_kinds.size() ? member.trouble_kinds[i] : ""});
  if (const auto trouble = trouble_with_leader_zone(overview); !trouble.empty())
    troubles.push_back({"leader-zone " + overview.leaders.zone + ": " + trouble, tone::warning, "leader zone"});
  return troubles;
}

std::size_t partitions_without_leader(const client::cluster_overview& overview) {
  return static_cast<std::size_t>(std::count_if(overview.partitions.begin(), overview.partitions.end(),
                                                [](const auto& partition) { return !partition.leader; }));
}

bool has_lost_leader(const client::cluster_overview& overview) {
  return std::ranges::any_of(overview.partitions, [](const auto& one) { return !one.leader && !one.is_between_leaders; });
}

verdict judge(const client::cluster_overview& overview) {
  const auto down = down_members(overview);
  const auto leaderless = partitions_without_leader(overview);
  const auto down_text = down.empty() ? std::string() : joined(down) + (down.size() == 1 ? " does" : " do") + " not answer";
  if (has_lost_leader(overview))
    return {tone::bad, "impaired",
            "impaired: " + counted(leaderless, "partition") + (leaderless == 1 ? " has" : " have") + " no leader" +
                (down.empty() ? "" : "; " + down_text)};
  if (const auto move = move_of(overview); !move.empty())
    return {tone::bad, "impaired", "impaired: clients are refused, because " + move};
  if (is_restoring(overview) && !is_working_standby(overview))
    return {tone::bad, "impaired",
            "impaired: a restore has not finished, so clients are refused" + (down.empty() ? "" : "; " + down_text)};
  if (const auto refusal = refusal_by_disks(overview); !refusal.empty())
    return {tone::bad, "impaired", "impaired: " + refusal + (down.empty() ? "" : " and " + down_text)};
  const auto leaders_text = leaderless == 0 ? "every partition has a leader"
                                            : "a planned move changes the leader of " + counted(leaderless, "partition");
  if (!down.empty()) return {tone::warning, "degraded", "degraded: " + down_text + "; " + leaders_text};
  if (const auto troubles = troubles_of(overview); !troubles.empty())
    return {tone::warning, "degraded",
            "degraded: " + troubles.front().text + (troubles.size() > 1 ? "; and more, see above" : "")};
  if (is_working_standby(overview))
    return {tone::good, "healthy", "healthy: a standby, which refuses clients until \"cluster promote\""};
  return {tone::good, "healthy", "healthy: every node answers and " + leaders_text};
}

}  // namespace kahuna::shell
