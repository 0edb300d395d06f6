#include "core/routing/history_rules.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

namespace {

// These follow core/redis/storage.hpp.
constexpr unsigned persistent_databases = 16;
std::string prefix_of_database(unsigned number) { return "redis" + std::to_string(number) + ':'; }

history_rule default_rule_for(std::string prefix) {
  return {.prefix = std::move(prefix), .age_ms_max = 3'600'000, .may_give_way = true};
}

}  // namespace

std::vector<history_rule> default_rules() {
  std::vector<history_rule> rules;
  for (unsigned number = 0; number < persistent_databases; ++number)
    rules.push_back(default_rule_for(prefix_of_database(number)));
  std::ranges::sort(rules, {}, &history_rule::prefix);
  return rules;
}

bool is_default(const history_rule& rule) { return redis_database_of(rule.prefix) && rule == default_rule_for(rule.prefix); }

bool history_rule::has_default_limits() const {
  auto yielding = *this;
  yielding.may_give_way = true;
  return is_default(yielding);
}

std::optional<error> why_not_at_level(const history_setting& change, format_level level) {
  const auto is_new = [](const history_rule& rule) { return rule.may_give_way != rule.has_default_limits(); };
  if (level >= history_rule::giving_way_level_min || (!change.may_give_way && std::ranges::none_of(change.rules, is_new)))
    return std::nullopt;
  return error{errc::unavailable,
               "the older release of some nodes cannot store whether history may give way; upgrade all nodes"};
}

std::optional<unsigned> redis_database_of(std::string_view prefix) {
  for (unsigned number = 0; number < persistent_databases; ++number)
    if (prefix == prefix_of_database(number)) return number;
  return std::nullopt;
}

history_setting with_internal_rules(history_setting said) {
  for (const auto prefix : internal_prefixes) {
    const auto place = std::ranges::find_if(said.rules, [&](const history_rule& rule) { return rule.prefix >= prefix; });
    if (place == said.rules.end() || place->prefix != prefix)
      said.rules.insert(place, {.prefix = std::string(prefix), .age_ms_max = internal_history_ms, .may_give_way = true});
  }
  return said;
}

const history_rule* find_rule(const std::vector<history_rule>& rules, std::string_view prefix) {
  const auto found = std::ranges::find_if(rules, [&](const history_rule& rule) { return rule.prefix == prefix; });
  return found != rules.end() ? &*found : nullptr;
}

range_set keys_under(const std::vector<history_rule>& rules, const std::string& prefix) {
  range_set keys{range_of_prefix(prefix)};
  for (const auto& rule : rules)
    if (rule.prefix != prefix && rule.prefix.starts_with(prefix)) keys = difference_of(keys, {range_of_prefix(rule.prefix)});
  return keys;
}

range_set keys_without_backups(const std::vector<history_rule>& rules) {
  range_set keys;
  for (const auto& rule : rules)
    if (!rule.is_in_backups) keys = union_of(keys, keys_under(rules, rule.prefix));
  return keys;
}

std::vector<history_rule> rules_that_override(const std::vector<history_rule>& rules, const history_rule& rule) {
  std::vector<history_rule> found;
  for (const auto& other : rules)
    if (other.prefix != rule.prefix && other.prefix.starts_with(rule.prefix) && terms_of(other) != terms_of(rule))
      found.push_back(other);
  return found;
}

std::optional<std::string> why_no_rule_prefix(std::string_view prefix) {
  if (prefix.empty())
    return "the prefix is empty; for the keys without a rule, use cluster set history-max-age or history-max-revisions";
  if (prefix.size() > history_rule::prefix_bytes_max)
    return "the prefix has " + std::to_string(prefix.size()) + " bytes; give at most " +
           std::to_string(history_rule::prefix_bytes_max);
  if (prefix.contains('\0')) return "the prefix contains a NUL byte, which no key has; leave it out";
  if (prefix.starts_with(reserved_prefix))
    return "the prefix starts with " + std::string(reserved_prefix) + ", which is reserved; name a prefix of your own keys";
  return std::nullopt;
}

bool changes_rules(const membership_command& command) {
  const auto* change = std::get_if<set_history>(&command);
  return change != nullptr && !(change->history.rules.empty() && change->removed.empty());
}

std::string format_exact_time(std::uint64_t ms) {
  constexpr std::pair<std::uint64_t, const char*> units[] = {{86'400'000, "d"}, {3'600'000, "h"}, {60'000, "m"}, {1000, "s"}};
  for (const auto& [unit_ms, name] : units)
    if (ms % unit_ms == 0) return std::to_string(ms / unit_ms) + name;
  return std::to_string(ms) + "ms";
}

std::string terms_of(const history_rule& rule) {
  return (rule.age_ms_max == 0 ? "forever" : format_exact_time(rule.age_ms_max)) + (rule.may_give_way ? " or less" : "") +
         (rule.revisions_max == 0 ? "" : " revisions " + std::to_string(rule.revisions_max)) +
         (rule.is_in_backups ? "" : " no backups");
}

}  // namespace kahuna::routing
