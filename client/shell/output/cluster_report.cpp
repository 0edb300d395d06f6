#include "client/shell/output/cluster_report.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/history_pressure.hpp"
#include "core/routing/history_rules.hpp"
#include "messages/json/cluster.hpp"
#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/cluster_verdict.hpp"
#include "client/shell/output/history_report.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/output/overview_report.hpp"

namespace kahuna::shell {

namespace {

std::string decimal(std::uint64_t n) { return std::to_string(n); }

// "2026-05-01 12:00:03 UTC"
std::string date_of(std::uint64_t unix_ms) { return format_utc(unix_ms, "%Y-%m-%d %H:%M:%S UTC"); }

std::string_view word_of(routing::leader_choice choice) {
  switch (choice) {
    case routing::leader_choice::automatic:
      return "auto";
    case routing::leader_choice::spread:
      return "spread";
    case routing::leader_choice::gather:
      return "gather";
  }
  return "unknown";
}

// "read-only", or "read-only in 3 of 16 partitions"; "" where all are open.
std::string mode_of(const client::cluster_overview& overview) {
  for (const auto mode : {kv::partition_mode::closed, kv::partition_mode::restoring, kv::partition_mode::read_only}) {
    const auto count = std::count_if(overview.partitions.begin(), overview.partitions.end(), [&](const auto& partition) { return partition.mode == mode; });
    if (count == 0) continue;
    const std::string text(kv::to_string(mode));
    const auto all = overview.partitions.size();
    return static_cast<std::size_t>(count) == all ? text : text + " in " + std::to_string(count) + " of " + counted(all, "partition");
  }
  return {};
}

// "as of 2026-05-01 12:00:03 UTC, 42.0s behind".
std::string standby_of(const client::cluster_overview& overview) {
  const auto& standby = overview.standby;
  if (standby.reached == timestamp{}) return "its first restore has not finished; if that was interrupted, run it again";
  if (!is_working_standby(overview)) return "its promotion has not finished; run \"cluster promote\" again";
  return "as of " + date_of(unix_ms(standby.reached)) + ", " + format_duration(overview.standby_lag_ms) + " behind" +
         (standby.is_complete() ? "" : "; a later backup is partly restored") + (standby.is_promotion_wanted ? "; its promotion was requested" : "");
}

// The Unix time since which all partitions were verified; 0: some never were.
std::uint64_t verified_ms(const client::cluster_overview& overview) {
  const auto oldest = std::ranges::min_element(overview.partitions, {}, [](const auto& partition) { return partition.verified.of; });
  return oldest == overview.partitions.end() ? 0 : unix_ms(oldest->verified.of);
}

// How many partitions are in each state, without those that have their own logs.
std::vector<std::pair<routing::log_state, std::size_t>> logs_of(const client::cluster_overview& overview) {
  using routing::log_state;
  std::vector<std::pair<log_state, std::size_t>> counts;
  for (const auto state : {log_state::shared, log_state::joining, log_state::returning}) {
    const auto count = std::count_if(overview.partitions.begin(), overview.partitions.end(), [&](const auto& partition) { return partition.log == state; });
    if (count != 0) counts.emplace_back(state, static_cast<std::size_t>(count));
  }
  return counts;
}

// "one for all partitions", or "2 shared, 13 joining (16 partitions in 14 logs)"; "" where each partition has its own.
std::string describe_logs(const client::cluster_overview& overview) {
  const auto counts = logs_of(overview);
  if (counts.empty()) return {};
  if (counts.front() == std::pair(routing::log_state::shared, overview.partitions.size() - 1)) return "one for all partitions";
  auto logs = overview.partitions.size();
  std::vector<std::string> parts;
  for (const auto& [state, count] : counts) {
    if (state != routing::log_state::joining) logs -= count;
    parts.push_back(decimal(count) + " " + std::string(routing::word_of(state)));
  }
  return joined(parts) + " (" + counted(overview.partitions.size(), "partition") + " in " + counted(logs, "log") + ")";
}

// "n3 has --logs own, but n1, n2 do not", for each option that only some of the nodes have.
std::vector<std::string> differing_options(const client::cluster_overview& overview) {
  std::set<std::string> options;
  for (const auto& member : overview.members)
    if (member.common_options) options.insert(member.common_options->begin(), member.common_options->end());
  std::vector<std::string> texts;
  for (const auto& option : options) {
    std::vector<std::string> with, without;
    for (const auto& member : overview.members)
      if (member.common_options && member.state != routing::member_state::leaving)
        (std::ranges::count(*member.common_options, option) != 0 ? with : without).push_back(member.name);
    if (with.empty() || without.empty()) continue;
    texts.push_back(joined(with) + (with.size() == 1 ? " has " : " have ") + escape_text(option) + ", but " + joined(without) +
                    (without.size() == 1 ? " does not" : " do not"));
  }
  return texts;
}

// The first that expires; nothing where nobody has one.
const client::member_overview* first_to_expire(const client::cluster_overview& overview) {
  const client::member_overview* first = nullptr;
  for (const auto& member : overview.members)
    if (member.certificate_until_ms != 0 && (first == nullptr || member.certificate_until_ms < first->certificate_until_ms)) first = &member;
  return first;
}

std::size_t alive_members(const client::cluster_overview& overview) {
  return static_cast<std::size_t>(std::count_if(overview.members.begin(), overview.members.end(), [](const auto& member) { return member.is_alive; }));
}

std::vector<std::string> awaited_members(const client::cluster_overview& overview) {
  std::vector<std::string> names;
  for (const auto& member : overview.members)
    if (!member.is_alive && member.state == routing::member_state::joining) names.push_back(member.name);
  return names;
}

std::vector<std::string> leaving_members(const client::cluster_overview& overview) {
  std::vector<std::string> names;
  for (const auto& member : overview.members)
    if (member.state == routing::member_state::leaving) names.push_back(member.name);
  return names;
}

// "2", or "1; 2 waits for n3", where some nodes run a newer release than others.
std::string levels(const client::cluster_overview& overview) {
  auto newest = overview.level;
  for (const auto& member : overview.members) newest = std::max(newest, member.level);
  std::vector<std::string> missing;
  for (const auto& member : overview.members)
    if (member.level < newest && member.state != routing::member_state::joining) missing.push_back(member.name);
  return decimal(overview.level) + (newest > overview.level && !missing.empty() ? "; " + decimal(newest) + " waits for " + joined(missing) : "");
}

std::size_t staying_members(const client::cluster_overview& overview) {
  const auto stays = [](const auto& member) { return member.state != routing::member_state::leaving; };
  return static_cast<std::size_t>(std::count_if(overview.members.begin(), overview.members.end(), stays));
}

// "1 node may fail", or "no more nodes may fail" while some are down.
std::string may_fail(std::size_t count, bool are_some_down) {
  if (count == 0) return are_some_down ? "no more nodes may fail" : "no node may fail";
  return counted(count, are_some_down ? "more node" : "node") + " may fail";
}

// "3 of each partition; 1 node may fail".
std::string replicas_of(const client::cluster_overview& overview) {
  std::size_t fewest = SIZE_MAX, most = 0;
  for (const auto& partition : overview.partitions) {
    fewest = std::min(fewest, partition.replicas.size());
    most = std::max(most, partition.replicas.size());
  }
  auto text = (fewest == most ? "" : decimal(fewest) + " to ") + decimal(most) + " of each partition";
  if (fewest != most || most != overview.replication_factor) text += " (replication factor " + decimal(overview.replication_factor) + ")";
  if (const auto lost = static_cast<std::size_t>(std::ranges::count(overview.partitions, true, &client::partition_overview::lacks_quorum)); lost != 0)
    return text + "; " + counted(lost, "partition") + (lost == 1 ? " has" : " have") + " no quorum";
  return text + "; " + may_fail(overview.failures_survived, !down_members(overview).empty());
}

// The names of the members of each zone, with those that have none under "". The result is empty if no member has a zone. A
// member's zone is not known before it has joined, and does not matter once it leaves.
std::map<std::string, std::vector<std::string>> zones_of(const client::cluster_overview& overview) {
  std::map<std::string, std::vector<std::string>> zones;
  for (const auto& member : overview.members)
    if (!member.zone.empty() || member.state == routing::member_state::active) zones[member.zone].push_back(member.name);
  if (zones.size() == 1) zones.erase("");
  return zones;
}

// "a (n1, n2), b (n3), c (n4); a must not fail".
cell describe_zones(const client::cluster_overview& overview) {
  std::vector<std::string> parts;
  std::string warning;
  for (const auto& [zone, names] : zones_of(overview)) {
    if (zone.empty())
      warning = "; " + joined(names) + (names.size() == 1 ? " has" : " have") + " no zone, so start each node with --zone";
    else
      parts.push_back(zone + " (" + joined(names) + ")");
  }
  const std::vector<std::string> vital(overview.vital_zones.begin(), overview.vital_zones.end());
  // A node without a zone may be in any of them, so nothing is promised then.
  if (warning.empty() && vital.empty()) return {escape_text(joined(parts)) + "; any one zone may fail"};
  if (!vital.empty()) warning = (vital.size() == parts.size() ? "; no zone may fail" : "; " + joined(vital) + " must not fail") + warning;
  return {escape_text(joined(parts) + warning), tone::warning, zones_of(overview).contains("") ? "no zone" : ""};
}

std::vector<std::string> down_zones(const client::cluster_overview& overview) {
  const auto is_down = [down = down_members(overview)](const std::string& name) { return std::ranges::count(down, name) != 0; };
  std::vector<std::string> zones;
  for (const auto& [zone, names] : zones_of(overview))
    if (!zone.empty() && std::ranges::all_of(names, is_down)) zones.push_back(escape_text(zone));
  return zones;
}

cell zone_cell(const std::string& zone) { return {zone.empty() ? "-" : escape_text(zone)}; }

// The replicas' lags in the order of their names: "0 3 ?".
std::string lags(const client::partition_overview& partition) {
  std::string text;
  for (const auto& replica : partition.replicas) {
    if (!text.empty()) text += ' ';
    text += replica.state && replica.state->lag ? decimal(*replica.state->lag) : "?";
  }
  return text;
}

// For people: a member that leaves and its successor may have one name, and then their numbers tell them apart.
std::string shown_name(const client::cluster_overview& overview, const std::string& name, std::uint32_t number) {
  const auto have_it = std::count_if(overview.members.begin(), overview.members.end(), [&](const auto& member) { return member.name == name; });
  return have_it < 2 ? name : name + '#' + std::to_string(number);
}

// Whether it answers, and where it is on its way in or out.
std::string state_word(const client::member_overview& member) {
  if (member.state == routing::member_state::joining) return member.is_alive ? "joining" : "awaited";
  const std::string word = member.is_alive ? "alive" : "down";
  return member.state == routing::member_state::leaving ? word + ", leaving" : word;
}

cell state_cell(const client::member_overview& member) {
  const bool is_on_its_way = member.state != routing::member_state::active;
  return {state_word(member), is_on_its_way ? tone::warning : member.is_alive ? tone::good : tone::bad};
}

// For people: the high bits of a term or an index count the partition's moves between logs (core/raft/epoch.hpp).
std::uint64_t within_epoch(std::uint64_t number) { return number % routing::shared_term_bit; }

// A partition in a shared log is shown with that log's term (replica::term_in_epoch).
std::string shown_term(std::uint64_t term) {
  return decimal((term & routing::shared_term_bit) != 0 ? within_epoch(term) % 1'000'000 : within_epoch(term));
}

cell leader_cell(const client::partition_overview& partition) {
  return partition.leader ? cell{*partition.leader} : cell{"none", tone::bad};
}

// Members stand by zone, and those without one come last.
std::vector<std::vector<cell>> member_rows(const client::cluster_overview& overview) {
  const bool has_zones = !zones_of(overview).empty(), is_reported = has_resources(overview);
  std::vector<std::vector<cell>> rows{heading({"node", "address", "state", "leads", "holds", "version"})};
  if (is_reported) std::ranges::move(resource_heading(), std::back_inserter(rows.back()));
  if (has_zones) rows.back().push_back({"zone", tone::heading});
  auto members = overview.members;
  std::ranges::stable_sort(members, {}, [](const auto& member) { return std::pair(member.zone.empty(), member.zone); });
  for (const auto& member : members) {
    rows.push_back({{shown_name(overview, member.name, member.number)}, {member.address}, state_cell(member), {decimal(member.partitions_led)}, {decimal(member.replicas)}, {member.version.empty() ? "?" : member.version}});
    if (is_reported) std::ranges::move(resource_cells(member), std::back_inserter(rows.back()));
    if (has_zones) rows.back().push_back(zone_cell(member.zone));
  }
  return rows;
}

json::member told_member(const client::member_overview& member) {
  return {member.name, member.address, member.is_alive, member.number, member.state, member.partitions_led, member.replicas, {}, member.certificate_until_ms, member.version, member.zone};
}

json::partition told_partition(const client::partition_overview& partition) {
  json::partition told{partition.id, partition.leader, partition.term, {}, {}, {}};
  for (const auto& replica : partition.replicas)
    told.replicas.push_back({replica.node, replica.number, replica.state ? replica.state->lag : std::nullopt});
  if (const auto* leading = partition.leading()) {
    told.commit_index = leading->commit_index;
    told.applied_index = leading->applied_index;
  }
  told.log = partition.log;
  return told;
}

}  // namespace

std::string toned(std::string_view text, tone t, bool is_coloured) {
  static constexpr std::string_view codes[] = {"", "1", "32", "33", "31", "2"};
  if (!is_coloured || t == tone::plain || text.empty()) return std::string(text);
  return "\x1b[" + std::string(codes[static_cast<std::size_t>(t)]) + "m" + std::string(text) + "\x1b[0m";
}

std::size_t columns_of(std::string_view text) {
  return static_cast<std::size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; }));
}

