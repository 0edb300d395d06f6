// How `status` and `cluster set` show the limits and the rules of history. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/cluster_overview.hpp"
#include "client/shell/output/cluster_report.hpp"

namespace kahuna::shell {

// The rows of `status`: one for the keys without a rule, and one for each rule. The default rules of the Redis databases are
// left out while they govern no data.
std::vector<std::vector<cell>> history_rows(const client::cluster_overview& overview);
// The rows of `cluster set`. In both tables, equal rules of the Redis databases share a row.
std::vector<std::vector<cell>> rule_rows(const routing::history_setting& history);

// Says which rules take keys from this one, and treat them differently; "": there are none.
std::string note_on_overrides(const routing::history_setting& history, const routing::history_rule& rule);

// Shows the rule that this one has replaced; "": the prefix had no rule, or an equal one.
std::string note_on_replacement(const routing::history_setting& before, const routing::history_rule& rule);

// Says why some moments can be restored from no backup; "": nothing shows that.
std::string warning_on_backups(const client::cluster_overview& overview);

void put_history_usage(json::value& object, const client::cluster_overview& overview);

}  // namespace kahuna::shell
