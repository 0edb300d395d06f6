// The last hour of the whole cluster's activity, as one node knows it. Pure; owned by the gateway.
//
// Every node adds up the shares of all nodes, so the history outlives the node that served the requests. A share may be lost,
// late or doubled: the next one replaces it, and none counts twice. Two sums of the same interval differ only by shares that
// one of them lacks, so the greater one is kept. That also gives a node the time before its start.
//
// Memory is bounded whatever other nodes send: one sample for each interval, and a limited number of shares for the newest
// ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/activity.hpp"
#include "core/base/time.hpp"

namespace kahuna::access {

// Each doubling of the time has eight buckets, so the middle of a bucket is within 7% of its times. The numbers are on the
// wire.
std::size_t latency_bucket(duration took);

// Joins what several nodes know.
activity_series join_series(const std::vector<activity_series>& all);

class activity_history {
 public:
  static constexpr std::uint64_t open_intervals = 3;   // the present one and those before it that still accept shares
  static constexpr std::uint64_t settling_ms = 2'000;  // after its end, an interval waits so long for the last shares
  static constexpr std::size_t shares_max = 1024;      // of an interval

  explicit activity_history(std::uint64_t process) : uncounted_{process} {}

  // Notes a request that this node has answered. `took` is missing if its time says nothing about the cluster.
  void count(const operation_counts& counts, std::optional<duration> took);
  // Adds those requests to the interval of this Unix time. Before the first call, shares are ignored.
  void advance(std::uint64_t now_ms);

  // Returns this node's shares that have changed since the last call.
  std::vector<activity_share> take_changed();
  std::vector<activity_share> own_shares() const;

  // These come from other nodes.
  void on_share(activity_share share);
  void on_series(const activity_series& series);

  activity_series series() const;

 private:
  std::uint64_t present() const { return now_ms_ / activity_interval_ms; }

  activity_share uncounted_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t first_ = UINT64_MAX;                                         // the oldest interval that is known
  std::map<std::uint64_t, std::map<std::uint64_t, activity_share>> shares_;  // by interval and process
  std::set<std::uint64_t> changed_;                                          // intervals
  std::map<std::uint64_t, activity_sample> samples_;                         // by interval
};

}  // namespace kahuna::access