std::string table(const std::vector<std::vector<cell>>& rows, bool is_coloured) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], columns_of(row[i].text));
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += toned(row[i].text, row[i].t, is_coloured);
      if (i + 1 < row.size()) text += std::string(widths[i] - columns_of(row[i].text) + 2, ' ');
    }
    text += '\n';
  }
  return text;
}

std::vector<cell> heading(std::vector<std::string> titles) {
  std::vector<cell> row;
  for (auto& title : titles) row.push_back({std::move(title), tone::heading});
  return row;
}

std::optional<admission> admission_of(const client::cluster_overview& overview) {
  using messages::openness;
  const auto who = [&](openness wanted) {
    std::vector<std::string> names;
    for (const auto& member : overview.members)
      if (member.openness == wanted) names.push_back(member.name);
    return names;
  };
  const auto open = who(openness::open), also_plain = who(openness::also_plain), secured = who(openness::secured);
  // Each node has judged what it listens on. Its address in the map may say less: one on loopback may listen everywhere.
  if (!open.empty())
    return admission{tone::warning, "open", "open: whoever reaches " + joined(open) + " may read and change everything"};
  if (!also_plain.empty())
    return admission{tone::warning, "also plain", "also plain: anyone who connects without TLS to " + joined(also_plain) + " may do everything"};
  if (!secured.empty()) return admission{tone::plain, "secured", "secured"};
  return std::nullopt;
}

