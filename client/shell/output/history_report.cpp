#include "client/shell/output/history_report.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/history_pressure.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::shell {

namespace {

using routing::history_rule;
using routing::history_usage;

// Rules that share a row. They differ only in their prefixes.
struct rule_group {
  std::string name;
  std::vector<history_rule> rules;
};

// "redis0:, redis2: to redis15:"
std::string name_databases(const std::vector<history_rule>& rules) {
  std::map<unsigned, std::string> prefixes;
  for (const auto& rule : rules) prefixes[routing::redis_database_of(rule.prefix).value_or(0)] = rule.prefix;
  std::string text;
  for (const auto& [number, prefix] : prefixes) {
    if (number == 0 || !prefixes.contains(number - 1))
      text += (text.empty() ? "" : ", ") + prefix;
    else if (!prefixes.contains(number + 1))
      text += " to " + prefix;
  }
  return text;
}

std::vector<rule_group> groups_of(const std::vector<history_rule>& rules) {
  std::vector<rule_group> groups;
  std::map<std::string, std::vector<history_rule>> databases;  // by their terms
  for (const auto& rule : rules) {
    if (routing::redis_database_of(rule.prefix))
      databases[routing::terms_of(rule)].push_back(rule);
    else
      groups.push_back({escape_text(rule.prefix), {rule}});
  }
  for (const auto& [terms, alike] : databases) groups.push_back({name_databases(alike), alike});
  return groups;
}

history_usage usage_under(const client::cluster_overview& overview, const std::vector<history_rule>& rules) {
  history_usage sum;
  for (const auto& usage : overview.history_usage)
    if (routing::find_rule(rules, usage.prefix) != nullptr) client::add_usage(sum, usage);
  return sum;
}

std::string history_date(std::uint64_t unix_ms) { return format_utc(unix_ms, "%Y-%m-%d %H:%M:%S UTC"); }

// Limits that are missing are left out.
std::vector<std::string> limits_in_words(std::optional<std::uint64_t> age_ms, std::optional<std::uint64_t> revisions,
                                         bool may_give_way) {
  std::vector<std::string> parts;
  if (age_ms && *age_ms == 0) parts.emplace_back(may_give_way ? "kept as long as the disks allow" : "kept for ever");
  if (age_ms && *age_ms != 0)
    parts.push_back("kept for " + routing::format_exact_time(*age_ms) + (may_give_way ? " or less" : ""));
  if (revisions)
    parts.push_back(*revisions == 0 ? "all revisions" : "at most " + counted(*revisions, "revision") + " of a key");
  return parts;
}

std::vector<cell> history_row(const std::string& keys, std::vector<std::string> parts, const history_usage& usage) {
  if (usage.since_ms != 0) parts.push_back("since " + history_date(usage.since_ms));
  if (usage.live_bytes + usage.history_bytes != 0)
    parts.push_back(format_bytes(usage.live_bytes) + " live, " + format_bytes(usage.history_bytes) + " of history");
  if (usage.given_up_ms != 0) parts.push_back("short disks took history at " + history_date(usage.given_up_ms));
  return {{"history", tone::faint}, {keys + joined(parts, "; "), usage.given_up_ms != 0 ? tone::warning : tone::plain}};
}

}  // namespace

std::vector<std::vector<cell>> history_rows(const client::cluster_overview& overview) {
  std::vector<std::vector<cell>> rows;
  for (const auto& [name, rules] : groups_of(overview.history.rules)) {
    const auto& rule = rules.front();
    const auto usage = usage_under(overview, rules);
    if (routing::is_default(rule) && usage.live_bytes + usage.history_bytes + usage.given_up_ms == 0) continue;
    auto parts = limits_in_words(rule.age_ms_max, rule.revisions_max != 0 ? std::optional(rule.revisions_max) : std::nullopt,
                                 rule.may_give_way);
    if (!rule.is_in_backups) parts.emplace_back("no backups");
    rows.push_back(history_row(name + ' ', std::move(parts), usage));
  }
  for (const auto& loss : client::losses_of_removed_rules(overview))
    rows.push_back(history_row(escape_text(loss.prefix) + ' ', {"had a rule that was removed"}, loss));
  auto usage = usage_under(overview, {history_rule{}});
  usage.since_ms = std::max(usage.since_ms, overview.history_since_ms);
  const auto in_force = routing::limits_in_force(overview.history, overview.history_options);
  auto parts = limits_in_words(in_force.age_ms_max, in_force.revisions_max, !in_force.is_promised());
  const bool is_notable = !parts.empty() || usage.since_ms != 0 || usage.given_up_ms != 0;
  if (is_notable || (!rows.empty() && usage.live_bytes + usage.history_bytes != 0))
    rows.push_back(history_row(rows.empty() ? "" : "other keys: ", std::move(parts), usage));
  return rows;
}

