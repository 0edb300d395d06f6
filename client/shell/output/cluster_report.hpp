// How the operators' answers look: tables for people, JSON for programs. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster_overview.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

// What a cell or line is about, for colours.
enum class tone { plain, heading, good, warning, bad, faint };

// The text in its tone: the colours of ANSI terminals, where `is_coloured`.
std::string toned(std::string_view text, tone t, bool is_coloured);

// Columns of what a terminal shows, not of bytes: UTF-8 sequences count one each.
std::size_t columns_of(std::string_view text);

struct cell {
  std::string text;
  tone t = tone::plain;
  std::string kind{};  // what a warning of `status` is about, unless the name of its line says that
};
std::vector<cell> heading(std::vector<std::string> titles);

// Columns as wide as their widest cell, two blanks between them.
std::string table(const std::vector<std::vector<cell>>& rows, bool is_coloured);

// Whether the cluster serves, in one line, and how bad it is.
struct verdict {
  tone severity = tone::good;
  std::string word;  // "healthy", "degraded" (a node is down), "impaired" (a partition has no leader)
  std::string text;  // the line, which begins with the word
};
verdict judge(const client::cluster_overview& overview);

// Who is let in.
struct admission {
  tone severity = tone::plain;
  std::string word;  // "open", "also plain" or "secured"
  std::string text;  // begins with the word
};
// Nothing for an open cluster that only this machine reaches, as released programs know it, and where nodes don't say.
std::optional<admission> admission_of(const client::cluster_overview& overview);

// The lines of `status`: each has a name and a text.
std::vector<std::vector<cell>> status_rows(const client::cluster_overview& overview);

// Lines without the closing one, which carries the time.
std::string cluster_tables(const client::cluster_overview& overview, bool is_coloured);
std::string status_lines(const client::cluster_overview& overview, bool is_coloured);
// "not set" where it is missing.
std::string settings_table(const routing::history_setting& history, const routing::leader_setting& leaders, std::uint32_t replication_factor,
                           bool is_coloured);
// Requires that there is such a partition.
std::string partition_table(const client::partition_overview& partition, bool is_verbose, bool is_coloured);

// Returns what to tell an operator who has added a node: the two ways to grow, if the cluster now has more members than a partition has replicas.
std::string note_on_addition(const client::cluster_overview& overview);
// Returns what to tell an operator who has removed a node or set the replication factor, if no node may fail now.
std::string note_on_few_replicas(const client::cluster_overview& overview);

// Put the answer's fields after those that are there: /v1/cluster's, and a `lag` by replica for each partition.
void put_cluster(json::value& object, const client::cluster_overview& overview);
void put_status(json::value& object, const client::cluster_overview& overview);
// Nothing for what is missing, or left to the nodes.
void put_settings(json::value& object, const routing::history_setting& history, const routing::leader_setting& leaders);
void put_partition(json::value& object, const client::partition_overview& partition);

}  // namespace kahuna::shell
