#include "core/kv/partition/parts/ephemeral_keeper.hpp"

#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

bool ephemeral_keeper::pass(const partition_request& request, instant now) {
  // Refuses a write without a term too: an earlier leadership may have applied it (docs/internals/partitions.md).
  if (request.term != serving_.term()) {
    KAHUNA_SOMETIMES("partition.ephemeral_write_for_another_leadership");
    answers_.send_now(request.origin, error{errc::not_leader, "the ephemeral write is for another leadership of partition " +
                                                                  std::to_string(context_.id.value)});
    return false;
  }
  const auto known = window_.lookup(request.client, request.sequence);
  if (known.what == request_window::verdict::answered) {
    if (answers_.refuse_reused_number(request, known.result)) return false;
    answers_.send_when_confirmed(answers_.answer_for(request.origin, repeated_answer(request.op, known.result), true), now);
    return false;
  }
  auto refusal = contents_.why_window_is_full(window_, request);
  if (window_.may_have_forgotten(request.issued_at))
    refusal = error{errc::timeout, "so many clients have written since that the outcome is forgotten; read the key"};
  if (known.what == request_window::verdict::forgotten)
    refusal = error{errc::timeout, "the request was answered before, and its answer is forgotten"};
  if (refusal) answers_.send_now(request.origin, std::move(*refusal));
  return !refusal;
}

void ephemeral_keeper::write(const partition_request& request, const std::string& key, std::optional<version> effect,
                             write_result result, operation_response response, instant now) {
  const auto stamp = context_.time.stamp;
  const bool is_accepted = effect.has_value();
  if (is_accepted) {
    keys_.write(key, std::move(*effect), 0, unix_ms(stamp));
    services_.transactions.note_modified(durability::ephemeral, key, stamp);
  }
  // As with persistent keys, the refusal of a retry must also hold for attempts that are still on their way.
  result.digest = request.digest;
  if (is_accepted || request.attempt > 1)
    window_.note(request.client, request.floor, result, stamp, context_.options.ephemeral_window_clients_max,
                 contents_.kept.unserved_ms(stamp));
  answers_.send_when_confirmed(answers_.answer_for(request.origin, std::move(response), is_accepted), now);
}

void ephemeral_keeper::drop() {
  if (keys_.store().keys() != 0) KAHUNA_SOMETIMES("partition.ephemeral_keys_dropped");
  if (!KAHUNA_PLANTED("partition.ephemeral_keys_survive")) keys_.store().clear();
  window_ = {};
  from_ = {};
}

void ephemeral_keeper::check_invariants() const {
  keys_.store().check_invariants();
  KAHUNA_CHECK(serving_.is_leader() || is_unused(), context_.id, keys_.store().keys(), window_.clients());
}

// --- from one leadership to the next ------------------------------------------------------------------------------

std::unique_ptr<ephemeral_state> ephemeral_keeper::hand_on() {
  if (!serving_.is_leader() || serving_.fault()) return nullptr;
  KAHUNA_CHECK(context_.proposals.is_empty(), context_.id);
  auto promises = services_.transactions.ephemeral_promises_to_hand_on();
  if (is_unused() && promises.writes.empty() && promises.locks.empty()) return nullptr;
  keys_.store().listen(nullptr);
  return std::make_unique<ephemeral_state>(
      ephemeral_state{serving_.term(), context_.time.last(), keys_.hand_on(), std::exchange(window_, {}), std::move(promises)});
}

void ephemeral_keeper::go_on_with(std::unique_ptr<ephemeral_state> handed) {
  KAHUNA_CHECK(serving_.is_leader() && !services_.has_begun(), context_.id);
  context_.time.clock.observe(handed->last_stamp);
  from_ = handed->from;
  keys_.go_on_with(std::move(handed->keys));
  window_ = std::move(handed->answered);
  services_.transactions.go_on_with(std::move(handed->promises));
}

std::optional<std::vector<write_batch>> ephemeral_keeper::copy(std::size_t bytes_max) const {
  KAHUNA_CHECK(serving_.is_leader() && context_.proposals.is_empty(), context_.id);
  const auto promises = services_.transactions.ephemeral_promises_to_hand_on();
  if (!promises.writes.empty() || !promises.locks.empty()) return std::nullopt;
  return copy_of(keys_.store(), window_, context_.time.last(), bytes_max, context_.options.batch_bytes_max);
}

std::unique_ptr<ephemeral_state> ephemeral_keeper::read_copy(term_id from,
                                                             const std::vector<std::string_view>& payloads) const {
  auto handed = std::make_unique<ephemeral_state>();
  handed->from = from;
  handed->keys = std::make_unique<ephemeral_store>(context_.options.ephemeral_budget);
  for (const auto payload : payloads) {
    auto batch = context_.decode(payload);
    if (!batch) return nullptr;
    add_copied(*handed, std::move(*batch));
  }
  return handed;
}

}  // namespace kahuna::kv