std::vector<std::vector<cell>> rule_rows(const routing::history_setting& history) {
  std::vector<std::vector<cell>> rows;
  for (const auto& [name, rules] : groups_of(history.rules))
    rows.push_back({{"history"}, {name + ' ' + routing::terms_of(rules.front())}});
  return rows;
}

std::string note_on_overrides(const routing::history_setting& history, const history_rule& rule) {
  const auto others = routing::rules_that_override(history.rules, rule);
  if (others.empty()) return {};
  std::vector<std::string> names;
  for (const auto& [name, rules] : groups_of(others)) names.push_back(name + ' ' + routing::terms_of(rules.front()));
  return "this rule does not apply to keys that have a rule with a longer prefix (" + joined(names, "; ") +
         "); to include those keys, change that rule too, or remove it: cluster set history PREFIX off";
}

std::string note_on_replacement(const routing::history_setting& before, const history_rule& rule) {
  const auto* former = routing::find_rule(before.rules, rule.prefix);
  if (former == nullptr || *former == rule) return {};
  return "this replaces the whole former rule, which was: " + escape_text(rule.prefix) + ' ' + routing::terms_of(*former);
}

std::string warning_on_backups(const client::cluster_overview& overview) {
  const auto last_ms = unix_ms(overview.backups.saved_until), before_ms = unix_ms(overview.backups.saved_before);
  if (last_ms == 0 || overview.standby.is_standby) return {};
  const auto is_too_short = [&](std::uint64_t age_ms) { return age_ms != 0 && before_ms != 0 && last_ms > before_ms + age_ms; };
  if (overview.history_since_ms > last_ms)
    return "the history does not reach back to the last backup, so no backup will have the moments since then; make one now";
  const std::string remedy = "; back up more often, or keep more history";
  if (is_too_short(routing::limits_in_force(overview.history, overview.history_options).age_ms_max.value_or(0)))
    return "the last two are further apart than the history reaches, so moments between backups can be lost" + remedy;
  // No operator has chosen a default rule, so none expects the moments that it loses.
  std::vector<std::string> names;
  for (const auto& [name, rules] : groups_of(overview.history.rules))
    if (const auto& rule = rules.front(); rule.is_in_backups && !routing::is_default(rule))
      if (is_too_short(rule.age_ms_max) || usage_under(overview, rules).since_ms > last_ms) names.push_back(name);
  for (const auto& loss : client::losses_of_removed_rules(overview)) {
    const auto around = routing::longest_match(overview.history.rules, loss.prefix);
    const bool is_expected = around == overview.history.rules.end() || (around->is_in_backups && !routing::is_default(*around));
    if (is_expected && loss.since_ms > last_ms) names.push_back(escape_text(loss.prefix));
  }
  if (names.empty()) return {};
  return "the history of " + joined(names) + " is too short for the moments between backups" + remedy;
}

void put_history_usage(json::value& object, const client::cluster_overview& overview) {
  for (const auto& usage : overview.history_usage) {
    if (usage == history_usage{.prefix = usage.prefix}) continue;
    json::value row;
    json::put_bytes(row, "prefix", usage.prefix);
    row["live_bytes"] = usage.live_bytes;
    row["history_bytes"] = usage.history_bytes;
    row["disk_bytes"] = usage.disk_bytes;
    if (usage.since_ms != 0) row["since"] = usage.since_ms;
    if (usage.given_up_ms != 0) row["given_up"] = usage.given_up_ms;
    object["history_usage"].push_back(std::move(row));
  }
}

}  // namespace kahuna::shell
