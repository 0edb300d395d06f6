// Holds back the partition core's answers until all that they depend on is committed and applied.
#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

error leadership_lost(partition_id id) {
  return {errc::leadership_lost,
          "the leader of partition " + std::to_string(id.value) + " changed while the write was under way"};
}

// Of the answers to watches in one turn, which takes about a millisecond for each MiB.
constexpr std::size_t answered_bytes_max = 32 << 20;
// Of the node's budget for requests and answers.
constexpr std::size_t ample_bytes = 256 << 20;

// Whether the answer is that of a read, which the requester can repeat.
bool may_be_dropped(const operation_response& response) {
  return !std::holds_alternative<claim_response>(response) && !std::holds_alternative<error>(response);
}

}  // namespace

error partition_core::not_leader(partition_id id) {
  return {errc::not_leader, "this node does not lead partition " + std::to_string(id.value)};
}

error partition_core::overloaded_here() const {
  return overloaded_for(std::chrono::milliseconds(50), "partition " + std::to_string(id_.value) + " is overloaded");
}

void partition_core::hold(std::size_t bytes) {
  ++pending_requests_;
  pending_bytes_ += bytes;
  if (bytes > small_bytes_max) large_pending_bytes_ += bytes;
}

void partition_core::let_go(std::size_t bytes) {
  --pending_requests_;
  pending_bytes_ -= bytes;
  if (bytes > small_bytes_max) large_pending_bytes_ -= bytes;
}

// A write that waits is counted by its request or by its entry, whichever is larger.
std::size_t partition_core::large_bytes() const {
  return std::max(large_pending_bytes_, proposed_bytes_ + open_batch_bytes_) + participant_.waiting_bytes() + delivered_bytes_;
}

bool partition_core::has_room(std::size_t bytes, std::size_t bytes_max) const {
  const auto own = large_bytes();
  // One alone may exceed the partition's bound.
  const bool is_alone = large_pending_bytes_ + participant_.waiting_bytes() + delivered_bytes_ == 0 && own <= bytes_max;
  return (is_alone || own + bytes <= bytes_max) && claim_.fits(own + bytes);
}

std::optional<error> partition_core::why_no_more_answers() const {
  const bool is_full =
      delivered_bytes_ > answered_bytes_max || (delivered_bytes_ != 0 && !claim_.fits(large_bytes() + small_bytes_max));
  return is_full ? std::optional(overloaded_here()) : std::nullopt;
}

partition_core::pending_reply partition_core::waiting_reply(std::uint64_t origin, operation_response response, bool is_write,
                                                            std::size_t request_bytes) {
  const auto bytes = request_overhead_bytes + request_bytes + payload_bytes(response);
  return {{origin, std::move(response)}, bytes, is_write};
}

void partition_core::deliver(partition_reply reply) {
  auto& replies = is_from_manager(reply.origin) ? ready_.manager.replies : ready_.replies;
  replies.push_back(std::move(reply));
}

void partition_core::reply_now(std::uint64_t origin, operation_response response) {
  if (const auto bytes = payload_bytes(response); bytes > small_bytes_max) delivered_bytes_ += bytes;
  deliver({origin, std::move(response)});
}

void partition_core::reply_when_certain(proposal_number rests_on, pending_reply reply, instant now) {
  if (reply.bytes > small_bytes_max && !reply.is_write && may_be_dropped(reply.reply.response) &&
      !has_room(reply.bytes,
                (std::holds_alternative<get_response>(reply.reply.response) ? 4 : 1) * options_.pending_bytes_max)) {
    dropped_bytes_ += reply.bytes;
    return reply_now(reply.reply.origin, overloaded_here());
  }
  reply.reply.evaluated_at = now;
  // The answer reveals an expiry. An entry with a later stamp must be applied first, or the key could return at the next
  // leader, whose clock may be earlier. One entry serves all expiries until now.
  if (expired_ms_ > unix_ms(store_.applied_stamp())) {
    const bool is_on_its_way = !open_batch_ && !proposals_.empty() && unix_ms(proposals_.back().batch->stamp) >= expired_ms_;
    if (!is_on_its_way) open_batch();
    rests_on = applied_proposals_ + proposals_.size();
  }
  if (rests_on == 0) return reply_when_read_is_safe(std::move(reply), now);
  // Entries proposed from now on can only be acknowledged later. Earlier ones may be committed by old acknowledgements of
  // replicas that have elected another leader since, while this one was stopped (docs/internals/partitions.md).
  reply.is_to_be_confirmed = !open_batch_ || rests_on != applied_proposals_ + proposals_.size();
  reply_when_applied(rests_on, std::move(reply));
}

