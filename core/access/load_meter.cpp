#include "core/access/load_meter.hpp"

#include <algorithm>
#include <cmath>
#include <functional>

namespace kahuna::access {

load_count& load_count::operator+=(const load_count& more) {
  requests += more.requests;
  bytes += more.bytes;
  refused += more.refused;
  return *this;
}

std::int64_t load_meter::number_at(instant now) const { return std::max(now - began_, duration{}) / interval; }

load_meter::interval_counts& load_meter::current(instant now) {
  const auto number = number_at(now);
  auto& counts = all_[static_cast<std::size_t>(number) % intervals];
  if (counts.number != number) counts = {number, {}, {}};
  return counts;
}

void load_meter::forget_lighter_half(table& counts) {
  load_count all{1, 1, 0};
  for (const auto& [key, count] : counts) all += count;
  std::vector<std::pair<double, table::const_iterator>> weighed;
  weighed.reserve(counts.size());
  for (auto at = counts.cbegin(); at != counts.cend(); ++at)
    weighed.emplace_back(std::max(static_cast<double>(at->second.requests) / static_cast<double>(all.requests),
                                  static_cast<double>(at->second.bytes) / static_cast<double>(all.bytes)),
                         at);
  const auto middle = weighed.begin() + static_cast<std::ptrdiff_t>(weighed.size() / 2);
  std::ranges::nth_element(weighed, middle, std::less(), [](const auto& one) { return one.first; });
  for (auto at = weighed.begin(); at != middle; ++at) counts.erase(at->second);
}

void load_meter::count(load_kind kind, std::string_view name, std::string_view qualifier, const load_count& more, instant now) {
  auto& counts = current(now).tables[static_cast<std::size_t>(kind)];
  key_.assign(qualifier).append(1, '\0').append(name.substr(0, name_bytes_max));
  if (const auto known = counts.find(key_); known != counts.end()) {
    known->second += more;
    return;
  }
  if (counts.size() == names_max) forget_lighter_half(counts);
  counts.emplace(key_, more);
}

bool load_meter::is_slow(duration took, instant now) {
  const auto& slowest = current(now).slowest;
  return slowest.size() < slowest_max || static_cast<std::uint64_t>(took.count()) > slowest.back().first.took_us;
}

void load_meter::note_slow(kv::slow_request request, instant now) {
  auto& slowest = current(now).slowest;
  if (request.subject.size() > name_bytes_max) request.subject.resize(name_bytes_max);
  const auto place =
      std::ranges::upper_bound(slowest, request.took_us, std::greater(), [](const auto& one) { return one.first.took_us; });
  slowest.emplace(place, std::move(request), now);
  if (slowest.size() > slowest_max) slowest.pop_back();
}

std::vector<kv::load_row> load_meter::rows_of(load_kind kind, instant now) const {
  const auto newest = number_at(now);
  std::unordered_map<std::string_view, std::pair<load_count, load_count>> sums;  // of the minute, and of the last two intervals
  for (const auto& counts : all_) {
    if (counts.number < 0 || newest - counts.number >= static_cast<std::int64_t>(intervals)) continue;
    for (const auto& [key, count] : counts.tables[static_cast<std::size_t>(kind)]) {
      auto& [minute, recent] = sums[key];
      minute += count;
      if (counts.number >= newest - 1) recent += count;
    }
  }
  const auto since = began_ + std::max<std::int64_t>(newest - 1, 0) * interval;
  const auto seconds = std::max(std::chrono::duration<double>(now - since).count(), 1.0);
  const auto rate = [&](std::uint64_t count) {
    return static_cast<std::uint64_t>(std::llround(static_cast<double>(count) / seconds));
  };
  std::vector<kv::load_row> rows;
  rows.reserve(sums.size());
  for (const auto& [key, sum] : sums) {
    const auto end = key.find('\0');
    rows.push_back({std::string(key.substr(end + 1)), std::string(key.substr(0, end)), sum.first.requests, sum.first.bytes,
                    sum.first.refused, rate(sum.second.requests), rate(sum.second.bytes)});
  }
  kv::keep_heaviest(rows, rows_max);
  return rows;
}

kv::load_report load_meter::report(instant now) const {
  kv::load_report made{rows_of(load_kind::user, now), rows_of(load_kind::address, now), rows_of(load_kind::bucket, now), {}};
  for (const auto& counts : all_)
    for (const auto& [request, at] : counts.slowest) {
      if (now - at > static_cast<std::int64_t>(intervals) * interval) continue;
      made.slowest.push_back(request);
      made.slowest.back().age_ms = static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(std::max(now - at, duration{})).count());
    }
  std::ranges::stable_sort(made.slowest, std::greater(), &kv::slow_request::took_us);
  if (made.slowest.size() > 2 * slowest_max) made.slowest.resize(2 * slowest_max);
  return made;
}

}  // namespace kahuna::access
