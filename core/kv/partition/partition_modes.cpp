// Evaluates changes of the partition's mode, and the writes of a restore (core/api/mode_operation.hpp).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

mode_response mode_answer_of(const mode_record& record, const partition_options& options) {
  return {record.mode, record.backups, options.bounds.value_bytes_max, record.verification, record.standby};
}

}  // namespace

mode_response partition_core::answer_of_mode() const { return mode_answer_of(modes_.current(), options_); }

// The new mode applies from its proposal on: if that is lost, so are all later ones, and nothing that it refuses is
// acknowledged after the answer. A late copy of an earlier request must not change the mode back, so answers are kept like
// those of writes, even if nothing changes.
void partition_core::evaluate_mode(const partition_request& request, instant now) {
  const auto& asked = std::get<mode_request>(request.op);
  if (has_kept_answer(request) && answer_repeated(request)) return;
  const std::string key(mode_key);
  const auto current = persistent_.written(key, any_value_bytes);
  if (!current) return reply_now(request.origin, current.error());
  if (!asked.is_change()) return answer_when_certain(current->rests_on, request.origin, answer_of_mode(), now);
  if (auto refusal = refusal_of(modes_.current(), asked, request.client))
    return answer_when_certain(current->rests_on, request.origin, std::move(*refusal), now);

  const auto stamp = next_stamp({});
  const auto next = changed_by(modes_.current(), asked, request.client, stamp);
  auto record = next_version(current->newest, stamp);
  record.value = encode_mode_record(next);
  const auto entry = open_entry(64);
  if (has_kept_answer(request) && !why_window_is_full(request)) remember(request, {request.sequence, true, no_revision, stamp});
  write(key, std::move(record), false);
  if (asked.forgets_history) {
    entry.batch->collected_below_ms = std::max(entry.batch->collected_below_ms, unix_ms(stamp));
    held_.note_removing(*entry.batch);
  }
  // Other requests that wait are evaluated again when their turn comes, and meet the new mode then. These are not.
  if (has_guest(next.mode) && !has_guest(modes_.current().mode)) {
    const auto why = refusal_of_others(next);
    session_manager_.refuse_claims(why);
    feed_.refuse_all(why);
    etcd_->refuse_watches(why);
  }
  if (!KAHUNA_PLANTED("mode.write_after_answer")) modes_.on_proposed(next);
  answer_when_applied(entry.number, request.origin, mode_answer_of(next, options_));
  // A later change of the record must not take its place in the same entry.
  if (asked.begins_verification) close_batch();
}

// A late copy changes nothing: it is known, or the partition no longer restores, or does so for another client.
void partition_core::evaluate_restore(const partition_request& request, instant now) {
  if (answer_repeated(request)) return;
  auto refusal = modes_.current().mode == partition_mode::restoring
                     ? why_not_written(request)
                     : error{errc::invalid_argument,
                             "keys of a backup are written only while the partition is "
                             "restoring; set that mode first"};
  if (!refusal) refusal = why_window_is_full(request);
  if (refusal) return reply_now(request.origin, std::move(*refusal));

  // A transaction that was prepared before the mode changed may still write.
  if (const auto writer = participant_.writer_within(durability::persistent, {}, {}, {}))
    return participant_.await_outcome(*writer, request, now);

  const auto& keys = std::get<restore_request>(request.op).keys;
  std::vector<std::optional<version>> before;
  before.reserve(keys.size());
  for (const auto& key : keys) {
    auto current = persistent_.written(key.key, 0);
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
  if (proposals_.open_bytes() >= options_.batch_bytes_max) close_batch();
}

}  // namespace kahuna::kv