std::string cluster_tables(const client::cluster_overview& overview, bool is_coloured) {
  std::vector<std::vector<cell>> partitions{heading({"partition", "leader", "term", "committed", "replicas", "lag"})};
  for (const auto& partition : overview.partitions) {
    const auto* leading = partition.leading();
    std::string replicas;
    for (const auto& replica : partition.replicas)
      replicas += (replicas.empty() ? "" : " ") + shown_name(overview, replica.node, replica.number);
    partitions.push_back({{decimal(partition.id)},
                          leader_cell(partition),
                          {shown_term(partition.term)},
                          {leading ? decimal(within_epoch(leading->commit_index)) : "?"},
                          {std::move(replicas)},
                          {lags(partition)}});
  }
  return table(member_rows(overview), is_coloured) + "\n" + table(partitions, is_coloured);
}

std::vector<std::vector<cell>> status_rows(const client::cluster_overview& overview) {
  const auto down = down_members(overview);
  const auto leaderless = partitions_without_leader(overview);
  const auto awaited = awaited_members(overview);
  const auto alive = decimal(alive_members(overview)) + " of " + decimal(overview.members.size()) + " alive" +
                     (down.empty() ? "" : ", down: " + joined(down)) + (awaited.empty() ? "" : ", awaited: " + joined(awaited));
  std::vector<std::vector<cell>> rows{{{"answered by", tone::faint}, {overview.answered_by}},
                                      {{"cluster", tone::faint}, {overview.cluster_id}},
                                      {{"nodes", tone::faint}, {alive, down.empty() ? tone::plain : tone::bad}},
                                      {{"partitions", tone::faint},
                                       {decimal(overview.partitions.size()) + ", " + decimal(leaderless) + " without a leader",
                                        has_lost_leader(overview) ? tone::bad : tone::plain}}};
  if (overview.replication_factor != 0) rows.push_back({{"replicas", tone::faint}, {replicas_of(overview)}});
  if (!zones_of(overview).empty()) rows.push_back({{"zones", tone::faint}, describe_zones(overview)});
  if (const auto zones = down_zones(overview); !zones.empty()) rows.push_back({{"down zones", tone::faint}, {joined(zones)}});
  if (const auto names = leaving_members(overview); !names.empty()) rows.push_back({{"leaving", tone::faint}, {joined(names)}});
  if (overview.partitions_to_move != 0) rows.push_back({{"progress", tone::faint}, {counted(overview.partitions_to_move, "partition") + " to move"}});
  for (const auto& member : overview.members) {
    const auto add = [&](const std::string& text) { rows.push_back({{"progress", tone::faint}, {shown_name(overview, member.name, member.number) + ": " + text}}); };
    if (member.progress) add(describe_progress(*member.progress));
    if (member.index_built_percent) add("its index is " + std::to_string(*member.index_built_percent) + "% built");
  }
  if (const auto access = admission_of(overview)) rows.push_back({{"access", tone::faint}, {access->text, access->severity, access->word}});
  if (const auto* first = first_to_expire(overview))
    rows.push_back({{"certificates", tone::faint}, {"good until " + date_of(first->certificate_until_ms) + " (" + first->name + ")"}});
  if (!overview.identity.empty()) rows.push_back({{"identity", tone::faint}, {overview.identity}});
  rows.push_back({{"formats", tone::faint}, {levels(overview)}});
  if (const auto logs = describe_logs(overview); !logs.empty()) rows.push_back({{"logs", tone::faint}, {logs}});
  for (auto& row : history_rows(overview)) rows.push_back(std::move(row));
  if (overview.standby.is_standby)
    rows.push_back({{"standby", tone::faint}, {standby_of(overview), tone::warning}});
  else if (const auto mode = mode_of(overview); !mode.empty() && move_of(overview).empty())
    rows.push_back({{"mode", tone::faint},
                    {mode + (is_restoring(overview) ? "; if the restore was interrupted, run it again; \"cluster set mode open\" would serve incomplete data"
                                                    : "; \"cluster set mode open\" ends it"),
                     tone::warning, is_restoring(overview) ? "restore" : ""}});
  if (const auto saved = overview.backups.saved_until; saved != timestamp{})
    rows.push_back({{"last backup", tone::faint}, {date_of(unix_ms(saved))}});
  if (auto warning = warning_on_backups(overview); !warning.empty()) rows.push_back({{"backups", tone::faint}, {std::move(warning), tone::warning}});
  if (const auto verified = verified_ms(overview); verified != 0) rows.push_back({{"last verify", tone::faint}, {date_of(verified)}});
  for (const auto& text : differing_options(overview))
    rows.push_back({{"options", tone::faint}, {text + "; give all nodes the same value", tone::warning}});
  for (const auto& address : overview.foreign_endpoints)
    rows.push_back({{"addresses", tone::faint}, {escape_text(address) + " leads to another cluster; check the addresses that you gave, and that node's options", tone::warning}});
  for (auto& trouble : troubles_of(overview)) rows.push_back({{"trouble", tone::faint}, std::move(trouble)});
  return rows;
}

