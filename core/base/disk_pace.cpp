#include "core/base/disk_pace.hpp"

#include <algorithm>
#include <utility>

namespace kahuna {

namespace {

// The number of syncs that an average has. Judged by a single one, a disk would become slow when a sync waited for the
// processor, and stay so while the cluster is idle.
constexpr std::uint64_t syncs_averaged = 64;

// Multiples of the others' median: a disk becomes slow above the first, and stays slow down to the second. Below `never_slow`
// no write waits long.
constexpr int slow_from = 5;
constexpr int slow_until = 3;
constexpr duration never_slow = std::chrono::milliseconds(5);

}  // namespace

void disk_pace::look(const disk_places& seen, const sync_totals& syncs, duration passed) {
  reading_.is_hanging = false;
  reading_.waited = {};
  for (std::size_t i = 0; i < seen.size(); ++i) {
    auto& place = places_[i];
    const bool is_same_call = place.seen == seen[i] && (seen[i] & disk_place::is_under_way) != 0;
    place.seen = seen[i];
    place.age = is_same_call ? place.age + std::min(passed, options_.pause_max) : duration{};
    const bool is_thorough = (seen[i] & disk_place::is_thorough) != 0;
    const bool is_buffered = (seen[i] & disk_place::is_buffered) != 0;
    const auto extra = is_buffered ? options_.buffered_extra : duration{};
    const bool is_overdue = place.age >= (is_thorough ? options_.thorough_max : options_.brief_max + extra);
    reading_.is_hanging = reading_.is_hanging || is_overdue;
    if (is_overdue || !is_thorough) reading_.waited = std::max(reading_.waited, place.age);
  }
  // A late disk makes its leaders write. If every sync of a slow disk were late, those writes would never end.
  reading_.is_late = reading_.waited >= std::max(options_.brief_max / 5, slow_from * reading_.sync_time);
  on_syncs(syncs, passed);
}

// Ignores syncs during which the process was stopped. They end by the first look after the pause, or soon after.
void disk_pace::on_syncs(const sync_totals& all, duration passed) {
  const auto last = std::exchange(seen_syncs_, all);
  if (passed > options_.pause_max) unfair_looks_ = 2;
  if (unfair_looks_ > 0) {
    --unfair_looks_;
    return;
  }
  fair_syncs_.count += all.count - last.count;
  fair_syncs_.time += all.time - last.time;
  if (fair_syncs_.count < syncs_averaged) return;
  const auto count = fair_syncs_.count - averaged_.count;
  if (count == 0) return;
  const auto average = (fair_syncs_.time - averaged_.time) / static_cast<duration::rep>(count);
  const auto weight = averaged_.count == 0 ? syncs_averaged : std::min(count, syncs_averaged);
  reading_.sync_time +=
      (average - reading_.sync_time) * static_cast<duration::rep>(weight) / static_cast<duration::rep>(syncs_averaged);
  averaged_ = fair_syncs_;
}

disk_verdict compare_disks(const pace_reading& own, std::vector<duration> others, disk_verdict before) {
  if (own.is_hanging) return disk_verdict::hanging;
  std::erase(others, duration{});
  if (others.empty() || own.sync_time < never_slow) return disk_verdict::well;
  const auto middle = others.begin() + static_cast<std::ptrdiff_t>(others.size() / 2);
  std::nth_element(others.begin(), middle, others.end());
  return own.sync_time > *middle * (before == disk_verdict::slow ? slow_until : slow_from) ? disk_verdict::slow
                                                                                           : disk_verdict::well;
}

}  // namespace kahuna
