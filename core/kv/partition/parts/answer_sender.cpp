#include "core/kv/partition/parts/answer_sender.hpp"

#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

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

error answer_sender::overloaded() const {
  return overloaded_for(std::chrono::milliseconds(50), "partition " + std::to_string(context_.id.value) + " is overloaded");
}

waiting_answer answer_sender::answer_for(std::uint64_t origin, operation_response response, bool is_write,
                                         std::size_t request_bytes) const {
  const auto bytes = request_overhead_bytes + request_bytes + payload_bytes(response);
  return {{origin, std::move(response)}, bytes, context_.id, is_write};
}

void answer_sender::deliver(partition_reply reply) {
  auto& replies = is_from_manager(reply.origin) ? context_.ready.manager.replies : context_.ready.replies;
  replies.push_back(std::move(reply));
}

void answer_sender::send_now(std::uint64_t origin, operation_response response) {
  if (cold_.abandons(origin, response)) return;
  context_.memory.count_delivered(payload_bytes(response));
  deliver({origin, std::move(response)});
}

void answer_sender::send_when_certain(proposal_number rests_on, waiting_answer answer, instant now) {
  if (cold_.abandons(answer.reply.origin, answer.reply.response)) return;
  if (answer.bytes > small_bytes_max && !answer.is_write && may_be_dropped(answer.reply.response) &&
      !context_.memory.keeps_answer(answer.bytes, kind_of(answer.reply.response), held_elsewhere()))
    return send_now(answer.reply.origin, overloaded());
  answer.reply.evaluated_at = now;
  auto& proposals = context_.proposals;
  // The answer reveals an expiry. An entry with a later stamp must be applied first, or the key could return at the next
  // leader, whose clock may be earlier. One entry serves all expiries until now.
  if (const auto& time = context_.time; time.expired_ms > unix_ms(context_.store.applied_stamp()))
    rests_on = proposals.reach(timestamp_at(time.expired_ms), time.last());
  if (rests_on == 0) return send_when_confirmed(std::move(answer), now);
  // Entries proposed from now on can only be acknowledged later. Earlier ones may be committed by old acknowledgements of
  // replicas that have elected another leader since, while this one was stopped (docs/internals/partitions.md).
  answer.is_to_be_confirmed = !proposals.is_open() || rests_on != proposals.last();
  send_when_applied(rests_on, std::move(answer));
}

// A partition that is about to leave its log does not use the lease, although the log keeps it.
void answer_sender::send_when_confirmed(waiting_answer answer, instant now) {
  if ((!serving_.is_handing_over() && context_.log->has_lease(now)) || KAHUNA_PLANTED("partition.read_not_confirmed")) {
    context_.memory.count_delivered(answer.bytes, kind_of(answer.reply.response));
    return deliver(std::move(answer.reply));
  }
  context_.memory.hold(answer.bytes);
  context_.log->await_confirmation(std::move(answer));
}

void answer_sender::send_when_applied(proposal_number proposal, waiting_answer answer) {
  const auto& proposals = context_.proposals;
  KAHUNA_CHECK(proposal > proposals.applied() && proposal <= proposals.last(), context_.id, proposal, proposals.applied(),
               proposals.last());
  context_.memory.hold(answer.bytes);
  answer.reply.evaluated_at = context_.time.now;
  waiting_.await_entry(proposal, std::move(answer));
}

bool answer_sender::refuse_reused_number(const partition_request& request, const write_result& result) {
  if (!is_of_another_request(result, request.digest)) return false;
  send_now(request.origin, reused_number());
  return true;
}

void answer_sender::release(waiting_answer& answer, bool is_certain) {
  if (!is_certain) answer.refuse();
  context_.memory.let_go(answer.bytes);
  deliver(std::move(answer.reply));
}

void answer_sender::on_proposal_applied(proposal_number proposal, instant now) {
  for (auto& answer : waiting_.take_answers_of_entry(proposal, *context_.log)) {
    if (!answer.is_to_be_confirmed) {
      release(answer, true);
      continue;
    }
    context_.memory.let_go(answer.bytes);
    send_when_confirmed(std::move(answer), now);
  }
}

// The answer includes everything that earlier leaders acknowledged. The confirmation shows that no other leader had
// acknowledged anything by then.
void answer_sender::on_confirmation(waiting_answer& answer, bool is_safe, std::vector<partition_reply>& replies) {
  if (!is_safe) answer.refuse();
  context_.memory.let_go(answer.bytes);
  if (answer.bytes > small_bytes_max) context_.memory.claim(held_elsewhere());
  (is_from_manager(answer.reply.origin) ? context_.ready.manager.replies : replies).push_back(std::move(answer.reply));
}

// A planned move waits for proposals, but not for confirmations: a write that lacks one would end with an unknown outcome. An
// entry that is proposed now confirms the leadership too.
void answer_sender::confirm_writes_by_entry() {
  if (!context_.log->has_write_of(context_.id)) return;
  context_.proposals.open(context_.time.last());
  waiting_.confirm_by(context_.proposals.last(), *context_.log);
}

void answer_sender::refuse_all() {
  for (auto& answer : waiting_.take_unapplied())
    release(answer, KAHUNA_PLANTED("partition.acknowledged_when_leadership_is_lost"));
  if (context_.log == nullptr) return;
  for (auto& answer : context_.log->take_all_answers_of(context_.id)) release(answer, false);
}

std::size_t answer_sender::waiting() const {
  return waiting_.size() + (context_.log != nullptr ? context_.log->count_answers_of(context_.id) : 0);
}

}  // namespace kahuna::kv