std::string status_lines(const client::cluster_overview& overview, bool is_coloured) { return table(status_rows(overview), is_coloured); }

std::string settings_table(const routing::history_setting& history, const routing::leader_setting& leaders, std::uint32_t replication_factor,
                           bool is_coloured) {
  const auto shown = [](const std::optional<std::uint64_t>& limit, const auto& text_of) -> cell {
    if (!limit) return {"not set: each node uses its own option", tone::faint};
    return {*limit == 0 ? "off" : text_of(*limit)};
  };
  std::vector<std::vector<cell>> rows{{{"history-max-age"}, shown(history.age_ms_max, routing::format_exact_time)},
                                      {{"history-max-revisions"}, shown(history.revisions_max, decimal)}};
  if (history.may_give_way && history.age_ms_max == 0u) rows.front().back() = {"forever"};
  if (history.may_give_way.value_or(false)) rows.front().back().text += " or less";
  for (auto& row : rule_rows(history)) rows.push_back(std::move(row));
  rows.push_back({{"leaders"}, {std::string(word_of(leaders.choice))}});
  if (!leaders.zone.empty()) rows.push_back({{"leader-zone"}, {leaders.zone}});
  if (replication_factor != 0) rows.push_back({{"replication-factor"}, {decimal(replication_factor)}});
  return table(rows, is_coloured);
}

