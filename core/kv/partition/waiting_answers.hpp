// The answers of a partition's leader that wait for the commit of one of its proposals.
//
// Invariants:
//   1. Each answer is returned exactly once.
//   2. An entry confirms only answers of its own partition that were added to the log's list before it was proposed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "core/kv/mvcc/key_space.hpp"
#include "core/kv/partition/log_leadership.hpp"

namespace kahuna::kv {

class waiting_answers {
 public:
  using answers = log_leadership::answers;

  explicit waiting_answers(partition_id partition) : partition_(partition) {}

  void await_entry(proposal_number entry, waiting_answer answer) { by_entry_[entry].waiting.push_back(std::move(answer)); }
  // The entry confirms all answers of this partition that wait in `log` now. The log's next read must be taken when that entry
  // is proposed.
  void confirm_by(proposal_number entry, const log_leadership& log);
  // Returns the answers in `log` that the entry confirms, and then those that rest on it.
  answers take_answers_of_entry(proposal_number entry, log_leadership& log);
  // Empties it when a leadership ends.
  answers take_unapplied();

  std::size_t size() const;

 private:
  struct entry_answers {
    answers waiting;
    std::uint64_t confirms_reads_upto = 0;
  };

  const partition_id partition_;
  std::map<proposal_number, entry_answers> by_entry_;
};

}  // namespace kahuna::kv
