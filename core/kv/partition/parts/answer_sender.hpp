// Holds back the answers of a partition until all that they depend on is committed and applied.
//
// Owned by the partition core. An answer waits here for an entry, or in the log's list for a confirmation of the leadership.
//
// Invariants:
//   1. Every answer leaves exactly once: as it was evaluated, or as a refusal once its leadership has ended.
//   2. An answer leaves as it was evaluated only under invariants 1 and 6 of partition_core.hpp.
//   3. The partition's memory counts each of its answers while that waits, also in the log's list.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/kv/partition/parts/cold_reader.hpp"
#include "core/kv/partition/parts/serving_state.hpp"
#include "core/kv/partition/waiting_answers.hpp"
#include "core/kv/txn/participant.hpp"

namespace kahuna::kv {

class answer_sender {
 public:
  // All must outlive it.
  answer_sender(partition_context& context, const serving_state& serving, cold_reader& cold, const participant& transactions)
      : context_(context), serving_(serving), cold_(cold), participant_(transactions), waiting_(context.id) {}

  // --- sending
  waiting_answer answer_for(std::uint64_t origin, operation_response response, bool is_write,
                            std::size_t request_bytes = 0) const;
  void send_now(std::uint64_t origin, operation_response response);
  // The answer rests on the proposal (0: on applied state) and on what was found to have expired.
  void send_when_certain(proposal_number rests_on, waiting_answer answer, instant now);
  // The answer was computed from applied state: it leaves under the lease, or once a read confirms the leadership.
  void send_when_confirmed(waiting_answer answer, instant now);
  void send_when_applied(proposal_number proposal, waiting_answer answer);
  // If `result` belongs to another request with the same number, refuses this one and returns true.
  bool refuse_reused_number(const partition_request& request, const write_result& result);

  // --- the end of a wait
  void on_proposal_applied(proposal_number proposal, instant now);
  // See partition_core::on_confirmation().
  void on_confirmation(waiting_answer& answer, bool is_safe, std::vector<partition_reply>& replies);
  // Opens a batch if a write waits for a confirmation, and lets its entry confirm all answers that wait for one.
  void confirm_writes_by_entry();
  void refuse_all();

  // --- memory
  request_memory::elsewhere held_elsewhere() const {
    return {context_.proposals.bytes(), participant_.waiting_requests(), participant_.waiting_bytes()};
  }
  error overloaded() const;
  std::size_t waiting() const;

 private:
  void deliver(partition_reply reply);
  void release(waiting_answer& answer, bool is_certain);

  partition_context& context_;
  const serving_state& serving_;
  cold_reader& cold_;
  const participant& participant_;
  waiting_answers waiting_;
};

}  // namespace kahuna::kv