std::string partition_table(const client::partition_overview& partition, bool is_verbose, bool is_coloured) {
  std::vector<std::vector<cell>> rows{heading({"replica", "role", "term", "committed", "applied", "lag"})};
  const bool has_zones = std::ranges::any_of(partition.replicas, [](const auto& replica) { return !replica.zone.empty(); });
  if (has_zones) rows.back().push_back({"zone", tone::heading});
  std::string descriptions;
  for (const auto& replica : partition.replicas) {
    if (const auto& state = replica.state) {
      rows.push_back({{replica.node},
                      {std::string(client::role_name(state->role))},
                      {shown_term(state->term)},
                      {decimal(within_epoch(state->commit_index))},
                      {decimal(within_epoch(state->applied_index))},
                      {state->lag ? decimal(*state->lag) : "?"}});
      if (is_verbose) descriptions += toned(replica.node, tone::heading, is_coloured) + ": " + escape_text(state->description) + "\n";
    } else {
      rows.push_back({{replica.node}, {"does not answer", tone::bad}});
    }
    if (!has_zones) continue;
    rows.back().resize(rows.front().size());
    rows.back().back() = zone_cell(replica.zone);
  }
  return table(rows, is_coloured) + descriptions;
}

void put_cluster(json::value& object, const client::cluster_overview& overview) {
  json::cluster told{overview.cluster_id, overview.answered_by, {}, {}};
  for (const auto& member : overview.members) told.members.push_back(told_member(member));
  for (const auto& partition : overview.partitions) told.partitions.push_back(told_partition(partition));
  json::put_cluster(object, told, json::teller::shell);
  for (std::size_t i = 0; i < overview.members.size(); ++i) put_resources(object["members"][i], overview.members[i]);
  put_progress_of_rows(object, overview);
}

