#include "core/routing/history_pressure.hpp"

#include <algorithm>
#include <limits>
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
  for (const auto& [node, disk] : shortages) {
    if (std::ranges::count(held.voters, node) + std::ranges::count(held.target, node) == 0) continue;
    const auto prefixes = prefixes_to_press(disk, setting);
    room.is_urgent |= disk.is_nearly_full && !prefixes.empty();
    room.pressed.insert(room.pressed.end(), prefixes.begin(), prefixes.end());
  }
  std::ranges::sort(room.pressed);
  room.pressed.erase(std::unique(room.pressed.begin(), room.pressed.end()), room.pressed.end());
}

}  // namespace kahuna::routing
