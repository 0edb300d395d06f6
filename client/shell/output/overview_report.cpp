#include "client/shell/output/overview_report.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/access/activity_history.hpp"
#include "core/base/text/units.hpp"
#include "messages/node_report.hpp"

namespace kahuna::shell {

namespace {

std::optional<messages::node_resources> resources_of(const client::member_overview& member) {
  return member.report ? std::optional(member.report->resources) : std::nullopt;
}

std::string percent_used(const messages::node_resources& node) {
  const auto used = node.disk_bytes - std::min(node.disk_bytes, node.disk_free_bytes);
  return std::to_string(std::lround(100 * static_cast<double>(used) / static_cast<double>(node.disk_bytes))) + '%';
}

// "3d4h": a cell has no blanks, so that programs can split the line.
std::string format_uptime(std::uint64_t ms) {
  auto text = ms < 60'000 ? std::to_string(ms / 1000) + 's' : format_duration(ms);
  std::erase(text, ' ');
  return text;
}

json::value told_progress(const client::member_progress& progress) {
  return {{"replicas_up_to_date", progress.replicas_up_to_date},
          {"replicas_wanted", progress.replicas_wanted},
          {"replicas_being_copied", progress.replicas_being_copied},
          {"entries_behind", progress.entries_behind},
          {"bytes_received", progress.bytes_received}};
}

}  // namespace

bool has_resources(const client::cluster_overview& overview) {
  return std::ranges::any_of(overview.members, [](const auto& member) { return resources_of(member).has_value(); });
}

std::vector<cell> resource_heading() { return heading({"disk", "free", "memory", "uptime"}); }

std::vector<cell> resource_cells(const client::member_overview& member) {
  const auto node = resources_of(member);
  if (!node) return std::vector<cell>(resource_heading().size(), {"?"});
  const bool has_disk = node->disk_bytes != 0;
  return {{has_disk ? percent_used(*node) : "?"},
          {has_disk ? format_bytes(node->disk_free_bytes) : "?"},
          {format_bytes(node->memory_bytes)},
          {format_uptime(node->uptime_ms)}};
}

void put_resources(json::value& row, const client::member_overview& member) {
  const auto node = resources_of(member);
  if (!node) return;
  if (node->disk_bytes != 0) {
    row["disk_bytes"] = node->disk_bytes;
    row["disk_free_bytes"] = node->disk_free_bytes;
  }
  row["memory_bytes"] = node->memory_bytes;
  if (node->memory_bytes_max != 0) row["memory_budget_bytes"] = node->memory_bytes_max;
  row["uptime_ms"] = node->uptime_ms;
}

void put_activity(json::value& object, const client::cluster_overview& overview) {
  std::vector<activity_series> known;
  auto missing = json::value::array();
  for (const auto& member : overview.members) {
    if (member.report)
      known.push_back(member.report->activity);
    else if (member.is_alive)
      missing.push_back(member.name);
  }
  const auto series = access::join_series(known);
  std::vector<activity_sample> samples(series.end - series.first);
  for (const auto& sample : series.samples) samples[sample.interval - series.first] = sample;

  json::value activity{{"from", series.first * activity_interval_ms}, {"interval_ms", activity_interval_ms}};
  const auto put = [&](const char* name, const auto& value_of) {
    auto values = json::value::array();
    for (const auto& sample : samples) values.push_back(value_of(sample));
    activity[name] = std::move(values);
  };
  const auto latency = [](std::uint64_t us) { return us == 0 ? json::value() : json::value(static_cast<double>(us) / 1000); };
  put("reads", [](const auto& sample) { return sample.counts.reads; });
  put("writes", [](const auto& sample) { return sample.counts.writes; });
  put("errors", [](const auto& sample) { return sample.counts.errors; });
  put("retries", [](const auto& sample) { return sample.counts.retries; });
  put("median_ms", [&](const auto& sample) { return latency(sample.median_us); });
  put("p99_ms", [&](const auto& sample) { return latency(sample.p99_us); });
  activity["missing"] = std::move(missing);
  object["activity"] = std::move(activity);
}

std::string describe_progress(const client::member_progress& progress) {
  auto text =
      std::to_string(progress.replicas_up_to_date) + " of " + counted(progress.replicas_wanted, "replica") + " up to date";
  if (progress.replicas_being_copied != 0) text += ", " + std::to_string(progress.replicas_being_copied) + " being copied";
  if (const auto entries = progress.entries_behind; entries != 0)
    text += ", " + std::to_string(entries) + (entries == 1 ? " entry" : " entries") + " behind";
  if (progress.bytes_received != 0) text += ", " + format_bytes(progress.bytes_received) + " received";
  return text;
}

void put_progress(json::value& object, const client::cluster_overview& overview) {
  if (overview.partitions_to_move != 0) object["partitions_to_move"] = overview.partitions_to_move;
  for (const auto& member : overview.members) {
    if (member.index_built_percent)
      object["building_index"].push_back(
          {{"id", member.name}, {"number", member.number}, {"percent", *member.index_built_percent}});
    if (!member.progress) continue;
    json::value row{{"id", member.name}, {"number", member.number}};
    row.update(told_progress(*member.progress));
    object["catching_up"].push_back(std::move(row));
  }
}

void put_progress_of_rows(json::value& object, const client::cluster_overview& overview) {
  for (std::size_t i = 0; i < overview.members.size(); ++i)
    if (const auto& progress = overview.members[i].progress) object["members"][i]["progress"] = told_progress(*progress);
  for (std::size_t i = 0; i < overview.partitions.size(); ++i)
    for (const auto& replica : overview.partitions[i].replicas)
      if (replica.is_being_copied) object["partitions"][i]["being_copied_to"].push_back(replica.number);
}

void put_status_lines(json::value& object, const client::cluster_overview& overview) {
  auto& lines = object["lines"] = json::value::array();
  for (const auto& row : status_rows(overview)) {
    const auto& said = row.back();
    const bool warns = said.t == tone::warning || said.t == tone::bad;
    lines.push_back({{"name", row.front().text}, {"text", said.text}, {"warns", warns}});
    if (warns && !said.kind.empty()) lines.back()["kind"] = said.kind;
  }
}

}  // namespace kahuna::shell
