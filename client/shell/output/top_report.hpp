// Formats the answer of `top`: who has caused the load of the last minute. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client/cluster_overview.hpp"
#include "core/api/load_report.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

struct top_answer {
  kv::load_report load{};                 // of all nodes together
  std::vector<std::string> slowest_at{};  // for each of load.slowest: its node
  std::vector<std::string> nodes{};       // that have reported
  std::vector<std::string> missing{};     // members that did not answer
  bool is_redrawn = false;                // replaces what the terminal shows
};

// Keeps `rows_max` rows of each table.
top_answer top_of(const client::cluster_overview& overview, std::size_t rows_max);
// Drops the last rows of the tables, so that all of them fit into so many lines.
void fit_to_screen(top_answer& top, std::size_t lines);

// Returns all lines except the last, top_closing().
std::string top_tables(const top_answer& top, bool is_coloured);
std::string top_closing(const top_answer& top);

// Appends the answer's fields.
void put_top(json::value& object, const top_answer& top);

}  // namespace kahuna::shell
