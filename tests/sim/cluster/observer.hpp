// Who sees everything that the replicas of a simulated cluster do, and says where it can't be.
//
// The five properties of Raft [Ongaro14 §3.2, figure 3.2]: one leader a term; a leader never takes entries of its own log away;
// entries of one index and term are the same, and so is all before them; a leader has all that was committed in earlier terms;
// what is committed at an index is the same for all. That replicas are byte-identical at equal applied index. And that a map
// says of a partition that it is settled only where its group has committed just that, and nothing else since.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/raft/leadership_rounds.hpp"
#include "core/routing/partition_map.hpp"
#include "core/api/mode_operation.hpp"
#include "tests/checkers/copy_checker.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/support/raft_replica.hpp"

namespace kahuna::testing {

class observer {
 public:
  using leadership = copy_checker::leadership;
  using left_keys = copy_checker::left_keys;

  // `log`: as it is once everything is written that the replica has put under way.
  void leads(partition_id partition, term_id term, node_id node, const simulated_disk& log);
  // `leading`: the term in which the replica leads, if it does.
  void written(partition_id partition, const raft::log_write& write, const simulated_disk& log_before, term_id leading);
  // `term`: of the replica that was told.
  void committed(partition_id partition, term_id term, const raft::log_entry& entry);
  void applied(partition_id partition, log_index index, std::uint64_t digest, node_id node);
  // Replicas that finish the same verification must have the same digest.
  void verified(partition_id partition, const kv::replica_digest& digest, node_id node);
  // As clients are told it, whichever log carries the partition.
  void serves(partition_id partition, term_id term, node_id node);

  // A leadership goes on with the ephemeral keys of an earlier one of its node.
  void keeps_keys(const leadership& of, term_id from) { handover_keys_[of] = from; }
  const left_keys& handover_keys() const { return handover_keys_; }

  // Up to which entry the data may hold effects that goes out as the state at `index`: a sender that was restarted may hold
  // some of later ones, which are applied again.
  void sends_state(partition_id partition, log_index index, log_index effects_upto) {
    auto& known = states_sent_[{partition, index}];
    known = std::max(known, effects_upto);
  }
  log_index effects_sent(partition_id partition, log_index index) const {
    const auto found = states_sent_.find({partition, index});
    return found == states_sent_.end() ? index : found->second;
  }

  // A read of the leadership `led` waits on `node` for the other nodes' word, or has it. A leader that was elected before the
  // read came may have acknowledged writes that the read would miss.
  void read_came(node_id node, const raft::leadership& led, raft::read read);
  void read_confirmed(node_id node, const raft::leadership& led, raft::read read);

  // A replica knows the configuration, which may not be durable there, so that it is not handed out yet.
  void is_in_force(partition_id partition, const raft::configuration_change& change);
  void goes_by(const routing::partition_map& map);

  // A node had to begin its time while it knew neither that of another nor the clocks of a majority that is right.
  void lacks_majority_for_time() { had_majority_for_time_ = false; }
  bool had_majority_for_time() const { return had_majority_for_time_; }

  // A machine stood still with its clocks.
  void take_standstill(std::int64_t ended_at, std::int64_t length_us) { standstills_.emplace_back(ended_at, length_us); }
  // Returns how long machines stood still since then, all of them together.
  std::int64_t stood_still_us(std::int64_t since) const {
    std::int64_t sum_us = 0;
    for (const auto& [ended_at, length_us] : standstills_)
      if (ended_at >= since) sum_us += length_us;
    return sum_us;
  }

  std::size_t terms_led() const { return leaders_.size(); }
  std::size_t states_compared() const { return states_compared_; }

 private:
  struct entry_seen {
    std::uint64_t payload = 0;
    term_id before;
  };
  struct committed_entry {
    term_id term;
    std::uint64_t payload = 0;
    term_id known_in;  // the term in which it was first known to be committed
  };

  std::map<std::pair<partition_id, term_id>, node_id> leaders_;
  std::map<std::tuple<partition_id, log_index, term_id>, entry_seen> entries_;
  std::map<partition_id, std::map<log_index, committed_entry>> committed_;
  std::map<std::pair<partition_id, log_index>, std::pair<std::uint64_t, node_id>> states_;
  std::map<std::pair<partition_id, timestamp>, std::pair<std::uint64_t, node_id>> digests_;
  std::set<std::tuple<node_id, partition_id, term_id, std::uint64_t>> overtaken_reads_;
  std::map<std::pair<partition_id, log_index>, log_index> states_sent_;
  std::map<partition_id, std::map<log_index, raft::configuration>> configurations_;  // that were committed
  std::optional<routing::partition_map> newest_map_;
  std::map<std::pair<partition_id, term_id>, node_id> served_;
  left_keys handover_keys_;
  std::size_t states_compared_ = 0;
  bool had_majority_for_time_ = true;
  std::vector<std::pair<std::int64_t, std::int64_t>> standstills_;
};

}  // namespace kahuna::testing
