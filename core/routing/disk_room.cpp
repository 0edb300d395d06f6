#include "core/routing/disk_room.hpp"

#include <algorithm>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::routing {

namespace {

constexpr std::uint64_t mib = 1 << 20;
constexpr std::uint64_t gib = 1 << 30;

constexpr std::uint64_t reserve_max = 8 * gib;
constexpr std::uint64_t out_max = 128 * mib;
constexpr std::uint64_t spare_max = 256 * mib;
constexpr std::uint64_t tight_max = 20 * gib;

}  // namespace

const char* to_string(disk_room room) {
  switch (room) {
    case disk_room::enough:
      return "enough";
    case disk_room::tight:
      return "tight";
    case disk_room::full:
      return "full";
    case disk_room::out:
      return "out";
  }
  return "unknown";
}

disk_marks marks_of(std::uint64_t total_bytes, std::uint64_t reserve_wanted) {
  disk_marks marks;
  const auto usual = std::clamp(total_bytes / 20, reserve_min, reserve_max);
  marks.reserve = std::min(reserve_wanted != 0 ? reserve_wanted : usual, total_bytes / 4);
  marks.resume = marks.reserve + marks.reserve / 2;
  marks.tight = std::max(std::min(total_bytes / 5, tight_max), 2 * marks.reserve);
  marks.out = std::min(marks.reserve / 4, out_max);
  marks.spare = std::min(marks.reserve / 2, spare_max);
  marks.is_temporary = reserve_wanted == temporary_reserve;
  if (marks.is_temporary) {
    marks.tight = 2 * marks.reserve;
    marks.spare = 0;
  }
  return marks;
}

disk_budget budget_of(const disk_marks& marks) {
  if (marks.is_temporary) return budget_of({.reserve = reserve_max});
  const auto share = [&](std::uint64_t usual) {
    const auto reserve = std::min(marks.reserve, gib);
    return static_cast<std::size_t>(std::max(usual / 1024 * (reserve / 1024) / 1024, std::uint64_t{64} << 10));
  };
  return {share(32 * mib), share(24 * mib), share(64 * mib), share(256 * mib), static_cast<std::size_t>(marks.reserve / 4)};
}

disk_room disk_gauge::look(std::uint64_t free_bytes, const disk_marks& marks, bool is_merging) {
  const auto is_below = [&](std::uint64_t mark, std::uint64_t left_at, disk_room state) {
    return free_bytes < (room_ >= state ? left_at : mark);
  };
  if (free_bytes < (is_merging ? marks.left_by_merges() / 2 : marks.out))
    room_ = disk_room::out;
  else if (is_below(marks.reserve, marks.resume, disk_room::full))
    room_ = disk_room::full;
  else if (is_below(marks.tight, marks.enough_again(), disk_room::tight))
    room_ = disk_room::tight;
  else
    room_ = disk_room::enough;
  return room_;
}

std::set<node_id> absence_watch::look(const std::set<node_id>& away, instant now) {
  std::erase_if(away_since_, [&](const auto& entry) { return !away.contains(entry.first); });
  std::set<node_id> lost;
  for (const auto node : away)
    if (now >= away_since_.try_emplace(node, now).first->second + lost_after) lost.insert(node);
  return lost;
}

bool blocks_majority(const std::vector<node_id>& voters, const std::function<bool(node_id)>& is_short,
                     const std::set<node_id>& absent) {
  const auto unusable = std::ranges::count_if(voters, [&](node_id node) { return is_short(node) || absent.contains(node); });
  return std::ranges::any_of(voters, is_short) && 2 * unusable >= std::ssize(voters);
}

bool needs_space(const std::vector<node_id>& voters, const std::function<bool(node_id)>& is_short,
                 const std::set<node_id>& lost) {
  if (KAHUNA_PLANTED("history.given_up_for_a_minority")) return std::ranges::any_of(voters, is_short);
  const bool has_quorum = !blocks_majority(voters, [&](node_id node) { return lost.contains(node); });
  return has_quorum ? blocks_majority(voters, is_short, lost) : blocks_majority(voters, is_short);
}

partition_room room_of(const placement& held, const std::map<node_id, disk_room>& rooms, const std::set<node_id>& away,
                       const std::set<node_id>& lost) {
  const auto is_at = [&rooms](disk_room room) {
    return [&rooms, room](node_id node) { return rooms.contains(node) && rooms.at(node) >= room; };
  };
  partition_room out;
  bool are_most_full = false;
  for (const auto* voters : {&held.voters, &held.target}) {
    out.takes_data &= !blocks_majority(*voters, is_at(disk_room::full), away);
    are_most_full |= blocks_majority(*voters, is_at(disk_room::full));
    if (needs_space(*voters, is_at(disk_room::full), lost))
      out.majority = disk_room::full;
    else if (needs_space(*voters, is_at(disk_room::tight), {}))
      out.majority = std::max(out.majority, disk_room::tight);
  }
  out.misses_nodes = !out.takes_data && !are_most_full;
  return out;
}

}  // namespace kahuna::routing
