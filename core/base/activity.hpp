// How many operations the cluster has served in each ten seconds of the last hour, and how fast. These are the forms in which
// nodes exchange that (messages/node_report.hpp); core/access/activity_history.hpp collects them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/base/fields.hpp"

namespace kahuna {

// Intervals are numbered by the cluster's Unix time divided by this, so they are the same on all nodes.
inline constexpr std::uint64_t activity_interval_ms = 10'000;
inline constexpr std::size_t activity_intervals_max = 360;

// An operation that has failed is no read or write.
struct operation_counts {
  std::uint64_t total() const { return reads + writes + errors + retries; }

  operation_counts& operator+=(const operation_counts& more) {
    reads += more.reads;
    writes += more.writes;
    errors += more.errors;
    retries += more.retries;
    return *this;
  }

  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t errors = 0;
  std::uint64_t retries = 0;  // operations that found no leader or timed out, and that their clients try again

  KAHUNA_FIELDS(operation_counts, reads, writes, errors, retries)
};

// What one process has served in an interval so far. A later share of the same process and interval includes the earlier ones.
struct activity_share {
  std::uint64_t process = 0;  // drawn at its start
  std::uint64_t interval = 0;
  operation_counts counts{};
  std::vector<std::uint64_t> latencies{};  // the number of requests in each of access::latency_bucket()

  KAHUNA_FIELDS(activity_share, process, interval, counts, latencies)
};

// What all nodes have served in an interval that has ended.
struct activity_sample {
  std::uint64_t interval = 0;
  operation_counts counts{};
  // The latencies are 0 if no request was timed.
  std::uint64_t median_us = 0;
  std::uint64_t p99_us = 0;

  KAHUNA_FIELDS(activity_sample, interval, counts, median_us, p99_us)
};

// The intervals from `first` to before `end` are known. Those without a sample had no operations.
struct activity_series {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
  std::vector<activity_sample> samples{};  // oldest first

  KAHUNA_FIELDS(activity_series, first, end, samples)
};

}  // namespace kahuna
