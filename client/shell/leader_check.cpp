#include "client/shell/leader_check.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace kahuna::shell {

leader_check::leader_check(const std::vector<partition_id>& partitions) {
  for (const auto partition : partitions) leaders_.push_back({partition});
}

std::vector<partition_id> leader_check::take_due(std::chrono::milliseconds now) {
  std::vector<partition_id> due;
  for (auto& leader : leaders_) {
    if (leader.is_asked || now < leader.ask_at) continue;
    leader.is_asked = true;
    if (!leader.silent_since) leader.silent_since = now;
    due.push_back(leader.partition);
  }
  return due;
}

void leader_check::answered(partition_id partition, bool is_led, std::chrono::milliseconds now) {
  for (auto& leader : leaders_) {
    if (leader.partition != partition) continue;
    leader.is_asked = false;
    leader.ask_at = now + pause;
    if (is_led) leader.silent_since.reset();
  }
}

std::string leader_check::take_news(std::chrono::milliseconds now, bool is_connected) {
  if (std::exchange(was_connected_, is_connected) != is_connected) connection_changed_at_ = now;
  // Once missing leaders were reported, the report stays until all answer.
  const auto bound = is_connected || is_told_ ? timeout : timeout_unconnected;
  const auto counts_from = is_told_ ? std::chrono::milliseconds(0) : connection_changed_at_;
  std::size_t silent = 0;
  partition_id first{};
  for (const auto& leader : leaders_)
    if (leader.silent_since && now - std::max(*leader.silent_since, counts_from) >= bound && silent++ == 0)
      first = leader.partition;
  if (is_told_ == (silent != 0)) return {};
  is_told_ = silent != 0;
  if (!is_told_) return "-- the watch continues";
  const bool is_one = silent == 1;
  const auto which = leaders_.size() == 1 ? "partition " + std::to_string(first.value)
                                          : std::to_string(silent) + " of " + std::to_string(leaders_.size()) + " partitions";
  return "-- " + which + (is_one ? " has" : " have") + " no leader that answers; the watch continues as soon as " +
         (is_one ? "it has" : "they have") + " one";
}

}  // namespace kahuna::shell
