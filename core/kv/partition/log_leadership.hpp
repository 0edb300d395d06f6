// What the partitions of one log share of its leadership: the role, the lease, and the answers that wait for a confirmation.
//
// Owned by the driver of the log. The cores of the log's partitions refer to it, so one read of Raft confirms the answers of
// all of them (docs/internals/raft.md, "Leases and reads").
//
// Invariants:
//   1. Each answer is returned exactly once.
//   2. A read of Raft confirms only answers that were added before it was taken.
//   3. A partition takes its answers back when its term ends, or when it leaves the log. The id of a read is never used again.
//      So a late confirmation finds no answer of another leadership or epoch.
//   4. A lease counts only in the term for which it was granted, and ends when a handover begins.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/kv/txn/partition_request.hpp"
#include "core/raft/raft_input.hpp"

namespace kahuna::kv {

struct waiting_answer {
  partition_reply reply;
  std::size_t bytes = 0;  // what it holds while it waits
  partition_id partition{};
  bool is_write = false;  // its effect may come to be applied whatever becomes of this leader
  // It rests on an entry that was proposed before it was evaluated. The commit of that entry says nothing of who has led since.
  bool is_to_be_confirmed = false;

  // Replaces the response with the error for a leadership that has ended.
  void refuse();
};

error not_leader_of(partition_id partition);

class log_leadership {
 public:
  using answers = std::vector<waiting_answer>;

  log_leadership() = default;
  // The cores would still refer to the original.
  log_leadership(const log_leadership&) = delete;
  log_leadership& operator=(const log_leadership&) = delete;

  const raft::role_change& role() const { return role_; }
  bool leads_in(term_id term) const { return role_.role == raft::role_kind::leader && role_.term == term; }
  // The cores have to be told their roles next.
  void on_role(const raft::role_change& role);

  void on_lease(const raft::lease_grant& lease);
  void on_handover();
  // Under the lease, an answer needs no confirmation.
  bool has_lease(instant now) const;

  void await_confirmation(waiting_answer answer);
  bool wants_read() const { return !collected_.empty(); }
  // Returns one read for all answers that were collected since the last one.
  raft::read take_read();
  // Each of them has to go to partition_core::on_confirmation() of its partition.
  answers take_answers_of_read(std::uint64_t read_id);

  // Returns the id of the last read for which an answer waits now, whether or not that read has been taken.
  std::uint64_t last_awaited_read() const { return wants_read() ? next_read_id_ : next_read_id_ - 1; }
  // Returns the partition's answers that wait for a read which has been taken, up to this one.
  answers take_answers_of(partition_id partition, std::uint64_t last_read_id);
  answers take_all_answers_of(partition_id partition);

  bool has_write_of(partition_id partition) const;
  std::size_t count_answers_of(partition_id partition) const;
  std::size_t size() const;
  std::size_t reads() const { return by_read_.size(); }

 private:
  template <class Predicate>
  std::size_t count_if(const Predicate& is_counted) const;

  raft::role_change role_;
  std::optional<instant> lease_until_;
  std::map<std::uint64_t, answers> by_read_;
  answers collected_;  // for the next read
  std::uint64_t next_read_id_ = 1;
};

}  // namespace kahuna::kv
