#include "messages/json/cluster.hpp"

#include <utility>

namespace kahuna::json {

namespace {

const char* state_name(routing::member_state state) {
  switch (state) {
    case routing::member_state::joining:
      return "joining";
    case routing::member_state::active:
      return "active";
    case routing::member_state::leaving:
      return "leaving";
  }
  return "unknown";
}

value row_of(const member& m, teller by) {
  value row{{"id", m.name}, {"address", m.address}, {"alive", m.is_alive}};
  if (by == teller::http_port) row["number"] = m.number;
  if (m.partitions_led) row["leads"] = *m.partitions_led;
  if (m.replicas_held) row["holds"] = *m.replicas_held;
  row["state"] = state_name(m.state);
  if (by == teller::shell) row["number"] = m.number;
  if (!m.troubles.empty()) row["troubles"] = m.troubles;
  if (m.certificate_until_ms != 0) row["certificate_until"] = m.certificate_until_ms;
  if (!m.version.empty()) row["version"] = m.version;
  if (!m.zone.empty()) row["zone"] = m.zone;
  return row;
}

value row_of(const partition& p, teller by) {
  value names = value::array();
  value numbers = value::array();
  value lags = value::object();
  for (const auto& r : p.replicas) {
    names.push_back(or_null(r.node));
    numbers.push_back(r.number);
    if (r.node) lags[*r.node] = or_null(r.lag);
  }
  value row{{"id", p.id}, {"leader", or_null(p.leader)}, {"term", p.term}, {"replicas", std::move(names)}};
  if (by == teller::http_port) row["replica_numbers"] = numbers;
  row["commit_index"] = or_null(p.commit_index);
  row["applied_index"] = or_null(p.applied_index);
  if (by == teller::shell) {
    row["lag"] = std::move(lags);
    row["replica_numbers"] = std::move(numbers);
  }
  if (p.log != routing::log_state::own) row["log"] = routing::word_of(p.log);
  return row;
}

}  // namespace

void put_cluster(value& object, const cluster& c, teller by) {
  object["cluster_id"] = c.id;
  object["node_id"] = or_null(c.node_id);
  value members = value::array();
  for (const auto& m : c.members) members.push_back(row_of(m, by));
  object["members"] = std::move(members);
  value partitions = value::array();
  for (const auto& p : c.partitions) partitions.push_back(row_of(p, by));
  object["partitions"] = std::move(partitions);
}

void put_history_rules(value& object, const std::vector<routing::history_rule>& rules) {
  for (const auto& rule : rules) {
    value row;
    put_bytes(row, "prefix", rule.prefix);
    row["max_age_ms"] = rule.age_ms_max;
    row["max_revisions"] = rule.revisions_max;
    row["backups"] = rule.is_in_backups;
    row["or_less"] = rule.may_give_way;
    object["history_rules"].push_back(std::move(row));
  }
}

}  // namespace kahuna::json
