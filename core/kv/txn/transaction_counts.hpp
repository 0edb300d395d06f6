// How the transactions of a node have ended, for its metrics.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace kahuna::kv {

// The ways to commit (docs/internals/transactions.md), and their names in the same order.
enum class commit_kind : std::uint8_t { without_locks, read_only, one_partition, one_log, reserved, two_phase };
inline constexpr std::array commit_kind_names{"without_locks", "read_only", "one_partition",
                                              "one_log",       "reserved",  "two_phase"};

struct transaction_counts {
  std::array<std::uint64_t, commit_kind_names.size()> commits{};
  std::uint64_t aborted = 0;   // also those that were refused, or whose script has thrown
  std::uint64_t restarts = 0;  // of reservations, which no client notices

  void add(commit_kind kind) { ++commits[static_cast<std::size_t>(kind)]; }
  void add(const transaction_counts& more) {
    for (std::size_t kind = 0; kind < commits.size(); ++kind) commits[kind] += more.commits[kind];
    aborted += more.aborted;
    restarts += more.restarts;
  }

  friend bool operator==(const transaction_counts&, const transaction_counts&) = default;
};

}  // namespace kahuna::kv
