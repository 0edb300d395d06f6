// Decides which replicas count toward their quorums, from what the nodes report, and what the cluster survives with them. Pure.
//
// `status` uses it with nodes of all releases. These report their troubles as sentences, which are recognized by their words.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

// Whether a node that is not ready for this reason (readiness.hpp) only waits for the replicas that it is to get.
bool is_planned_wait(std::string_view reason);

enum class node_standing : std::uint8_t {
  sound,   // it reports nothing against its replicas
  late,    // some of its replicas have been behind or without a leader for seconds, but it does not say which
  failed,  // it does not answer, its disk hangs, or its data is damaged
};

// Judges a node that answers. `is_ready`: it has caught up with all that it holds.
node_standing standing_of(bool is_ready, bool is_hanging, const std::vector<std::string>& troubles);

// Returns how many entries follow `own` up to `leading`. If the log has begun anew in between, only its new entries count.
std::uint64_t entries_between(log_index own, log_index leading);

// One replica in the log that carries its partition.
struct replica_reading {
  node_standing node = node_standing::failed;
  std::optional<log_index> committed{};         // none: its node has not reported it
  std::optional<log_index> leader_committed{};  // none: no leader has answered
  bool is_following = false;                    // it is in the leader's term, and their nodes reach each other
  log_index long_committed{};                   // by the leader's commit_history

  bool is_empty() const { return committed.value_or(log_index{}) == log_index{}; }
};

// Nodes answer at different moments, so under load a replica seems to lack some entries that it has.
inline constexpr std::uint64_t usual_lag_entries_max = 1000;

// Whether a replica lacks an entry that has been committed for seconds.
bool is_left_behind(const replica_reading& replica);

// Whether a voter could complete a quorum now.
bool is_up_to_date(const replica_reading& voter);

// Whether a replica that the map has only in a target counts toward the quorum of that target. It does however far behind it
// is: Raft keeps the old voters in force until the new ones have caught up, and the old voters are judged too.
inline bool counts_in_target(const replica_reading& newcomer) { return newcomer.node != node_standing::failed; }

struct failure_tolerance {
  std::size_t failures_survived = 0;
  std::set<std::string> vital_zones{};
};

// Applies failures_survived() and vital_zones() to each partition. `counting`: by partition, the nodes whose replicas count.
failure_tolerance tolerance_of(const partition_map& map, const std::vector<std::set<node_id>>& counting);

// Returns the voters of each partition after all steps (placement.hpp), if all members are usable.
std::vector<std::vector<node_id>> final_voters(const partition_map& map);

}  // namespace kahuna::routing
