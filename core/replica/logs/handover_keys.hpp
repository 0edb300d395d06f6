// Ephemeral keys on the way from one leadership of their partition to the next. Nothing serves them meanwhile.
//
// They go on only if no other node can have served the partition since:
//   - where the partition joins the shared log, a node keeps its keys for the term in which it led that log before the
//     partition's last entry was proposed. An earlier leader can't confirm anything by the time that the partition comes, and a
//     later one has another term.
//   - where it returns, a node keeps its keys for a leadership whose first entry is the first of the log that begins anew. Any
//     earlier leader that has served the partition would have an entry before that.
//   - where a leader hands a log over to another node, it copies the keys of all its partitions into that log. They are for a
//     leadership whose first entry follows the copy. If the handover fails, the leader withdraws them by an entry before it
//     serves again.
#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "core/base/shared_bytes.hpp"
#include "core/base/time.hpp"
#include "core/kv/partition/ephemeral_state.hpp"
#include "core/raft/raft_input.hpp"

namespace kahuna::replica {

struct handover_keys {
  // Several elections. Without a majority nothing else would end the wait.
  static constexpr duration timeout = std::chrono::seconds(10);

  std::unique_ptr<kv::ephemeral_state> keys{};  // nullptr: none, or they are in `copied`
  std::vector<shared_bytes> copied{};           // the batches of another node's copy
  term_id from{};                               // the leadership that has left them
  // One of these is set.
  term_id goes_on_in{};    // the term of the leadership that they are for, as told to the partition
  log_index goes_on_at{};  // its first entry
  instant until{};

  bool is_any() const { return keys != nullptr || (!copied.empty() && goes_on_at != log_index{}); }
  bool is_given_to(const raft::role_change& role) const {
    if (role.role != raft::role_kind::leader) return false;
    return goes_on_at != log_index{} ? role.no_op_index == goes_on_at : role.term == goes_on_in;
  }
  // Whether no such leadership is to be expected any more. A candidate may win it.
  bool is_missed(const raft::role_change& role) const {
    if (goes_on_at != log_index{}) return role.term > from && role.leader != no_node;
    return role.term > goes_on_in || (role.term == goes_on_in && role.role == raft::role_kind::follower);
  }
};

}  // namespace kahuna::replica
