// The partition core's side of its participant of transactions (core/kv/txn/participant.hpp), and reads as of a moment.
#include <algorithm>
#include <utility>

#include "core/api/collected_history.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

constexpr std::uint64_t moment_ahead_ms_max = 500;

// The key or prefix of a read as of a moment.
std::string prefix_of_keys(const operation& op) {
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) return prefix_of(*bucket);
  if (const auto* get = std::get_if<get_request>(&op)) return get->key;
  return std::get<exists_request>(op).key;
}

}  // namespace

// --- serving ------------------------------------------------------------------------------------------------------

void partition_core::begin_serving(instant now) {
  if (auto damage = modes_.begin()) return fail(std::move(*damage));
  has_begun_serving_ = true;
  // The first entry of a group is its first leader's no-op: before that there was no reader.
  if (role_.no_op_index > log_index{1}) held_.hold_all();
  held_.note_scopes(store_.scopes());
  manager_news::leadership change{role_.term, {}};
  for (const auto& [id, record] : transactions_.records()) change.records.push_back(record);
  ready_.manager.changes.push_back(std::move(change));
  participant_.begin(now);
  session_manager_.begin(now);
  feed_.begin(role_.term);
  // Searching the other partitions for leases would read a block of each file, and could delay the first heartbeats.
  if (!options_.slices || routing::partition_of_bucket(*options_.slices, routing::etcd_prefix) == id_) etcd_->begin(now);
}

void partition_core::end_serving() {
  modes_.end();
  const error why{errc::not_leader, "this node does not lead partition " + std::to_string(id_.value) + " any more"};
  participant_.end(why);
  session_manager_.end(why);
  feed_.end(why);
  etcd_->end(why);
  for (const auto& request : std::exchange(ready_.manager.requests, {})) reply_now(request.origin, why);
  ready_.manager.questions.clear();
  if (std::exchange(has_begun_serving_, false)) ready_.manager.changes.push_back({});
}

void partition_core::evaluate_participant(const partition_request& request, instant now) {
  const auto& asked = std::get<participant_request>(request.op);
  if (std::holds_alternative<participant_commit>(asked.body)) {
    // Guarantees of another term may no longer hold.
    if (asked.term != role_.term)
      return reply_now(request.origin, error{errc::not_leader, "the leadership in which it was coordinated is over"});
    if (!pass_persistent_write(request)) return;
  }
  if (std::holds_alternative<participant_lookup>(asked.body) && request.sequence != 0 && answer_repeated(request)) return;
  participant_.evaluate(request, now);
}

void partition_core::wake(instant now) {
  while (is_serving()) {
    auto due = participant_.take_due(proposals_.applied());
    if (due.empty()) return;
    for (auto& [request, holder] : due) {
      stamp_ = clock_.last();
      if (!is_busy()) {
        holder ? evaluate(request, now, holder) : evaluate_without_waiting(std::move(request), now);
        continue;
      }
      // An earlier one has begun long work.
      if (holder) participant_.release(*holder);
      wait_until_serving(std::move(request));
    }
  }
}

// If anything prevents the joint commit, a usual commit finds out what to do.
bool partition_core::can_commit(const partition_request& part, timestamp stamp, instant now) {
  if (!is_serving() || modes_.why_not_served(part) || why_not_written(part) || why_not_recalled(part)) return false;
  const auto& asked = std::get<participant_request>(part.op);
  if (part.sequence != 0) {
    const bool is_fresh = kept_.find_proposed(part) == nullptr &&
                          window().lookup(part.client, part.sequence).what == request_window::verdict::fresh;
    if (asked.term != role_.term || !is_fresh || why_window_is_full(part)) return false;
  }
  now_ = now;
  expired_ms_ = 0;
  return participant_.can_commit(asked, stamp, now);
}

void partition_core::commit(const partition_request& part, instant now) {
  now_ = now;
  expired_ms_ = 0;
  stamp_ = clock_.last();
  participant_.evaluate(part, now);
}

// --- services for the participant ---------------------------------------------------------------------------------

key_space& partition_core::keys_of(durability space) {
  if (space == durability::ephemeral) return ephemeral_;
  return persistent_;
}

timestamp partition_core::next_stamp(timestamp above) {
  clock_.observe(above);
  stamp_ = clock_.next();
  return stamp_;
}

void partition_core::note_expiry(std::uint64_t expired_ms) { expired_ms_ = std::max(expired_ms_, expired_ms); }

