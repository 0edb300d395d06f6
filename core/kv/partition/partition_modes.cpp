// Evaluates changes of the partition's mode, and the writes of a restore (core/api/mode_operation.hpp).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

// The new mode applies from its proposal on: if that is lost, so are all later ones, and nothing that it refuses is
// acknowledged after the answer. A late copy of an earlier request must not change the mode back, so answers are kept like
// those of writes, even if nothing changes.
void partition_core::evaluate_mode(const partition_request& request, instant now) {
  const auto& asked = std::get<mode_request>(request.op);
  if (has_kept_answer(request) && writer_.answer_repeated(request)) return;
  const std::string key(mode_key);
  const auto current = contents_.persistent.written(key, any_value_bytes);
  if (!current) return answers_.send_now(request.origin, current.error());
  if (!asked.is_change())
    return writer_.answer_when_certain(current->rests_on, request.origin, contents_.answer_of_mode(contents_.modes.current()),
                                       now);
  if (auto refusal = refusal_of(contents_.modes.current(), asked, request.client))
    return writer_.answer_when_certain(current->rests_on, request.origin, std::move(*refusal), now);

  const auto stamp = context_.time.next_stamp();
  const auto next = changed_by(contents_.modes.current(), asked, request.client, stamp);
  auto record = next_version(current->newest, stamp);
  record.value = encode_mode_record(next);
  const auto entry = writer_.open_entry(64);
  if (has_kept_answer(request) && !writer_.why_window_is_full(request))
    writer_.remember(request, {request.sequence, true, no_revision, stamp});
  writer_.write(key, std::move(record), false);
  if (asked.forgets_history) {
    entry.batch->collected_below_ms = std::max(entry.batch->collected_below_ms, unix_ms(stamp));
    contents_.held.note_removing(*entry.batch);
  }
  // Other requests that wait are evaluated again when their turn comes, and meet the new mode then. These are not.
  if (has_guest(next.mode) && !has_guest(contents_.modes.current().mode)) services_.refuse_waiting(refusal_of_others(next));
  if (!KAHUNA_PLANTED("mode.write_after_answer")) contents_.modes.on_proposed(next);
  writer_.answer_when_applied(entry.number, request.origin, contents_.answer_of_mode(next));
  // A later change of the record must not take its place in the same entry.
  if (asked.begins_verification) writer_.close_batch();
}

// A late copy changes nothing: it is known, or the partition no longer restores, or does so for another client.
void partition_core::evaluate_restore(const partition_request& request, instant now) {
  if (writer_.answer_repeated(request)) return;
  auto refusal = contents_.modes.current().mode == partition_mode::restoring
                     ? writer_.why_not_written(request)
                     : error{errc::invalid_argument,
                             "keys of a backup are written only while the partition is "
                             "restoring; set that mode first"};
  if (!refusal) refusal = writer_.why_window_is_full(request);
  if (refusal) return answers_.send_now(request.origin, std::move(*refusal));

  // A transaction that was prepared before the mode changed may still write.
  if (const auto writer = services_.transactions.writer_within(durability::persistent, {}, {}, {}))
    return services_.transactions.await_outcome(*writer, request, now);

  const auto& keys = std::get<restore_request>(request.op).keys;
  std::vector<std::optional<version>> before;
  before.reserve(keys.size());
  for (const auto& key : keys) {
    auto current = contents_.persistent.written(key.key, 0);
    if (!current) return answers_.send_now(request.origin, current.error());
    before.push_back(std::move(current->newest));
  }
  const auto bytes = payload_bytes(request.op);
  writer_.make_room(bytes);
  const auto entry = writer_.open_entry(0);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& key = keys[i];
    const auto stamp = context_.time.next_stamp();
    writer_.open_batch();
    // The request may have named this key before.
    if (contents_.persistent.is_under_way(key.key)) before[i] = contents_.persistent.written(key.key, 0)->newest;
    std::optional<version> effect;
    if (key.revision == no_revision)
      effect = kv::evaluate(delete_request{.key = key.key}, before[i], stamp).effect;
    else
      effect =
          kv::evaluate(
              set_request{.key = key.key, .value = key.value, .restored = restored_version{key.revision, key.expires_at_ms}},
              before[i], stamp)
              .effect;
    if (effect) writer_.write(key.key, std::move(*effect), false);
  }
  writer_.remember(request, {request.sequence, true, no_revision, context_.time.stamp});
  writer_.answer_when_applied(entry.number, request.origin, contents_.answer_of_mode(contents_.modes.current()));
  writer_.close_full_batch();
}

}  // namespace kahuna::kv
