#include "core/routing/history_pressure.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <tuple>

namespace kahuna::routing {

namespace {

// A rule's history is negligible below this fraction of what would help.
constexpr std::uint64_t negligible_divisor = 16;

// Lower values give way first: the age, then the revisions. Among equal limits, a rule has more weight than no rule.
using history_worth = std::tuple<std::uint64_t, std::uint64_t, bool>;

history_worth worth_of(const std::string& prefix, const history_setting& setting) {
  const auto limit = [](std::uint64_t max) { return max == 0 ? std::numeric_limits<std::uint64_t>::max() : max; };
  const auto rule = longest_match(setting.rules, prefix);
  if (rule != setting.rules.end()) return {limit(rule->age_ms_max), limit(rule->revisions_max), true};
  return {limit(setting.age_ms_max.value_or(0)), limit(setting.revisions_max.value_or(0)), false};
}

// Returns nothing if all history together would not help.
std::vector<std::string> prefixes_to_press(const disk_shortage& disk, const history_setting& setting) {
  std::map<history_worth, std::vector<const history_usage*>> by_worth;
  for (const auto& usage : disk.history)
    if (usage.disk_bytes >= disk.helpful_bytes / negligible_divisor)
      by_worth[worth_of(usage.prefix, setting)].push_back(&usage);
  std::vector<std::string> prefixes;
  std::uint64_t freed_bytes = 0;
  for (const auto& [worth, equals] : by_worth) {
    for (const auto* usage : equals) {
      prefixes.push_back(usage->prefix);
      freed_bytes += usage->disk_bytes;
    }
    if (freed_bytes >= disk.helpful_bytes) return prefixes;
  }
  return {};
}

}  // namespace

disk_shortage shortage_of(std::uint64_t free_bytes, const disk_marks& marks, disk_room room) {
  const auto lacking = [&](std::uint64_t mark) { return mark - std::min(mark, free_bytes); };
  const auto left = free_bytes - std::min(free_bytes, marks.reserve);
  const auto wanted = room >= disk_room::full ? lacking(marks.resume) : std::min(lacking(marks.enough_again()), left);
  return {std::max({wanted, marks.reserve / negligible_divisor, std::uint64_t{1}}),
          room >= disk_room::full || free_bytes < (marks.tight + marks.reserve) / 2};
}

void add_usage(std::vector<history_usage>& sum, const std::vector<history_usage>& replica) {
  for (const auto& usage : replica) {
    auto place = std::ranges::lower_bound(sum, usage.prefix, {}, &history_usage::prefix);
    if (place == sum.end() || place->prefix != usage.prefix) place = sum.insert(place, {.prefix = usage.prefix});
    place->live_bytes += usage.live_bytes;
    place->history_bytes += usage.history_bytes;
    place->disk_bytes += usage.disk_bytes;
    place->since_ms = std::max(place->since_ms, usage.since_ms);
    place->given_up_ms = std::max(place->given_up_ms, usage.given_up_ms);
  }
}

history_setting limits_in_force(history_setting said, const std::vector<history_setting>& options) {
  for (const auto limit : {&history_setting::revisions_max, &history_setting::age_ms_max}) {
    auto& in_force = said.*limit;
    if (in_force) continue;
    for (const auto& node : options)
      if (const auto own = (node.*limit).value_or(0); own != 0) in_force = std::min(in_force.value_or(own), own);
  }
  return said;
}

void press_history(partition_room& room, const placement& held, const std::map<node_id, disk_shortage>& shortages,
                   const history_setting& setting, const std::set<node_id>& lost) {
  for (const auto* voters : {&held.voters, &held.target}) {
    std::map<node_id, std::vector<std::string>> asked;  // of a disk that no history helps: nothing
    std::set<std::string> candidates;
    for (const auto node : *voters) {
      const auto disk = shortages.find(node);
      if (disk == shortages.end() || disk->second.helpful_bytes == disk_shortage::still_counting) continue;
      const auto& prefixes = asked[node] = prefixes_to_press(disk->second, setting);
      candidates.insert(prefixes.begin(), prefixes.end());
    }
    const auto is_nearly_full = [&](node_id node) { return asked.contains(node) && shortages.at(node).is_nearly_full; };
    for (const auto& prefix : candidates) {
      const auto stays_short = [&](node_id node) {
        const auto disk = asked.find(node);
        return disk != asked.end() && (disk->second.empty() || std::ranges::count(disk->second, prefix) != 0);
      };
      const auto stays_nearly_full = [&](node_id node) { return stays_short(node) && is_nearly_full(node); };
      if (!needs_space(*voters, stays_short, {}) && !needs_space(*voters, stays_nearly_full, lost)) continue;
      room.pressed.try_emplace(prefix);
      room.majority = std::max(room.majority, disk_room::tight);
      room.is_urgent |= needs_space(*voters, is_nearly_full, lost);
    }
  }
}

}  // namespace kahuna::routing
