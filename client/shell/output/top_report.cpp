#include "client/shell/output/top_report.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::shell {

namespace {

std::string format_microseconds(std::uint64_t us) { return format_elapsed(std::chrono::microseconds(us)); }
double milliseconds_of(std::uint64_t us) { return static_cast<double>(us) / 1000; }

std::string with_qualifier(const std::string& name, const std::string& qualifier) {
  return qualifier.empty() ? name : name + (name.empty() ? "(" : " (") + escape_text(qualifier) + ")";
}

std::string load_table(const std::string& subject, const std::vector<kv::load_row>& all, bool is_coloured) {
  if (all.empty()) return {};
  std::vector<std::vector<cell>> rows{heading({subject, "requests/s", "bytes/s", "requests", "bytes", "refused"})};
  for (const auto& row : all)
    rows.push_back({{with_qualifier(row.name.empty() ? "-" : escape_text(row.name), row.qualifier)},
                    {std::to_string(row.requests_per_second)},
                    {format_bytes(row.bytes_per_second)},
                    {std::to_string(row.requests)},
                    {format_bytes(row.bytes)},
                    {std::to_string(row.refused), row.refused != 0 ? tone::warning : tone::plain}});
  return table(rows, is_coloured) + "\n";
}

std::string slowest_table(const top_answer& top, bool is_coloured) {
  if (top.load.slowest.empty()) return {};
  std::vector<std::vector<cell>> rows{heading({"slowest", "request", "caller", "node", "ago", "spent in"})};
  for (std::size_t i = 0; i < top.load.slowest.size(); ++i) {
    const auto& slow = top.load.slowest[i];
    std::vector<std::string> phases;
    phases.reserve(slow.phases.size());
    for (const auto& phase : slow.phases) phases.push_back(escape_text(phase.name) + " " + format_microseconds(phase.took_us));
    const auto caller = slow.user + (slow.user.empty() || slow.address.empty() ? "" : " at ") + slow.address;
    rows.push_back({{format_microseconds(slow.took_us)},
                    {escape_text(slow.operation + (slow.subject.empty() ? "" : " ") + slow.subject)},
                    {with_qualifier(escape_text(caller), slow.interface)},
                    {top.slowest_at[i]},
                    {std::to_string(slow.age_ms / 1000) + "s"},
                    {joined(phases)}});
  }
  return table(rows, is_coloured) + "\n";
}

// `name`, `qualifier`: the names of these two fields.
json::value rows_of(const std::vector<kv::load_row>& all, const std::string& name, const std::string& qualifier) {
  auto rows = json::value::array();
  for (const auto& one : all) {
    json::value row;
    json::put_bytes(row, name, one.name);
    if (!one.qualifier.empty()) row[qualifier] = one.qualifier;
    row["requests_per_second"] = one.requests_per_second;
    row["bytes_per_second"] = one.bytes_per_second;
    row["requests"] = one.requests;
    row["bytes"] = one.bytes;
    row["refused"] = one.refused;
    rows.push_back(std::move(row));
  }
  return rows;
}

json::value object_of(const kv::slow_request& slow, const std::string& node) {
  json::value row{{"operation", slow.operation}};
  json::put_bytes(row, "subject", slow.subject);
  if (!slow.user.empty()) row["user"] = slow.user;
  if (!slow.address.empty()) row["address"] = slow.address;
  row["interface"] = slow.interface;
  row["node"] = node;
  row["age_ms"] = slow.age_ms;
  row["took_ms"] = milliseconds_of(slow.took_us);
  row["phases"] = json::value::array();
  for (const auto& phase : slow.phases)
    row["phases"].push_back({{"phase", phase.name}, {"took_ms", milliseconds_of(phase.took_us)}});
  return row;
}

}  // namespace

top_answer top_of(const client::cluster_overview& overview, std::size_t rows_max) {
  top_answer top;
  std::vector<kv::load_report> reports;
  std::vector<std::pair<kv::slow_request, std::string>> slowest;
  for (const auto& member : overview.members) {
    (member.load ? top.nodes : top.missing).push_back(member.name);
    if (!member.load) continue;
    reports.push_back(*member.load);
    for (auto& slow : std::exchange(reports.back().slowest, {})) slowest.emplace_back(std::move(slow), member.name);
  }
  top.load = kv::join_reports(reports, rows_max);
  std::ranges::stable_sort(slowest, std::greater(), [](const auto& one) { return one.first.took_us; });
  slowest.resize(std::min(slowest.size(), rows_max));
  for (auto& [slow, node] : slowest) {
    top.load.slowest.push_back(std::move(slow));
    top.slowest_at.push_back(std::move(node));
  }
  return top;
}

void fit_to_screen(top_answer& top, std::size_t lines) {
  // Each of the four tables has a heading and an empty line. The closing line and the cursor follow.
  const auto rows = std::max<std::size_t>((std::max<std::size_t>(lines, 10) - 10) / 4, 1);
  const auto cut = [rows](auto& table) { table.resize(std::min(table.size(), rows)); };
  cut(top.load.users);
  cut(top.load.addresses);
  cut(top.load.buckets);
  cut(top.load.slowest);
  cut(top.slowest_at);
}

std::string top_tables(const top_answer& top, bool is_coloured) {
  return load_table("user", top.load.users, is_coloured) + load_table("address", top.load.addresses, is_coloured) +
         load_table("bucket", top.load.buckets, is_coloured) + slowest_table(top, is_coloured);
}

std::string top_closing(const top_answer& top) {
  const auto without = top.missing.empty() ? "" : ", without " + joined(top.missing) + " (no answer)";
  return "the last minute of " + counted(top.nodes.size(), "node") + without;
}

void put_top(json::value& object, const top_answer& top) {
  object["status"] = "found";
  object["nodes"] = top.nodes;
  object["missing"] = top.missing;
  object["users"] = rows_of(top.load.users, "user", "");
  object["addresses"] = rows_of(top.load.addresses, "address", "interface");
  object["buckets"] = rows_of(top.load.buckets, "bucket", "space");
  object["slowest"] = json::value::array();
  for (std::size_t i = 0; i < top.load.slowest.size(); ++i)
    object["slowest"].push_back(object_of(top.load.slowest[i], top.slowest_at[i]));
}

}  // namespace kahuna::shell
