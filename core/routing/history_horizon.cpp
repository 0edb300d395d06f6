#include "core/routing/history_horizon.hpp"

#include <algorithm>
#include <chrono>

#include "core/routing/history_setting.hpp"

namespace kahuna::routing {

namespace {

// Space comes back a while after history was removed.
constexpr std::chrono::seconds halving_pause{5};
// A rule that is pressed again within this time goes on from its horizon.
constexpr std::chrono::seconds horizon_remembered{30};
// The pause is longer by the time that a compaction may need for what a partition has removed.
constexpr std::uint64_t compacted_bytes_in_a_ms = 1'000;
// A halving that removes at most this fraction of the rule's history needs no pause.
constexpr std::uint64_t little_divisor = 8;

horizon_report sum_of_reports(const std::string& prefix, std::uint64_t kept_ms, const std::vector<horizon_report>& reports) {
  horizon_report sum{prefix, kept_ms};
  for (const auto& report : reports) {
    if (report.prefix != prefix || report.kept_ms != kept_ms) continue;
    sum.oldest_age_ms = std::max(sum.oldest_age_ms, report.oldest_age_ms);
    sum.sweeping += report.sweeping;
    sum.swept += report.swept;
    sum.measured += report.measured;
    sum.removed_bytes += report.removed_bytes;
    sum.history_bytes += report.history_bytes;
  }
  return sum;
}

}  // namespace

void history_horizons::step(const std::map<std::string, std::size_t>& pressed, const std::vector<horizon_report>& reports,
                            instant now) {
  for (auto& [prefix, rule] : rules_)
    if (!pressed.contains(prefix) && !rule.released_at) rule = {.kept_ms = rule.kept_ms, .released_at = now};
  std::erase_if(rules_, [&](const auto& entry) {
    const auto& rule = entry.second;
    return rule.released_at && (rule.kept_ms == 0 || now >= *rule.released_at + horizon_remembered);
  });
  for (const auto& [prefix, partitions] : pressed) {
    auto& rule = rules_[prefix];
    if (rule.released_at) rule = {.kept_ms = rule.kept_ms, .was_released = true};
    const auto shorten_to = [&rule](std::uint64_t age_ms) {
      if (age_ms != 0 && (rule.kept_ms == 0 || age_ms < rule.kept_ms)) rule = {age_ms};
    };
    for (const auto& report : reports)
      if (report.prefix == prefix) shorten_to(report.kept_ms);

    const auto sum = sum_of_reports(prefix, rule.kept_ms, reports);
    if (sum.sweeping != 0 || sum.swept == 0) {
      rule.swept_at.reset();
      continue;
    }
    // A partition that has no leader, or whose readers hold the history, delays the others only by the pause.
    const auto swept_at = rule.swept_at.value_or(now);
    rule.swept_at = swept_at;
    const bool has_lost_little =
        !rule.was_released && sum.measured >= partitions && sum.removed_bytes <= sum.history_bytes / little_divisor;
    const std::chrono::milliseconds compaction(sum.removed_bytes / sum.swept / compacted_bytes_in_a_ms);
    if (!has_lost_little && now < swept_at + compaction + halving_pause) continue;
    const auto age_ms = rule.kept_ms != 0 ? rule.kept_ms : sum.oldest_age_ms;
    shorten_to(std::max(age_ms / 2, kept_ms_min));
  }
}

std::uint64_t history_horizons::kept_ms(const std::string& prefix) const {
  const auto rule = rules_.find(prefix);
  return rule != rules_.end() ? rule->second.kept_ms : 0;
}

std::vector<horizon_report> history_horizons::sum_up(const std::vector<horizon_report>& reports) const {
  std::vector<horizon_report> sums;
  sums.reserve(rules_.size());
  for (const auto& [prefix, rule] : rules_) sums.push_back(sum_of_reports(prefix, rule.kept_ms, reports));
  return sums;
}

}  // namespace kahuna::routing