void partition_core::reply_when_read_is_safe(pending_reply reply, instant now) {
  if (has_lease(now) || KAHUNA_PLANTED("partition.read_not_confirmed")) {
    // The value of a get usually shares its bytes with the cache. So it counts in full only where memory is scarce.
    const auto& budget = options_.request_budget;
    const bool is_shared =
        std::holds_alternative<get_response>(reply.reply.response) && (budget == nullptr || budget->bytes_max() >= ample_bytes);
    if (reply.bytes > small_bytes_max) delivered_bytes_ += is_shared ? reply.bytes / 8 : reply.bytes;
    return deliver(std::move(reply.reply));
  }
  hold(reply.bytes);
  unconfirmed_.push_back(std::move(reply));
}

void partition_core::reply_when_applied(proposal_number proposal, pending_reply reply) {
  KAHUNA_CHECK(proposal > applied_proposals_ && proposal <= applied_proposals_ + proposals_.size(), proposal,
               applied_proposals_, proposals_.size());
  hold(reply.bytes);
  reply.reply.evaluated_at = now_;
  proposals_[proposal - applied_proposals_ - 1].waiting.push_back(std::move(reply));
}

// A planned move waits for proposals, but not for confirmations: a write that lacks one would end with an unknown outcome. An
// entry that is proposed now confirms the leadership too.
void partition_core::confirm_writes_by_entry() {
  const auto has_write = [](const std::vector<pending_reply>& replies) {
    return std::ranges::any_of(replies, &pending_reply::is_write);
  };
  const auto confirms_write = [&](const auto& read) { return has_write(read.second); };
  if (!has_write(unconfirmed_) && std::ranges::none_of(reads_under_way_, confirms_write)) return;
  open_batch();
  // take_ready() gives `unconfirmed_` the next id when it returns the batch.
  proposals_.back().confirmed_reads_upto = unconfirmed_.empty() ? next_read_id_ - 1 : next_read_id_;
}

void partition_core::release_reads_upto(std::uint64_t read_id) {
  while (!reads_under_way_.empty() && reads_under_way_.begin()->first <= read_id) {
    KAHUNA_SOMETIMES("partition.write_confirmed_by_an_entry");
    for (auto& reply : reads_under_way_.begin()->second) release(reply);
    reads_under_way_.erase(reads_under_way_.begin());
  }
}

void partition_core::release(pending_reply& reply) {
  let_go(reply.bytes);
  deliver(std::move(reply.reply));
}

void partition_core::refuse(pending_reply& reply) {
  reply.reply.response = reply.is_write ? leadership_lost(id_) : not_leader(id_);
  release(reply);
}

bool partition_core::has_lease(instant now) const {
  if (!lease_ || lease_->term != role_.term) return false;
  if (now < lease_->until || KAHUNA_PLANTED("partition.read_under_an_expired_lease")) return true;
  KAHUNA_SOMETIMES("partition.lease_expired_while_leading");
  return false;
}

void partition_core::take_read_answers(const std::vector<raft::read_answer>& answers) {
  for (const auto& answer : answers) {
    const auto found = reads_under_way_.find(answer.read_id);
    if (found == reads_under_way_.end()) continue;  // refused already, when the leadership was lost
    // The replies include everything that earlier leaders acknowledged. The confirmation shows that no other leader had
    // acknowledged anything by then.
    for (auto& reply : found->second) answer.is_safe ? release(reply) : refuse(reply);
    reads_under_way_.erase(found);
  }
}

}  // namespace kahuna::kv
