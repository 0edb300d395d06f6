// Writes of ephemeral keys.
//
// An ephemeral write only changes this leader's memory, so it is answered like a read: under the lease, or once a round
// confirms that this replica still leads. It is linearizable: every answer was evaluated, in order, before any other leader
// could have served. The next leader starts with an empty space, or on the same node with what this one leaves. A retry is
// applied once: the window remembers all writes that led to this space, and a write that names another leadership is refused,
// since it may have been applied there, seen, and lost.
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

// Returns true if the write is new, admitted, and meant for this leadership; otherwise answers it.
bool partition_core::pass_ephemeral_write(const partition_request& request, instant now) {
  // Refuses a write without a term too: an earlier leadership may have applied it (docs/internals/partitions.md).
  if (request.term != role_.term) {
    KAHUNA_SOMETIMES("partition.ephemeral_write_for_another_leadership");
    reply_now(request.origin, error{errc::not_leader,
                                    "the ephemeral write is for another leadership of partition " + std::to_string(id_.value)});
    return false;
  }
  const auto known = ephemeral_window_.lookup(request.client, request.sequence);
  if (known.what == request_window::verdict::answered) {
    if (refuse_reused_number(request, known.result)) return false;
    reply_when_read_is_safe(waiting_reply(request.origin, repeated_answer(request.op, known.result), true), now);
    return false;
  }
  auto refusal = why_window_is_full(ephemeral_window_, request);
  if (ephemeral_window_.may_have_forgotten(request.issued_at))
    refusal = error{errc::timeout, "so many clients have written since that the outcome is forgotten; read the key"};
  if (known.what == request_window::verdict::forgotten)
    refusal = error{errc::timeout, "the request was answered before, and its answer is forgotten"};
  if (refusal) reply_now(request.origin, std::move(*refusal));
  return !refusal;
}

void partition_core::write_ephemeral(const partition_request& request, const std::string& key, std::optional<version> effect,
                                     write_result result, operation_response response, instant now) {
  const bool is_accepted = effect.has_value();
  if (is_accepted) {
    ephemeral_.write(key, std::move(*effect), 0, unix_ms(stamp_));
    participant_.note_modified(durability::ephemeral, key, stamp_);
  }
  // As with persistent keys, the refusal of a retry must also hold for attempts that are still on their way.
  result.digest = request.digest;
  if (is_accepted || request.attempt > 1)
    ephemeral_window_.note(request.client, request.floor, result, stamp_, options_.ephemeral_window_clients_max,
                           kept_.unserved_ms(stamp_));
  reply_when_read_is_safe(waiting_reply(request.origin, std::move(response), is_accepted), now);
}

// --- from one leadership to the next ------------------------------------------------------------------------------

std::unique_ptr<ephemeral_state> partition_core::hand_on_ephemeral_keys() {
  if (!is_leader() || fault_) return nullptr;
  KAHUNA_CHECK(proposals_.is_empty(), describe());
  auto promises = participant_.ephemeral_promises_to_hand_on();
  const bool is_unused = ephemeral_.store().keys() == 0 && ephemeral_window_.clients() == 0;
  if (is_unused && promises.writes.empty() && promises.locks.empty()) return nullptr;
  ephemeral_.store().listen(nullptr);
  return std::make_unique<ephemeral_state>(ephemeral_state{role_.term, clock_.last(), ephemeral_.hand_on(),
                                                           std::exchange(ephemeral_window_, {}), std::move(promises)});
}

void partition_core::take_over(std::unique_ptr<ephemeral_state> handed) {
  KAHUNA_CHECK(is_leader() && !has_begun_serving_, describe());
  clock_.observe(handed->last_stamp);
  ephemeral_from_ = handed->from;
  ephemeral_.take_over(std::move(handed->keys));
  ephemeral_window_ = std::move(handed->answered);
  participant_.take_over(std::move(handed->promises));
}

std::optional<std::vector<write_batch>> partition_core::copy_ephemeral_keys(std::size_t bytes_max) const {
  KAHUNA_CHECK(is_leader() && proposals_.is_empty(), describe());
  const auto promises = participant_.ephemeral_promises_to_hand_on();
  if (!promises.writes.empty() || !promises.locks.empty()) return std::nullopt;
  return copy_of(ephemeral_.store(), ephemeral_window_, clock_.last(), bytes_max, options_.batch_bytes_max);
}

std::unique_ptr<ephemeral_state> partition_core::read_copied_keys(term_id from,
                                                                  const std::vector<std::string_view>& payloads) const {
  auto handed = std::make_unique<ephemeral_state>();
  handed->from = from;
  handed->keys = std::make_unique<ephemeral_store>(options_.ephemeral_budget);
  for (const auto payload : payloads) {
    auto batch = decode_(payload);
    if (!batch) return nullptr;
    add_copied(*handed, std::move(*batch));
  }
  return handed;
}

}  // namespace kahuna::kv
