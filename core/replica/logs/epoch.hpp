// Numbers a partition's entries and terms over all logs that carry it, one after the other.
//
//   index, term := epoch:24 number:40
//
// The epoch counts how often the partition has changed its log. Even: its own log carries it, and the numbers are those of
// Raft. Odd: the log of a partition with a lower number does, its host, and indexes count the partition's own entries. So a
// later index or term is always the greater one, and an index says which log has the next entry (docs/internals/partitions.md).
#pragma once

#include <cstdint>

#include "core/base/ids.hpp"
#include "core/raft/epoch.hpp"
#include "core/raft/raft_types.hpp"
#include "core/routing/log_state.hpp"

namespace kahuna::replica {

// The host of all other partitions while one node leads them. It never leaves its own log.
inline constexpr partition_id shared_log{0};

using raft::epoch_of;
using raft::epoch_shift;

constexpr bool is_shared_epoch(std::uint64_t epoch) { return epoch % 2 != 0; }
static_assert(epoch_of(term_id{routing::shared_term_bit}) == 1);

// The index before the epoch's first entry.
constexpr log_index begin_of_epoch(std::uint64_t epoch) { return log_index{epoch << epoch_shift}; }
// `term`: of the host's log. That log may have begun anew, so each of its epochs counts as a million terms. A replica that lags
// in an earlier epoch then announces no leader that looks newer than the present one.
constexpr term_id term_in_epoch(std::uint64_t epoch, term_id term) {
  constexpr std::uint64_t million = 1'000'000;
  return term_id{(epoch << epoch_shift) + epoch_of(term) / 2 % million * million + term.value % routing::shared_term_bit};
}

// A store remembers the place where its state began. In an odd epoch that place has no voters, and names the host instead.
inline raft::configuration hosted_by(partition_id host) { return {{}, {}, {}, host.value}; }
inline partition_id host_in(const raft::log_start& start) {
  return start.members.voters.empty() ? partition_id{static_cast<std::uint32_t>(start.members.change_id)} : shared_log;
}

}  // namespace kahuna::replica
