// Holds back the partition core's answers until all that they depend on is committed and applied.
#include <utility>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

request_memory::kind kind_of(const operation_response& response) {
  return std::holds_alternative<get_response>(response) ? request_memory::kind::get : request_memory::kind::other;
}

// Whether the answer is that of a read, which the requester can repeat.
bool may_be_dropped(const operation_response& response) {
  return !std::holds_alternative<claim_response>(response) && !std::holds_alternative<error>(response);
}

}  // namespace

error partition_core::overloaded_here() const {
  return overloaded_for(std::chrono::milliseconds(50), "partition " + std::to_string(id_.value) + " is overloaded");
}

std::optional<error> partition_core::why_no_more_answers() const {
  return memory_.has_answered_enough(held_elsewhere()) ? std::optional(overloaded_here()) : std::nullopt;
}

waiting_answer partition_core::waiting_reply(std::uint64_t origin, operation_response response, bool is_write,
                                             std::size_t request_bytes) const {
  const auto bytes = request_overhead_bytes + request_bytes + payload_bytes(response);
  return {{origin, std::move(response)}, bytes, id_, is_write};
}

void partition_core::deliver(partition_reply reply) {
  auto& replies = is_from_manager(reply.origin) ? ready_.manager.replies : ready_.replies;
  replies.push_back(std::move(reply));
}

void partition_core::reply_now(std::uint64_t origin, operation_response response) {
  if (abandons(origin, response)) return;
  memory_.count_delivered(payload_bytes(response));
  deliver({origin, std::move(response)});
}

void partition_core::reply_when_certain(proposal_number rests_on, waiting_answer reply, instant now) {
  if (abandons(reply.reply.origin, reply.reply.response)) return;
  if (reply.bytes > small_bytes_max && !reply.is_write && may_be_dropped(reply.reply.response) &&
      !memory_.keeps_answer(reply.bytes, kind_of(reply.reply.response), held_elsewhere()))
    return reply_now(reply.reply.origin, overloaded_here());
  reply.reply.evaluated_at = now;
  // The answer reveals an expiry. An entry with a later stamp must be applied first, or the key could return at the next
  // leader, whose clock may be earlier. One entry serves all expiries until now.
  if (expired_ms_ > unix_ms(store_.applied_stamp())) rests_on = proposals_.reach(timestamp_at(expired_ms_), clock_.last());
  if (rests_on == 0) return reply_when_read_is_safe(std::move(reply), now);
  // Entries proposed from now on can only be acknowledged later. Earlier ones may be committed by old acknowledgements of
  // replicas that have elected another leader since, while this one was stopped (docs/internals/partitions.md).
  reply.is_to_be_confirmed = !proposals_.is_open() || rests_on != proposals_.last();
  reply_when_applied(rests_on, std::move(reply));
}

void partition_core::reply_when_read_is_safe(waiting_answer reply, instant now) {
  if (answers_.has_lease(role_.term, now) || KAHUNA_PLANTED("partition.read_not_confirmed")) {
    memory_.count_delivered(reply.bytes, kind_of(reply.reply.response));
    return deliver(std::move(reply.reply));
  }
  // The host can hold the answer, because it confirms the same leadership of the same log.
  const bool is_small_read = !reply.is_write && reply.bytes <= small_bytes_max && !is_from_manager(reply.reply.origin);
  auto& holder = is_small_read && host_ != nullptr && host_->has_room_for_guest() ? *host_ : *this;
  holder.memory_.hold(reply.bytes);
  holder.answers_.await_confirmation(std::move(reply));
}

// Half of the room stays for this partition's own requests.
bool partition_core::has_room_for_guest() const {
  return is_serving() && 2 * memory_.requests() < options_.pending_requests_max &&
         2 * memory_.bytes() < options_.pending_bytes_max;
}

void partition_core::reply_when_applied(proposal_number proposal, waiting_answer reply) {
  KAHUNA_CHECK(proposal > proposals_.applied() && proposal <= proposals_.last(), proposal, describe());
  memory_.hold(reply.bytes);
  reply.reply.evaluated_at = now_;
  answers_.await_entry(proposal, std::move(reply));
}

void partition_core::release(waiting_answer& reply, bool is_certain) {
  if (!is_certain) reply.refuse();
  memory_.let_go(reply.bytes);
  deliver(std::move(reply.reply));
}

// The replies include everything that earlier leaders acknowledged. The confirmation shows that no other leader had
// acknowledged anything by then.
void partition_core::take_read_answers(const std::vector<raft::read_answer>& answers) {
  for (const auto& answer : answers)
    for (auto& reply : answers_.take_answers_of_read(answer.read_id)) release(reply, answer.is_safe);
}

}  // namespace kahuna::kv
