// Applies the partition's mode to requests (core/api/mode_operation.hpp).
#include <algorithm>
#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

bool has_persistent(const std::vector<intended_write>& writes) {
  return std::any_of(writes.begin(), writes.end(), [](const auto& write) { return write.space == durability::persistent; });
}

// Whether it can change persistent keys or those of etcd's clients, deletions included.
bool changes_persistent_keys(const operation& op) {
  const auto* asked = std::get_if<participant_request>(&op);
  if (asked == nullptr) return is_write(op) && space_of(op) != durability::ephemeral;
  if (const auto* prepare = std::get_if<participant_prepare>(&asked->body)) return has_persistent(prepare->writes);
  if (std::holds_alternative<participant_reserve>(asked->body)) return true;
  const auto* commit = std::get_if<participant_commit>(&asked->body);
  return commit != nullptr && has_persistent(commit->writes);
}

// Messages between partitions are refused only if they write, by refuse_write().
bool is_for_every_mode(const partition_request& request) {
  return request.is_internal || std::holds_alternative<mode_request>(request.op) ||
         std::holds_alternative<participant_request>(request.op);
}

// Requires a mode that has a guest.
error refusal_of_others(const mode_record& record) {
  if (record.mode == partition_mode::closed) return closed_for_move();
  if (record.standby.is_standby) return closed_as_standby();
  return {errc::unavailable,
          "a backup is being restored; retry when that is done. If the restore was abandoned: \"cluster set mode open\""};
}

mode_response mode_answer_of(const mode_record& record, const partition_options& options) {
  return {record.mode, record.backups, options.bounds.value_bytes_max, record.verification, record.standby};
}

}  // namespace

result<mode_record> partition_core::read_mode() const {
  const auto newest = store_.latest(std::string(mode_key));
  if (!newest) return newest.error();
  return mode_record_of(*newest);
}

std::optional<error> partition_core::refuse_guests(const partition_request& request) const {
  if (!has_guest(mode_.mode) || request.client == mode_.guest || is_for_every_mode(request)) return std::nullopt;
  if (mode_.mode != partition_mode::closed) KAHUNA_SOMETIMES("partition.refuses_while_restoring");
  // The move waits for these.
  const bool is_end =
      std::holds_alternative<release_request>(request.op) || std::holds_alternative<end_session_request>(request.op);
  return is_end && mode_.mode == partition_mode::closed ? std::nullopt : std::optional(refusal_of_others(mode_));
}

std::optional<error> partition_core::refuse_write(const partition_request& request) const {
  // A commit that writes nothing here would still decide the writes that other partitions have prepared.
  if (mode_.mode == partition_mode::closed && !request.is_internal) return closed_for_move();
  if (mode_.mode == partition_mode::open || request.is_internal || !changes_persistent_keys(request.op)) return std::nullopt;
  if (mode_.mode == partition_mode::restoring)
    return request.client == mode_.guest && !kv::is_internal(request.op)
               ? std::nullopt
               : std::optional(error{errc::unavailable, "a backup is being restored; retry when that is done"});
  KAHUNA_SOMETIMES("partition.refuses_writes_by_mode");
  return error{errc::read_only, "the cluster is read-only by an operator's command; \"cluster set mode open\" ends it"};
}

mode_response partition_core::answer_of_mode() const { return mode_answer_of(mode_, options_); }

// The new mode applies from its proposal on: if that is lost, so are all later ones, and nothing that it refuses is
// acknowledged after the answer. A late copy of an earlier request must not change the mode back, so answers are kept like
// those of writes, even if nothing changes.
void partition_core::evaluate_mode(const partition_request& request, instant now) {
  const auto& asked = std::get<mode_request>(request.op);
  if (has_kept_answer(request) && answer_repeated(request)) return;
  const std::string key(mode_key);
  const auto current = persistent_.written(key);
  if (!current) return reply_now(request.origin, current.error());
  if (!asked.is_change()) return answer_when_certain(current->rests_on, request.origin, answer_of_mode(), now);
  if (auto refusal = refusal_of(mode_, asked, request.client))
    return answer_when_certain(current->rests_on, request.origin, std::move(*refusal), now);

  const auto stamp = next_stamp({});
  const auto next = changed_by(mode_, asked, request.client, stamp);
  auto record = next_version(current->newest, stamp);
  record.value = encode_mode_record(next);
  const auto entry = open_entry(64);
  if (has_kept_answer(request) && !admit_to_window(window_, request))
    remember(request, {request.sequence, true, no_revision, stamp});
  write(key, std::move(record), false);
  if (asked.forgets_history) {
    entry.batch->collected_below_ms = std::max(entry.batch->collected_below_ms, unix_ms(stamp));
    held_.note_removing(unix_ms(stamp));
  }
  // Other requests that wait are evaluated again when their turn comes, and meet the new mode then. These are not.
  if (has_guest(next.mode) && !has_guest(mode_.mode)) {
    const auto why = refusal_of_others(next);
    session_manager_.refuse_claims(why);
    feed_.refuse_all(why);
    etcd_->refuse_watches(why);
  }
  if (!KAHUNA_PLANTED("mode.write_after_answer")) mode_ = next;
  answer_when_applied(entry.number, request.origin, mode_answer_of(next, options_));
  // A later change of the record must not take its place in the same entry.
  if (asked.begins_verification) close_batch();
}