void put_status(json::value& object, const client::cluster_overview& overview) {
  const auto opinion = judge(overview);
  object["node_id"] = overview.answered_by;
  object["cluster_id"] = overview.cluster_id;
  object["nodes"] = overview.members.size();
  object["nodes_alive"] = alive_members(overview);
  object["partitions"] = overview.partitions.size();
  object["partitions_without_leader"] = partitions_without_leader(overview);
  if (overview.replication_factor != 0) {
    object["replication_factor"] = overview.replication_factor;
    object["nodes_that_may_fail"] = overview.failures_survived;
  }
  const auto zones = zones_of(overview);
  for (const auto& [zone, names] : zones) {
    if (zone.empty())
      object["nodes_without_zone"] = names;
    else
      object["zones"][zone] = {{"nodes", names}, {"may_fail", !overview.vital_zones.contains(zone) && !zones.contains("")}};
  }
  object["format_level"] = overview.level;
  for (const auto& [state, count] : logs_of(overview)) object["logs"][std::string(routing::word_of(state))] = count;
  if (const auto access = admission_of(overview)) object["access"] = access->word;
  if (const auto* first = first_to_expire(overview)) object["certificates_until"] = first->certificate_until_ms;
  if (overview.history_since_ms != 0) object["history_since"] = overview.history_since_ms;
  put_settings(object, routing::limits_in_force(overview.history, overview.history_options), overview.leaders);
  put_history_usage(object, overview);
  if (const auto mode = mode_of(overview); !mode.empty()) object["mode"] = mode;
  if (!overview.identity.empty()) object["identity"] = overview.identity;
  if (overview.move.has_begun()) object[overview.move.is_decided ? "moved_to" : "moving_to"] = overview.move.to;
  if (const auto& standby = overview.standby; standby.is_standby) {
    object["standby"]["complete"] = standby.is_complete();
    if (standby.reached != timestamp{}) {
      object["standby"]["as_of"] = std::to_string(standby.reached.value);
      object["standby"]["lag_ms"] = overview.standby_lag_ms;
    }
  }
  if (overview.backups.saved_until != timestamp{}) object["last_backup"] = unix_ms(overview.backups.saved_until);
  if (!warning_on_backups(overview).empty()) object["backups_too_rare"] = true;
  if (const auto verified = verified_ms(overview); verified != 0) object["last_verify"] = verified;
  put_progress(object, overview);
  if (const auto differing = differing_options(overview); !differing.empty()) object["differing_options"] = differing;
  if (!overview.foreign_endpoints.empty()) object["foreign_addresses"] = overview.foreign_endpoints;
  for (const auto& trouble : troubles_of(overview)) object["troubles"].push_back(trouble.text);
  object["health"] = opinion.word;
  object["verdict"] = opinion.text;
}

