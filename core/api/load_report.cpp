#include "core/api/load_report.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

namespace kahuna::kv {

namespace {

std::vector<load_row> join_rows(const std::vector<load_report>& reports, std::vector<load_row> load_report::* list,
                                std::size_t rows_max) {
  std::map<std::pair<std::string, std::string>, load_row> sums;
  for (const auto& report : reports)
    for (const auto& row : report.*list) {
      const auto [place, is_new] = sums.try_emplace({row.name, row.qualifier}, row);
      if (is_new) continue;
      for (const auto count : {&load_row::requests, &load_row::bytes, &load_row::refused, &load_row::requests_per_second,
                               &load_row::bytes_per_second})
        place->second.*count += row.*count;
    }
  std::vector<load_row> rows;
  rows.reserve(sums.size());
  for (auto& [name, row] : sums) rows.push_back(std::move(row));
  keep_heaviest(rows, rows_max);
  return rows;
}

}  // namespace

void keep_heaviest(std::vector<load_row>& rows, std::size_t rows_max) {
  constexpr std::array measures{&load_row::requests, &load_row::bytes, &load_row::requests_per_second,
                                &load_row::bytes_per_second};
  load_row all;
  for (const auto& row : rows)
    for (const auto measure : measures) all.*measure += row.*measure;
  const auto share_of = [&](const load_row& row) {
    double share = 0;
    for (const auto measure : measures)
      if (all.*measure != 0) share = std::max(share, static_cast<double>(row.*measure) / static_cast<double>(all.*measure));
    return share;
  };
  std::vector<std::pair<double, load_row>> weighed;
  weighed.reserve(rows.size());
  for (auto& row : rows) weighed.emplace_back(share_of(row), std::move(row));
  const auto kept = weighed.begin() + static_cast<std::ptrdiff_t>(std::min(rows_max, weighed.size()));
  std::partial_sort(weighed.begin(), kept, weighed.end(), [](const auto& a, const auto& b) {
    return std::tie(b.first, a.second.name, a.second.qualifier) < std::tie(a.first, b.second.name, b.second.qualifier);
  });
  rows.clear();
  for (auto at = weighed.begin(); at != kept; ++at) rows.push_back(std::move(at->second));
}

load_report join_reports(const std::vector<load_report>& reports, std::size_t rows_max) {
  load_report joined{join_rows(reports, &load_report::users, rows_max),
                     join_rows(reports, &load_report::addresses, rows_max),
                     join_rows(reports, &load_report::buckets, rows_max),
                     {}};
  for (const auto& report : reports) joined.slowest.insert(joined.slowest.end(), report.slowest.begin(), report.slowest.end());
  std::ranges::stable_sort(joined.slowest, std::greater(), &slow_request::took_us);
  if (joined.slowest.size() > rows_max) joined.slowest.resize(rows_max);
  return joined;
}

}  // namespace kahuna::kv