participant_host::open_proposal partition_core::open_entry(std::size_t bytes) {
  // An evaluation that writes can no longer be abandoned.
  if (const auto* attempt = std::exchange(cold_.attempted.attempt, nullptr)) attempt->end();
  auto batch = proposals_.open(clock_.last());
  proposals_.count(bytes);
  return {std::move(batch), proposals_.last()};
}

void partition_core::answer_when_certain(proposal_number rests_on, std::uint64_t origin, operation_response response,
                                         instant now) {
  reply_when_certain(rests_on, waiting_reply(origin, std::move(response), false), now);
}

void partition_core::answer_when_applied(proposal_number proposal, std::uint64_t origin, operation_response response,
                                         bool is_write) {
  reply_when_applied(proposal, waiting_reply(origin, std::move(response), is_write));
}

void partition_core::ask(manager_news::question question) { ready_.manager.questions.push_back(question); }

// --- further services for etcd's state machine ---------------------------------------------------------------------

etcd::host::replica_view partition_core::view() const {
  return {options_.self,
          role_.term,
          applied_index_,
          proposals_.applied(),
          modes_.current().mode,
          room_.majority,
          options_.bounds.value_bytes_max,
          options_.slice_keys,
          is_busy(),
          held_.holds_all(is_disk_tight())};
}

proposal_number partition_core::proposal_with(const partition_request& request) const {
  const auto* found = kept_.find_proposed(request);
  return found == nullptr ? 0 : found->proposal;
}

void partition_core::await_proposal(proposal_number proposal, const partition_request& request, instant now) {
  participant_.await_proposal(proposal, request, now);
}

// --- reads as of a moment -----------------------------------------------------------------------------------------

// Entries are applied by rising stamps, but a transaction's promised writes get the commit's stamp: above the promise's,
// perhaps below that of applied entries. Promises that are not applied yet have greater stamps than all applied entries.
timestamp partition_core::settled_stamp() const {
  auto settled = store_.applied_stamp();
  for (const auto& [id, promise] : transactions_.prepared()) settled = std::min(settled, promise.prepared - 1);
  return settled;
}

bool partition_core::awaits_moment(const partition_request& request, timestamp moment, instant now) {
  if (moment <= store_.applied_stamp() || KAHUNA_PLANTED("transaction.moment_not_settled")) return false;
  clock_.observe(moment);
  participant_.await_proposal(proposals_.reach(moment, clock_.last()), request, now);
  return true;
}

std::optional<error> partition_core::why_not_yet(timestamp moment) const {
  if (unix_ms(moment) <= unix_ms(clock_.last()) + moment_ahead_ms_max) return std::nullopt;
  return moment_in_future();
}

// Waits first for an entry with a stamp at or above the moment, then for the outcome of an earlier promise that may write what
// is read.
void partition_core::evaluate_as_of(const partition_request& request, timestamp moment, instant now) {
  if (auto early = why_not_yet(moment)) return reply_now(request.origin, std::move(*early));
  const auto* bucket = std::get_if<get_by_bucket_request>(&request.op);
  const auto keys = bucket != nullptr ? keys_read_by(*bucket) : read_keys{range_of_key(prefix_of_keys(request.op))};
  const auto kept_from_ms = held_.readable_from_ms(store_, keys);
  if (unix_ms(moment) < kept_from_ms) return reply_now(request.origin, moment_collected(kept_from_ms));
  const auto* exists = std::get_if<exists_request>(&request.op);
  held_.hold(unix_ms(moment), exists != nullptr && exists->held ? read_keys{*exists->held} : keys);
  if (moment > settled_stamp()) {
    if (awaits_moment(request, moment, now)) return;
    const auto writer = participant_.writer_within(durability::persistent, prefix_of_keys(request.op), {}, moment);
    if (writer && !KAHUNA_PLANTED("transaction.moment_passes_promise"))
      return participant_.await_outcome(*writer, request, now);
  }
  auto answer = answer_as_of(request.op, moment);
  reply_now(request.origin, answer ? std::move(*answer) : operation_response(answer.error()));
}

result<operation_response> partition_core::answer_as_of(const operation& op, timestamp moment) const {
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) {
    auto page = kv::evaluate(*bucket, store_, {moment, unix_ms(moment)});
    if (!page) return page.error();
    return operation_response(std::move(page->response));
  }
  const auto current = store_.latest_by(prefix_of_keys(op), moment);
  if (!current) return current.error();
  if (const auto* get = std::get_if<get_request>(&op)) return operation_response(kv::evaluate(*get, *current, unix_ms(moment)));
  return operation_response(kv::evaluate(std::get<exists_request>(op), *current, unix_ms(moment)));
}

}  // namespace kahuna::kv
