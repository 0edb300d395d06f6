// The writes of a leader's ephemeral keys, and their way from one leadership to the next.
//
// Owned by the partition core. An ephemeral write only changes this leader's memory, so it is answered like a read: under the
// lease, or once a round confirms that this replica still leads. It is linearizable: every answer was evaluated, in order,
// before any other leader could have served. The next leader starts with an empty space, or with what this one leaves.
//
// Invariants:
//   1. The keys and their window are empty on a replica that does not lead.
//   2. A retry is applied once. The window remembers all writes that led to these keys, and a write that names another
//      leadership is refused, since it may have been applied there, seen, and lost.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/mvcc/ephemeral_space.hpp"
#include "core/kv/partition/ephemeral_state.hpp"
#include "core/kv/partition/parts/answer_sender.hpp"
#include "core/kv/partition/parts/leader_services.hpp"

namespace kahuna::kv {

class ephemeral_keeper {
 public:
  // All must outlive it.
  ephemeral_keeper(partition_context& context, const partition_contents& contents, const serving_state& serving,
                   ephemeral_space& keys, leader_services& services, answer_sender& answers)
      : context_(context), contents_(contents), serving_(serving), keys_(keys), services_(services), answers_(answers) {}

  // Returns true if the write is new, admitted, and meant for this leadership; otherwise answers it.
  bool pass(const partition_request& request, instant now);
  // Without an effect, the write is refused.
  void write(const partition_request& request, const std::string& key, std::optional<version> effect, write_result result,
             operation_response response, instant now);
  // The leadership has ended.
  void drop();

  // Takes the keys away: this leadership ends, and everything that it has proposed is applied. nullptr: there are none.
  std::unique_ptr<ephemeral_state> hand_on();
  // It must be called as soon as this replica is told that it leads.
  void go_on_with(std::unique_ptr<ephemeral_state> handed);
  // Copies the keys for the next leadership of another node. Requires that everything that was proposed is applied. nullopt:
  // they take more bytes, or transactions hold some.
  std::optional<std::vector<write_batch>> copy(std::size_t bytes_max) const;
  // Returns what the leadership `from` has copied, as its log carries it; nullptr: a payload is damaged.
  std::unique_ptr<ephemeral_state> read_copy(term_id from, const std::vector<std::string_view>& payloads) const;
  // The leadership that has left its keys to this one; 0: none has.
  term_id handed_by() const { return from_; }

  void check_invariants() const;

 private:
  bool is_unused() const { return keys_.store().keys() == 0 && window_.clients() == 0; }

  partition_context& context_;
  const partition_contents& contents_;
  const serving_state& serving_;
  ephemeral_space& keys_;
  leader_services& services_;
  answer_sender& answers_;
  request_window window_;
  term_id from_;
};

}  // namespace kahuna::kv
