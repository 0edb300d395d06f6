#include "core/routing/history_pressure.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <tuple>

#include "core/routing/history_rules.hpp"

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

bool is_promised(const std::string& prefix, const history_setting& setting) {
  const auto rule = longest_match(setting.rules, prefix);
  return rule != setting.rules.end() ? !rule->may_give_way : setting.is_promised();
}

bool is_negligible(const history_usage& usage, const disk_shortage& disk) {
  return usage.disk_bytes < disk.helpful_bytes / negligible_divisor;
}

// Names the promise that takes the most space on one of these nodes.
std::string advice_on_promises(const std::vector<node_id>& voters, const std::map<node_id, disk_shortage>& shortages,
                               const history_setting& setting) {
  const history_usage* largest = nullptr;
  for (const auto& [node, disk] : shortages)
    for (const auto& usage : disk.history)
      if (std::ranges::contains(voters, node) && is_promised(usage.prefix, setting) && !is_negligible(usage, disk) &&
          (largest == nullptr || usage.disk_bytes > largest->disk_bytes))
        largest = &usage;
  if (largest == nullptr) return {};
  const auto rule = longest_match(setting.rules, largest->prefix);
  if (rule == setting.rules.end()) return "shorten the history of the keys without a rule with \"cluster set history-max-age\"";
  return "shorten the rule of history for " + rule->prefix + " (" + terms_of(*rule) + ") with \"cluster set history\"";
}

// Returns nothing if all history that may give way would not help.
std::vector<std::string> prefixes_to_press(const disk_shortage& disk, const history_setting& setting) {
  std::map<history_worth, std::vector<const history_usage*>> by_worth;
  for (const auto& usage : disk.history)
    if (!is_negligible(usage, disk) && !is_promised(usage.prefix, setting))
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
  if (!room.takes_data) room.history_advice = advice_on_promises(held.voters, shortages, setting);
  for (const auto* voters : {&held.voters, &held.target}) {
    std::map<node_id, std::vector<std::string>> asked;  // of a disk that no history helps: nothing
    std::set<std::string> candidates;
    for (const auto node : *voters) {
      const auto disk = shortages.find(node);
      if (disk == shortages.end() || !disk->second.is_nearly_full) continue;
      if (disk->second.helpful_bytes == disk_shortage::still_counting) continue;
      const auto& prefixes = asked[node] = prefixes_to_press(disk->second, setting);
      candidates.insert(prefixes.begin(), prefixes.end());
    }
    for (const auto& prefix : candidates) {
      const auto stays_short = [&](node_id node) {
        const auto disk = asked.find(node);
        return disk != asked.end() && (disk->second.empty() || std::ranges::count(disk->second, prefix) != 0);
      };
      if (!needs_space(*voters, stays_short, lost)) continue;
      room.pressed.try_emplace(prefix);
      room.majority = std::max(room.majority, disk_room::tight);
    }
  }
}

}  // namespace kahuna::routing