void put_settings(json::value& object, const routing::history_setting& history, const routing::leader_setting& leaders) {
  if (history.age_ms_max) object["history_max_age_ms"] = *history.age_ms_max;
  if (history.may_give_way) object["history_or_less"] = *history.may_give_way;
  if (history.revisions_max) object["history_max_revisions"] = *history.revisions_max;
  json::put_history_rules(object, history.rules);
  if (leaders.choice != routing::leader_choice::automatic) object["leaders"] = word_of(leaders.choice);
  if (!leaders.zone.empty()) object["leader_zone"] = leaders.zone;
}

void put_partition(json::value& object, const client::partition_overview& partition) {
  object["partition"] = partition.id;
  object["leader"] = json::or_null(partition.leader);
  object["term"] = partition.term;
  json::value replicas = json::value::array();
  for (const auto& replica : partition.replicas) {
    json::value row{{"node", replica.node}, {"answered", replica.state.has_value()}};
    if (replica.state) {
      row["role"] = client::role_name(replica.state->role);
      row["term"] = replica.state->term;
      row["commit_index"] = replica.state->commit_index;
      row["applied_index"] = replica.state->applied_index;
      row["lag"] = json::or_null(replica.state->lag);
      row["description"] = replica.state->description;
    }
    if (!replica.zone.empty()) row["zone"] = replica.zone;
    replicas.push_back(std::move(row));
  }
  object["replicas"] = std::move(replicas);
}

std::string note_on_addition(const client::cluster_overview& overview) {
  const auto members = staying_members(overview);
  const std::size_t factor = overview.replication_factor;
  const auto is_joining = [](const auto& member) { return member.state == routing::member_state::joining; };
  std::string zone = zones_of(overview).empty() || std::ranges::none_of(overview.members, is_joining) ? "" : "the members have zones, so start the node with --zone";
  if (factor == 0 || members <= factor) return zone;
  const auto survived = (factor - 1) / 2;
  auto text = zone + (zone.empty() ? "" : "\n") + "the data will be spread, which adds capacity; each partition keeps " + counted(factor, "replica") + ", so " +
              (survived == 0 ? "still " : "still only ") + may_fail(survived, false);
  const bool ends_shared_log = overview.partitions.size() > 1 && overview.leaders.choice != routing::leader_choice::spread;
  if (ends_shared_log) text += "\nwith spread data, transactions over several buckets cost more";
  // An even number of replicas survives no more failures than one less does.
  const auto everywhere = members | 1;
  if (everywhere > routing::replication_factor_max) return text;
  return text + "\nyou can instead let every node hold everything, so that " + decimal(everywhere / 2) + " of " + decimal(everywhere) + " nodes may fail" +
         (ends_shared_log ? " and transactions stay cheap" : "") + "\nfor that, before you start the node, run: cluster set replication-factor " + decimal(everywhere) +
         (everywhere > members ? "\nthen add one more node" : "");
}

std::string note_on_few_replicas(const client::cluster_overview& overview) {
  const auto members = staying_members(overview);
  const std::size_t factor = overview.replication_factor;
  const auto replicas = std::min(members, factor);
  if (replicas == 0 || replicas >= 3) return {};
  std::string remedy = members < 3 ? "grow to 3 nodes" : "";
  if (factor < 3) remedy += std::string(remedy.empty() ? "" : " and ") + "run: cluster set replication-factor 3";
  return "each partition has " + counted(replicas, "replica") + ", so no node may fail, and a failed node can't be removed or replaced; " +
         "to survive the loss of one, " + remedy;
}

}  // namespace kahuna::shell