// Damage is left to the first operation that needs the record. Without its revision no verification is safe.
void partition_core::load_applied_mode() {
  const auto newest = store_.latest(std::string(mode_key));
  mode_revision_found_ = !newest ? INT64_MAX : *newest ? (*newest)->revision : no_revision;
  if (!newest) return;
  if (auto record = mode_record_of(*newest)) applied_mode_ = std::move(*record);
}

// After a crash the store may hold effects of later entries than the one that is applied again, and so may a snapshot of such a
// store. Its digest would then differ although nothing is wrong. The record is therefore written out before any later effect,
// and a replica that has found it in its store takes no part in that verification.
void partition_core::take_applied_mode(const write_batch& batch) {
  const auto found = std::ranges::find(batch.mutations, mode_key, &mutation::key);
  if (found == batch.mutations.end()) return;
  auto record = mode_record_of(found->version);
  if (!record) return;
  applied_mode_ = std::move(*record);
  if (applied_mode_.verification != found->version.modified) return;
  store_.write_out();
  if (found->version.revision <= mode_revision_found_ && !KAHUNA_PLANTED("verification.of_a_replayed_entry")) {
    KAHUNA_SOMETIMES("verification.missed_by_a_restart");
    return;
  }
  digest_ = {.of = applied_mode_.verification};
  digested_ = store_.open_digest();
}

// A step is as long as one of the history's sweep.
void partition_core::go_on_verifying() {
  if (!digested_) return;
  if (auto damage = digested_->add_to(digest_, history_sweep::versions_per_step_max, history_sweep::bytes_per_step_max))
    return fail(std::move(*damage));
  if (digest_.is_done) digested_.reset();
}

// A late copy changes nothing: it is known, or the partition no longer restores, or does so for another client.
void partition_core::evaluate_restore(const partition_request& request, instant now) {
  if (answer_repeated(request)) return;
  auto refusal = mode_.mode == partition_mode::restoring ? admit_to_disk(request)
                                                         : error{errc::invalid_argument,
                                                                 "keys of a backup are written only while the partition is "
                                                                 "restoring; set that mode first"};
  if (!refusal) refusal = admit_to_window(window_, request);
  if (refusal) return reply_now(request.origin, std::move(*refusal));

  // A transaction that was prepared before the mode changed may still write.
  if (const auto writer = participant_.writer_within(durability::persistent, {}, {}, {}))
    return participant_.await_outcome(*writer, request, now);

  const auto& keys = std::get<restore_request>(request.op).keys;
  std::vector<std::optional<version>> before;
  before.reserve(keys.size());
  for (const auto& key : keys) {
    auto current = persistent_.written(key.key);
    if (!current) return reply_now(request.origin, current.error());
    before.push_back(std::move(current->newest));
  }
  const auto bytes = payload_bytes(request.op);
  make_room(bytes);
  const auto entry = open_entry(0);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& key = keys[i];
    const auto stamp = next_stamp({});
    open_batch();
    std::optional<version> effect;
    if (key.revision == no_revision)
      effect = kv::evaluate(delete_request{.key = key.key}, before[i], stamp).effect;
    else
      effect =
          kv::evaluate(
              set_request{.key = key.key, .value = key.value, .restored = restored_version{key.revision, key.expires_at_ms}},
              before[i], stamp)
              .effect;
    if (effect) write(key.key, std::move(*effect), false);
  }
  remember(request, {request.sequence, true, no_revision, stamp_});
  answer_when_applied(entry.number, request.origin, answer_of_mode());
  if (open_batch_bytes_ >= options_.batch_bytes_max) close_batch();
}

}  // namespace kahuna::kv
