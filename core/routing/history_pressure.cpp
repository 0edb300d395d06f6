#include "core/routing/history_pressure.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <tuple>

#include "core/base/test_hooks/planted_bug.hpp"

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
  if (disk.helpful_bytes == 0) return {""};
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

void press_history(partition_room& room, const placement& held, const std::map<node_id, disk_shortage>& shortages,
                   const history_setting& setting) {
  if (room.majority == disk_room::enough) return;
  std::set<std::string> pressed;
  for (const auto* voters : {&held.voters, &held.target}) {
    std::map<std::string, std::size_t> askers;
    std::size_t beyond_help = 0;
    std::size_t nearly_full = 0;
    for (const auto node : *voters) {
      const auto disk = shortages.find(node);
      if (disk == shortages.end() || disk->second.helpful_bytes == disk_shortage::still_counting) continue;
      const auto prefixes = prefixes_to_press(disk->second, setting);
      for (const auto& prefix : prefixes) ++askers[prefix];
      beyond_help += prefixes.empty() ? 1 : 0;
      nearly_full += disk->second.is_nearly_full ? 1 : 0;
    }
    const auto is_half = [&](std::size_t disks) {
      return 2 * disks >= voters->size() || KAHUNA_PLANTED("history.given_up_for_a_minority");
    };
    for (const auto& [prefix, disks] : askers) {
      if (!is_half(disks + beyond_help)) continue;
      pressed.insert(prefix);
      room.is_urgent |= is_half(nearly_full);
    }
  }
  room.pressed.assign(pressed.begin(), pressed.end());
}

}  // namespace kahuna::routing
