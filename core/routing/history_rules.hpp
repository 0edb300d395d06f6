// What follows from the rules of history (history_setting.hpp): the keys that each rule governs, the rules of a new cluster,
// and the words with which operators set a rule. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/range_set.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/membership_command.hpp"

namespace kahuna::routing {

// A new cluster keeps an hour of history, or less, for each persistent database of the Redis port. The rules are by rising
// prefix.
std::vector<history_rule> default_rules();
bool is_default(const history_rule& rule);
// Refuses a change that a cluster of this format level would store without its `may_give_way`.
std::optional<error> why_not_at_level(const history_setting& change, format_level level);
// Returns the number of the persistent Redis database that has exactly this prefix.
std::optional<unsigned> redis_database_of(std::string_view prefix);

// Adds the rules of internal keys (internal_keys.hpp), unless an operator has given a rule for exactly their prefix.
history_setting with_internal_rules(history_setting said);

// Returns nullptr if no rule has exactly this prefix.
const history_rule* find_rule(const std::vector<history_rule>& rules, std::string_view prefix);
// Returns the keys with this prefix to which no rule with a longer prefix applies.
range_set keys_under(const std::vector<history_rule>& rules, const std::string& prefix);
range_set keys_without_backups(const std::vector<history_rule>& rules);

// Returns the rules with longer prefixes that take keys from this rule, and treat them differently.
std::vector<history_rule> rules_that_override(const std::vector<history_rule>& rules, const history_rule& rule);

std::optional<std::string> why_no_rule_prefix(std::string_view prefix);

// Whether the command sets or removes a rule.
bool changes_rules(const membership_command& command);

// "36h": in the largest unit that leaves nothing out, so that it can be given again.
std::string format_exact_time(std::uint64_t ms);
// "1h or less revisions 3 no backups", as in the command that sets the rule.
std::string terms_of(const history_rule& rule);

}  // namespace kahuna::routing
