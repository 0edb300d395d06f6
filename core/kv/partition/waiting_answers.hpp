// The answers of a leader that wait for the commit of an entry, or for the confirmation that it still leads.
//
// Each answer names its partition, and all else belongs to a log. So one of these can serve all the partitions of a log.
//
// Invariants:
//   1. Each answer waits in one place, and is returned exactly once.
//   2. A read of Raft confirms only answers that were added before it was taken.
//   3. An entry confirms only answers that were added before it was proposed.
//   4. The id of a read is never used again, so a late confirmation from a former leadership finds nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/kv/mvcc/key_space.hpp"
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

class waiting_answers {
 public:
  using answers = std::vector<waiting_answer>;

  void await_entry(proposal_number entry, waiting_answer answer) { by_entry_[entry].waiting.push_back(std::move(answer)); }
  void await_confirmation(waiting_answer answer);

  bool wants_read() const { return !collected_.empty(); }
  // Returns one read for all answers that were collected since the last one.
  raft::read take_read();
  answers take_answers_of_read(std::uint64_t read_id);

  bool has_unconfirmed_write() const;
  // The entry confirms all answers that wait for a confirmation now. The next read must be taken when that entry is proposed.
  void confirm_by(proposal_number entry);
  // Returns the answers that the entry confirms, and then those that rest on it.
  answers take_answers_of_entry(proposal_number entry);

  // These two empty it when a leadership ends.
  answers take_unapplied();
  answers take_unconfirmed();

  // An answer needs no confirmation under the lease of its term.
  void set_lease(std::optional<raft::lease_grant> lease) { lease_ = lease; }
  bool has_lease(term_id term, instant now) const;

  std::size_t size() const;
  std::size_t reads() const { return by_read_.size(); }

 private:
  struct entry_answers {
    answers waiting;
    std::uint64_t confirms_reads_upto = 0;
  };

  answers take_reads_upto(std::uint64_t read_id);

  std::map<proposal_number, entry_answers> by_entry_;
  std::map<std::uint64_t, answers> by_read_;
  answers collected_;  // for the next read
  std::uint64_t next_read_id_ = 1;
  std::optional<raft::lease_grant> lease_;
};

}  // namespace kahuna::kv
