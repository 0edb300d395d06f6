// The outputs of a replica's Raft core and partition core, by receiver, in the order in which they must leave.
//
// The two cores run apart (as two actors, or mailboxes in the simulation), and exchange these structs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/kv/partition/partition_input.hpp"
#include "core/raft/raft_input.hpp"
#include "core/routing/partition_leader.hpp"

namespace kahuna::replica {

// --- from Raft to its partition -----------------------------------------------------------------------------------

// To be taken in the order of the fields.
struct raft_events {
  std::optional<raft::role_change> role{};
  std::optional<raft::lease_grant> lease{};
  std::optional<raft::handover> handover{};
  std::vector<raft::log_entry> committed{};
  std::vector<raft::read_answer> reads{};
  bool stays = false;  // the partition was to leave this log, and can't now

  bool is_empty() const { return !role && !lease && !handover && committed.empty() && reads.empty() && !stays; }
};

// Views for followers, and pieces of a snapshot to store.
struct snapshot_work {
  std::vector<raft::snapshot_order> orders;
  std::vector<raft::snapshot_piece> pieces;

  bool is_empty() const { return orders.empty() && pieces.empty(); }
};

// To be processed in the order of the fields. All of it may leave at once: the core holds back what depends on a write until
// `persisted` names that write.
//   - lost before the write: nothing that depended on it has left.
//   - lost after the write, before `persisted`: the peers ask again; a restart finds it in the log.
struct raft_outputs {
  std::optional<raft::log_write> write;                         // to the log
  std::map<node_id, std::vector<raft::message_body>> messages;  // to the other replicas
  std::optional<routing::partition_leader> leader;              // for the node: a new leader is known
  raft_events events;                                           // to the partition
  snapshot_work snapshots;                                      // to the partition, after the events
  std::vector<fetch_order> fetches;                             // to the reading threads
};

// Leaves out the group's members, which voter_changes::take_news takes first.
raft_outputs sort_out(partition_id partition, raft::ready ready);

// --- from the partition to Raft -----------------------------------------------------------------------------------

// The partition is to leave its log, by this version of the partition map.
struct leave_order {
  std::uint64_t version = 0;
  term_id shared_term{};  // in which this node leads the host's log; 0: it does not
  partition_id host{};
};

struct partition_outputs {
  term_id proposal_term;
  std::vector<shared_bytes> proposals;
  std::vector<raft::read> reads;
  std::optional<log_index> applied;
  bool is_out_of_service = false;       // a damaged record: the replica must no longer lead, vote or acknowledge
  std::optional<leave_order> leaves{};  // after these proposals the partition goes to the shared log
  bool has_left = false;                // without its last entry, because the shared log has proven that

  bool is_empty() const { return proposals.empty() && reads.empty() && !applied && !is_out_of_service && !leaves && !has_left; }
};

template <class Step>
void pass_on(partition_outputs outputs, const Step& step) {
  // Applied entries first: this may allow the core to output more.
  if (outputs.applied) step(raft::applied{*outputs.applied});
  if (!outputs.proposals.empty()) step(raft::propose{outputs.proposal_term, std::move(outputs.proposals)});
  for (const auto& read : outputs.reads) step(read);
}

}  // namespace kahuna::replica
