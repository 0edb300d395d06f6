#include "core/kv/partition/parts/batch_writer.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/kept_answer.hpp"

namespace kahuna::kv {

namespace {

constexpr std::uint64_t moment_ahead_ms_max = 500;

// Enough for the answer to a few deletions, which make room.
constexpr std::size_t receipt_bytes_on_full_disks_max = 1024;

// Whether the operation adds no data except by making keys expire sooner. That writes their values anew, but frees them later.
bool only_shortens_lives(const operation& op, const partition_store& store, std::uint64_t now_ms) {
  const auto is_sooner = [&](const std::string& key, std::uint64_t expires_at_ms) {
    const auto found = store.latest_within(key, 0);
    if (!found || !found->newest || expires_at_ms == 0) return false;
    return found->newest->expires_at_ms == 0 || expires_at_ms < found->newest->expires_at_ms;
  };
  if (const auto* extend = std::get_if<extend_request>(&op))
    return extend->lifetime_ms() > 0 && is_sooner(extend->key, now_ms + static_cast<std::uint64_t>(extend->lifetime_ms()));
  const auto* asked = std::get_if<participant_request>(&op);
  if (asked == nullptr) return false;
  const auto is_harmless = [&](const intended_write& write) {
    return !adds_data(std::vector{write}) || (write.keeps_created && is_sooner(write.key, write.version.expires_at_ms));
  };
  if (const auto* prepare = std::get_if<participant_prepare>(&asked->body))
    return std::ranges::all_of(prepare->writes, is_harmless);
  const auto* commit = std::get_if<participant_commit>(&asked->body);
  return commit != nullptr && std::ranges::all_of(commit->writes, is_harmless);
}

}  // namespace

// --- whether a write is done --------------------------------------------------------------------------------------

bool batch_writer::pass_persistent_write(const partition_request& request) {
  if (answer_repeated(request)) return false;
  auto refusal = why_not_written(request);
  if (!refusal) refusal = why_window_is_full(request);
  if (refusal) answers_.send_now(request.origin, std::move(*refusal));
  return !refusal;
}

bool batch_writer::answer_repeated(const partition_request& request) {
  if (KAHUNA_PLANTED("partition.request_window_not_consulted")) return false;
  if (const auto* found = contents_.kept.find_proposed(request)) {
    KAHUNA_SOMETIMES("partition.retry_meets_its_first_attempt_under_way");
    const auto& [proposal, result] = *found;
    if (refuse_reused_number(request, result) || answer_gone(request, result)) return true;
    answer_when_applied(proposal, request.origin, answer_again(request, result), true);
    return true;
  }
  const auto known = window().lookup(request.client, request.sequence);
  switch (known.what) {
    case request_window::verdict::fresh:
      return false;
    case request_window::verdict::answered:
      KAHUNA_SOMETIMES("partition.retry_answered_from_the_window");
      if (refuse_reused_number(request, known.result) || answer_gone(request, known.result)) return true;
      // The write is applied, whichever node leads now.
      answers_.send_now(request.origin, answer_again(request, known.result));
      return true;
    case request_window::verdict::forgotten:
      KAHUNA_SOMETIMES("partition.late_request_is_forgotten");
      answers_.send_now(request.origin, error{errc::timeout, "the request was answered before, and its answer is forgotten"});
      return true;
  }
  return false;
}

// Adds the session's part, which the window does not have and the client needs to renew it.
operation_response batch_writer::answer_again(const partition_request& request, const write_result& result) const {
  if (std::holds_alternative<mode_request>(request.op) || std::holds_alternative<restore_request>(request.op))
    return contents_.answer_of_mode(contents_.modes.current());
  if (is_whole(request.op))
    return result.is_accepted ? answer_in_receipt(context_.options.receipts, result.receipt, result.modified)
                              : error{errc::aborted, "the transaction was aborted: an earlier attempt was given up"};
  auto answer = repeated_answer(request.op, result);
  if (auto* attached = std::get_if<attach_response>(&answer); attached != nullptr && result.is_accepted)
    attached->opened = services_.sessions.opened(std::get<attach_request>(request.op).session.number, {});
  return answer;
}

// If the key written by an earlier attempt is gone with its session, answers the request and returns true.
bool batch_writer::answer_gone(const partition_request& request, const write_result& result) {
  const auto* attached = std::get_if<attach_request>(&request.op);
  if (attached == nullptr || !result.is_accepted) return false;
  auto why = services_.sessions.why_gone(attached->session.number);
  if (!why) return false;
  answer_when_certain(why->rests_on, request.origin, std::move(why->why), context_.time.now);
  return true;
}

std::optional<error> batch_writer::why_not_written(const partition_request& request) const {
  if (auto refusal = contents_.modes.why_not_written(request)) return refusal;
  if (context_.room.takes_data || request.is_internal) return std::nullopt;
  const bool is_large = (adds_data(request.op) && !only_shortens_lives(request.op, context_.store, context_.time.last_ms())) ||
                        request.receipt.size() > receipt_bytes_on_full_disks_max;
  if (!is_large || KAHUNA_PLANTED("partition.full_disks_take_data")) return std::nullopt;
  return context_.room.misses_nodes ? disks_full_and_nodes_down(context_.id)
                                    : disks_full(context_.id, context_.room.history_advice);
}

std::optional<error> batch_writer::why_window_is_full(const partition_request& request) const {
  return contents_.why_window_is_full(window(), request);
}

proposal_number batch_writer::proposal_with(const partition_request& request) const {
  const auto* found = contents_.kept.find_proposed(request);
  return found == nullptr ? 0 : found->proposal;
}

bool batch_writer::refuse_reused_number(const partition_request& request, const write_result& result) {
  return answers_.refuse_reused_number(request, result);
}

// --- batches ------------------------------------------------------------------------------------------------------

participant_host::open_proposal batch_writer::open_entry(std::size_t bytes) {
  cold_.end_attempt();
  auto batch = context_.proposals.open(context_.time.last());
  context_.proposals.count(bytes);
  return {std::move(batch), context_.proposals.last()};
}

// What is put in next must not make an entry out of a full batch that no frame takes.
void batch_writer::make_room(std::size_t bytes) {
  if (context_.proposals.open_bytes() + bytes > context_.options.batch_bytes_max) close_batch();
}

void batch_writer::close_batch() {
  if (!context_.proposals.is_open()) return;
  auto& batch = context_.proposals.batch();
  services_.finish_batch(batch);
  batch.unserved_ms = contents_.kept.unserved_ms(batch.stamp);
  context_.ready.proposal_term = serving_.term();
  context_.ready.proposals.push_back(context_.proposals.close());
}

void batch_writer::close_full_batch() {
  if (context_.proposals.open_bytes() >= context_.options.batch_bytes_max) close_batch();
}

void batch_writer::propose_answer(const partition_request& request, const write_result& result, operation_response answer) {
  propose(request, result, answers_.answer_for(request.origin, std::move(answer), true, payload_bytes(request.op)), [] {});
}

void batch_writer::remember(const partition_request& request, const write_result& result) {
  auto& proposals = context_.proposals;
  proposals.count(contents_.kept.propose(request, result, proposals.batch(), proposals.last()));
}

void batch_writer::write(const std::string& key, version effect, bool keeps_session) {
  write(key, std::move(effect), keeps_session, nullptr);
}

void batch_writer::write(const std::string& key, version effect, bool keeps_session, const session_reference* attaching) {
  auto& proposals = context_.proposals;
  proposals.count(key.size() + effect.value.size());
  auto* replaced = is_without_history(key) ? replaced_without_history(key) : nullptr;
  if (replaced == nullptr) {
    const bool is_of_session = services_.sessions.key_written(key, effect.created, attaching, keeps_session, context_.time.now);
    effect.is_of_session = is_of_session && !KAHUNA_PLANTED("version.session_forgotten");
  }
  const auto former = expiry_replaced_by(key, effect);
  contents_.persistent.write(key, effect, proposals.last(), unix_ms(context_.time.stamp));
  services_.transactions.note_modified(durability::persistent, key, proposals.batch().stamp);
  if (replaced != nullptr)
    *replaced = std::move(effect);
  else
    proposals.batch().mutations.push_back({key, std::move(effect), former});
}

// Returns nothing unless the effect is an extension. The key's next reader reports damage.
std::optional<former_expiry> batch_writer::expiry_replaced_by(const std::string& key, const version& effect) {
  if (effect.modified == effect.created || !context_.store.keeps_former_expiries()) return std::nullopt;
  const auto before = contents_.persistent.written(key, 0);
  if (!before || !before->newest) return std::nullopt;
  if (KAHUNA_PLANTED("history.former_expiry_not_kept")) return former_expiry{before->newest->modified, effect.expires_at_ms};
  return former_expiry{before->newest->modified, before->newest->expires_at_ms};
}

// Returns the key's version in the open batch, whose place the new one takes. If it has none, the entry removes the former
// version.
version* batch_writer::replaced_without_history(const std::string& key) {
  if (auto* earlier = context_.proposals.replaceable_version(key)) return earlier;
  if (const auto before = contents_.persistent.written(key, 0); before && before->newest)
    context_.proposals.batch().removals.push_back({key, before->newest->revision, before->newest->is_tombstone});
  return nullptr;
}

// --- keys, time and answers ---------------------------------------------------------------------------------------

key_space& batch_writer::keys_of(durability space) {
  if (space == durability::ephemeral) return ephemeral_;
  return contents_.persistent;
}

std::optional<error> batch_writer::why_not_yet(timestamp moment) const {
  if (unix_ms(moment) <= context_.time.last_ms() + moment_ahead_ms_max) return std::nullopt;
  return moment_in_future();
}

std::optional<error> batch_writer::why_no_more_answers() const {
  return context_.memory.has_answered_enough(answers_.held_elsewhere()) ? std::optional(answers_.overloaded()) : std::nullopt;
}

void batch_writer::reply_now(std::uint64_t origin, operation_response response) {
  answers_.send_now(origin, std::move(response));
}

void batch_writer::answer_when_certain(proposal_number rests_on, std::uint64_t origin, operation_response response,
                                       instant now) {
  answers_.send_when_certain(rests_on, answers_.answer_for(origin, std::move(response), false), now);
}

void batch_writer::answer_when_applied(proposal_number proposal, std::uint64_t origin, operation_response response,
                                       bool is_write) {
  answers_.send_when_applied(proposal, answers_.answer_for(origin, std::move(response), is_write));
}

// --- waiting, and the replica -------------------------------------------------------------------------------------

void batch_writer::await_proposal(proposal_number proposal, const partition_request& request, instant now) {
  services_.transactions.await_proposal(proposal, request, now);
}

bool batch_writer::awaits_moment(const partition_request& request, timestamp moment, instant now) {
  if (moment <= context_.store.applied_stamp() || KAHUNA_PLANTED("transaction.moment_not_settled")) return false;
  context_.time.clock.observe(moment);
  await_proposal(context_.proposals.reach(moment, context_.time.last()), request, now);
  return true;
}

etcd::host::replica_view batch_writer::view() const {
  return {context_.options.self,
          serving_.term(),
          contents_.applied_index(),
          context_.proposals.applied(),
          contents_.modes.current().mode,
          context_.room.majority,
          context_.options.bounds.value_bytes_max,
          context_.options.slice_keys,
          serving_.is_busy(),
          contents_.held.holds_all(context_.is_disk_tight())};
}

void batch_writer::read_in_background(const cold_reader::background_reading& work) {
  read_in_background(background_work::etcd_history, work);
}

void batch_writer::read_in_background(background_work kind, const cold_reader::background_reading& work) {
  if (serving_.fault() || contents_.is_storing_ahead()) return;
  if (auto damage = cold_.read_in_background(kind, work)) fail(std::move(*damage));
}

}  // namespace kahuna::kv
